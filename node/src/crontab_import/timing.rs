//! The timer of a job, and the time after which a run is late.

use std::iter::successors;
use std::time::Duration;

use model::trigger::timer::{CRON, CRONTAB, Schedule, TimerError};
use model::{ConfigDuration, Object, Timestamp};

const MIN_GRACE_PERIOD: Duration = Duration::from_mins(5);
const MAX_GRACE_PERIOD: Duration = Duration::from_hours(12);
/// Enough ticks to find the shortest interval within an hour or a day.
const MAX_SAMPLED_TICKS: usize = 64;

pub struct Timing {
    pub crontab: String,
    pub zone: String,
    /// The shortest interval between two ticks, within bounds.
    pub success_within: ConfigDuration,
}

impl Timing {
    /// Returns `None` if no date matches, as with February 31.
    pub fn new(crontab: &str, zone: &str) -> Result<Option<Self>, TimerError> {
        check_zone(zone)?;
        // In UTC, daylight saving time shortens no interval.
        let schedule = compile(crontab, "UTC")?;
        let ticks = successors(schedule.next_after(Timestamp::default()), |tick| schedule.next_after(*tick));
        let ticks = Vec::from_iter(ticks.take(MAX_SAMPLED_TICKS));
        let shortest = ticks.windows(2).map(|pair| pair[1].saturating_duration_since(pair[0])).min();
        let success_within = shortest.map(|gap| ConfigDuration(gap.clamp(MIN_GRACE_PERIOD, MAX_GRACE_PERIOD)));
        Ok(success_within.map(|success_within| Self {
            crontab: crontab.to_owned(),
            zone: zone.to_owned(),
            success_within,
        }))
    }
}

pub fn check_zone(zone: &str) -> Result<(), TimerError> {
    compile("@daily", zone).map(drop)
}

fn compile(crontab: &str, zone: &str) -> Result<Schedule, TimerError> {
    let parameters = Object::from_iter([(CRONTAB.to_owned(), crontab.into()), ("timezone".to_owned(), zone.into())]);
    Schedule::parse(CRON, &parameters, Timestamp::default())
}
