//! Warnings about inline parameters that Mistral's syntax doesn't read as they are written.
//!
//! The messages leave out the values, which may be secrets.

use serde_json::Value;

use super::definition::{name_length, targets_of, workflows};
use crate::orquesta::InspectionFault;
use crate::orquesta::spec::{Misread, misread_pairs, split_pairs};

/// Path of a key, with a message about its value.
type Warning = (String, String);

/// Returns the warnings about all workflows and ad-hoc actions of a file.
pub fn inline_warnings(document: &Value) -> Vec<InspectionFault> {
    let mut warnings = Vec::new();
    for (path, _, workflow) in workflows(document) {
        warnings.extend(workflow_warnings(workflow).into_iter().map(|(key, text)| (format!("{path}.{key}"), text)));
    }
    let actions = document.get("workflows").and(document.get("actions")).and_then(Value::as_object);
    for (name, action) in actions.into_iter().flatten() {
        let messages = check_call(action, "base", "base-input");
        warnings.extend(messages.into_iter().map(|message| (format!("actions.{name}.base"), message)));
    }
    let fault =
        |(path, message): Warning| InspectionFault { kind: "syntax", ..InspectionFault::at(message, &path, "") };
    warnings.into_iter().map(fault).collect()
}

/// Returns the warnings about one workflow, with paths within it.
pub(super) fn workflow_warnings(workflow: &Value) -> Vec<Warning> {
    let defaults = workflow.get("task-defaults").map(|defaults| ("task-defaults".to_owned(), defaults));
    let tasks = workflow.get("tasks").and_then(Value::as_object).into_iter().flatten();
    let mut warnings = Vec::new();
    for (path, task) in defaults.into_iter().chain(tasks.map(|(name, task)| (format!("tasks.{name}"), task))) {
        let mut add = |key: &str, messages: Vec<String>| {
            warnings.extend(messages.into_iter().map(|message| (format!("{path}.{key}"), message)));
        };
        for key in ["action", "workflow"] {
            add(key, check_call(task, key, "input"));
        }
        for (key, retry) in [("retry", &task["retry"]), ("policies.retry", &task["policies"]["retry"])] {
            add(key, retry.as_str().map(check_pairs).unwrap_or_default());
        }
        for key in ["on-success", "on-error", "on-complete"] {
            add(key, check_targets(targets_of(&task[key])));
        }
    }
    warnings
}

/// Checks the parameters after the name of an action or workflow.
fn check_call(parent: &Value, key: &str, input_key: &str) -> Vec<String> {
    let call = parent[key].as_str().unwrap_or_default();
    let parameters = &call[name_length(call)..];
    if split_pairs(parameters).is_empty() {
        // The whole text counts as the name then, which is reported as unknown.
        Vec::new()
    } else if parent[input_key].is_null() {
        check_pairs(parameters)
    } else {
        vec![format!("The inline parameters are ignored, because there is also \"{input_key}\": move them there.")]
    }
}

/// Checks the messages of commands, such as `fail msg="no space left"`.
fn check_targets(targets: &Value) -> Vec<String> {
    match targets {
        Value::String(target) => check_pairs(target),
        Value::Array(entries) => entries.iter().flat_map(check_targets).collect(),
        Value::Object(conditions) => conditions.keys().flat_map(|target| check_pairs(target)).collect(),
        _ => Vec::new(),
    }
}

fn check_pairs(text: &str) -> Vec<String> {
    let message = |misread| match misread {
        Misread::Dropped(name) => format!("The inline parameter \"{name}\" is ignored: put its value in quotes."),
        Misread::Truncated(name) => {
            format!("The end of the inline parameter \"{name}\" is ignored: put its whole value in quotes.")
        }
    };
    misread_pairs(text).into_iter().map(message).collect()
}
