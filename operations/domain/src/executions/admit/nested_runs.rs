//! The runs inside a workflow that have owners of their own.

use super::ExecutionRequest;
use crate::services::catalog::Plan;

/// Maximum number of different actions that a task records. The outermost ones are left out.
const MAX_NESTED_RUNS: usize = 32;

/// Adds a task's own action to those that it has inherited, if it is a workflow or acts as another team than its parent.
pub(super) fn record(plan: &Plan, request: &mut ExecutionRequest) {
    let context = &request.context;
    let caller = context.parent.get().and_then(|parent| parent.server.acting_team.as_deref());
    if request.workflow_execution.is_none() || (!plan.is_workflow() && context.server.acting_team.as_deref() == caller)
    {
        return;
    }
    let runs = &mut request.nested_runs;
    runs.retain(|action| *action != request.action);
    runs.push(request.action.clone());
    runs.drain(..runs.len().saturating_sub(MAX_NESTED_RUNS));
}
