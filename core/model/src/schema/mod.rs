//! StackStorm's dialect of parameter schemas: JSON Schema draft 4 with `secret`, `immutable`, `position`, and
//! `required: true` on the property itself. Error messages are those of Python's jsonschema.
//!
//! * [`validate_parameters`] and [`validate`] check values. A valid value is checked without copying or compiling the
//!   schema, so callers needn't keep a compiled form.
//! * [`check_parameter_schemas`] and [`check_overrides`] check definitions at registration; [`effective_parameters`]
//!   merges those of runner and action.
//! * [`mask()`] hides secrets.

mod choices;
mod defaults;
mod definitions;
mod error;
mod formats;
mod keywords;
mod mask;
mod passing;
mod validator;

use std::borrow::Cow;

use serde_json::{Value, json};

use crate::resource::Object;
use error::best_match;
use validator::check_root;

pub use choices::{Choice, ChoiceList, ChoiceSource, InvalidChoices};
pub use definitions::{DEFINITION, check_overrides, check_parameter_schemas, effective_parameters, shadows_runner};
pub use error::{SchemaError, ViolationKind};
pub use formats::check_formats;
pub use mask::{MASK, item_schema, mask, property_schemas, restore};
pub use passing::{Passing, is_verbatim};

/// Checks `parameters` against `schemas` (name → schema) and returns them with defaults filled in. Optional parameters
/// may be null; unknown names are rejected unless `allow_additional` is set.
///
/// As in StackStorm, nothing is checked if `schemas` is empty: an action that declares no parameters accepts any.
pub fn validate_parameters(
    schemas: &Object,
    parameters: &Object,
    allow_additional: bool,
) -> Result<Object, SchemaError> {
    let mut filled = parameters.clone();
    if schemas.is_empty() {
        return Ok(filled);
    }
    defaults::fill_in(schemas, None, &mut filled);
    let known = |name: &String| allow_additional || schemas.contains_key(name);
    let fits = filled.keys().all(known) && schemas.iter().all(|(name, schema)| field_fits(schema, filled.get(name)));
    if fits {
        return Ok(filled);
    }
    let properties: Object = schemas.iter().map(|(name, schema)| (name.clone(), normalized(schema))).collect();
    let schema = json!({"type": "object", "properties": properties, "additionalProperties": allow_additional});
    let filled = Value::Object(filled);
    match first_error(&defaults::allowing_null_properties(&schema), &filled) {
        Some(error) => Err(error),
        None => Ok(if let Value::Object(filled) = filled { filled } else { Object::new() }),
    }
}

/// Like [`validate_parameters`] without additional ones. Lists whose schemas have no defaults for their items aren't
/// copied.
pub fn check_parameters(schemas: &Object, parameters: &Object) -> Result<(), SchemaError> {
    let fits_as_it_is = |name: &String| {
        let (Some(schema), Some(list @ Value::Array(_))) = (schemas.get(name), parameters.get(name)) else {
            return false;
        };
        let has_defaults = crate::has_text(&schema["items"], &|text| text == "default");
        !has_defaults && field_fits(schema, Some(list))
    };
    let lists: Vec<&String> = parameters.keys().filter(|name| fits_as_it_is(name)).collect();
    let others = parameters.iter().filter(|(name, _)| !lists.contains(name));
    let mut others: Object = others.map(|(name, value)| (name.clone(), value.clone())).collect();
    defaults::fill_in(schemas, None, &mut others);
    let fits = |(name, schema): (&String, &Value)| lists.contains(&name) || field_fits(schema, others.get(name));
    if others.keys().all(|name| schemas.contains_key(name)) && schemas.iter().all(fits) {
        return Ok(());
    }
    validate_parameters(schemas, parameters, false).map(drop)
}

/// Checks a value against a whole schema of the same dialect, with defaults filled in.
pub fn validate(schema: &Value, value: &Value) -> Result<(), SchemaError> {
    let is_object = schema.get("type").and_then(Value::as_str) == Some("object");
    let filled = match value {
        Value::Object(fields) if is_object && defaults::may_have_defaults(schema) => {
            let mut filled = fields.clone();
            defaults::apply_defaults(schema, &mut filled);
            Cow::Owned(Value::Object(filled))
        }
        _ => Cow::Borrowed(value),
    };
    if check_root(schema, &filled).is_empty() {
        return Ok(());
    }
    let relaxed = defaults::allowing_null_properties(schema);
    first_error(&relaxed, &filled).map_or(Ok(()), Err)
}

/// Returns `true` if the parameter is valid without any adjustment of its schema. Otherwise the caller has to run the
/// full check.
fn field_fits(schema: &Value, value: Option<&Value>) -> bool {
    let required = schema.get("required") == Some(&Value::Bool(true));
    match value {
        None => !required,
        Some(Value::Null) if !required && schema.get("default").is_none_or(Value::is_null) => true,
        Some(Value::Null) if is_empty(schema) => false,
        Some(value) => check_root(schema, value).is_empty(),
    }
}

fn is_empty(schema: &Value) -> bool {
    schema.is_null() || schema.as_object().is_some_and(Object::is_empty)
}

/// An empty definition allows any type except null.
fn normalized(schema: &Value) -> Value {
    if !is_empty(schema) {
        return schema.clone();
    }
    json!({"anyOf": [
        {"type": "array"}, {"type": "boolean"}, {"type": "integer"},
        {"type": "number"}, {"type": "object"}, {"type": "string"},
    ]})
}

/// Returns the violation to report if the value doesn't match the schema. Unlike [`validate`], neither fills in defaults
/// nor allows null.
pub fn first_error(schema: &Value, value: &Value) -> Option<SchemaError> {
    best_match(check_root(schema, value)).map(SchemaError::from)
}

#[cfg(test)]
mod tests;
