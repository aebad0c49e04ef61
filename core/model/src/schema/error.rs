//! Violations of a schema, and the choice of the one that is reported.

use serde_json::Value;

/// Length in bytes of the longest value that a message quotes.
const MAX_QUOTED_BYTES: usize = 2_000;

/// The kind of a violation. The texts describe the schema and never quote the value, which may be a secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ViolationKind {
    /// A required field is absent.
    Missing,
    /// With a text such as `is not of type 'string'`.
    Type(Box<str>),
    /// Another keyword for a single value, with a text such as `is too long`.
    Constraint(Box<str>),
    Other,
}

/// A value doesn't match its schema.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SchemaError {
    pub kind: ViolationKind,
    /// Message of Python's jsonschema, which doesn't name the field.
    pub message: String,
    /// Location of the invalid value, such as `field "cmd.position"`; empty for the whole value.
    pub place: String,
    /// Name of the top-level field that is wrong, missing or unknown.
    pub field: Option<String>,
    /// Path of the value that is wrong, missing or unknown, such as `cmd.position`; empty for the whole value.
    pub path: String,
}

impl SchemaError {
    /// Creates an error for the whole value, or with a message that names the field.
    pub(super) fn new(message: String) -> Self {
        Self { kind: ViolationKind::Other, message, place: String::new(), field: None, path: String::new() }
    }
}

impl std::fmt::Display for SchemaError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { message, place, .. } = self;
        if place.is_empty() { f.write_str(message) } else { write!(f, "{message} ({place})") }
    }
}

impl std::error::Error for SchemaError {}

impl From<Violation> for SchemaError {
    fn from(violation: Violation) -> Self {
        let path: Vec<String> = violation.path.into_iter().rev().collect();
        let place = if path.is_empty() { String::new() } else { format!("field \"{}\"", path.join(".")) };
        let path: Vec<String> = path.into_iter().chain(violation.field).collect();
        Self {
            kind: violation.kind,
            message: violation.message,
            place,
            field: path.first().cloned(),
            path: path.join("."),
        }
    }
}

#[derive(Debug, Clone)]
pub(super) struct Violation {
    pub kind: ViolationKind,
    pub message: String,
    /// Names and indexes that lead to the invalid value, the innermost first.
    pub path: Vec<String>,
    /// Name of a missing or unknown field of the value.
    pub field: Option<String>,
    /// Number of path elements from the value where errors are compared to the invalid value.
    pub depth: usize,
    /// Set for `anyOf` and `oneOf`, which rank below other errors of the same depth.
    pub weak: bool,
    /// Violations of the alternatives.
    pub context: Vec<Violation>,
}

impl Violation {
    pub fn new(message: String) -> Self {
        let kind = ViolationKind::Other;
        Self { kind, message, path: Vec::new(), field: None, depth: 0, weak: false, context: Vec::new() }
    }
}

/// Returns a value as a message shows it. A long one is described: cutting it could leave a part of a secret unmasked.
pub(super) fn quoted(value: &Value) -> String {
    let whole = pycompat::to_repr(value);
    match value {
        _ if whole.len() <= MAX_QUOTED_BYTES => whole,
        Value::Array(items) => format!("a list of length {}", items.len()),
        Value::Object(fields) => format!("a mapping of size {}", fields.len()),
        Value::String(text) => format!("a string of length {}", text.chars().count()),
        _ => whole,
    }
}

/// Returns the one error to report: the least deep, preferring errors that aren't weak, then the first. If it has
/// alternatives, continues with the best of their errors, where the deepest ranks first.
pub(super) fn best_match(found: Vec<Violation>) -> Option<Violation> {
    let rank = |v: &Violation| (std::cmp::Reverse(v.depth), !v.weak);
    let mut best: Option<Violation> = None;
    for violation in found {
        if best.as_ref().is_none_or(|best| rank(&violation) > rank(best)) {
            best = Some(violation);
        }
    }
    let mut best = best?;
    // `min_by_key` returns the first of equal elements, like Python's `min`.
    while let Some(mut next) = std::mem::take(&mut best.context).into_iter().min_by_key(rank) {
        next.path.append(&mut best.path);
        best = next;
    }
    Some(best)
}
