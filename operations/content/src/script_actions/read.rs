//! The description of an action, read back from its files.

use api::script_actions::{ScriptAction, ScriptHosts, ScriptParameter, ScriptParameterType};
use model::schema::Passing;
use serde::Deserialize;
use serde_json::Value;

use super::settings::setting_in;
use super::{generate, runner};

/// Returns the description that generates this metadata. Returns `None` if saving one would lose something that a person
/// has written in the file, even a comment.
pub fn from_files(pack: &str, metadata: &str, script: &str, runner_types: &[&str]) -> Option<ScriptAction> {
    let file = pycompat::yaml::load(metadata).ok()?;
    let fixed = |name: &str| &file["parameters"][name]["default"];
    let remote = (file["runner_type"] == runner::REMOTE).then(|| ScriptHosts {
        hosts: fixed("hosts").as_str().into_iter().flat_map(|hosts| hosts.split(',')).map(str::to_owned).collect(),
        key_setting: setting_in(fixed("private_key")),
    });
    let action = ScriptAction {
        pack: pack.to_owned(),
        name: text(&file["name"])?,
        title: text(&file["title"]),
        description: text(&file["description"]),
        script: script.to_owned(),
        language: None,
        parameters: file["parameters"]
            .as_object()?
            .iter()
            .filter_map(|(name, schema)| parameter(name, schema))
            .collect(),
        timeout: text(fixed("timeout")),
        sudo: *fixed("sudo") == true,
        remote,
    };
    (generate(&action, runner_types).ok()?.metadata.content == metadata).then_some(action)
}

/// Returns `None` for a parameter of the runner.
fn parameter(name: &str, schema: &Value) -> Option<ScriptParameter> {
    let passed_as = match Passing::from_schema(schema)? {
        Passing::Variable(variable) => format!("${variable}"),
        Passing::Option(option) => option.to_owned(),
        Passing::Position(position) => format!("${}", position.saturating_add(1)),
    };
    let is_secret = schema["secret"] == true;
    Some(ScriptParameter {
        name: name.to_owned(),
        kind: if is_secret { ScriptParameterType::Secret } else { Deserialize::deserialize(&schema["type"]).ok()? },
        passed_as: Some(passed_as),
        description: text(&schema["description"]),
        required: schema["required"] == true,
        default: text(&schema["default"]).filter(|_| !is_secret),
        choices: schema["enum"].as_array().into_iter().flatten().filter_map(text).collect(),
        setting: setting_in(&schema["default"]),
    })
}

fn text(value: &Value) -> Option<String> {
    match value {
        Value::Null => None,
        Value::String(text) => Some(text.clone()),
        other => Some(other.to_string()),
    }
}
