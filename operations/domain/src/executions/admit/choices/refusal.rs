//! The error for a value that isn't among its choices. Whoever may view the execution reads it, so it has no list.

use model::schema::ChoiceList;
use pycompat::{str_repr, to_repr};
use serde_json::Value;

use crate::DomainError;

const MAX_QUOTED_BYTES: usize = 300;

/// `value` is `None` if it contains a secret.
pub(super) fn error(parameter: &str, value: Option<&Value>, list: &ChoiceList) -> DomainError {
    let mut text = format!("The value of parameter \"{parameter}\" is not one of its choices.");
    if let Some(refused) = value.and_then(|value| list.first_refused(value))
        && let quoted = to_repr(refused)
        && quoted.len() <= MAX_QUOTED_BYTES
    {
        text.push_str(&format!(" {quoted} isn't listed."));
        if let Some(similar) = refused.as_str().and_then(|given| list.find_similar(given)) {
            text.push_str(&format!(" Did you mean {}?", str_repr(similar)));
        }
    }
    DomainError::InvalidField { field: parameter.to_owned(), text }
}
