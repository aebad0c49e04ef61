//! Control requests: the message with which the status of an execution pauses, resumes or cancels its workflow.

use domain::{Result, Services};
use model::execution::{CancelMode, PauseOrigin};
use model::{Execution, Id, Status};
use store::StoreExt;
use workflow::engine::{ControlOperation, message};
use workflow_state::{Message, WorkflowState};

use super::domain_error;

/// Returns `true` if not even cleanup tasks may start below the execution of a workflow.
pub(super) fn skips_cleanup(execution: &Execution) -> bool {
    execution.cancel_mode == CancelMode::Forced || execution.status.is_completed()
}

/// Returns `true` if `list` is a nested list, and a policy has canceled another part of the enclosing workflow.
///
/// That workflow then runs `on_failure`, and so does each item that is stopped partway.
pub(super) async fn is_halted_by_policy(services: &Services, list: &Execution) -> Result<bool> {
    let around =
        |list: &Execution| list.parent.filter(|_| list.registered_action() != list.action && !list.is_cleanup_task());
    let mut next = around(list);
    for _ in 0..list.depth {
        let Some(id) = next else { break };
        let Some(outer) = services.store.read::<Execution>(id).await? else { break };
        if outer.hidden_failure.as_ref().is_some_and(|hidden| hidden.policy.is_some()) {
            return Ok(true);
        }
        next = around(&outer);
    }
    Ok(false)
}

/// Returns the workflow that an execution represents, and the request that its status stands for. Returns `None` if the
/// status asks for nothing, or if the workflow hasn't begun or has finished.
pub(super) async fn control_request(
    services: &Services,
    state: &dyn WorkflowState,
    execution: &Execution,
) -> Result<Option<(Id, Message)>> {
    let operation = match execution.status {
        _ if !execution.action_is_workflow => return Ok(None),
        Status::Pausing => ControlOperation::Pause,
        Status::Resuming => ControlOperation::Resume,
        Status::Canceling => ControlOperation::Cancel,
        // Completed by request: the child executions that are under way stop.
        ended if ended.is_completed() => ControlOperation::Cancel,
        _ => return Ok(None),
    };
    let head = state.head_of_execution(execution.id).await.map_err(domain_error)?;
    let Some(head) = head.filter(|head| head.execution == execution.id && head.finished.is_none()) else {
        return Ok(None);
    };
    // A workflow is also `pausing` beside an inquiry. Earlier releases record a request only by its user.
    let context = &execution.context;
    let is_former_request =
        context.paused_by.is_present() && !context.resumed_by.is_present() && head.status == Status::Running.as_str();
    if operation == ControlOperation::Pause && execution.pause.is_none() && !is_former_request {
        return Ok(None);
    }
    let is_by_policy =
        execution.status == Status::Canceling && Box::pin(is_halted_by_policy(services, execution)).await?;
    // A request to pause adds nothing to the log of an execution that is `pausing` already, nor does a stronger mode to
    // that of one that is `canceling`.
    let kind = match execution.pause {
        _ if execution.cancel_mode == CancelMode::Forced => "forced-cancel",
        _ if execution.cancel_mode == CancelMode::Timeout => "timeout-cancel",
        _ if is_by_policy => "policy-cancel",
        Some(PauseOrigin::User) => "wish-of-user",
        Some(PauseOrigin::Parent) => "wish-of-parent",
        None => "wish",
    };
    let request = Id::derive(kind, head.created, &[&execution.id.to_string(), &execution.log.len().to_string()]);
    let now = services.now();
    let message = match operation {
        ControlOperation::Pause if execution.pause.is_some() => message::explicit_pause(request, now),
        ControlOperation::Cancel if skips_cleanup(execution) => message::forced_cancel(request, now),
        ControlOperation::Cancel if execution.cancel_mode == CancelMode::Timeout => {
            message::timeout_cancel(request, now)
        }
        ControlOperation::Cancel if is_by_policy => message::policy_cancel(request, now),
        _ => message::control(request, operation, now),
    };
    Ok(Some((head.id, message)))
}
