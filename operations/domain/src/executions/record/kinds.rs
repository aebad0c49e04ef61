//! The kinds of executions that wait without a runner.

use model::Execution;

pub const APPROVAL: &str = "approval";
pub const INQUIRY: &str = "inquirer";
pub const WAIT: &str = "wait";

/// Returns `true` if an execution has failed without an approval in front of it.
pub fn was_refused(guarded: &Execution) -> bool {
    guarded.status.is_failed() && !guarded.awaited_approvals.is_empty()
}

/// Returns `true` for an approval that Squall has put in front of other work, as opposed to a task or a request.
pub fn is_guard(execution: &Execution) -> bool {
    execution.runner_type == APPROVAL && execution.parent.is_some() && execution.workflow_execution.is_none()
}
