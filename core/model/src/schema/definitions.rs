//! Parameter definitions of actions and runners: checks of their form, and of how an action overrides its runner's.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use pycompat::{str_repr, to_repr};
use serde_json::{Value, json};

use super::error::{SchemaError, best_match};
use super::validator::violations;
use crate::resource::Object;

/// Attributes of a runner's parameter that an action may override.
const OVERRIDABLE: &[&str] = &["choices", "default", "description", "enum", "format", "immutable", "required", "title"];

/// Checks parameter definitions (name → schema): names, attributes, and that positions are unique.
pub fn check_parameter_schemas(schemas: &Object) -> Result<(), SchemaError> {
    for (name, schema) in schemas {
        if name.is_empty() || !name.chars().all(|c| c.is_alphanumeric() || c == '_') {
            let name = str_repr(name);
            return Err(SchemaError::new(format!("{name} does not match any of the regexes: '^\\\\w+$'")));
        }
        // An empty or missing definition allows any type.
        if !schema.is_null() {
            check_definition(name, schema)?;
        }
    }
    check_positions(schemas)
}

fn check_definition(name: &str, schema: &Value) -> Result<(), SchemaError> {
    let found = violations(&DEFINITION, |validator| validator.check_nested(&DEFINITION, name, schema));
    // Reports the first violation, not the best match.
    let Some(first) = found.into_iter().next() else { return Ok(()) };
    let mut error = SchemaError::from(first.clone());
    // The error of `anyOf` doesn't say what is wrong; that of its best alternative does.
    if let Some(reason) = best_match(first.context).map(|reason| reason.message) {
        error.place = format!("{}: {reason}", error.place);
    } else if let Value::String(kind) = schema {
        // A whole JSON schema begins with `type: object`.
        let advice = match (name, kind.as_str()) {
            ("type", "object") => "list each name directly, without \"type\" and \"properties\" around them".to_owned(),
            (_, "array" | "boolean" | "file" | "integer" | "number" | "object" | "string") => {
                format!("write {name}: {{type: {kind}}}")
            }
            _ => format!("write {name}: {{type: …}}"),
        };
        error.place = format!("{}: {advice}", error.place);
    }
    // Its path leads into the definitions, not into the values of a request.
    error.field = None;
    Err(error)
}

fn check_positions(schemas: &Object) -> Result<(), SchemaError> {
    let mut taken: BTreeMap<i64, &str> = BTreeMap::new();
    for (name, schema) in schemas {
        let Some(position) = schema.get("position").and_then(Value::as_i64) else { continue };
        if let Some(other) = taken.insert(position, name) {
            let text = format!(
                "Parameters {name} and {other} have same position {position}. Position values have to be unique."
            );
            return Err(SchemaError::new(text));
        }
    }
    let contiguous = taken.keys().zip(taken.keys().skip(1)).all(|(a, b)| b - a == 1);
    if !contiguous {
        let positions = to_repr(&taken.keys().copied().collect::<Value>());
        return Err(SchemaError::new(format!("Positions supplied {positions} for parameters are not contiguous.")));
    }
    Ok(())
}

/// Checks that the parameters of the action `reference` override only what an action may override. With `registering`,
/// also checks the rules on `immutable`, which aren't repeated for each request.
pub fn check_overrides(
    reference: &str,
    runner: &Object,
    action: &Object,
    registering: bool,
) -> Result<(), SchemaError> {
    for (name, schema) in action {
        let Some(fields) = schema.as_object() else { continue };
        let base = runner.get(name).filter(|_| !shadows_runner(action, name));
        if let Some(base) = base {
            for (attribute, value) in fields {
                let same = base.get(attribute).unwrap_or(&Value::Null) == value;
                if !same && !OVERRIDABLE.contains(&attribute.as_str()) {
                    return Err(SchemaError::new(format!(
                        "The attribute \"{attribute}\" for the runner parameter \"{name}\" in action \
                         \"{reference}\" cannot be overridden."
                    )));
                }
            }
        }
        if registering && fields.contains_key("immutable") {
            check_immutable(name, base, fields)?;
        }
    }
    Ok(())
}

