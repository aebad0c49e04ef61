//! JSON schema of a definition with expanded short forms, and a validator for the keywords of draft 4 that it uses.
//!
//! [`model::schema`] can't replace it: there `required` belongs to the property, errors have no schema path, and the
//! messages are those of the older library that checks parameters.

use std::sync::LazyLock;

use pycompat::to_repr;
use serde_json::Value;

use super::super::Document;
use super::fault::{FaultCause, InspectionFault};

/// The pattern of `with.items` permits names and `in` before the expression.
#[expect(clippy::expect_used, reason = "a constant text, parsed by the tests")]
pub static SCHEMA: LazyLock<Value> =
    LazyLock::new(|| serde_json::from_str(include_str!("schema.json")).expect("the schema of definitions"));

pub fn faults(document: &Document) -> Vec<InspectionFault> {
    let mut found = Vec::new();
    check(&Value::Object(document.root().clone()), &SCHEMA, "", "", &mut found);
    found
}

/// Adds a fault for each violation of a schema by the value at `spec_path`.
pub fn check(value: &Value, schema: &Value, spec_path: &str, schema_path: &str, faults: &mut Vec<InspectionFault>) {
    let Value::Object(keywords) = schema else { return };
    for (keyword, rule) in keywords {
        let path = join(schema_path, keyword);
        let message = match keyword.as_str() {
            "type" => (!has_type(value, rule)).then(|| format!("{} is not of type {}", to_repr(value), to_repr(rule))),
            "enum" => {
                let known = rule.as_array().is_some_and(|known| known.iter().any(|known| equal(known, value)));
                (!known).then(|| format!("{} is not one of {}", to_repr(value), to_repr(rule)))
            }
            "oneOf" => {
                let fits = rule.as_array().is_some_and(|rules| rules.iter().any(|rule| is_valid(value, rule)));
                (!fits).then(|| format!("{} is not valid under any of the given schemas", to_repr(value)))
            }
            "minLength" | "minItems" | "minProperties" => {
                let short = length(value, keyword).is_some_and(|length| length < rule.as_u64().unwrap_or_default());
                short.then(|| format!("{} should be non-empty", to_repr(value)))
            }
            "maxProperties" => {
                let long = value.as_object().is_some_and(|map| map.len() as u64 > rule.as_u64().unwrap_or(u64::MAX));
                long.then(|| format!("{} has too many properties", to_repr(value)))
            }
            "minimum" => value
                .as_f64()
                .is_some_and(|number| number < rule.as_f64().unwrap_or_default())
                .then(|| format!("{} is less than the minimum of {}", to_repr(value), to_repr(rule))),
            "uniqueItems" => value.as_array().and_then(|items| {
                let double = items.iter().enumerate().any(|(at, item)| items[..at].contains(item));
                double.then(|| format!("{} has non-unique elements", to_repr(value)))
            }),
            "pattern" => match (value.as_str(), rule.as_str()) {
                (Some(text), Some(pattern)) if !matches(pattern, text) => {
                    Some(format!("{} does not match '{pattern}'", to_repr(value)))
                }
                _ => None,
            },
            _ => {
                check_parts(value, schema, (keyword, rule), spec_path, &path, faults);
                None
            }
        };
        let cause = value.is_null().then_some(FaultCause::MissingValue);
        faults
            .extend(message.map(|message| InspectionFault { cause, ..InspectionFault::at(message, spec_path, path) }));
    }
}

/// Checks keywords that apply to parts of a value.
fn check_parts(
    value: &Value,
    schema: &Value,
    (keyword, rule): (&str, &Value),
    spec_path: &str,
    path: &str,
    faults: &mut Vec<InspectionFault>,
) {
    match (keyword, value, rule) {
        ("properties", Value::Object(map), Value::Object(rules)) => {
            for (name, rule) in rules {
                if let Some(value) = map.get(name) {
                    check(value, rule, &join(spec_path, name), &join(path, name), faults);
                }
            }
        }
        ("patternProperties", Value::Object(map), Value::Object(rules)) => {
            for (pattern, rule) in rules {
                for (name, value) in map.iter().filter(|(name, _)| matches(pattern, name)) {
                    check(value, rule, &join(spec_path, name), &join(path, pattern), faults);
                }
            }
        }
        ("items", Value::Array(items), rule) => {
            for (at, item) in items.iter().enumerate() {
                check(item, rule, &format!("{spec_path}[{at}]"), path, faults);
            }
        }
        ("required", Value::Object(map), Value::Array(names)) => {
            for name in names.iter().filter(|name| name.as_str().is_some_and(|name| !map.contains_key(name))) {
                faults.push(InspectionFault::at(format!("{} is a required property", to_repr(name)), spec_path, path));
            }
        }
        ("additionalProperties", Value::Object(map), Value::Bool(false)) => {
            let extra: Vec<&String> = map.keys().filter(|name| !is_known(name, schema)).collect();
            if extra.is_empty() {
                return;
            }
            let shown: Vec<String> = extra.iter().map(|name| to_repr(&name.as_str().into())).collect();
            let message = match schema.get("patternProperties").and_then(Value::as_object) {
                Some(patterns) => {
                    let patterns: Vec<String> = patterns.keys().map(|pattern| format!("'{pattern}'")).collect();
                    let verb = if extra.len() == 1 { "does" } else { "do" };
                    format!("{} {verb} not match any of the regexes: {}", shown.join(", "), patterns.join(", "))
                }
                None => {
                    let verb = if extra.len() == 1 { "was" } else { "were" };
                    format!("Additional properties are not allowed ({} {verb} unexpected)", shown.join(", "))
                }
            };
            faults.push(InspectionFault::at(message, spec_path, path));
        }
        _ => {}
    }
}

fn is_known(name: &str, schema: &Value) -> bool {
    let has = |keyword: &str| schema.get(keyword).and_then(Value::as_object);
    has("properties").is_some_and(|known| known.contains_key(name))
        || has("patternProperties").is_some_and(|known| known.keys().any(|pattern| matches(pattern, name)))
}

fn is_valid(value: &Value, schema: &Value) -> bool {
    let mut faults = Vec::new();
    check(value, schema, "", "", &mut faults);
    faults.is_empty()
}

fn has_type(value: &Value, rule: &Value) -> bool {
    match rule.as_str() {
        Some("string") => value.is_string(),
        Some("integer") => value.is_i64() || value.is_u64(),
        Some("array") => value.is_array(),
        Some("object") => value.is_object(),
        _ => true,
    }
}

/// Compares values like Python, where 1 equals 1.0.
fn equal(a: &Value, b: &Value) -> bool {
    a == b || (a.is_number() && b.is_number() && a.as_f64() == b.as_f64())
}

fn length(value: &Value, keyword: &str) -> Option<u64> {
    let length = match (keyword, value) {
        ("minLength", Value::String(text)) => text.chars().count(),
        ("minItems", Value::Array(items)) => items.len(),
        ("minProperties", Value::Object(map)) => map.len(),
        _ => return None,
    };
    Some(length as u64)
}

fn matches(pattern: &str, text: &str) -> bool {
    pycompat::regex::search(pattern, text).unwrap_or(false)
}

pub fn join(path: &str, name: &str) -> String {
    if path.is_empty() { name.to_owned() } else { format!("{path}.{name}") }
}
