//! JSON Schemas (draft 7) of the files that people write, for editors. They are put together from the definitions that
//! registration, the inspection of workflows, tests and `st2 apply` use; `descriptions.yaml` adds help texts.

use std::sync::OnceLock;

use api::definitions;
use api::file_schemas::FileKind;
use api::schema::to_standard;
use api::test_files::{RuleTest, WorkflowTest};
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::{Value, json};

use crate::builtin;

const DESCRIPTIONS: &str = include_str!("descriptions.yaml");
/// Pattern of the names of tasks in Orquesta's schema.
const TASK_NAME: &str = r"^\w+$";

/// Like [`schema`], but computed only once.
pub fn cached(kind: FileKind) -> &'static Value {
    static SCHEMAS: [OnceLock<Value>; FileKind::ALL.len()] = [const { OnceLock::new() }; FileKind::ALL.len()];
    SCHEMAS[kind as usize].get_or_init(|| schema(kind))
}

pub fn schema(kind: FileKind) -> Value {
    let mut schema = match kind {
        FileKind::Pack => pack(),
        FileKind::Action => action(),
        FileKind::Workflow => orquesta(),
        FileKind::Rule => rule(),
        FileKind::Policy => policy(),
        FileKind::Sensor => sensor(),
        FileKind::Trigger => in_pack(&definitions::TRIGGER_TYPE),
        FileKind::Alias => alias(),
        FileKind::Webhook => in_pack(&definitions::WEBHOOK_SETTINGS),
        FileKind::Route => in_pack(&definitions::ROUTE),
        FileKind::ConfigSchema => {
            let (key, definitions) = parameter();
            json!({"type": "object", "additionalProperties": key, "definitions": definitions})
        }
        FileKind::Test => either_test(),
        FileKind::WorkflowTest => of_type::<WorkflowTest>(),
        FileKind::RuleTest => of_type::<RuleTest>(),
        FileKind::Squall => of_type::<api::apply::Manifest>(),
    };
    // A test checks that the file can be read.
    let descriptions = pycompat::yaml::load(DESCRIPTIONS).unwrap_or_default();
    for (path, text) in descriptions[kind.as_str()].as_object().into_iter().flatten() {
        if let Some(field) = schema.pointer_mut(&pointer(path)) {
            field["description"] = text.clone();
        }
    }
    if let Value::Object(keywords) = &mut schema {
        keywords.shift_insert(0, "title".to_owned(), format!("Squall: {}", kind.as_str()).into());
        keywords.shift_insert(0, "$schema".to_owned(), "http://json-schema.org/draft-07/schema#".into());
    }
    schema
}

/// Converts a key of `descriptions.yaml` to a JSON pointer into a schema.
fn pointer(path: &str) -> String {
    let step = |name: &str| match name {
        "TASK" => format!("/patternProperties/{TASK_NAME}"),
        "NAME" => "/additionalProperties".to_owned(),
        "ITEM" => "/items".to_owned(),
        name => format!("/properties/{name}"),
    };
    path.split('.').map(step).collect()
}

fn of_type<T: JsonSchema>() -> Value {
    SchemaSettings::draft07().into_generator().into_root_schema_for::<T>().to_value()
}

fn either_test() -> Value {
    let mut generator = SchemaSettings::draft07().into_generator();
    let (workflow, rule) = (generator.subschema_for::<WorkflowTest>(), generator.subschema_for::<RuleTest>());
    let definitions = generator.take_definitions(true);
    json!({"type": "object", "if": {"required": ["workflow"]}, "then": workflow, "else": rule, "definitions": definitions})
}

/// Converts the definition of a resource. Unlike a request, a file needn't name its pack.
fn in_pack(definition: &Value) -> Value {
    let mut definition = definition.clone();
    definition["properties"]["pack"] = json!({"type": "string"});
    to_standard(&definition)
}

fn pack() -> Value {
    let mut schema = to_standard(&definitions::PACK);
    schema["properties"]["ref"] = json!({"type": ["string", "null"], "pattern": "^[a-z0-9_]+$"});
    schema["properties"]["edition"] = json!({"enum": [1, 2]});
    schema["properties"]["version"]["pattern"] = r"^\d+\.\d+\.\d+([-+].+)?$".into();
    schema
}

/// Returns the schema of a parameter's definition, and the `definitions` that it expects at the root.
fn parameter() -> (Value, Value) {
    let mut schema = model::schema::DEFINITION.clone();
    let mut definitions =
        schema.as_object_mut().and_then(|keywords| keywords.shift_remove("definitions")).unwrap_or_default();
    for level in [&mut schema, &mut definitions["schema"]] {
        // The only keyword that draft 4 spells differently.
        level["properties"]["multipleOf"] = json!({"type": "number", "exclusiveMinimum": 0});
    }
    schema["type"] = json!(["object", "null"]);
    (schema, definitions)
}

