//! The parameters of `core.wait` and `core.signal`. Validation and tests of packs read them with the same code as a node.

use std::time::Duration;

use model::execution::wait::Wait;
use model::time::MAX_DURATION;
use model::{ConfigDuration, Object, Timestamp};
use serde_json::Value;

use crate::{DomainError, Result};

/// Longest time for which a signal is kept.
pub const MAX_KEEP: Duration = ConfigDuration::days(7).0;
const DEFAULT_SIGNAL_TIMEOUT: Duration = ConfigDuration::days(1).0;
const MAX_NAME_BYTES: usize = 256;

#[derive(Debug)]
enum Awaited {
    Duration(Duration),
    Time(Timestamp),
    Signal(String),
}

#[derive(Debug)]
pub struct WaitSettings {
    awaited: Awaited,
    timeout: Option<Duration>,
}

impl WaitSettings {
    pub fn read(parameters: &Object) -> Result<Self> {
        let given = |name: &str| parameters.get(name).filter(|value| !value.is_null());
        let awaited = match (given("duration"), given("until"), given("signal")) {
            (Some(value), None, None) => Awaited::Duration(duration("duration", value)?),
            (None, Some(value), None) => Awaited::Time(time("until", value)?),
            (None, None, Some(name)) => {
                Awaited::Signal(signal_name("signal", name.as_str().unwrap_or_default())?.to_owned())
            }
            _ => {
                let text = "A wait needs exactly one of \"duration\", \"until\" and \"signal\".";
                return Err(DomainError::Invalid(text.to_owned()));
            }
        };
        Ok(Self { awaited, timeout: given("timeout").map(|value| duration("timeout", value)).transpose()? })
    }

    pub fn signal(&self) -> Option<&str> {
        match &self.awaited {
            Awaited::Signal(name) => Some(name),
            Awaited::Duration(_) | Awaited::Time(_) => None,
        }
    }

    /// Returns the wait that begins at `start`, without the addresses of its signal.
    pub fn begin(&self, start: Timestamp) -> Wait {
        let deadline = self.timeout.map(|timeout| start.saturating_add(timeout));
        let or_timeout = |end: Timestamp| deadline.filter(|at| *at < end).map_or((end, false), |at| (at, true));
        let (ends_at, is_timeout) = match self.awaited {
            Awaited::Duration(duration) => or_timeout(start.saturating_add(duration)),
            Awaited::Time(time) => or_timeout(time.max(start)),
            Awaited::Signal(_) => (deadline.unwrap_or_else(|| start.saturating_add(DEFAULT_SIGNAL_TIMEOUT)), true),
        };
        Wait { ends_at, is_timeout, awaited: None, received: None, has_begun: false }
    }
}

pub fn signal_name<'a>(field: &str, name: &'a str) -> Result<&'a str> {
    if name.trim().is_empty() || name.len() > MAX_NAME_BYTES {
        return Err(invalid(field, &format!("text of 1 to {MAX_NAME_BYTES} bytes")));
    }
    Ok(name)
}

/// Reads the parameter `keep` of a signal.
pub fn keep(value: &Value) -> Result<Duration> {
    let too_long = || invalid("keep", &format!("at most {}", ConfigDuration(MAX_KEEP)));
    Some(duration("keep", value)?).filter(|keep| *keep <= MAX_KEEP).ok_or_else(too_long)
}

fn duration(field: &str, value: &Value) -> Result<Duration> {
    let read = match value.as_f64().or_else(|| value.as_str()?.trim().parse().ok()) {
        Some(seconds) => Duration::try_from_secs_f64(seconds).ok(),
        None => value.as_str().and_then(|text| text.parse::<ConfigDuration>().ok()).map(|read| read.0),
    };
    read.filter(|read| *read <= MAX_DURATION)
        .ok_or_else(|| invalid(field, "a number of seconds, or a duration such as 30s, 10m, 2h or 7d"))
}

fn time(field: &str, value: &Value) -> Result<Timestamp> {
    let read = value.as_str().and_then(Timestamp::parse_lenient);
    read.ok_or_else(|| invalid(field, "a date and time, such as 2030-01-31T22:00:00+01:00"))
}

fn invalid(field: &str, expected: &str) -> DomainError {
    DomainError::InvalidField { field: field.to_owned(), text: format!("\"{field}\" must be {expected}.") }
}
