//! The mistakes in the description of an action, by field.

use api::script_actions::ScriptProblem;

use super::{MAX_TEXT_CHARS, filled};

#[derive(Default)]
pub struct Problems {
    pub errors: Vec<ScriptProblem>,
    pub warnings: Vec<ScriptProblem>,
}

impl Problems {
    pub fn error(&mut self, field: &str, message: impl Into<String>) {
        self.errors.push(ScriptProblem { field: field.to_owned(), message: message.into() });
    }

    pub fn warn(&mut self, field: &str, message: impl Into<String>) {
        self.warnings.push(ScriptProblem { field: field.to_owned(), message: message.into() });
    }

    /// Returns the value of a field, or records why it has none.
    pub fn check<T>(&mut self, field: &str, outcome: Result<T, String>) -> Option<T> {
        outcome.map_err(|message| self.error(field, message)).ok()
    }

    /// Returns the text of an optional field for people, and checks its length.
    pub fn text<'a>(&mut self, field: &str, text: &'a Option<String>) -> Option<&'a str> {
        let text = filled(text)?;
        if text.chars().count() > MAX_TEXT_CHARS {
            self.error(field, format!("Shorten this to {MAX_TEXT_CHARS} characters."));
        }
        Some(text)
    }
}
