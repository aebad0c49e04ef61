//! The end of an attempt whose node was lost while it had processes on other hosts.

use std::collections::BTreeSet;

use domain::executions::run::remote_work::{STOP_TIMEOUT, lost_runner_error};
use model::execution::remote_work::HOSTS_FIELD;
use model::{Execution, Status};
use serde_json::json;

use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};

/// Number of runners that may be lost in turn, before the hosts are only named.
const MAX_STOPS: u32 = 3;

/// Has the runner end the processes. A cancellation doesn't interrupt that.
pub async fn stop(runner: &dyn Runner, run: &mut Attempt<'_>) -> AttemptOutcome {
    let mut hosts = run.execution.unconfirmed_hosts();
    if run.execution.external.as_ref().is_some_and(|work| work.checks <= MAX_STOPS) {
        let stopped = tokio::time::timeout(STOP_TIMEOUT, runner.stop_lost_attempt(run, &mut hosts)).await;
        if let Ok(Err(AttemptError(error))) = stopped {
            return outcome(run.execution, &hosts, Some(&error));
        }
    }
    outcome(run.execution, &hosts, None)
}

/// Returns the outcome of the lost attempt. `obstacle` is the error that has kept a runner from reaching the hosts.
pub fn outcome(execution: &Execution, unconfirmed: &BTreeSet<String>, obstacle: Option<&str>) -> AttemptOutcome {
    let mut error = lost_runner_error(execution.lost_node().unwrap_or_default());
    error.extend(obstacle.map(|obstacle| format!(" Its remote processes can't be stopped: {obstacle}")));
    let mut outcome = AttemptOutcome { status: Status::Abandoned, ..AttemptOutcome::failed(error) };
    if !unconfirmed.is_empty() {
        outcome.result.insert(HOSTS_FIELD, json!(unconfirmed));
    }
    outcome
}
