//! Cancellation of executions.

use std::sync::Arc;

use bus::Event;
use model::execution::CancelMode;
use model::{Execution, Id, ResultValue, Status, Versioned};
use serde_json::json;
use store::StoreExt;

use super::{ControlOutcome, steering};
use crate::executions::StoredExecution;
use crate::executions::record::ancestors::{Ancestor, ancestors, controlling_ancestors};
use crate::executions::record::kinds;
use crate::executions::record::update::{advance, change_stored};
use crate::{Result, Services};

#[derive(Debug, Clone, Copy)]
pub(super) struct Cancellation<'a> {
    pub user: &'a str,
    pub mode: CancelMode,
    /// The user whose rights decide which nested workflows can be forced.
    pub limited_user: Option<&'a str>,
    /// Replaces the usual message in the result.
    pub note: Option<&'static str>,
}

impl<'a> Cancellation<'a> {
    pub const fn graceful(user: &'a str) -> Self {
        Self { user, mode: CancelMode::Graceful, limited_user: None, note: None }
    }

    /// Cancels an execution, but not the workflows above it.
    pub async fn store_and_forward(self, services: &Services, id: Id, expected: Option<u64>) -> Result<ControlOutcome> {
        let canceled = store(services, id, expected, self).await?;
        if let ControlOutcome::Accepted(execution) = &canceled {
            request_workflow_cancel(services, execution).await;
        }
        Ok(canceled)
    }
}

/// Passes a pause, resume or cancel request on to a workflow. The execution's status already records it, so recovery
/// repeats the call if it fails now.
pub(crate) async fn request_workflow_cancel(services: &Services, execution: &Versioned<Execution>) {
    if let Err(error) = services.forward_control_request(execution).await {
        tracing::warn!(execution = %execution.id, %error, "the request will be delivered to the workflow later");
    }
}

/// Returns the root of the workflows that the execution belongs to.
pub(crate) async fn root_of(services: &Services, execution: &Execution) -> Result<Option<Id>> {
    Ok(ancestors(services, execution.parent).await?.last().map(|root| root.id))
}

/// Returns `true` if a workflow at any level above the execution is completed, or is canceling and doesn't wait for
/// the execution as part of a cleanup.
pub(crate) async fn is_below_stopped_workflow(services: &Services, execution: &Execution) -> Result<bool> {
    Ok(controlling_ancestors(services, execution).await?.iter().any(Ancestor::is_stopped))
}

/// Cancels the workflows between a task and the stopped workflow above it. Must precede the cancellation of a task that
/// the engine hasn't reached yet: these workflows would otherwise end as if only their task had been canceled, and
/// their teams wouldn't be alerted.
pub(crate) async fn cancel_workflows_between(services: &Services, task: &Execution) -> Result<()> {
    let above = controlling_ancestors(services, task).await?;
    let Some(stopped) = above.iter().position(Ancestor::is_stopped) else { return Ok(()) };
    for workflow in above[..stopped].iter().rev() {
        if let Some(workflow) = services.store.read::<Execution>(workflow.id).await?.map(Box::new) {
            cancel_task(services, None, &workflow, CancelMode::Graceful).await?;
        }
    }
    Ok(())
}

/// Cancels a task for its workflow, which may have been deleted. If the task is a workflow too, the caller passes the request
/// on to the engine.
///
/// The caller of a team's workflow can do no more than cancel it gracefully, as in a run of its own.
pub async fn cancel_task(
    services: &Services,
    workflow: Option<&Execution>,
    task: &Execution,
    mode: CancelMode,
) -> Result<StoredExecution> {
    let limited_user = workflow.and_then(|workflow| workflow.forced_by.as_deref());
    let is_spared = task.action_is_workflow
        && match (mode, limited_user) {
            (CancelMode::Timeout, _) => task.is_called_by_other_team(),
            (CancelMode::Forced, Some(user)) if task.is_called_from_outside() => {
                !steering::is_granted(steering::require_steer(services, user, task).await)?
            }
            (CancelMode::Forced | CancelMode::Graceful, _) => false,
        };
    let user = task.user().unwrap_or(&services.settings.system_user);
    let cancellation =
        if is_spared { Cancellation::graceful(user) } else { Cancellation { user, mode, limited_user, note: None } };
    store(services, task.id, None, cancellation).await.map(ControlOutcome::into_execution)
}

