//! Instants in StackStorm's text form, and clocks.

pub mod backoff;
pub mod config_duration;
pub mod window;

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use chrono::{DateTime, NaiveDateTime, SecondsFormat, Utc};
use serde_with::{DeserializeFromStr, SerializeDisplay};

/// Longest duration that a request may name: 5,000 years. It can be added to any current time without overflow.
pub const MAX_DURATION: Duration = Duration::from_secs(5_000 * 365 * 24 * 3600);

/// Microseconds since the Unix epoch. The text form is UTC and always has six decimals: `2026-01-02T03:04:05.000006Z`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Default, SerializeDisplay, DeserializeFromStr)]
pub struct Timestamp(i64);

impl Timestamp {
    /// The end of the year 9999: later instants have no text form that all readers parse.
    const LATEST: Self = Self(253_402_300_799_999_999);

    pub const fn from_micros(as_micros: i64) -> Self {
        Self(as_micros)
    }

    pub const fn as_micros(self) -> i64 {
        self.0
    }

    /// Truncates to milliseconds, the precision of StackStorm's log timestamps and occurrence times.
    pub const fn to_millis_precision(self) -> Self {
        Self(self.0.div_euclid(1000) * 1000)
    }

    pub fn to_datetime(self) -> DateTime<Utc> {
        DateTime::from_timestamp_micros(self.0).unwrap_or_default()
    }

    /// Adds a duration; saturates at the end of the year 9999.
    pub fn saturating_add(self, duration: Duration) -> Self {
        let sum = Self(self.0.saturating_add(i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)));
        sum.min(Self::LATEST).max(self)
    }

    pub fn saturating_sub(self, duration: Duration) -> Self {
        Self(self.0.saturating_sub(i64::try_from(duration.as_micros()).unwrap_or(i64::MAX)))
    }

    /// Returns the time from `earlier` to `self`, or zero if `earlier` is later.
    pub fn saturating_duration_since(self, earlier: Self) -> Duration {
        Duration::from_micros(u64::try_from(self.0.saturating_sub(earlier.0)).unwrap_or(0))
    }

    /// Parses ISO 8601 input with `T` or a space, any number of decimals, and an optional offset (UTC if absent).
    pub fn parse_lenient(text: &str) -> Option<Self> {
        let text = text.trim();
        if let Ok(parsed) = DateTime::parse_from_rfc3339(text) {
            return Some(parsed.with_timezone(&Utc).into());
        }
        for format in ["%Y-%m-%dT%H:%M:%S%.f%#z", "%Y-%m-%d %H:%M:%S%.f%#z"] {
            if let Ok(parsed) = DateTime::parse_from_str(text, format) {
                return Some(parsed.with_timezone(&Utc).into());
            }
        }
        let naive = text.strip_suffix(['Z', 'z']).unwrap_or(text);
        for format in ["%Y-%m-%dT%H:%M:%S%.f", "%Y-%m-%d %H:%M:%S%.f", "%Y-%m-%dT%H:%M", "%Y-%m-%d %H:%M"] {
            if let Ok(parsed) = NaiveDateTime::parse_from_str(naive, format) {
                return Some(parsed.and_utc().into());
            }
        }
        let date = chrono::NaiveDate::parse_from_str(naive, "%Y-%m-%d").ok()?;
        Some(date.and_time(chrono::NaiveTime::MIN).and_utc().into())
    }
}

impl From<DateTime<Utc>> for Timestamp {
    fn from(value: DateTime<Utc>) -> Self {
        Self(value.timestamp_micros())
    }
}

impl fmt::Display for Timestamp {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.to_datetime().to_rfc3339_opts(SecondsFormat::Micros, true))
    }
}

impl FromStr for Timestamp {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::parse_lenient(text).ok_or_else(|| format!("'{text}' is not a timestamp"))
    }
}

/// Source of the wall-clock time. Pure functions take the time as a parameter instead.
pub trait Clock: Send + Sync + fmt::Debug {
    fn now(&self) -> Timestamp;
}

#[derive(Debug, Clone, Copy, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> Timestamp {
        Utc::now().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_form_has_six_digits() {
        let at = Timestamp::from_micros(1_700_000_000_000_000);
        assert_eq!(at.to_string(), "2023-11-14T22:13:20.000000Z");
        assert_eq!(Timestamp::parse_lenient(&at.to_string()), Some(at));
        // The years -1, 0, 9999 and 10000 begin or end here, and a leap day.
        for second in [-62_167_219_201, -62_167_219_200, -1, 0, 1_709_251_199, 253_402_300_799, 253_402_300_800] {
            for micros in [0, 1, 999_999] {
                let at = Timestamp::from_micros(second * 1_000_000 + micros);
                assert_eq!(at.to_string(), at.to_datetime().format("%Y-%m-%dT%H:%M:%S%.6fZ").to_string());
            }
        }
    }

    #[test]
    fn lenient_input() {
        let expected = Timestamp::parse_lenient("2026-01-02T03:04:05Z");
        for text in [
            "2026-01-02 03:04:05",
            "2026-01-02T03:04:05.000",
            "2026-01-02T05:04:05+02:00",
            "2026-01-02T03:04:05+00",
            "2026-01-02T03:04:05+0000",
        ] {
            assert_eq!(Timestamp::parse_lenient(text), expected, "{text}");
        }
        assert_eq!(Timestamp::parse_lenient("yesterday"), None);
    }
}
