//! Durations as people write them, in files, requests and options: `10s`, `1h30m`, `15 min`, `1.5h`, `PT15M`.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use serde::de::{Deserialize, Deserializer, Visitor};
use serde_with::SerializeDisplay;

const SECOND: u64 = 1_000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
const WEEK: u64 = 7 * DAY;

/// Units in milliseconds, with their names. Months and years have no fixed length, and are left out.
type Units = [(u64, &'static [&'static str])];

const UNITS: &Units = &[
    (1, &["ms", "msec", "msecs", "millisecond", "milliseconds"]),
    (SECOND, &["s", "sec", "secs", "second", "seconds"]),
    (MINUTE, &["m", "min", "mins", "minute", "minutes"]),
    (HOUR, &["h", "hr", "hrs", "hour", "hours"]),
    (DAY, &["d", "day", "days"]),
    (WEEK, &["w", "week", "weeks"]),
];
const ISO_DATE_UNITS: &Units = &[(WEEK, &["w"]), (DAY, &["d"])];
const ISO_TIME_UNITS: &Units = &[(HOUR, &["h"]), (MINUTE, &["m"]), (SECOND, &["s"])];

/// A duration with its text form. It is written as one whole number and a unit, which every release can read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, SerializeDisplay)]
pub struct ConfigDuration(pub Duration);

impl ConfigDuration {
    pub const fn millis(millis: u64) -> Self {
        Self(Duration::from_millis(millis))
    }

    pub const fn secs(secs: u64) -> Self {
        Self(Duration::from_secs(secs))
    }

    pub const fn days(days: u64) -> Self {
        Self(Duration::from_secs(days * 86_400))
    }
}

/// A string that is not a duration.
#[derive(Debug, PartialEq, thiserror::Error)]
#[error("'{text}' is not a duration: use numbers with the units ms, s, m, h, d or w, such as 10s, 1.5h or 1h30m")]
pub struct InvalidDuration {
    pub text: String,
}

impl FromStr for ConfigDuration {
    type Err = InvalidDuration;

    fn from_str(text: &str) -> Result<Self, InvalidDuration> {
        parse_millis(text.trim()).map(Self::millis).ok_or_else(|| InvalidDuration { text: text.to_owned() })
    }
}

fn parse_millis(text: &str) -> Option<u64> {
    let Some(period) = text.strip_prefix(['P', 'p']) else {
        // In other programs, `1M` is a month.
        let is_ambiguous = text.split(|c: char| !c.is_alphabetic()).any(|unit| unit == "M");
        return sum(text, UNITS).filter(|_| !is_ambiguous);
    };
    match period.split_once(['T', 't']) {
        None => sum(period, ISO_DATE_UNITS),
        Some(("", time)) => sum(time, ISO_TIME_UNITS),
        Some((date, time)) => sum(date, ISO_DATE_UNITS)?.checked_add(sum(time, ISO_TIME_UNITS)?),
    }
}

/// Adds up one or more numbers with units.
fn sum(mut text: &str, units: &Units) -> Option<u64> {
    let mut total = 0_u64;
    loop {
        let number = take(&mut text, |c| c.is_ascii_digit() || c == '.');
        let name = take(&mut text, char::is_alphabetic);
        let (unit, _) = units.iter().find(|(_, names)| names.iter().any(|known| known.eq_ignore_ascii_case(name)))?;
        total = total.checked_add(multiply(number, *unit)?)?;
        if text.is_empty() {
            return Some(total);
        }
    }
}

/// Removes and returns the first characters that match. Spaces after them are dropped.
fn take<'a>(text: &mut &'a str, matches: impl Fn(char) -> bool) -> &'a str {
    let (taken, rest) = text.split_at(text.find(|c| !matches(c)).unwrap_or(text.len()));
    *text = rest.trim_start();
    taken
}

/// Multiplies a decimal number exactly, and rounds up: zero often means "never".
fn multiply(number: &str, unit: u64) -> Option<u64> {
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: u128 = format!("{whole}{fraction}").parse().ok()?;
    let scale = 10_u128.checked_pow(fraction.len().try_into().ok()?)?;
    digits.checked_mul(unit.into())?.div_ceil(scale).try_into().ok()
}

impl fmt::Display for ConfigDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let millis = self.0.as_millis();
        for (unit, name) in [(DAY, "d"), (HOUR, "h"), (MINUTE, "m"), (SECOND, "s")] {
            let unit = u128::from(unit);
            if millis >= unit && millis.is_multiple_of(unit) {
                return write!(f, "{}{name}", millis / unit);
            }
        }
        write!(f, "{millis}ms")
    }
}

impl<'de> Deserialize<'de> for ConfigDuration {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_str(DurationVisitor)
    }
}

/// Tells what is expected where there is a number without a unit.
struct DurationVisitor;

impl Visitor<'_> for DurationVisitor {
    type Value = ConfigDuration;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a duration with a unit, such as \"10s\"")
    }

    fn visit_str<E: serde::de::Error>(self, text: &str) -> Result<ConfigDuration, E> {
        text.parse().map_err(E::custom)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts() {
        for (text, span) in
            [("500ms", ConfigDuration::millis(500)), ("10s", ConfigDuration::secs(10)), ("7d", ConfigDuration::days(7))]
        {
            assert_eq!(text.parse(), Ok(span));
            assert_eq!(span.to_string(), text);
        }
        for text in ["", "10", "s", "1.5.1s", "10 years", "99999999999999999999s"] {
            assert!(text.parse::<ConfigDuration>().is_err(), "{text}");
        }
    }
}
