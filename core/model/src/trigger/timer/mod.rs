//! Schedules of interval, date and cron timers. Pure functions, except for the look-up of the host's time zone, which
//! happens once per process.
//!
//! [`check`] validates a trigger's parameters, [`Schedule::parse`] compiles them, and [`Schedule::next_after`] returns
//! the next instant. The timers engine in `scheduler` does the rest.

mod catch_up;
mod cron;
mod crontab;
mod cursor;
mod date;
mod error;
mod field;
mod tick;
mod words;
pub(crate) mod zone;

use std::time::Duration;

use serde_json::Value;

pub use catch_up::CatchUp;
pub use cron::Cron;
pub use crontab::{CRONTAB, has_long_step, has_reversed_range};
pub use cursor::TimerCursor;
pub use error::{CronError, TimerError};
pub use tick::{is_tick, tick_id};
pub use zone::{from_parameters as zone_of, local as local_zone};

use crate::resource::Object;
use crate::time::Timestamp;

/// Refs of the timers' trigger types.
pub const INTERVAL: &str = "core.st2.IntervalTimer";
pub const DATE: &str = "core.st2.DateTimer";
pub const CRON: &str = "core.st2.CronTimer";

/// Parameter of a cron timer that selects the rule for changes of the clocks.
pub const DAYLIGHT_SAVING: &str = "daylight_saving";

pub const TYPES: [&str; 3] = [INTERVAL, DATE, CRON];

/// The instants at which a timer fires.
#[derive(Debug, Clone, PartialEq)]
pub enum Schedule {
    /// `anchor + n × every` for n ≥ 1. The anchor is the trigger's creation time, so a restart doesn't shift the
    /// schedule.
    Interval {
        anchor: Timestamp,
        every: Duration,
    },
    /// Fires once.
    Date(Timestamp),
    Cron(Box<Cron>),
}

/// Checks the parameters of a timer trigger; accepts triggers of other types.
pub fn check(type_ref: &str, parameters: &Object) -> Result<(), TimerError> {
    if !TYPES.contains(&type_ref) {
        return Ok(());
    }
    CatchUp::from_parameters(parameters)?;
    Schedule::parse(type_ref, parameters, Timestamp::default()).map(drop)
}

/// Returns a warning about parameters that are valid, as in StackStorm or cron, but don't mean what they say: a date with
/// the name of a time zone, such as `CET`, or a part of a crontab line that matches nothing.
pub fn warning(type_ref: &str, parameters: &Object) -> Option<String> {
    if type_ref == CRON {
        return crontab::warning(parameters.get(CRONTAB)?.as_str()?);
    }
    let date = parameters.get("date").and_then(Value::as_str).filter(|_| type_ref == DATE)?;
    date::zone_warning(date, zone::from_parameters(parameters).ok()?)
}

/// Returns the payload of a tick that fires at this time.
pub fn payload(now: Timestamp) -> Value {
    let at = now.to_datetime();
    // As Python prints an aware `datetime`.
    let format =
        if at.timestamp_subsec_micros() == 0 { "%Y-%m-%d %H:%M:%S+00:00" } else { "%Y-%m-%d %H:%M:%S%.6f+00:00" };
    // `schedule` is always null, as in StackStorm, which reads it from a parameter that the schema forbids.
    serde_json::json!({"executed_at": at.format(format).to_string(), "schedule": null})
}

impl Schedule {
    /// Compiles a timer trigger's parameters. Intervals count from `created_at`.
    pub fn parse(type_ref: &str, parameters: &Object, created_at: Timestamp) -> Result<Self, TimerError> {
        let zone = zone::from_parameters(parameters)?;
        match type_ref {
            INTERVAL => Ok(Self::Interval { anchor: created_at, every: interval(parameters)? }),
            DATE => match parameters.get("date") {
                Some(Value::String(text)) => date::parse(text, zone).map(Self::Date),
                _ => Err(TimerError::MissingDate),
            },
            CRON => {
                let mut cron = match parameters.get(CRONTAB).and_then(Value::as_str) {
                    Some(line) => crontab::parse(line, parameters, zone)?,
                    None => Cron::parse(parameters, zone)?,
                };
                if parameters.get(DAYLIGHT_SAVING).is_some_and(|rule| rule == "cron") {
                    cron.follow_daemon();
                }
                Ok(Self::Cron(Box::new(cron)))
            }
            other => Err(TimerError::NotATimer(other.to_owned())),
        }
    }

