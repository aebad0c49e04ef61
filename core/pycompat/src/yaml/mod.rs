//! YAML as PyYAML's `safe_load` and `safe_dump` read and write it, because StackStorm's packs are written for PyYAML.
//!
//! That is YAML 1.1: `yes` and `on` are booleans, `0777` is octal, `12:30:45` is a number. Rust's YAML libraries read
//! 1.2, where these values would change. `saphyr-parser` does the parsing, [`resolve`] determines the types of scalars,
//! [`compose`] builds documents, and [`emit`] writes them.

mod compose;
mod emit;
mod hint;
mod outline;
mod repair;
mod resolve;

use serde_json::Value;

pub use compose::load_with_duplicate;
pub use emit::Style;
pub use outline::{Conversion, Outline, Position};

/// A syntax error, or a document that exceeds a limit.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("line {line}, column {column}: {message}")]
pub struct YamlError {
    /// 1-based.
    pub line: usize,
    /// 1-based.
    pub column: usize,
    pub message: String,
}

/// Loads one document. An empty text is `null`, dates become their ISO text, and keys become strings as in JSON. Of a
/// key that occurs twice in a mapping, the last one is used.
pub fn load(text: &str) -> Result<Value, YamlError> {
    load_with_duplicate(text).map(|(value, _)| value)
}

/// Like [`load`], but rejects a key that occurs twice in a mapping.
pub fn load_rejecting_duplicates(text: &str) -> Result<Value, YamlError> {
    let (value, duplicate) = load_with_duplicate(text)?;
    duplicate.map_or(Ok(value), Err)
}

/// Writes a value in block style, with keys in their order and PyYAML's quotes. Ends with a line break.
pub fn dump(value: &Value) -> String {
    Style::default().write(value)
}

/// Like [`dump`], but keeps printable Unicode characters.
pub fn dump_unicode(value: &Value) -> String {
    Style { allow_unicode: true, ..Style::default() }.write(value)
}

#[cfg(test)]
mod tests;
