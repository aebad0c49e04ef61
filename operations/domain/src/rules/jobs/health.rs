//! The health of a job, judged by its latest ticks.

use api::schedules::{ScheduleHealth, ScheduleState};
use model::ScheduleRecord;
use model::rule::schedule::{TickOutcome, TickRecord};

/// A job is unstable if it failed this many of its last [`RECENT_RUNS`].
const UNSTABLE_FAILURES: usize = 2;
const RECENT_RUNS: usize = 10;
const SLOW_FACTOR: u64 = 2;
/// Smaller differences in duration are noise.
const MIN_SLOWDOWN_MILLIS: u64 = 1_000;

pub fn health_of(record: &ScheduleRecord) -> ScheduleHealth {
    let (state, culprit) = state_of(&record.ticks);
    let mut durations: Vec<u64> =
        record.ticks.iter().filter(|tick| has_succeeded(tick)).filter_map(|tick| tick.duration_ms).collect();
    let duration_ms = durations.pop();
    durations.sort_unstable();
    let usual_duration_ms = durations.get(durations.len() / 2).copied();
    ScheduleHealth {
        state,
        cause: culprit.map(|tick| tick.cause.clone().unwrap_or_else(|| explain(tick.outcome).to_owned())),
        execution: culprit.and_then(|tick| tick.execution),
        last_success: record.last_success,
        duration_ms,
        usual_duration_ms,
        is_slow: duration_ms.zip(usual_duration_ms).is_some_and(|(last, usual)| {
            last > usual.saturating_mul(SLOW_FACTOR) && last - usual >= MIN_SLOWDOWN_MILLIS
        }),
    }
}

/// Returns the state, and the tick that is to blame for it.
fn state_of(ticks: &[TickRecord]) -> (ScheduleState, Option<&TickRecord>) {
    let is_late = |tick: &TickRecord| tick.is_late || tick.outcome == TickOutcome::Missed;
    let decided = ticks.iter().rev().filter(|tick| has_succeeded(tick) || has_failed(tick) || is_late(tick));
    let Some(latest) = decided.clone().next() else { return (ScheduleState::Scheduled, None) };
    // Later successes don't hide a run that hangs.
    let overdue =
        ticks.iter().find(|tick| tick.is_late && matches!(tick.outcome, TickOutcome::Waiting | TickOutcome::Running));
    let mut failures = decided.take(RECENT_RUNS).filter(|tick| has_failed(tick));
    if has_failed(latest) {
        (ScheduleState::Failing, Some(latest))
    } else if overdue.is_some() || is_late(latest) {
        (ScheduleState::Late, overdue.or(Some(latest)))
    } else if failures.clone().count() >= UNSTABLE_FAILURES {
        (ScheduleState::Unstable, failures.next())
    } else {
        (ScheduleState::Ok, None)
    }
}

fn has_succeeded(tick: &TickRecord) -> bool {
    tick.outcome == TickOutcome::Succeeded
}

fn has_failed(tick: &TickRecord) -> bool {
    matches!(tick.outcome, TickOutcome::Failed | TickOutcome::NotStarted)
}

/// Explains a failed or late tick that has no cause of its own.
fn explain(outcome: TickOutcome) -> &'static str {
    match outcome {
        TickOutcome::Waiting => "A run is still waiting.",
        TickOutcome::Running => "A run hasn't finished in time.",
        TickOutcome::Succeeded => "The last run finished too late.",
        TickOutcome::Failed | TickOutcome::NotStarted => "A run failed.",
        TickOutcome::Canceled => "The last run was canceled.",
        TickOutcome::Skipped | TickOutcome::Muted => "The last run was skipped.",
        TickOutcome::Missed => "The last run was missed.",
    }
}

#[cfg(test)]
mod tests {
    use model::{Id, Timestamp};

    use super::*;

    fn health(ticks: impl IntoIterator<Item = (char, u64)>) -> ScheduleHealth {
        let at = Timestamp::default();
        let mut record = ScheduleRecord::new(Id::fresh(at), at);
        for (letter, duration) in ticks {
            let outcome = match letter.to_ascii_lowercase() {
                's' => TickOutcome::Succeeded,
                'f' => TickOutcome::Failed,
                'n' => TickOutcome::NotStarted,
                'r' => TickOutcome::Running,
                'm' => TickOutcome::Missed,
                _ => TickOutcome::Skipped,
            };
            let mut tick = TickRecord::new(at, outcome);
            (tick.is_late, tick.duration_ms) = (letter.is_uppercase(), Some(duration));
            record.ticks.push(tick);
        }
        health_of(&record)
    }

    #[test]
    fn state_follows_the_latest_decided_tick() {
        // A capital letter is a late tick.
        for (state, histories) in [
            (ScheduleState::Scheduled, "r rk"),
            (ScheduleState::Ok, "s fs srk Ss ms ffsssssssss"),
            (ScheduleState::Failing, "sf sn sfrk sF Rf"),
            (ScheduleState::Late, "sS sK sm Rss fR"),
            (ScheduleState::Unstable, "sfsfs fnssssssss"),
        ] {
            for history in histories.split(' ') {
                assert_eq!(health(history.chars().map(|letter| (letter, 1))).state, state, "{history}");
            }
        }
    }

    #[test]
    fn last_success_is_compared_with_the_median_of_earlier_ones() {
        let slow = health([('s', 2_000), ('s', 60_000), ('f', 5), ('s', 1_900), ('s', 11_000), ('f', 5)]);
        assert_eq!((slow.duration_ms, slow.usual_duration_ms, slow.is_slow), (Some(11_000), Some(2_000), true));
        assert!(!health([('s', 10), ('s', 500)]).is_slow && !health([('s', 9_000)]).is_slow);
    }
}
