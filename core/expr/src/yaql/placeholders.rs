//! Rejects the operations of YAQL that would inspect a [`placeholder`].

use super::argument::Argument;
use super::registry::Definition;
use super::value::{YaqlResult, YaqlValue};
use crate::placeholder::{self, reject_if};

fn has_placeholder(value: &YaqlValue) -> bool {
    match value {
        YaqlValue::Text(text) => placeholder::occurs_in(text),
        YaqlValue::Sequence(sequence) => sequence.items.iter().any(has_placeholder),
        YaqlValue::Dict(dict) => dict.entries.values().any(has_placeholder),
        _ => false,
    }
}

/// Returns `false` if two values differ whatever their secrets are. A secret counts as a text that isn't empty.
fn have_same_shape(left: &YaqlValue, right: &YaqlValue) -> bool {
    match (left, right) {
        (YaqlValue::Text(a), YaqlValue::Text(b)) => !a.is_empty() && !b.is_empty(),
        (YaqlValue::Sequence(a), YaqlValue::Sequence(b)) => a.items.len() == b.items.len(),
        (YaqlValue::Dict(a), YaqlValue::Dict(b)) => a.entries.len() == b.entries.len(),
        _ => false,
    }
}

pub(super) fn check_operator(operator: &str, left: &YaqlValue, right: &YaqlValue) -> YaqlResult<()> {
    let inspects = match operator {
        "=" | "!=" | "<" | ">" | "<=" | ">=" => have_same_shape(left, right),
        "in" => matches!(right, YaqlValue::Text(_)),
        _ => matches!(operator, "=~" | "!~"),
    };
    reject_if(inspects && (has_placeholder(left) || has_placeholder(right)), operator)
}

/// Returns a function that checks the comparison of `wanted` with an item of a collection.
pub(super) fn search_check(wanted: &YaqlValue) -> impl Fn(&YaqlValue) -> YaqlResult<()> {
    let is_secret = has_placeholder(wanted);
    move |item| reject_if(have_same_shape(wanted, item) && (is_secret || has_placeholder(item)), "in")
}

/// Checks the arguments of a call, in the order of its parameters.
pub(super) fn check_call(definition: &Definition, arguments: &[Argument]) -> YaqlResult<()> {
    for (at, argument) in arguments.iter().enumerate() {
        let (Argument::Value(value), Some(parameter)) = (argument, definition.signature.positional(at)) else {
            continue;
        };
        let inspects = match (definition.name, parameter.name) {
            ("concat" | "join" | "isEmpty" | "from_json_string" | "json_parse", _) | ("replace", "new") => false,
            ("indexOf" | "lastIndexOf" | "containsValue" | "distinct", _) | (_, "key") => true,
            _ => parameter.type_name == "string",
        };
        reject_if(inspects && has_placeholder(value), definition.name)?;
    }
    Ok(())
}
