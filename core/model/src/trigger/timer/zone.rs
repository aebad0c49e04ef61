//! Time zones by IANA name, and the instants at which their offsets change.

use std::sync::OnceLock;

use chrono::{DateTime, NaiveDateTime, Offset, TimeZone, Utc};
use chrono_tz::Tz;
use serde_json::Value;

use super::error::TimerError;
use crate::resource::Object;

/// Step of the search for changes, in seconds: no time zone changes its offset twice within it. The closest changes are
/// a week apart, less an hour.
const SCAN_STEP_SECONDS: i64 = 6 * 24 * 3600;
/// The time zone database has no changes after 2100-12-31.
const LAST_CHANGE: i64 = 4_133_980_800;
/// Upper bound of an offset change, in seconds. The largest change ever was one day.
pub(super) const MAX_OFFSET_CHANGE_SECONDS: i64 = 26 * 3600;

/// Returns the time zone named by the parameters, or the host's.
pub fn from_parameters(parameters: &Object) -> Result<Tz, TimerError> {
    match parameters.get("timezone") {
        None | Some(Value::Null) => Ok(local()),
        Some(Value::String(name)) => name.parse().map_err(|_| TimerError::UnknownZone(name.clone())),
        Some(other) => Err(TimerError::ZoneNotAString(other.clone())),
    }
}

/// Returns the host's time zone, as determined by the first call; UTC if the host has none.
pub fn local() -> Tz {
    static LOCAL: OnceLock<Tz> = OnceLock::new();
    *LOCAL.get_or_init(|| {
        let name = std::env::var("TZ").ok().filter(|name| !name.is_empty());
        let name = name.or_else(|| iana_time_zone::get_timezone().ok());
        name.and_then(|name| name.trim_start_matches(':').parse().ok()).unwrap_or(Tz::UTC)
    })
}

/// Returns the offset of local time from UTC in seconds. `at` is in seconds since the epoch.
pub(crate) fn offset(zone: Tz, at: i64) -> i64 {
    if zone == Tz::UTC {
        return 0;
    }
    let at = DateTime::<Utc>::from_timestamp(at, 0).unwrap_or_default();
    i64::from(zone.offset_from_utc_datetime(&at.naive_utc()).fix().local_minus_utc())
}

/// A change of a time zone's offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Change {
    pub at: i64,
    pub before: i64,
    pub after: i64,
}

/// Returns the first change in `(from, until]`.
pub(crate) fn first_change(zone: Tz, from: i64, until: i64) -> Option<Change> {
    if zone == Tz::UTC || from > LAST_CHANGE {
        return None;
    }
    let until = until.min(LAST_CHANGE);
    let before = offset(zone, from);
    let mut known = from;
    while known < until {
        let next = (known + SCAN_STEP_SECONDS).min(until);
        if offset(zone, next) != before {
            // known < change ≤ next
            let (mut low, mut high) = (known, next);
            while high - low > 1 {
                let middle = low + (high - low) / 2;
                if offset(zone, middle) == before { low = middle } else { high = middle }
            }
            return Some(Change { at: high, before, after: offset(zone, high) });
        }
        known = next;
    }
    None
}

/// Returns `true` if the local time of this instant occurred once before, because clocks were set back.
pub(super) fn is_second_pass(zone: Tz, at: i64) -> bool {
    first_change(zone, at - MAX_OFFSET_CHANGE_SECONDS, at)
        .is_some_and(|change| change.before > change.after && at < change.at + change.before - change.after)
}

/// Converts a local time to an instant. Of two instants the first is used; a skipped time is converted with the
/// previous offset.
pub(super) fn instant(zone: Tz, local: NaiveDateTime) -> i64 {
    let seconds = local.and_utc().timestamp();
    match zone.from_local_datetime(&local).earliest() {
        Some(at) => at.timestamp(),
        None => seconds - offset(zone, seconds - MAX_OFFSET_CHANGE_SECONDS),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changes_within_a_week_are_both_found() {
        // Summer time of 2000 in Recife, and a break for Ramadan in Gaza.
        for (zone, first) in [(Tz::America__Recife, 970_974_000), (Tz::Asia__Gaza, 2_234_304_000)] {
            for start in (first - 8 * 24 * 3600..first).step_by(7_200) {
                let change = first_change(zone, start, first + 30 * 24 * 3600).map(|change| change.at);
                assert_eq!(change, Some(first), "{zone} from {start}");
            }
            let second = first_change(zone, first, first + 7 * 24 * 3600).map(|change| change.at);
            assert_eq!(second, Some(first + 7 * 24 * 3600 - 3_600), "{zone}");
        }
    }
}
