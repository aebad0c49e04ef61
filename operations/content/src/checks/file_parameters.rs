//! Checks of parameters of type `file`.

use domain::{DomainError, Feature, Result, Services};
use expr::params::reads_variable;
use model::execution::file::takes_files;
use model::runner::FileSupport;
use model::{Action, has_text};
use serde_json::Value;

/// Fails if an action declares a file that it couldn't receive.
pub(super) fn check(action: &Action) -> Result<()> {
    let runner = action.runner_type.as_str();
    let support = action.capabilities().files;
    let has_paths = support != FileSupport::PassedToTasks && action.parameters.values().any(takes_files);
    let reads_path = |text: &str| reads_variable(text, |name| action.parameters.get(name).is_some_and(takes_files));
    for (name, schema) in &action.parameters {
        let problem = match takes_files(schema) {
            true if support == FileSupport::Unsupported => &format!(
                "is a file, which runner \"{runner}\" can't receive. Send it from a local shell or Python action"
            ),
            true if pycompat::is_truthy(&schema["default"]) || schema["secret"] == true => {
                "is a file, so it can't have a default or be secret"
            }
            false if mentions_file(schema) => "contains a file. Only a parameter itself or its \"items\" can be files",
            false if has_paths && schema["immutable"] != true && has_text(&schema["default"], &reads_path) => {
                "needs \"immutable: true\": its default reads a file's path, which exists only while the action runs"
            }
            _ => continue,
        };
        return Err(DomainError::Invalid(format!("Parameter \"{name}\" {problem}.")));
    }
    Ok(())
}

/// Fails if an action takes files, and some node isn't upgraded yet.
pub fn require_everywhere(services: &Services, action: &Action) -> Result<()> {
    // A node registers `core` when it starts. No file can be stored, and so none passed, until all nodes support files.
    if action.pack == "core" {
        return Ok(());
    }
    let feature =
        if action.capabilities().files == FileSupport::PathOnHost { Feature::REMOTE_FILES } else { Feature::FILES };
    if action.parameters.values().any(takes_files) { services.require(feature) } else { Ok(()) }
}

/// Returns `true` if a schema has the type `file` at any depth.
pub fn mentions_file(schema: &Value) -> bool {
    match schema {
        Value::Array(schemas) => schemas.iter().any(mentions_file),
        Value::Object(keywords) => keywords.iter().any(|(keyword, value)| match keyword.as_str() {
            "type" => has_text(value, &|name| name == "file"),
            "items" | "additionalItems" | "additionalProperties" | "allOf" | "anyOf" | "oneOf" => mentions_file(value),
            "properties" | "patternProperties" | "definitions" => {
                value.as_object().is_some_and(|schemas| schemas.values().any(mentions_file))
            }
            _ => false,
        }),
        _ => false,
    }
}
