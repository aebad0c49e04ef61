//! The operators of criteria, with equality, order and membership as in Python.

use std::cmp::Ordering::{self, Equal, Greater, Less};

use chrono::{Offset as _, Utc};
use model::{ConfigDuration, Timestamp};
use pycompat::dates::PartialDate;
use pycompat::{FloatError, compare_numbers, to_float, type_name};
use serde_json::Value;

use super::error::{OperatorError, OperatorResult};
use super::text_pattern::TextOperator;

#[derive(Debug, Clone, Copy)]
pub(super) enum Operator {
    /// Can be indexed. A pattern of null never matches.
    Equals,
    /// Compares the payload's value with the rule's pattern, which may be null.
    CompareNullable(fn(&Value, &Value) -> bool),
    /// Compares the payload's value with the rule's pattern. A pattern of null never matches.
    Compare(fn(&Value, &Value, Timestamp) -> OperatorResult),
    MatchText(TextOperator),
    Search,
}

use Operator::{Compare, CompareNullable, Equals, MatchText, Search};

/// All operators by their names, in the order of the API's error message.
const OPERATORS: &[(&str, Operator)] = &[
    ("matchwildcard", MatchText(TextOperator::MatchWildcard)),
    ("matchregex", MatchText(TextOperator::MatchRegex)),
    ("regex", MatchText(TextOperator::Regex)),
    ("iregex", MatchText(TextOperator::IRegex)),
    ("eq equals", Equals),
    ("neq nequals", CompareNullable(|value, pattern| !equal(value, pattern))),
    ("ieq iequals", Compare(|value, pattern, _| Ok(lower(value)? == lower(pattern)?))),
    ("contains", Compare(|value, pattern, _| is_in(pattern, value))),
    ("icontains", Compare(|value, pattern, _| Ok(lower(value)?.contains(&lower(pattern)?)))),
    ("ncontains", Compare(|value, pattern, _| Ok(!is_in(pattern, value)?))),
    ("incontains", Compare(|value, pattern, _| Ok(!lower(value)?.contains(&lower(pattern)?)))),
    (
        "startswith",
        Compare(|value, pattern, _| affix("startswith", value, pattern, |text, affix| text.starts_with(affix))),
    ),
    ("istartswith", Compare(|value, pattern, _| Ok(lower(value)?.starts_with(&lower(pattern)?)))),
    ("endswith", Compare(|value, pattern, _| affix("endswith", value, pattern, |text, end| text.ends_with(end)))),
    ("iendswith", Compare(|value, pattern, _| Ok(lower(value)?.ends_with(&lower(pattern)?)))),
    ("lt lessthan", Compare(|value, pattern, _| Ok(order(value, pattern, '<')? == Some(Less)))),
    ("gt greaterthan", Compare(|value, pattern, _| Ok(order(value, pattern, '>')? == Some(Greater)))),
    ("td_lt timediff_lt", Compare(|value, pattern, now| Ok(seconds_since(value, now)? < pattern_seconds(pattern)?))),
    ("td_gt timediff_gt", Compare(|value, pattern, now| Ok(seconds_since(value, now)? > pattern_seconds(pattern)?))),
    ("exists", CompareNullable(|value, _| !value.is_null())),
    ("nexists", CompareNullable(|value, _| value.is_null())),
    ("inside in", Compare(|value, pattern, _| is_in(value, pattern))),
    ("ninside nin", Compare(|value, pattern, _| Ok(!is_in(value, pattern)?))),
    ("search", Search),
];

/// Returns the names of all operators.
pub fn names() -> impl Iterator<Item = &'static str> {
    OPERATORS.iter().flat_map(|(names, _)| names.split(' '))
}

pub(super) fn find(name: &str) -> Option<Operator> {
    OPERATORS.iter().find(|(names, _)| names.split(' ').any(|known| known == name)).map(|(_, operator)| *operator)
}

fn no_method(value: &Value, method: &'static str) -> OperatorError {
    OperatorError::NoMethod { found: type_name(value), method }
}

