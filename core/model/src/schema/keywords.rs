//! Keywords that check a single value.

use std::cmp::Ordering;
use std::collections::HashMap;
use std::hash::{BuildHasher, RandomState};

use pycompat::{compare_numbers, to_repr};
use serde_json::{Number, Value};

use super::error::{Violation, ViolationKind, quoted};
use crate::resource::Object;

/// Checks a value against one of these keywords. `schema` has the other keywords beside it.
pub(super) fn violation(keyword: &str, argument: &Value, schema: &Object, value: &Value) -> Option<Violation> {
    let is_set = |name: &str| schema.get(name) == Some(&Value::Bool(true));
    let is_below = |count: usize| argument.as_f64().is_some_and(|limit| (count as f64) < limit);
    let is_above = |count: usize| argument.as_f64().is_some_and(|limit| (count as f64) > limit);
    let problem = match (keyword, value) {
        ("type", _) => wrong_type(argument, value)?,
        ("enum", _) if !is_choice(argument, schema, value) => format!("is not one of {}", to_repr(argument)),
        ("minimum", Value::Number(number)) => beyond(number, argument, is_set("exclusiveMinimum"), Ordering::Less)?,
        ("maximum", Value::Number(number)) => beyond(number, argument, is_set("exclusiveMaximum"), Ordering::Greater)?,
        ("multipleOf", Value::Number(number)) if !is_multiple(number, argument) => {
            format!("is not a multiple of {}", to_repr(argument))
        }
        ("pattern", Value::String(text)) if argument.as_str().is_some_and(|pattern| !search(pattern, text)) => {
            format!("does not match {}", to_repr(argument))
        }
        ("minLength", Value::String(text)) if is_below(text.chars().count()) => "is too short".to_owned(),
        ("maxLength", Value::String(text)) if is_above(text.chars().count()) => "is too long".to_owned(),
        ("minItems", Value::Array(items)) if is_below(items.len()) => "is too short".to_owned(),
        ("maxItems", Value::Array(items)) if is_above(items.len()) => "is too long".to_owned(),
        ("uniqueItems", Value::Array(items)) if is_set(keyword) && !are_unique(items) => {
            "has non-unique elements".to_owned()
        }
        ("minProperties", Value::Object(fields)) if is_below(fields.len()) => {
            "does not have enough properties".to_owned()
        }
        ("maxProperties", Value::Object(fields)) if is_above(fields.len()) => "has too many properties".to_owned(),
        _ => return None,
    };
    let message = format!("{} {problem}", quoted(value));
    let kind = if keyword == "type" { ViolationKind::Type } else { ViolationKind::Constraint };
    Some(Violation { kind: kind(problem.into()), ..Violation::new(message) })
}

/// Checks `type`, which is one name or several.
fn wrong_type(argument: &Value, value: &Value) -> Option<String> {
    let names = argument.as_array().map_or(std::slice::from_ref(argument), Vec::as_slice);
    let fits = names.iter().filter_map(Value::as_str).any(|name| is_type(name, value));
    (!fits).then(|| format!("is not of type {}", names.iter().map(to_repr).collect::<Vec<_>>().join(", ")))
}

fn is_type(name: &str, value: &Value) -> bool {
    match name {
        "array" => value.is_array(),
        "boolean" => value.is_boolean(),
        // Admission checks that it names a file.
        "file" => value["$file"].is_string(),
        "integer" => value.as_number().is_some_and(|number| !number.is_f64()),
        "null" => value.is_null(),
        "number" => value.is_number(),
        "object" => value.is_object(),
        "string" => value.is_string(),
        "any" => true,
        _ => false,
    }
}

/// Checks `enum`. Null is allowed if `type` is a list that contains it, so that an optional choice may be null.
fn is_choice(choices: &Value, schema: &Object, value: &Value) -> bool {
    let takes_null = schema.get("type").and_then(Value::as_array).is_some_and(|types| types.contains(&"null".into()));
    (value.is_null() && takes_null) || choices.as_array().into_iter().flatten().any(|choice| equal(choice, value))
}

fn beyond(number: &Number, limit: &Value, exclusive: bool, wrong: Ordering) -> Option<String> {
    let order = compare_numbers(number, limit.as_number()?)?;
    if order != wrong && !(exclusive && order == Ordering::Equal) {
        return None;
    }
    let (side, which) = if wrong == Ordering::Less { ("less", "minimum") } else { ("greater", "maximum") };
    let or_equal = if exclusive { " or equal to" } else { "" };
    Some(format!("is {side} than{or_equal} the {which} of {}", to_repr(limit)))
}

fn is_multiple(number: &Number, of: &Value) -> bool {
    if let (Some(number), Some(of)) = (number.as_i64(), of.as_i64()) {
        return number.checked_rem(of).unwrap_or(0) == 0;
    }
    match (number.as_f64(), of.as_f64()) {
        (Some(_), Some(of)) if of == 0.0 || !of.is_finite() => true,
        (Some(number), Some(of)) if of.fract() != 0.0 => (number / of).fract() == 0.0,
        (Some(number), Some(of)) => number % of == 0.0,
        _ => true,
    }
}

fn are_unique(items: &[Value]) -> bool {
    let (hasher, mut seen) = (RandomState::new(), HashMap::<u64, Vec<&Value>>::new());
    items.iter().all(|item| {
        let similar = seen.entry(hash(&hasher, item)).or_default();
        let is_new = !similar.iter().any(|earlier| equal(earlier, item));
        similar.push(item);
        is_new
    })
}

/// Returns the same hash for values that are [`equal`].
fn hash(hasher: &RandomState, value: &Value) -> u64 {
    match value {
        Value::Null => 0,
        Value::Bool(flag) => hasher.hash_one(flag),
        // The addition turns -0.0 into 0.0.
        Value::Number(number) => hasher.hash_one(number.as_f64().map(|number| (number + 0.0).to_bits())),
        Value::String(text) => hasher.hash_one(text),
        Value::Array(items) => items.iter().fold(1, |before, item| hasher.hash_one((before, hash(hasher, item)))),
        Value::Object(fields) => {
            fields.iter().map(|(name, field)| hasher.hash_one((name, hash(hasher, field)))).fold(2, u64::wrapping_add)
        }
    }
}

/// Compares JSON values; `1` equals `1.0`, but not `true`.
fn equal(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Number(a), Value::Number(b)) => compare_numbers(a, b) == Some(Ordering::Equal),
        (Value::Array(a), Value::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| equal(a, b)),
        (Value::Object(a), Value::Object(b)) => {
            a.len() == b.len() && a.iter().all(|(name, a)| b.get(name).is_some_and(|b| equal(a, b)))
        }
        _ => a == b,
    }
}

/// Returns `true` if `pattern` matches somewhere in `text`. An invalid pattern matches nothing.
pub(super) fn search(pattern: &str, text: &str) -> bool {
    pycompat::regex::search(pattern, text).unwrap_or(false)
}
