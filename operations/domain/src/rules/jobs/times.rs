//! The times at which a job will run.

use std::time::Duration;

use api::schedules::{ScheduleState, ScheduleTimes};
use model::trigger::timer::{self, Schedule};
use model::{Rule, Timestamp, Trigger};

use crate::rules::flow_control::brakes::Brakes;

const HORIZON: Duration = Duration::from_secs(24 * 3600);
/// Resolution of the timeline.
const SLOT_MICROS: i64 = 15 * 60 * 1_000_000;

/// Returns the time after which a rule fires: now, or when its mutes end. `None` if it is disabled or suspended.
pub fn active_from(rule: &Rule, brakes: &Brakes, now: Timestamp) -> Option<Timestamp> {
    let ends = brakes.mutes.iter().filter(|mute| mute.covers(rule, "", now)).map(|mute| mute.until);
    (rule.enabled && !brakes.suspensions.contains_key(&rule.id)).then(|| ends.max().unwrap_or(now))
}

/// Returns the state of a job whose timer has no next run.
pub fn state_without_next_run(trigger: &Trigger) -> ScheduleState {
    match Schedule::parse(&trigger.type_ref, &trigger.parameters, trigger.created_at) {
        Ok(schedule) if !schedule.never_fires() => ScheduleState::Ended,
        _ => ScheduleState::Never,
    }
}

/// Returns the runs of a timer after `from`; none without it.
pub fn times_of(trigger: &Trigger, from: Option<Timestamp>, now: Timestamp) -> ScheduleTimes {
    let schedule = Schedule::parse(&trigger.type_ref, &trigger.parameters, trigger.created_at);
    let next_after = |after: Timestamp| schedule.as_ref().ok()?.next_after(after);
    let next_time = from.and_then(next_after);
    let end_of_slot = |at: Timestamp| Timestamp::from_micros((at.as_micros() / SLOT_MICROS + 1) * SLOT_MICROS - 1);
    let upcoming = std::iter::successors(next_time, |at| next_after(end_of_slot(*at)))
        .take_while(|at| *at <= now.saturating_add(HORIZON))
        .map(|at| at.saturating_duration_since(next_time.unwrap_or(at)).as_secs())
        .collect();
    ScheduleTimes {
        schedule: schedule.as_ref().map_or_else(|error| format!("never: {error}"), Schedule::describe),
        timezone: timer::zone_of(&trigger.parameters).unwrap_or_else(|_| timer::local_zone()).name().to_owned(),
        warning: timer::warning(&trigger.type_ref, &trigger.parameters),
        next_time,
        upcoming,
    }
}