fn lower(value: &Value) -> Result<String, OperatorError> {
    value.as_str().map(str::to_lowercase).ok_or_else(|| no_method(value, "lower"))
}

/// Calls `startswith` or `endswith`.
fn affix(method: &'static str, value: &Value, pattern: &Value, has_affix: fn(&str, &str) -> bool) -> OperatorResult {
    let text = value.as_str().ok_or_else(|| no_method(value, method))?;
    let pattern =
        pattern.as_str().ok_or_else(|| OperatorError::AffixNotAString { method, found: type_name(pattern) })?;
    Ok(has_affix(text, pattern))
}

/// Returns the number as which Python compares a value: booleans are 0 and 1.
fn numeric(value: &Value) -> Option<serde_json::Number> {
    match value {
        Value::Bool(flag) => Some(u8::from(*flag).into()),
        Value::Number(number) => Some(number.clone()),
        _ => None,
    }
}

/// Python's `==`: booleans are 0 and 1, numbers of any kind compare by value.
pub(super) fn equal(a: &Value, b: &Value) -> bool {
    if let (Some(a), Some(b)) = (numeric(a), numeric(b)) {
        return compare_numbers(&a, &b) == Some(Equal);
    }
    match (a, b) {
        (Value::Array(a), Value::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| equal(a, b)),
        (Value::Object(a), Value::Object(b)) => {
            a.len() == b.len() && a.iter().all(|(name, a)| b.get(name).is_some_and(|b| equal(a, b)))
        }
        _ => a == b,
    }
}

/// Python's `<` and `>`: numbers, texts, lists by their first difference.
fn order(a: &Value, b: &Value, sign: char) -> Result<Option<Ordering>, OperatorError> {
    if let (Some(a), Some(b)) = (numeric(a), numeric(b)) {
        return Ok(compare_numbers(&a, &b));
    }
    match (a, b) {
        (Value::String(a), Value::String(b)) => Ok(Some(a.cmp(b))),
        (Value::Array(a), Value::Array(b)) => match a.iter().zip(b).find(|(a, b)| !equal(a, b)) {
            Some((a, b)) => order(a, b, sign),
            None => Ok(Some(a.len().cmp(&b.len()))),
        },
        _ => Err(OperatorError::Unordered { sign, left: type_name(a), right: type_name(b) }),
    }
}

/// Python's `element in container`.
fn is_in(element: &Value, container: &Value) -> OperatorResult {
    match (container, element) {
        (Value::String(text), Value::String(part)) => Ok(text.contains(part)),
        (Value::String(_), other) => Err(OperatorError::SubstringNotAString(type_name(other))),
        (Value::Array(items), _) => Ok(items.iter().any(|item| equal(item, element))),
        (Value::Object(fields), Value::String(name)) => Ok(fields.contains_key(name)),
        (Value::Object(_), Value::Array(_) | Value::Object(_)) => Err(OperatorError::Unhashable(type_name(element))),
        (Value::Object(_), _) => Ok(false),
        (other, _) => Err(OperatorError::NotAContainer(type_name(other))),
    }
}

fn seconds_since(value: &Value, now: Timestamp) -> Result<f64, OperatorError> {
    let text = match value {
        Value::String(text) => text,
        Value::Null => return Err(OperatorError::MissingDate),
        other => return Err(OperatorError::DateNotAString(type_name(other))),
    };
    let instant = || {
        let date = PartialDate::parse(text)?;
        let local = date.local(now.to_datetime().date_naive())?;
        local.checked_sub_offset(date.offset.unwrap_or(Utc.fix()))
    };
    let then = instant().ok_or_else(|| OperatorError::InvalidDate(text.clone()))?;
    Ok((now.as_micros() - then.and_utc().timestamp_micros()) as f64 / 1e6)
}

/// Reads the pattern of a time difference: seconds, or a duration such as `15m`.
pub fn pattern_seconds(pattern: &Value) -> Result<f64, FloatError> {
    let duration = || Some(pattern.as_str()?.parse::<ConfigDuration>().ok()?.0.as_secs_f64());
    to_float(pattern).or_else(|error| duration().ok_or(error))
}
