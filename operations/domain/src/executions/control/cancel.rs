//! Cancellation of executions.

use std::sync::Arc;

use bus::Event;
use model::execution::CancelMode;
use model::{Execution, Id, ResultValue, Status, Versioned};
use serde_json::json;

use crate::executions::StoredExecution;
use crate::executions::record::ancestors::{Ancestor, ancestors, controlling_ancestors};
use crate::executions::record::update::{advance, change_stored};
use crate::executions::wait::approval;
use crate::{Result, Services};

#[derive(Debug, Clone)]
pub enum CancelOutcome {
    /// Canceled at once, or canceling because it is running.
    Accepted(StoredExecution),
    AlreadyCanceled(StoredExecution),
    /// The execution's status doesn't allow a cancellation.
    Refused(StoredExecution),
}

/// Passes a pause, resume or cancel request on to a workflow. The execution's status already records it, so recovery
/// repeats the call if it fails now.
pub async fn request_workflow_cancel(services: &Services, execution: &Versioned<Execution>) {
    if let Err(error) = services.forward_control_request(execution).await {
        tracing::warn!(execution = %execution.id, %error, "the request will be delivered to the workflow later");
    }
}

/// Cancels an execution for `user`. A running one becomes `canceling` and its runner is notified; others become
/// `canceled` at once. Fails with [`DomainError::Superseded`](crate::DomainError::Superseded) if the execution doesn't
/// have the expected revision.
///
/// For an Orquesta workflow within other workflows, the root workflow is canceled too, and with it all of them.
pub async fn cancel(services: &Services, id: Id, expected: Option<u64>, user: &str) -> Result<CancelOutcome> {
    cancel_with_mode(services, id, expected, user, CancelMode::Graceful).await
}

/// Like [`cancel`]. A workflow that is `canceling` already accepts a stronger mode.
pub async fn cancel_with_mode(
    services: &Services,
    id: Id,
    expected: Option<u64>,
    user: &str,
    mode: CancelMode,
) -> Result<CancelOutcome> {
    let canceled = cancel_and_forward(services, id, expected, user, mode).await?;
    if let CancelOutcome::Accepted(execution) = &canceled
        && execution.is_orquesta()
        && let Some(root) = root_of(services, execution).await?
    {
        cancel_and_forward(services, root, None, user, mode).await?;
    }
    Ok(canceled)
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

/// Like [`cancel`], but doesn't cancel the workflows above the execution.
async fn cancel_and_forward(
    services: &Services,
    id: Id,
    expected: Option<u64>,
    user: &str,
    mode: CancelMode,
) -> Result<CancelOutcome> {
    let canceled = mark_canceled_with_mode(services, id, expected, user, mode).await?;
    if let CancelOutcome::Accepted(execution) = &canceled {
        request_workflow_cancel(services, execution).await;
    }
    Ok(canceled)
}

/// Stores the cancellation of one execution and notifies its runner. If it is a workflow, the caller passes the request
/// on to the engine.
pub async fn mark_canceled(services: &Services, id: Id, expected: Option<u64>, user: &str) -> Result<CancelOutcome> {
    mark_canceled_with_mode(services, id, expected, user, CancelMode::Graceful).await
}

/// Like [`mark_canceled`], with the mode in which a workflow cancels its tasks.
pub async fn mark_canceled_with_mode(
    services: &Services,
    id: Id,
    expected: Option<u64>,
    user: &str,
    mode: CancelMode,
) -> Result<CancelOutcome> {
    let message = match mode {
        CancelMode::Timeout => "Action canceled, because a task or workflow above it timed out.",
        CancelMode::Graceful | CancelMode::Forced => "Action canceled by user.",
    };
    let mut accepted = false;
    let execution = change_stored(services, id, None, expected, |execution, now| {
        if execution.status == Status::Pending && execution.runner_type == approval::RUNNER {
            // Nothing runs, and the result still says what was to be approved.
            accepted = true;
            execution.context.cancelled_by.set(user);
            return advance(execution, Status::Canceled, now).map(|()| true);
        }
        if execution.status == Status::Canceling && mode > execution.cancel_mode {
            accepted = true;
            execution.cancel_mode = mode;
            return Ok(true);
        }
        accepted = execution.status.is_cancelable();
        if !accepted {
            return Ok(false);
        }
        // No runner has claimed the execution, and from now on none can.
        let is_unclaimed = matches!(execution.status, Status::Requested | Status::Scheduled | Status::Delayed);
        // The children of a paused workflow have to be canceled with it.
        let waits = matches!(execution.status, Status::Pausing | Status::Paused | Status::Resuming);
        let runs = execution.status == Status::Running
            || execution.context.parent.is_present()
            || (execution.action_is_workflow && waits);
        let to = if runs { Status::Canceling } else { Status::Canceled };
        execution.result = Some(ResultValue::Inline(json!({"message": message, "user": user})));
        execution.context.cancelled_by.set(user);
        execution.cancel_mode = mode;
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
        return Ok(if already { CancelOutcome::AlreadyCanceled(execution) } else { CancelOutcome::Refused(execution) });
    }
    services.bus.publish(Arc::new(Event::Cancel { execution: id }));
    Ok(CancelOutcome::Accepted(execution))
}
