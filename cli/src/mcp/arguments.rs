//! The arguments of tools. Their schemas use only what every client understands, and reading them is lenient.

use model::{Object, shorten};
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::error::{Error, Result};

/// Size of a text argument. Most become a part of a URL.
const MAX_TEXT_BYTES: usize = 4096;

/// Returns the schema of a tool's arguments, without references and alternatives.
pub fn schema<T: JsonSchema>() -> Object {
    let settings = SchemaSettings::draft2020_12().with(|settings| settings.inline_subschemas = true);
    let mut schema = model::resource::to_object(&settings.into_generator().into_root_schema_for::<T>());
    let properties = schema.get_mut("properties").and_then(Value::as_object_mut);
    properties.into_iter().flat_map(|all| all.values_mut()).filter_map(Value::as_object_mut).for_each(simplify);
    schema
}

/// Leaves null out of an argument's schema, and turns a choice of documented texts into a list of them.
fn simplify(schema: &mut Object) {
    if let Some(Value::Array(alternatives)) = schema.shift_remove("anyOf") {
        let others = alternatives.iter().filter(|alternative| alternative["type"] != "null");
        for (keyword, value) in others.filter_map(Value::as_object).flatten() {
            schema.entry(keyword).or_insert_with(|| value.clone());
        }
    }
    if let Some(Value::Array(choices)) = schema.shift_remove("oneOf") {
        let listed =
            |choice: &Value| choice["enum"].as_array().cloned().unwrap_or_else(|| vec![choice["const"].clone()]);
        schema.insert("type".to_owned(), "string".into());
        schema.insert("enum".to_owned(), choices.iter().flat_map(listed).collect());
    }
    if let Some(Value::Array(values)) = schema.get_mut("enum") {
        values.retain(|value| !value.is_null());
    }
    if let Some(kind) = schema.get_mut("type")
        && let Some(only) = kind.as_array().and_then(|kinds| kinds.iter().find(|kind| *kind != "null")).cloned()
    {
        *kind = only;
    }
    schema.retain(|_, value| !value.is_null());
}

/// Reads a tool's arguments. Null counts as absent, and an integer may also be written as `"5"` or `5.0`.
pub fn read<T: DeserializeOwned + JsonSchema>(given: Object) -> Result<T> {
    let invalid = |reason: &str| Error::failed(format!("Invalid arguments: {}", shorten::message(reason)));
    let schema = Value::from(schema::<T>());
    let present = given.into_iter().filter(|(_, value)| !value.is_null());
    // An error repeats an unknown name. Known ones are too short to be changed.
    let mut arguments = Object::from_iter(present.map(|(name, value)| (shorten::name(&name).into_owned(), value)));
    for (name, value) in &mut arguments {
        if value.as_str().is_some_and(|text| text.len() > MAX_TEXT_BYTES) {
            return Err(invalid(&format!("{name}: the text is longer than {MAX_TEXT_BYTES} bytes")));
        }
        if schema["properties"][name]["type"] == "integer"
            && let Some(integer) = to_integer(value)
        {
            *value = integer.into();
        }
    }
    model::input::read(&arguments.into()).map_err(|error| invalid(&error.to_string()))
}

fn to_integer(value: &Value) -> Option<i64> {
    let text = value.as_str().map_or_else(|| value.to_string(), |text| text.trim().to_owned());
    text.strip_suffix(".0").unwrap_or(&text).parse().ok()
}
