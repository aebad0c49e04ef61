//! Common parts of the kinds for timers.

use model::Timestamp;
use model::trigger::timer::Schedule;
use serde_json::{Map, Value, json};

use crate::{Outcome, Random, shrink};

/// Time zones with and without daylight saving time, with half-hour offsets, and with large changes.
const ZONES: &[&str] = &[
    "UTC",
    "UTC",
    "UTC",
    "America/Los_Angeles",
    "America/New_York",
    "US/Pacific",
    "Europe/Berlin",
    "Europe/London",
    "Asia/Kolkata",
    "Asia/Kathmandu",
    "America/St_Johns",
    "Australia/Sydney",
    "Australia/Lord_Howe",
    "Asia/Tokyo",
    "America/Sao_Paulo",
    "Africa/Casablanca",
    "Asia/Tehran",
    "EST",
    "Etc/GMT+5",
];
/// Times at which the clocks of some of these zones changed, in seconds since the epoch.
const CHANGES: &[i64] = &[1_710_064_800, 1_730_624_400, 1_711_846_800, 1_729_990_800, 1_712_415_600, 1_728_142_200];

pub fn zone(random: &mut Random) -> &'static str {
    ZONES[random.below(ZONES.len())]
}

/// Returns a time from 2015 to 2037, often close to a clock change.
pub fn instant(random: &mut Random) -> i64 {
    if random.chance(30) {
        return CHANGES[random.below(CHANGES.len())] + random.between(-36 * 3600, 12 * 3600);
    }
    random.between(1_420_070_400, 2_145_916_800)
}

/// Returns the next times of a schedule before `end` in seconds; after the last one, null.
pub fn next_times(schedule: &Schedule, after: i64, end: i64, count: usize) -> Outcome {
    let mut after = Timestamp::from_micros(after * 1_000_000);
    let mut times = Vec::new();
    for _ in 0..count {
        let next = schedule.next_after(after);
        let Some(next) = next.filter(|next| next.as_micros() < end.saturating_mul(1_000_000)) else {
            times.push(Value::Null);
            break;
        };
        times.push(json!(next.as_micros() / 1_000_000));
        after = next;
    }
    Outcome::Value(Value::Array(times))
}

/// Returns variants with one parameter removed or with a simpler text.
pub fn simpler_parameters(parameters: &Map<String, Value>) -> Vec<Map<String, Value>> {
    let mut simpler = Vec::new();
    for (name, value) in parameters {
        let mut without = parameters.clone();
        without.shift_remove(name);
        simpler.push(without);
        for text in value.as_str().map(shrink::text).unwrap_or_default() {
            let mut changed = parameters.clone();
            changed.insert(name.clone(), text.into());
            simpler.push(changed);
        }
    }
    simpler
}