/// Cancels a task whose workflow can't continue, in the name of the system.
pub async fn cancel_orphan(services: &Services, task: &Execution) -> Result<()> {
    let note = Some("Action canceled, because its workflow can't continue.");
    let cancellation = Cancellation { note, ..Cancellation::graceful(&services.settings.system_user) };
    store(services, task.id, None, cancellation).await.map(drop)
}

/// Cancels an execution that has lost its purpose before it started.
pub(crate) async fn mark_canceled(
    services: &Services,
    id: Id,
    expected: Option<u64>,
    user: &str,
) -> Result<ControlOutcome> {
    store(services, id, expected, Cancellation::graceful(user)).await
}

/// Stores the cancellation of one execution. A running one becomes `canceling` and its runner is notified; others become
/// `canceled` at once. One that is `canceling` already accepts a stronger mode.
async fn store(
    services: &Services,
    id: Id,
    expected: Option<u64>,
    cancellation: Cancellation<'_>,
) -> Result<ControlOutcome> {
    let Cancellation { user, mode, limited_user, note } = cancellation;
    let forced_by = limited_user.filter(|_| mode == CancelMode::Forced);
    let message = note.unwrap_or(match mode {
        CancelMode::Timeout => crate::executions::show::fault::TIMEOUT_NOTE,
        CancelMode::Graceful | CancelMode::Forced => "Action canceled by user.",
    });
    let mut accepted = false;
    let execution = change_stored(services, id, None, expected, |execution, now| {
        if execution.status == Status::Pending && execution.runner_type == kinds::APPROVAL {
            // Nothing runs, and the result still says what was to be approved.
            accepted = true;
            execution.context.cancelled_by.set(user);
            return advance(execution, Status::Canceled, now).map(|()| true);
        }
        if execution.status == Status::Canceling && mode > execution.cancel_mode {
            accepted = true;
            (execution.cancel_mode, execution.forced_by) = (mode, forced_by.map(Box::from));
            return Ok(true);
        }
        accepted = execution.status.is_cancelable();
        if !accepted {
            return Ok(false);
        }
        // No runner has claimed the execution, and from now on none can.
        let is_unclaimed = execution.status.is_unclaimed();
        // The children of a paused workflow have to be canceled with it.
        let waits = matches!(execution.status, Status::Pausing | Status::Paused | Status::Resuming);
        let runs = execution.status == Status::Running
            || execution.context.parent.is_present()
            || (execution.action_is_workflow && waits);
        let to = if runs { Status::Canceling } else { Status::Canceled };
        execution.result = Some(ResultValue::Inline(json!({"message": message, "user": user})));
        execution.context.cancelled_by.set(user);
        (execution.cancel_mode, execution.forced_by) = (mode, forced_by.map(Box::from));
        advance(execution, to, now)?;
        if to == Status::Canceling && is_unclaimed {
            advance(execution, Status::Canceled, now)?;
        } else if to == Status::Canceling {
            // If the runner doesn't respond, recovery ends the execution.
            execution.check_at = Some(now.saturating_add(services.settings.redrive_after));
        }
        Ok(true)
    })
    .await?;
    if !accepted {
        let already = execution.status == Status::Canceled;
        return Ok(if already {
            ControlOutcome::AlreadyCanceled(execution)
        } else {
            ControlOutcome::Refused(execution)
        });
    }
    services.bus.publish(Arc::new(Event::Cancel { execution: id }));
    Ok(ControlOutcome::Accepted(execution))
}
