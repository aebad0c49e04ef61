//! Texts that stand for external secrets until an action starts.
//!
//! An expression may pass such a text on. One that compares, measures or changes it would get a result that says nothing
//! about the secret, so it fails. `jinja::placeholders` and `yaql::placeholders` find these operations.

use crate::error::RawEvalError;

/// Start of a placeholder. [`DIGITS`] random digits follow.
pub const PREFIX: &str = "squall-secret-";
pub const DIGITS: usize = 20;

const ERROR: &str = "ExternalSecretError";

/// Filters that pass a text on. Those that encode it may be undone later; otherwise the action's runner rejects it.
const PASSING_FILTERS: &str = "d default string safe use_none shell_quote json_escape to_json_string json_dump tojson \
                               to_complex from_json_string json_parse json _raw _decoded";

pub(crate) fn occurs_in(text: &str) -> bool {
    let has_number = |rest: &str| rest.as_bytes().get(..DIGITS).is_some_and(|part| part.iter().all(u8::is_ascii_digit));
    text.len() >= PREFIX.len() + DIGITS && text.contains(PREFIX) && text.split(PREFIX).skip(1).any(has_number)
}

pub(crate) fn is_passed_by(filter: &str) -> bool {
    PASSING_FILTERS.split(' ').any(|name| name == filter)
}

/// Fails if the result of an operation depends on a placeholder.
pub(crate) fn reject_if(depends: bool, operation: &str) -> Result<(), RawEvalError> {
    if !depends {
        return Ok(());
    }
    let text = format!(
        "\"{operation}\" can't be applied to an external secret, whose value is read only when an action starts. Pass \
         the secret unchanged, and inspect it in the action."
    );
    Err(RawEvalError::new(ERROR, text))
}

/// Checks a filter that is called as a function. `text` is its first argument.
pub(crate) fn check_filter(name: &str, text: Option<&str>) -> Result<(), RawEvalError> {
    reject_if(text.is_some_and(occurs_in) && !is_passed_by(name), name)
}

pub(crate) fn is_rejection(error: &RawEvalError) -> bool {
    matches!(error, RawEvalError::Raised { class: ERROR, .. })
}
