//! The timer of a job, and the time after which a run is late.

use std::iter::successors;
use std::time::Duration;

use model::trigger::timer::{self, CRON, CRONTAB, Schedule, TimerError};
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
    never_fires: bool,
}

impl Timing {
    pub fn new(crontab: &str, zone: &str) -> Result<Self, TimerError> {
        check_zone(zone)?;
        // In UTC, daylight saving time shortens no interval.
        let schedule = compile(crontab, "UTC")?;
        let ticks = successors(schedule.next_after(Timestamp::default()), |tick| schedule.next_after(*tick));
        let ticks = Vec::from_iter(ticks.take(MAX_SAMPLED_TICKS));
        let shortest = ticks.windows(2).map(|pair| pair[1].saturating_duration_since(pair[0])).min();
        let grace_period = shortest.unwrap_or(MAX_GRACE_PERIOD).clamp(MIN_GRACE_PERIOD, MAX_GRACE_PERIOD);
        Ok(Self {
            crontab: crontab.to_owned(),
            zone: zone.to_owned(),
            success_within: ConfigDuration(grace_period),
            never_fires: ticks.is_empty(),
        })
    }

    /// Returns the ways in which the schedule may surprise its author.
    pub fn warnings(&self) -> Vec<String> {
        let never =
            || self.never_fires.then(|| "no date matches this schedule, so the job runs only on request".to_owned());
        let mut warnings = Vec::from_iter(timer::warning(CRON, &parameters(&self.crontab, &self.zone)).or_else(never));
        // For Debian's cron, `sun` is always 0.
        if timer::has_reversed_range(&self.crontab.to_ascii_lowercase().replace("sun", "0"))
            && !timer::has_reversed_range(&self.crontab)
        {
            warnings
                .push("Debian's cron ignores a range that ends in sun, but here the job runs on those days".to_owned());
        }
        warnings
    }
}

pub fn check_zone(zone: &str) -> Result<(), TimerError> {
    compile("@daily", zone).map(drop)
}

fn compile(crontab: &str, zone: &str) -> Result<Schedule, TimerError> {
    Schedule::parse(CRON, &parameters(crontab, zone), Timestamp::default())
}

fn parameters(crontab: &str, zone: &str) -> Object {
    Object::from_iter([(CRONTAB.to_owned(), crontab.into()), ("timezone".to_owned(), zone.into())])
}
