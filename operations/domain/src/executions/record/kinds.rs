//! The kinds of executions that wait without a runner.

use model::host::protection::ProtectedHosts;
use model::{Execution, Id};
use store::{Condition, Query};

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

/// Returns what an approval is about, if a policy on hosts has asked for it.
pub fn protected_hosts(approval: &Execution) -> Option<&ProtectedHosts> {
    approval.coverage.as_ref()?.protected.first().filter(|_| is_guard(approval))
}

/// Narrows a query to the approvals below an execution that aren't its tasks.
pub(crate) fn guards(holder: Id, query: Query) -> Query {
    query
        .and(Condition::Eq("parent", holder.into()))
        .and(Condition::Eq("runner", APPROVAL.into()))
        .and(Condition::Absent("workflow_execution"))
}