    /// Lets a cron timer with fixed hours fire both times when clocks are set back, like APScheduler.
    #[must_use]
    pub fn repeating_fixed_hours(mut self) -> Self {
        if let Self::Cron(cron) = &mut self {
            cron.repeats_fixed_hours = true;
        }
        self
    }

    /// Returns `true` if no time matches, neither in the past nor in the future, as with February 31.
    pub fn never_fires(&self) -> bool {
        matches!(self, Self::Cron(cron) if cron.never_fires())
    }

    /// Returns the first instant of the schedule after `after`, or `None` if there is none.
    pub fn next_after(&self, after: Timestamp) -> Option<Timestamp> {
        match self {
            Self::Interval { anchor, every } => {
                let every = i64::try_from(every.as_micros()).ok()?;
                let passed = after.as_micros().saturating_sub(anchor.as_micros()).div_euclid(every);
                let next = passed.checked_add(1)?.max(1).checked_mul(every)?.checked_add(anchor.as_micros())?;
                Some(Timestamp::from_micros(next))
            }
            Self::Date(at) => (*at > after).then_some(*at),
            Self::Cron(cron) => cron.next_after(after),
        }
    }

    /// Returns the number of instants in `(after, until]`, at most `limit`.
    pub fn count_between(&self, after: Timestamp, until: Timestamp, limit: u64) -> u64 {
        if let Self::Interval { anchor, every } = self {
            let Ok(every) = i64::try_from(every.as_micros()) else { return 0 };
            let slots = |at: Timestamp| at.as_micros().saturating_sub(anchor.as_micros()).div_euclid(every).max(0);
            return u64::try_from(slots(until) - slots(after)).unwrap_or(0).min(limit);
        }
        let (mut count, mut at) = (0, after);
        while count < limit {
            match self.next_after(at) {
                Some(next) if next <= until => at = next,
                _ => break,
            }
            count += 1;
        }
        count
    }

    /// Returns the last instant in `(after, until]`, or `None` if there is none.
    pub fn latest_between(&self, after: Timestamp, until: Timestamp) -> Option<Timestamp> {
        let first = self.next_after(after).filter(|first| *first <= until)?;
        // Halves the range until it contains one instant; sparse schedules need few steps.
        let (mut low, mut high) = (first, until);
        while high.as_micros() - low.as_micros() > 1 {
            let middle = Timestamp::from_micros(low.as_micros() + (high.as_micros() - low.as_micros()) / 2);
            match self.next_after(middle).filter(|next| *next <= until) {
                Some(next) => low = next,
                None => high = middle,
            }
        }
        Some(self.next_after(low).filter(|next| *next <= until).unwrap_or(low))
    }
}

/// Parses `unit` and `delta`. Rejects a delta below 1, with which StackStorm hangs.
fn interval(parameters: &Object) -> Result<Duration, TimerError> {
    let unit = match parameters.get("unit").and_then(Value::as_str) {
        Some("weeks") => 7 * 24 * 3600,
        Some("days") => 24 * 3600,
        Some("hours") => 3600,
        Some("minutes") => 60,
        Some("seconds") => 1,
        Some(other) => return Err(TimerError::UnknownUnit(other.to_owned())),
        None => return Err(TimerError::MissingUnit),
    };
    let Some(delta) = parameters.get("delta").and_then(Value::as_i64) else {
        return Err(TimerError::MissingDelta);
    };
    // A century is more than any timer needs, and keeps the arithmetic from overflowing.
    match u64::try_from(delta).ok().and_then(|delta| delta.checked_mul(unit)) {
        Some(seconds) if (1..=100 * 366 * 24 * 3600).contains(&seconds) => Ok(Duration::from_secs(seconds)),
        _ => Err(TimerError::DeltaOutOfRange(delta)),
    }
}

#[cfg(test)]
mod tests;
