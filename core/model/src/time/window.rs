//! Windows: the local times at which an action may start.

use std::ops::RangeInclusive;

use chrono::{DateTime, Datelike, NaiveDate, NaiveTime, Timelike, Weekday};
use chrono_tz::Tz;
use serde_json::Value;

use super::Timestamp;
use crate::resource::Object;
use crate::trigger::timer::zone::{first_change, offset};

const DAY_SECONDS: i64 = 24 * 3600;
const MICROS: i64 = 1_000_000;
/// Maximum length of each list in a window.
const MAX_ENTRIES: usize = 500;

/// An invalid parameter of a window.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: {problem}")]
pub struct WindowError {
    /// Path of the value, such as `allow[0].from`.
    pub field: String,
    problem: String,
}

/// The times that the policy `action.window` allows. A window is open while the clock of its time zone shows one of them,
/// so it is shorter on the night when clocks go forward, and longer when they go back.
#[derive(Debug, Clone)]
pub struct Window {
    zone: Tz,
    periods: Vec<Period>,
    closed_days: Vec<RangeInclusive<NaiveDate>>,
}

#[derive(Debug, Clone)]
struct Period {
    /// The days on which it begins; empty for all.
    days: Vec<Weekday>,
    /// Seconds since the start of such a day. `to` is excluded, and may be on the next day.
    from: i64,
    to: i64,
}

impl Window {
    /// Reads `timezone`, `allow` and `except` from the parameters of a policy.
    pub fn parse(parameters: &Object) -> Result<Self, WindowError> {
        let given = |name: &str| parameters.get(name).unwrap_or(&Value::Null);
        let zone = text("timezone", given("timezone"), "an IANA name such as Europe/Berlin", |name| name.parse().ok())?;
        let mut periods = filled_list("allow", given("allow"), period)?;
        let closed_days = list("except", given("except"), date_range)?;
        if periods.is_empty() {
            periods.push(Period { days: Vec::new(), from: 0, to: DAY_SECONDS });
        }
        Ok(Self { zone, periods, closed_days })
    }

    /// Returns the next opening if the window is closed at this time, and `None` if it is open.
    pub fn closed_until(&self, time: Timestamp) -> Option<Timestamp> {
        let start = time.as_micros().div_euclid(MICROS);
        let mut from = start;
        loop {
            let offset = offset(self.zone, from);
            let opening = self.next_local(from + offset) - offset;
            match first_change(self.zone, from, opening) {
                Some(change) => from = change.at,
                None => return (opening > start).then(|| Timestamp::from_micros(opening.saturating_mul(MICROS))),
            }
        }
    }

    /// Formats a time as the window's clock shows it.
    pub fn local_time(&self, time: Timestamp) -> String {
        format!("{} {}", time.to_datetime().with_timezone(&self.zone).format("%a %Y-%m-%d %H:%M"), self.zone)
    }

    /// Returns the first allowed local time that isn't before `from`. Both are seconds since the epoch.
    fn next_local(&self, mut from: i64) -> i64 {
        while let Some(day) = DateTime::from_timestamp(from, 0).map(|time| time.date_naive()) {
            let midnight = start_of(day);
            if let Some(closed) = self.closed_days.iter().find(|closed| closed.contains(&day)) {
                from = start_of(*closed.end()) + DAY_SECONDS;
                continue;
            }
            let starts = [(day.weekday().pred(), midnight - DAY_SECONDS), (day.weekday(), midnight)];
            let openings = starts.into_iter().flat_map(|(weekday, start)| {
                let periods =
                    self.periods.iter().filter(move |period| period.begins_on(weekday) && from < start + period.to);
                periods.map(move |period| from.max(start + period.from))
            });
            match openings.min() {
                Some(opening) => return opening,
                None => from = midnight + DAY_SECONDS,
            }
        }
        from
    }
}

impl Period {
    fn begins_on(&self, day: Weekday) -> bool {
        self.days.is_empty() || self.days.contains(&day)
    }
}

