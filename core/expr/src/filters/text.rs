//! Filters for paths, command lines, durations, nulls and secrets.

use chrono::{Datelike, NaiveDate, TimeDelta, Timelike};
use minijinja::{Error, State, Value};
use pycompat::shell;

use crate::error::failed;
use crate::jinja::datastore::Node;
use crate::jinja::values::{defined, input, text};

/// Text that `use_none` returns for null; the cast after rendering makes it null again.
pub(crate) const MAGIC_NONE: &str = "%*****__%NONE%__*****%";

pub(super) fn use_none(value: &Value) -> Result<Value, Error> {
    Ok(if defined(value)?.is_none() { Value::from(MAGIC_NONE) } else { value.clone() })
}

pub(super) fn basename(path: &str) -> String {
    path.rsplit('/').next().unwrap_or_default().to_owned()
}

/// Returns the name in `host:NAME` or `USER@NAME:PORT`, and any other text as it is.
pub(super) fn host_name(item: &str) -> String {
    model::execution::hosts::host_name(item).unwrap_or(item).to_owned()
}

pub(super) fn dirname(path: &str) -> String {
    let head = path.rfind('/').map_or("", |slash| &path[..=slash]);
    let bare = head.trim_end_matches('/');
    if bare.is_empty() { head.to_owned() } else { bare.to_owned() }
}

/// Quotes a value as one word of a shell's command line; null becomes an empty word.
pub(super) fn shell_quote(value: &Value) -> Result<String, Error> {
    let text = if defined(value)?.is_none() { String::new() } else { text(value) };
    Ok(shell::quote(&text))
}

/// Quotes each word of a text, and keeps patterns such as `*.log`.
pub(super) fn shell_words(value: &Value) -> Result<String, Error> {
    let text = if defined(value)?.is_none() { String::new() } else { text(value) };
    shell::quote_words(&text).ok_or_else(|| failed(format!("a quote is not closed: {text}")))
}

/// Formats a duration. As in StackStorm, it is counted as a date from the first day of year 1, so whole months are
/// lost.
pub(super) fn to_human_time_from_seconds(value: &Value) -> Result<String, Error> {
    if !value.is_number() {
        return Err(failed(format!("{} is not a number of seconds", text(value))));
    }
    let exact = f64::try_from(value.clone()).map_err(failed)?;
    if exact == 0.0 {
        return Ok("0s".to_owned());
    }
    if exact < 1.0 {
        return Ok(format!("{}μs", text(value)));
    }
    let overflow = || failed("date value out of range");
    let seconds = TimeDelta::try_seconds(exact.round_ties_even() as i64).ok_or_else(overflow)?;
    let first = NaiveDate::from_ymd_opt(1, 1, 1).and_then(|day| day.and_hms_opt(0, 0, 0)).ok_or_else(overflow)?;
    let end = first.checked_add_signed(seconds).filter(|end| end.year() <= 9999).ok_or_else(overflow)?;
    let parts = [
        (i64::from(end.year() - 1), 'y'),
        (i64::from(end.day() - 1), 'd'),
        (i64::from(end.hour()), 'h'),
        (i64::from(end.minute()), 'm'),
        (i64::from(end.second()), 's'),
    ];
    let from = parts.iter().position(|(count, _)| *count > 0).unwrap_or(parts.len() - 1);
    Ok(parts[from..].iter().map(|(count, unit)| format!("{count}{unit}")).collect())
}

pub(super) fn decrypt_kv(state: &State<'_, '_>, value: &Value) -> Result<String, Error> {
    let datastore = state.lookup("st2kv").and_then(|root| root.downcast_object::<Node>());
    datastore.ok_or_else(|| failed("the datastore is not available here"))?.lookups.decrypt(&input(value)?)
}
