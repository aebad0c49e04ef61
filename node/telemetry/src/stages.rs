//! Stages of an execution, measured from its status log.

use std::time::Duration;

use model::{Execution, Status, Timestamp};

/// Returns when the scheduler released the execution for its last attempt, and when that attempt was claimed.
pub(crate) fn claim_times(execution: &Execution) -> Option<(Timestamp, Timestamp)> {
    let index = execution.log.iter().rposition(|entry| entry.status == Status::Running)?;
    let running = execution.log[index].timestamp;
    let scheduled = index.checked_sub(1).map(|before| &execution.log[before]);
    let scheduled = scheduled.filter(|entry| entry.status == Status::Scheduled);
    Some((scheduled.map_or(running, |entry| entry.timestamp), running))
}

/// Returns the stages that ended with the change from status `was` to the execution's current one, as the label `stage`
/// names them. If there were several attempts, the last one is measured.
pub fn completed_stages(execution: &Execution, was: Status) -> Vec<(&'static str, Duration)> {
    let mut stages = Vec::new();
    let claim_times = claim_times(execution);
    if was.is_unclaimed()
        && let Some((scheduled, running)) = claim_times
    {
        stages.push(("schedule", scheduled.saturating_duration_since(execution.earliest_start())));
        stages.push(("claim", running.saturating_duration_since(scheduled)));
    }
    if let Some(end) = execution.end_timestamp.filter(|_| execution.status.is_completed() && !was.is_completed()) {
        if let Some((_, running)) = claim_times {
            stages.push(("run", end.saturating_duration_since(running)));
        }
        stages.push(("total", end.saturating_duration_since(execution.start_timestamp)));
    }
    stages
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{at, execution};

    fn millis(stages: Vec<(&'static str, Duration)>) -> Vec<(&'static str, u128)> {
        stages.into_iter().map(|(stage, time)| (stage, time.as_millis())).collect()
    }

    #[test]
    fn stages_follow_each_other_without_gaps() {
        use Status::{Requested, Running, Scheduled, Succeeded};
        let mut execution = execution(&[(Requested, 0), (Scheduled, 3), (Running, 10)]);
        assert_eq!(millis(completed_stages(&execution, Requested)), [("schedule", 3), ("claim", 7)]);
        assert_eq!(millis(completed_stages(&execution, Running)), []);
        execution.transition_to(Succeeded, at(110)).unwrap();
        assert_eq!(millis(completed_stages(&execution, Running)), [("run", 100), ("total", 110)]);
        assert_eq!(millis(completed_stages(&execution, Succeeded)), []);
    }

    #[test]
    fn execution_that_ends_with_its_claim_has_all_stages() {
        use Status::{Requested, Running, Scheduled, Succeeded};
        let execution = execution(&[(Requested, 0), (Scheduled, 3), (Running, 10), (Succeeded, 10)]);
        assert_eq!(
            millis(completed_stages(&execution, Requested)),
            [("schedule", 3), ("claim", 7), ("run", 0), ("total", 10)]
        );
    }

    #[test]
    fn requested_delay_is_not_measured() {
        use Status::{Delayed, Requested, Running, Scheduled};
        let mut execution = execution(&[(Requested, 0), (Delayed, 1), (Scheduled, 502), (Running, 503)]);
        execution.delay = Some(500);
        assert_eq!(millis(completed_stages(&execution, Delayed)), [("schedule", 2), ("claim", 1)]);
    }

    #[test]
    fn canceled_execution_has_no_run_stage() {
        use Status::{Canceled, Requested};
        let execution = execution(&[(Requested, 0), (Canceled, 4)]);
        assert_eq!(millis(completed_stages(&execution, Requested)), [("total", 4)]);
    }
}
