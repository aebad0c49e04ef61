//! Workflows that are one file with a list of steps. They run on Orquesta's conductor.
//!
//! `syntax` reads the file, `references` checks its templates, and `translation` makes a task of each step, with a
//! [`StepTask`] for what Orquesta's syntax can't say. Scripts and nested lists become [actions of their own](StepAction).

mod action;
mod hosts;
mod other_tools;
mod references;
mod secrets;
mod syntax;
#[cfg(test)]
mod tests;
mod translation;

use model::{Object, WorkflowLanguage, shorten};
use pycompat::yaml::Outline;
use serde_json::Value;

pub use self::action::{
    NESTED_ACTION, SCRIPT_ACTION, StepAction, StepRequest, pack_files, parameter_name, script_fields,
};
pub use self::other_tools::{GITHUB_EXPRESSION_ADVICE, github_expressions};
pub use self::syntax::{Body, Step, Steps};
pub use self::translation::{StepTask, StepsOrigin};

/// The fields of the file that aren't an action's.
pub const FIELDS: [&str; 5] = ["steps", "on_failure", "finally", "timeout", "output"];
/// JSON Schema of these fields, for editors.
pub const SCHEMA: &str = include_str!("schema.yaml");
/// Each fault takes a search of the file for its line, and of the known names for a suggestion.
const MAX_FAULTS: usize = 100;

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
        let message = shorten::message(&message.into()).into_owned();
        Self { path: path.to_owned(), word: word.map(str::to_owned), message }
    }

    /// Returns the message after `FILE:LINE`.
    pub fn describe(&self, file: &str, outline: &Outline<'_>) -> String {
        format!("{file}:{}: {}", outline.locate(&self.path, self.word.as_deref()).line, self.message)
    }
}

/// A file of steps, as [the loader](crate::source) has read it.
#[derive(Debug, Clone)]
pub struct StepsFile {
    /// As they are written.
    pub fields: Object,
    /// They may run only if there are no faults.
    pub steps: Steps,
    pub faults: Vec<Fault>,
}

impl StepsFile {
    pub(crate) fn read(fields: Object) -> Self {
        let (mut steps, mut faults) = syntax::read(&fields);
        steps.secret_scripts = steps.find_secret_scripts();
        references::check(&steps, &mut faults);
        for (path, _) in github_expressions(&fields) {
            if let Some(fault) = faults.iter_mut().take(MAX_FAULTS).find(|fault| fault.path == path) {
                fault.message = format!("{} {GITHUB_EXPRESSION_ADVICE}", fault.message);
            }
        }
        if let Some(next) = faults.get_mut(MAX_FAULTS) {
            next.message = format!("Only the first {MAX_FAULTS} mistakes are listed. This is the place of the next.");
        }
        faults.truncate(MAX_FAULTS + 1);
        Self { fields, steps, faults }
    }

    /// Returns the steps of the file at `path` that has this text, or else an error with a line for each fault.
    pub fn valid_steps(&self, path: &str, text: &str) -> Result<&Steps, String> {
        if self.faults.is_empty() {
            return Ok(&self.steps);
        }
        let outline = Outline::new(text);
        Err(Vec::from_iter(self.faults.iter().map(|fault| fault.describe(path, &outline))).join("\n"))
    }
}

/// Returns `true` if further faults wouldn't be listed, so that the checks can stop.
const fn is_full(faults: &[Fault]) -> bool {
    faults.len() > MAX_FAULTS
}

/// Returns the metadata of the action that runs a file with steps, which is at `path` in its pack.
pub(crate) fn metadata(file: &Object, path: &str) -> Object {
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
