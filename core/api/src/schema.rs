//! JSON Schemas of the API's types, and their conversion to and from the dialect of [`model::schema`].
//!
//! In that dialect a property says itself whether it is `required`. Requests are validated in it, so that errors have
//! StackStorm's wording.

use model::Object;
use schemars::generate::SchemaSettings;
use schemars::transform::RecursiveTransform;
use schemars::{Schema, SchemaGenerator};
use serde_json::{Value, json};

/// Marks the schema of an object whose fields the handler validates: `#[schemars(extend("x-validated-by-handler" = true))]`.
pub const VALIDATED_BY_HANDLER: &str = "x-validated-by-handler";

fn settings() -> SchemaSettings {
    let mut settings = SchemaSettings::draft2020_12().with_transform(RecursiveTransform(merge_constants));
    settings.definitions_path = "/components/schemas".into();
    settings
}

/// Returns a generator for responses, which refer to the components of the OpenAPI document.
pub fn for_responses() -> SchemaGenerator {
    settings().for_serialize().into_generator()
}

/// Returns the schema of a query or a request body, without references.
pub fn of_request(schema_of: fn(&mut SchemaGenerator) -> Option<Schema>) -> Option<Value> {
    let mut generator =
        settings().for_deserialize().with(|settings| settings.inline_subschemas = true).into_generator();
    let mut schema = schema_of(&mut generator)?;
    generator.transforms_mut().for_each(|transform| transform.transform(&mut schema));
    Some(schema.to_value())
}

/// Replaces a choice between string constants, which an enum with documented variants has, by `enum`.
fn merge_constants(schema: &mut Schema) {
    let constants = |choice: &Value| match (&choice["const"], &choice["enum"]) {
        (Value::String(text), _) => Some(vec![Value::from(text.as_str())]),
        (_, Value::Array(values)) if values.iter().all(Value::is_string) => Some(values.clone()),
        _ => None,
    };
    let choices = schema.get("oneOf").and_then(Value::as_array);
    if let Some(values) = choices.and_then(|choices| choices.iter().map(constants).collect::<Option<Vec<_>>>()) {
        schema.remove("oneOf");
        schema.insert("type".to_owned(), "string".into());
        schema.insert("enum".to_owned(), values.concat().into());
    }
}

/// Converts a schema of [`of_request`] to the dialect. An optional property no longer admits null: the server removes the
/// nulls of a body's own fields before it validates.
pub fn to_dialect(schema: &Value) -> Value {
    let Value::Object(keywords) = schema else { return json!({}) };
    if keywords.contains_key(VALIDATED_BY_HANDLER) {
        return json!({"type": "object"});
    }
    let is_required = |name: &str| schema["required"].as_array().is_some_and(|names| names.contains(&name.into()));
    let property = |(name, property): (&String, &Value)| {
        let mut property = to_dialect(property);
        match is_required(name) {
            true => property["required"] = true.into(),
            false => remove_null(&mut property),
        }
        (name.clone(), property)
    };
    let keyword = |(name, argument): (&String, &Value)| {
        let argument = match (name.as_str(), argument) {
            ("required" | "description" | "default" | "format", _) => return None,
            ("const", _) => return Some(("enum".to_owned(), json!([argument]))),
            ("properties", Value::Object(properties)) => properties.iter().map(property).collect(),
            ("items" | "additionalProperties", Value::Object(_)) => to_dialect(argument),
            ("anyOf" | "oneOf" | "allOf", Value::Array(choices)) => choices.iter().map(to_dialect).collect(),
            _ => argument.clone(),
        };
        Some((name.clone(), argument))
    };
    keywords.iter().filter_map(keyword).collect()
}

/// Makes a schema reject null.
pub fn remove_null(schema: &mut Value) {
    if let Some(Value::Array(values)) = schema.get_mut("enum") {
        values.retain(|value| !value.is_null());
    }
    if let Some(Value::Array(types)) = schema.get_mut("type") {
        types.retain(|name| name != "null");
        if let [only] = types.as_slice() {
            schema["type"] = only.clone();
        }
    }
    if let Some(Value::Array(choices)) = schema.get_mut("anyOf") {
        choices.retain(|choice| choice["type"] != "null");
        if let [Value::Object(only)] = choices.as_slice() {
            let only = only.clone();
            if let Value::Object(keywords) = schema {
                keywords.shift_remove("anyOf");
                keywords.extend(only);
            }
        }
    }
}

/// Converts a schema from the dialect: an object lists its required properties, and the others may be null.
pub fn to_standard(schema: &Value) -> Value {
    match schema {
        Value::Object(schema) => {
            let mut standard: Object = schema
                .iter()
                .filter(|(name, value)| *name != "required" || !value.is_boolean())
                .map(|(name, value)| (name.clone(), to_standard(value)))
                .collect();
            let properties = schema.get("properties").and_then(Value::as_object).into_iter().flatten();
            let (required, optional): (Vec<_>, Vec<_>) = properties.partition(|(_, field)| field["required"] == true);
            if !required.is_empty() {
                let mut names: Vec<&String> = required.into_iter().map(|(name, _)| name).collect();
                names.sort_unstable();
                standard.insert("required".to_owned(), json!(names));
            }
            for (name, field) in optional.into_iter().filter(|(_, field)| field["type"].is_string()) {
                standard["properties"][name]["type"] = json!([field["type"], "null"]);
                if let Some(Value::Array(values)) = standard["properties"][name].get_mut("enum") {
                    values.push(Value::Null);
                }
            }
            Value::Object(standard)
        }
        Value::Array(items) => items.iter().map(to_standard).collect(),
        other => other.clone(),
    }
}
