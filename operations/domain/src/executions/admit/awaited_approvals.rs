//! Approvals in front of an execution. They are its children, and are stored in the same commit. The execution is
//! `delayed` until all are approved or one isn't.

use bus::Queue;
use model::execution::context::Field;
use model::{Execution, ExecutionContext, Id, Status};

use super::prepare::prepare;
use super::{AdmittedExecution, ExecutionRequest};
use crate::executions::record::update::{advance, update};
use crate::executions::show::view;
use crate::executions::wait::approval;
use crate::executions::{mark_canceled, set_error};
use crate::{DomainError, Result, Services};

/// Lets an execution wait for the approval that `request` describes, which gets the derived `id`.
pub(super) async fn add(
    services: &Services,
    admitted: &mut AdmittedExecution,
    id: Id,
    request: ExecutionRequest,
) -> Result<()> {
    let guarded = &mut admitted.execution;
    let parent = ExecutionContext { execution_id: Field::new(guarded.id), ..guarded.context.clone() };
    let mut context = ExecutionContext { parent: Field::new(parent), ..ExecutionContext::default() };
    context.join_trace(guarded.trace_id());
    let request = ExecutionRequest {
        id: Some(id),
        context,
        parent: Some(guarded.id),
        root_action: guarded.governing_action().map(str::to_owned),
        depth: guarded.depth.saturating_add(1),
        ..request
    };
    admitted.approvals.push(prepare(services, request).await?);
    guarded.awaited_approvals.push(id);
    // Recovery watches the approvals instead.
    guarded.check_at = None;
    if guarded.status != Status::Delayed {
        advance(guarded, Status::Delayed, services.now())?;
    }
    Ok(())
}

/// Says why an approval has ended without success.
pub(super) async fn reason_for_refusal(services: &Services, approval: &Execution) -> Result<String> {
    let result = view::result(services, approval).await?;
    Ok(result["error"].as_str().unwrap_or("Its approval was canceled").to_owned())
}

/// Passes the end of an approval on to the execution that waits for it, and the end of an execution to its open approvals.
/// May be repeated.
pub(crate) async fn on_completed(services: &Services, execution: &Execution) -> Result<()> {
    let unless_deleted = |error| if matches!(error, DomainError::NotFound(_)) { Ok(()) } else { Err(error) };
    let renewed = execution.continuation.as_ref().map(|known| known.approvals.as_slice()).unwrap_or_default();
    for id in renewed.iter().chain(&execution.policy_approval) {
        let user = execution.context.cancelled_by.as_deref().unwrap_or(&services.settings.system_user);
        mark_canceled(services, *id, None, user).await.map(drop).or_else(unless_deleted)?;
    }
    match execution.parent {
        Some(guarded) if execution.runner_type == approval::RUNNER && execution.workflow_execution.is_none() => {
            Box::pin(release(services, guarded, execution)).await.or_else(unless_deleted)
        }
        _ => Ok(()),
    }
}

async fn release(services: &Services, guarded: Id, approval: &Execution) -> Result<()> {
    let refusal = match approval.status {
        Status::Succeeded => None,
        _ => Some(reason_for_refusal(services, approval).await?),
    };
    let guarded = update(services, guarded, |guarded, now| {
        if guarded.status.is_completed() || !guarded.awaited_approvals.contains(&approval.id) {
            return Ok(false);
        }
        match &refusal {
            None => guarded.awaited_approvals.retain(|id| *id != approval.id),
            // The approval stays in the list, which tells a retry policy that it wasn't given.
            Some(reason) if guarded.policy_approval.is_some() => {
                set_error(guarded, &format!("Not approved. {reason}"));
                advance(guarded, Status::Failed, now)?;
            }
            // The runner of a re-run reports the refusal.
            Some(_) => guarded.awaited_approvals.clear(),
        }
        if guarded.awaited_approvals.is_empty() {
            guarded.check_at = Some(guarded.earliest_start().max(now).saturating_add(services.settings.redrive_after));
        }
        Ok(true)
    });
    services.enqueue_execution(Queue::Schedule, guarded.await?).await;
    Ok(())
}