fn start_of(day: NaiveDate) -> i64 {
    day.and_time(NaiveTime::MIN).and_utc().timestamp()
}

type Parser<T> = fn(&str, &Value) -> Result<T, WindowError>;

fn unexpected(field: &str, value: &Value, expected: &str) -> WindowError {
    let found = if value.is_null() { "nothing".to_owned() } else { value.to_string() };
    WindowError { field: field.to_owned(), problem: format!("expected {expected}, but found {found:.80}") }
}

fn text<T>(field: &str, value: &Value, expected: &str, parse: impl Fn(&str) -> Option<T>) -> Result<T, WindowError> {
    value.as_str().and_then(parse).ok_or_else(|| unexpected(field, value, expected))
}

fn list<T>(field: &str, value: &Value, parse: Parser<T>) -> Result<Vec<T>, WindowError> {
    match value {
        Value::Null => Ok(Vec::new()),
        Value::Array(items) if items.len() <= MAX_ENTRIES => {
            items.iter().enumerate().map(|(index, item)| parse(&format!("{field}[{index}]"), item)).collect()
        }
        _ => Err(unexpected(field, value, &format!("a list of up to {MAX_ENTRIES} entries"))),
    }
}

/// Reads a list whose absence means "all", so that an empty one would be ambiguous.
fn filled_list<T>(field: &str, value: &Value, parse: Parser<T>) -> Result<Vec<T>, WindowError> {
    if value.as_array().is_some_and(Vec::is_empty) {
        return Err(unexpected(field, value, "at least one entry"));
    }
    list(field, value, parse)
}

fn require_keys(field: &str, value: &Value, keys: &[&str]) -> Result<(), WindowError> {
    if value.as_object().is_some_and(|given| given.keys().all(|key| keys.contains(&key.as_str()))) {
        return Ok(());
    }
    Err(unexpected(field, value, &format!("an object with the keys {}", keys.join(", "))))
}

fn period(field: &str, value: &Value) -> Result<Period, WindowError> {
    require_keys(field, value, &["days", "from", "to"])?;
    let days = filled_list(&format!("{field}.days"), &value["days"], weekday)?;
    let time = |key: &str, default: i64| match &value[key] {
        Value::Null => Ok(default),
        given if key == "to" && given == "24:00" => Ok(DAY_SECONDS),
        given => text(&format!("{field}.{key}"), given, "a time in quotes, such as \"22:00\"", |time| {
            NaiveTime::parse_from_str(time, "%H:%M").ok().map(|time| i64::from(time.num_seconds_from_midnight()))
        }),
    };
    let (from, to) = (time("from", 0)?, time("to", DAY_SECONDS)?);
    if from == to {
        return Err(unexpected(&format!("{field}.to"), &value["to"], "a time that differs from \"from\""));
    }
    Ok(Period { days, from, to: if to < from { to + DAY_SECONDS } else { to } })
}

fn weekday(field: &str, value: &Value) -> Result<Weekday, WindowError> {
    text(field, value, "one of mon, tue, wed, thu, fri, sat, sun", |name| name.parse().ok())
}

fn date(field: &str, value: &Value) -> Result<NaiveDate, WindowError> {
    text(field, value, "a date such as 2027-01-01", |date| {
        NaiveDate::parse_from_str(date, "%Y-%m-%d").ok().filter(|date| (1970..3000).contains(&date.year()))
    })
}

fn date_range(field: &str, value: &Value) -> Result<RangeInclusive<NaiveDate>, WindowError> {
    if !value.is_object() {
        let expected = "a date such as 2027-01-01, or a range such as {from: 2026-12-24, to: 2026-12-26}";
        return date(field, value).map(|day| day..=day).map_err(|_| unexpected(field, value, expected));
    }
    require_keys(field, value, &["from", "to"])?;
    let end = format!("{field}.to");
    let days = date(&format!("{field}.from"), &value["from"])?..=date(&end, &value["to"])?;
    if days.is_empty() {
        return Err(unexpected(&end, &value["to"], "a date that isn't before \"from\""));
    }
    Ok(days)
}
