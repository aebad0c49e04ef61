//! Keeps track of the hosts on which an execution may have processes.
//!
//! An attempt records its hosts before it starts anything there. If its node is lost, the execution doesn't complete at
//! once, which would start cleanups and retries. It becomes [external work](super::external), whose check ends the
//! processes from any runner of its pool. A durable attempt is [adopted](super::adoption) instead.

use std::collections::BTreeSet;

use model::execution::remote_work::{HOSTS_FIELD, RemoteWork};
use model::{Execution, ExternalWork, Object, ResultValue, Timestamp, Versioned};
use serde_json::json;

pub use crate::executions::pools::STOP_TIMEOUT;
use crate::executions::record::secrets::add_texts;
use crate::executions::record::update::{require_attempt, set_result, update};
use crate::secrets::masking::SecretTexts;
use crate::{DomainError, Result, Services};

/// Replaces the record of a running attempt. Fails with [`DomainError::Superseded`] if it has ended. `secrets` are stored
/// for a runner that [adopts](super::adoption) the attempt.
pub async fn record(
    services: &Services,
    claimed: &Versioned<Execution>,
    work: &RemoteWork,
    secrets: &SecretTexts,
) -> Result<()> {
    let replaced = update(services, claimed.id, |execution, _| {
        require_attempt(execution, claimed)?;
        let reach_search = execution.remote_work.take().and_then(|former| former.reach_search);
        execution.remote_work = Some(Box::new(RemoteWork { reach_search, ..work.clone() }));
        execution.adoptable = work.follow_until.is_some();
        if execution.adoptable {
            add_texts(services, execution, secrets)?;
        }
        Ok(true)
    });
    replaced.await.map(drop)
}

/// Leaves a lost attempt to a runner that ends its processes. Returns `false` if there are none, or that was tried.
pub fn begin_stop(execution: &mut Execution, now: Timestamp) -> bool {
    let Some(work) = execution.remote_work.as_mut().filter(|_| !execution.action_is_workflow) else { return false };
    let Some(claim) = execution.claim.take() else { return false };
    work.lost_node = Some(claim.node);
    execution.adoptable = false;
    execution.external = Some(ExternalWork { reference: Object::new(), checks: 0 });
    execution.check_at = Some(now);
    true
}

pub fn lost_runner_error(node: &str) -> String {
    format!("The runner on node {node} was lost before the action ended.")
}

/// Reduces an action's record to the hosts that haven't confirmed the end of the attempt. Keeps the details that later
/// checks of these hosts need.
pub(super) fn settle(execution: &mut Execution, unconfirmed: &BTreeSet<String>) {
    if !execution.action_is_workflow
        && let Some(work) = execution.remote_work.take().filter(|_| !unconfirmed.is_empty())
    {
        let hosts = unconfirmed.clone();
        let details = work.details;
        execution.remote_work = Some(Box::new(RemoteWork { hosts, details, ..RemoteWork::default() }));
    }
}

/// Names the unconfirmed hosts in a result that doesn't come from the runner: an error, or the note of a cancellation.
pub fn name_hosts(execution: &mut Execution) {
    let hosts = execution.unconfirmed_hosts();
    let mut result = match &execution.result {
        Some(ResultValue::Inline(result)) if result.is_object() && !hosts.is_empty() => result.clone(),
        _ => return,
    };
    result[HOSTS_FIELD] = json!(hosts);
    set_result(execution, result);
}

/// Adds a completed task's unconfirmed hosts to its workflow's. May be repeated.
pub async fn pass_to_workflow(services: &Services, task: &Execution) -> Result<()> {
    let (Some(workflow), Some(work)) = (task.parent, &task.remote_work) else { return Ok(()) };
    if !task.status.is_completed() {
        return Ok(());
    }
    let passed = update(services, workflow, |workflow, _| {
        let known = &mut workflow.remote_work.get_or_insert_default().hosts;
        let is_new = !work.hosts.is_subset(known);
        known.extend(work.hosts.iter().cloned());
        Ok(is_new)
    });
    match passed.await {
        Ok(_) | Err(DomainError::NotFound(_)) => Ok(()),
        Err(error) => Err(error),
    }
}
