//! Workflows that are one file with a list of steps. They run on Orquesta's conductor.
//!
//! `syntax` reads the file, `references` checks its templates, and `translation` makes a task of each step, with a
//! [`StepTask`] for what Orquesta's syntax can't say. Scripts and nested lists become [actions of their own](StepAction).

mod action;
mod references;
mod syntax;
#[cfg(test)]
mod tests;
mod translation;

use model::{Object, WorkflowLanguage};
use pycompat::yaml::Outline;
use serde_json::Value;

pub use self::action::{NESTED_ACTION, SCRIPT_ACTION, StepAction, StepRequest, script_fields};
pub use self::syntax::{Body, Step, Steps};
pub use self::translation::{StepTask, StepsOrigin};

/// The fields of the file that aren't an action's.
pub const FIELDS: [&str; 5] = ["steps", "on_failure", "finally", "timeout", "output"];
/// JSON Schema of these fields, for editors.
pub const SCHEMA: &str = include_str!("schema.yaml");

/// A mistake in the file.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Fault {
    /// Path in the file, such as `steps[1].env`.
    pub path: String,
    /// The key or name at that path which is wrong.
    pub word: Option<String>,
    pub message: String,
}

impl Fault {
    fn new(path: &str, word: Option<&str>, message: impl Into<String>) -> Self {
        Self { path: path.to_owned(), word: word.map(str::to_owned), message: message.into() }
    }

    /// Returns the message after `FILE:LINE`.
    pub fn describe(&self, file: &str, outline: &Outline<'_>) -> String {
        format!("{file}:{}: {}", outline.locate(&self.path, self.word.as_deref()).line, self.message)
    }
}

pub fn has_steps(file: &Object) -> bool {
    file.contains_key("steps") && !["tasks", "chain", "version"].iter().any(|key| file.contains_key(*key))
}

impl Steps {
    /// Reads a file. Its steps may run only if there are no faults.
    pub fn read(file: &Object) -> (Self, Vec<Fault>) {
        let (steps, mut faults) = syntax::read(file);
        references::check(&steps, &mut faults);
        (steps, faults)
    }

    /// Like [`Self::read`], for the file at `path` that has this text. The error has a line for each fault.
    pub fn read_valid(file: &Object, path: &str, text: &str) -> Result<Self, String> {
        let (steps, faults) = Self::read(file);
        if faults.is_empty() {
            return Ok(steps);
        }
        let outline = Outline::new(text);
        Err(Vec::from_iter(faults.iter().map(|fault| fault.describe(path, &outline))).join("\n"))
    }
}

/// Returns the metadata of the action that runs a file with steps, which is at `path` in its pack.
pub fn metadata(file: &Object, path: &str) -> Object {
    let mut metadata = file.clone();
    metadata.retain(|field, _| !FIELDS.contains(&field.as_str()));
    metadata.insert("runner_type".to_owned(), WorkflowLanguage::Orquesta.runner_type().into());
    metadata.insert("entry_point".to_owned(), path.strip_prefix("actions/").unwrap_or(path).into());
    metadata.insert("metadata_file".to_owned(), path.into());
    let parameters = metadata.get_mut("parameters").and_then(Value::as_object_mut);
    for schema in parameters.into_iter().flat_map(Object::values_mut).filter_map(Value::as_object_mut) {
        schema.entry("verbatim").or_insert(true.into());
    }
    metadata
}
