//! The pause of a workflow whose task was running at the time of a restored backup.
//!
//! The task may have succeeded since, so neither a cleanup nor a retry may follow by itself. Unlike a user's pause, this one
//! also holds the cleanup of a workflow that is being canceled. Only a request to resume or a forced cancellation ends it.

use model::execution::PauseOrigin;
use model::{Execution, Id, Status, Timestamp};
use store::{Condition, StoreExt};

use super::hold;
use crate::executions::record::ancestors::{Ancestor, RESTORE_USER, ancestors};
use crate::executions::record::unfinished;
use crate::executions::record::update::advance;
use crate::{Result, Services};

/// Returns `true` for an action that has begun, and whose result no outside system keeps.
pub fn has_unknown_outcome(execution: &Execution) -> bool {
    let is_outside = execution.external.is_some() && execution.claim.is_none() && execution.lost_node().is_none();
    matches!(execution.status, Status::Running | Status::Canceling) && !execution.action_is_workflow && !is_outside
}

/// Pauses a workflow in a store that no node uses. Recovery passes the request on to the engine.
pub fn apply(workflow: &mut Execution, now: Timestamp) -> Result<()> {
    workflow.pause = Some(PauseOrigin::User);
    workflow.context.paused_by.set(RESTORE_USER);
    if workflow.status.can_transition_to(Status::Pausing) {
        advance(workflow, Status::Pausing, now)?;
    }
    Ok(())
}

/// Returns `true` if a restore has paused the workflow, and nobody has decided about it.
pub fn awaits_decision(workflow: &Execution) -> bool {
    Ancestor::from(workflow).awaits_decision()
}

/// Returns the reason and the choices, if a restore has paused the execution or a workflow above it.
pub async fn explain(services: &Services, execution: &Execution) -> Result<Option<String>> {
    if awaits_decision(execution) {
        return Ok(Some(describe(execution.id)));
    }
    if execution.status.is_completed() || (!execution.is_held && execution.pause.is_none()) {
        return Ok(None);
    }
    let above = ancestors(services, execution.parent).await?;
    Ok(above.iter().find(|workflow| workflow.awaits_decision()).map(|workflow| describe(workflow.id)))
}

fn describe(workflow: Id) -> String {
    format!(
        "A backup was restored in which a task of the workflow was running. The task may have succeeded since, so check \
         what it has done. To continue as after a failure, including any cleanup, run `st2 execution resume {workflow}`. \
         To end the workflow without its cleanup, run `st2 execution cancel --force {workflow}`."
    )
}

/// Releases the held tasks below a workflow. The engine passes no request to resume on to workflows that are being canceled.
pub(super) async fn release_tasks(services: &Services, workflow: Id) -> Result<()> {
    let mut unvisited = vec![workflow];
    while let Some(parent) = unvisited.pop() {
        let query = unfinished::with_status(unfinished::statuses()).and(Condition::Eq("parent", parent.into()));
        let mut after = None;
        while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            for task in page {
                if task.is_held {
                    hold::review(services, &task).await?;
                } else if task.action_is_workflow {
                    unvisited.push(task.id);
                }
            }
        }
    }
    Ok(())
}