fn action() -> Value {
    let (mut schema, (parameter, definitions)) = (in_pack(&definitions::ACTION), parameter());
    schema["properties"]["parameters"]["additionalProperties"] = parameter;
    schema["definitions"] = definitions;
    // A test checks that the file can be read.
    let steps = pycompat::yaml::load(workflow::steps::SCHEMA).unwrap_or_default();
    for field in workflow::steps::FIELDS {
        schema["properties"][field] = steps["properties"][field].clone();
    }
    schema["definitions"]["step"] = steps["step"].clone();
    let any_of =
        |fields: &[&str]| json!({"anyOf": Vec::from_iter(fields.iter().map(|field| json!({"required": [field]})))});
    schema["required"] = json!(["name"]);
    schema["if"] = json!({"required": ["steps"]});
    schema["then"] = json!({"not": any_of(&["runner_type", "entry_point"])});
    schema["else"] = json!({"required": ["runner_type"], "not": any_of(&workflow::steps::FIELDS)});
    schema
}

/// The inspection checks `with` after it has expanded its short form.
fn orquesta() -> Value {
    let mut schema = workflow::orquesta::inspect::SCHEMA.clone();
    let with = &mut schema["properties"]["tasks"]["patternProperties"][TASK_NAME]["properties"]["with"];
    // Unlike Python, JavaScript rejects braces that aren't escaped.
    let pattern = with["properties"]["items"]["pattern"].as_str().unwrap_or_default();
    let pattern = Value::from(pattern.replace('{', r"\{").replace('}', r"\}"));
    with["properties"]["items"]["pattern"] = pattern.clone();
    with["pattern"] = pattern;
    with["type"] = json!(["string", "object"]);
    schema
}

fn rule() -> Value {
    let mut schema = in_pack(&definitions::RULE);
    // The API adds it, and clients send it back.
    schema["properties"]["trigger"]["properties"]["ref"] = json!({});
    let operators: Vec<&str> = expr::criteria::operator_names().collect();
    for section in ["criteria", "cancel_when"] {
        schema["properties"][section]["additionalProperties"] = json!({
            "type": "object",
            "properties": {"type": {"enum": operators}, "pattern": {}, "condition": {"enum": crate::lint::SEARCH_CONDITIONS}},
            "required": ["type", "pattern"],
        });
    }
    for section in ["throttle", "max_rate", "expect"] {
        schema["properties"][section]["additionalProperties"] = false.into();
    }
    schema
}

fn alias() -> Value {
    let mut schema = in_pack(&definitions::ALIAS);
    schema["properties"]["ack"]["properties"] = json!({"enabled": {}, "format": {}, "extra": {}, "append_url": {}});
    schema["properties"]["result"]["properties"] = json!({"enabled": {}, "format": {}, "extra": {}});
    schema
}

fn policy() -> Value {
    let (mut schema, types) = (in_pack(&definitions::POLICY), builtin::policy_types());
    schema["properties"]["policy_type"]["enum"] = types.iter().map(|kind| kind.reference.as_str()).collect();
    let conditions = types.into_iter().map(|mut kind| {
        for parameter in kind.parameters.values_mut().filter(|parameter| parameter.get("default").is_some()) {
            parameter["required"] = false.into();
        }
        let is_required = kind.parameters.values().any(|parameter| parameter["required"] == true);
        let required = if is_required { "parameters" } else { "policy_type" };
        let parameters = json!({"type": "object", "properties": kind.parameters, "additionalProperties": false});
        json!({
            "if": {"properties": {"policy_type": {"const": kind.reference}}, "required": ["policy_type"]},
            "then": {"properties": {"parameters": to_standard(&parameters)}, "required": [required]},
        })
    });
    schema["allOf"] = conditions.collect();
    schema
}

fn sensor() -> Value {
    let (mut schema, mut trigger) = (in_pack(&definitions::SENSOR), in_pack(&definitions::TRIGGER_TYPE));
    // Registration ignores unknown fields here.
    trigger["additionalProperties"] = true.into();
    // StackStorm's manual documents payloads with it.
    trigger["properties"]["payload_info"] = json!({});
    schema["properties"]["trigger_types"]["items"] = trigger;
    schema
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_description_belongs_to_a_field() {
        for (kind, fields) in pycompat::yaml::load(DESCRIPTIONS).unwrap().as_object().unwrap() {
            for (path, text) in fields.as_object().unwrap() {
                let field = cached(kind.parse().unwrap()).pointer(&pointer(path));
                assert_eq!(
                    field.and_then(|field| field["description"].as_str()),
                    Some(text.as_str().unwrap()),
                    "{path}"
                );
            }
        }
    }
}
