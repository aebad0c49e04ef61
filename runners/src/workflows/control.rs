//! Control requests: the message with which the status of an execution pauses, resumes or cancels its workflow.

use model::execution::{CancelMode, PauseOrigin};
use model::{Execution, Id, Status, Timestamp};
use workflow::engine::{ControlOperation, message};
use workflow_state::{Message, StateError, WorkflowState};

/// Returns `true` if not even cleanup tasks may start below the execution of a workflow.
pub(super) fn skips_cleanup(execution: &Execution) -> bool {
    execution.cancel_mode == CancelMode::Forced || execution.status.is_completed()
}

/// Returns the workflow that an execution represents, and the request that its status stands for. Returns `None` if the
/// status asks for nothing, or if the workflow hasn't begun or has finished.
pub(super) async fn control_request(
    state: &dyn WorkflowState,
    execution: &Execution,
    now: Timestamp,
) -> Result<Option<(Id, Message)>, StateError> {
    let operation = match execution.status {
        _ if !execution.action_is_workflow => return Ok(None),
        Status::Pausing => ControlOperation::Pause,
        Status::Resuming => ControlOperation::Resume,
        Status::Canceling => ControlOperation::Cancel,
        // Completed by request: the child executions that are under way stop.
        ended if ended.is_completed() => ControlOperation::Cancel,
        _ => return Ok(None),
    };
    let head = state.head_of_execution(execution.id).await?;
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
    // A request to pause adds nothing to the log of an execution that is `pausing` already, nor does a stronger mode to
    // that of one that is `canceling`.
    let kind = match execution.pause {
        _ if execution.cancel_mode == CancelMode::Forced => "forced-cancel",
        _ if execution.cancel_mode == CancelMode::Timeout => "timeout-cancel",
        Some(PauseOrigin::User) => "wish-of-user",
        Some(PauseOrigin::Parent) => "wish-of-parent",
        None => "wish",
    };
    let request = Id::derive(kind, head.created, &[&execution.id.to_string(), &execution.log.len().to_string()]);
    let message = match operation {
        ControlOperation::Pause if execution.pause.is_some() => message::explicit_pause(request, now),
        ControlOperation::Cancel if skips_cleanup(execution) => message::forced_cancel(request, now),
        ControlOperation::Cancel if execution.cancel_mode == CancelMode::Timeout => {
            message::timeout_cancel(request, now)
        }
        _ => message::control(request, operation, now),
    };
    Ok(Some((head.id, message)))
}
