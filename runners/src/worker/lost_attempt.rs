//! The end of an attempt whose node was lost while it had processes on other hosts.

use std::collections::BTreeSet;

use domain::executions::run::remote_work::{STOP_TIMEOUT, lost_runner_error};
use model::execution::remote_work::{HOST_FLAG, HOSTS_FIELD, PLAYBOOK_ACTION};
use model::{Execution, Status};
use serde_json::{Map, Value, json};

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
    let hosts = execution.unconfirmed_hosts().into_iter().map(|host| (host_result(unconfirmed.contains(&host)), host));
    let hosts = Map::from_iter(hosts.map(|(result, host)| (host, result)));
    if execution.action == PLAYBOOK_ACTION {
        outcome.result.insert("hosts", Value::Object(hosts));
        return outcome;
    }
    for (host, result) in hosts {
        if outcome.result.get(&host).is_none() {
            outcome.result.insert(&host, result);
        }
    }
    outcome
}

/// Returns a host's part of the result. Its exit code and its output were lost with the node.
fn host_result(may_still_run: bool) -> Value {
    if may_still_run {
        json!({"failed": true, "error": "The command may still be running.", HOST_FLAG: true})
    } else {
        json!({"failed": true, "error": "The command is no longer running, and its outcome is unknown."})
    }
}