fn check_immutable(name: &str, base: Option<&Value>, fields: &Object) -> Result<(), SchemaError> {
    if base.is_some_and(|base| base.get("immutable").is_some()) {
        let text = format!("Param {name} is declared immutable in runner. Cannot override in action.");
        return Err(SchemaError::new(text));
    }
    let has_default = fields.contains_key("default") || base.is_some_and(|base| base.get("default").is_some());
    if fields.get("immutable") == Some(&Value::Bool(true)) && !has_default {
        return Err(SchemaError::new(format!("Immutable param {name} requires a default value.")));
    }
    Ok(())
}

/// Returns `true` if an action has its own use for the name of a switch that only Squall's runners have: it gives the
/// parameter another type, passes it on, or reads it in a template. The runner then doesn't see it.
pub fn shadows_runner(action: &Object, name: &str) -> bool {
    let schema = action.get(name).filter(|_| matches!(name, "raw" | "reuse_connection" | "durable"));
    let Some(Value::Object(fields)) = schema else { return false };
    let is_own = |(attribute, value): (&String, &Value)| match attribute.as_str() {
        // A script gets each of its own parameters as an option, whether or not a template reads it.
        "type" => value != "boolean" || (name == "durable" && !action.contains_key("cmd")),
        "default" => !value.is_boolean() && !value.is_null() && !value.as_str().is_some_and(|text| text.contains("{{")),
        other => !OVERRIDABLE.contains(&other),
    };
    let reads = |text: &str| {
        let words = |tag: &'_ str, skipped| {
            tag.split(|c: char| !c.is_alphanumeric() && c != '_')
                .filter(|word| !word.is_empty())
                .skip(skipped)
                .any(|word| word == name)
        };
        // The first word of a statement is its keyword, as in `{% raw %}`.
        [("{{", "}}", 0), ("{%", "%}", 1)].into_iter().any(|(open, close, skipped)| {
            text.split(open).skip(1).filter_map(|rest| rest.split(close).next()).any(|tag| words(tag, skipped))
        })
    };
    fields.iter().any(is_own)
        || action.iter().any(|(other, schema)| other != name && crate::has_text(&schema["default"], &reads))
}

/// Merges an action's parameter definitions into its runner's; returns the effective definitions.
pub fn effective_parameters(runner: &Object, action: &Object) -> Object {
    let mut merged = runner.clone();
    for (name, schema) in action {
        match (merged.get_mut(name), schema) {
            (Some(Value::Object(base)), Value::Object(over)) if !shadows_runner(action, name) => {
                base.extend(over.iter().map(|(k, v)| (k.clone(), v.clone())));
            }
            // An empty definition keeps the runner's.
            (Some(_), Value::Null) => {}
            _ => {
                merged.insert(name.clone(), schema.clone());
            }
        }
    }
    merged
}

/// Schema of a parameter definition: draft 4's meta-schema with StackStorm's additions, without unknown attributes, and
/// with a single type at the top level.
pub static DEFINITION: LazyLock<Value> = LazyLock::new(|| {
    #[allow(clippy::expect_used, reason = "the file is part of the program")]
    let mut top: Value = serde_json::from_str(include_str!("definition.json")).expect("valid JSON");
    // Nested schemas may also have several types, draft 4's list form of `required`, and unknown attributes.
    let mut nested = top.clone();
    nested["properties"]["type"] = json!({"anyOf": [{"$ref": "#/definitions/type"}, {"$ref": "#/definitions/types"}]});
    nested["properties"]["required"] = json!({"type": ["boolean", "array"]});
    nested["additionalProperties"] = Value::Bool(true);
    top["definitions"]["schema"] = nested;
    // In nested schemas, these are unknown attributes, and may have any value.
    top["properties"]["env"] = json!({"type": "string", "pattern": "^[A-Za-z_][A-Za-z0-9_]*$"});
    top["properties"]["option"] = json!({"type": "string", "pattern": "^--?[A-Za-z0-9][A-Za-z0-9_.-]*$"});
    top["properties"]["verbatim"] = json!({"type": "boolean"});
    let name = json!({"type": "string", "minLength": 1});
    top["properties"]["format"] = json!({"enum": ["date", "date-time", "host", "textarea"]});
    top["properties"]["choices"] = json!({
        "type": "object", "properties": {"key": name, "action": name},
        "additionalProperties": false, "minProperties": 1, "maxProperties": 1,
    });
    top
});
