//! Limit on the calls of a workflow that calls itself. With two such calls on each level, the executions double with
//! each one, and exhaust the nodes long before one is nested too deeply.

use domain::{Result, Services};
use model::{Execution, Resource, Status};
use store::{Condition, Query};

/// Nesting from which a workflow may be calling itself by way of others.
const SUSPECT_DEPTH: usize = 8;

/// Returns the reason why a workflow may not call `action` now; `None` if it may. `depth` is that of the call.
pub(super) async fn rejection(
    services: &Services,
    parent: &Execution,
    action: &str,
    depth: usize,
) -> Result<Option<String>> {
    if action != parent.action && depth < SUSPECT_DEPTH {
        return Ok(None);
    }
    // An action that is no longer registered may be a workflow of a former revision.
    if services.catalog.plan(action).await?.is_some_and(|plan| !plan.is_workflow()) {
        return Ok(None);
    }
    let statuses = [Status::Requested, Status::Scheduled, Status::Delayed, Status::Running];
    let calls = Query::eq("trace", parent.trace_id())
        .and(Condition::Eq("action", action.into()))
        .and(Condition::In("status", statuses.map(Into::into).to_vec()));
    let most = services.settings.max_recursive_calls;
    let count = services.store.count_up_to(Execution::COLLECTION, &calls, most).await?;
    Ok((count >= most).then(|| {
        format!(
            "Workflow \"{action}\" has more nested calls in progress than workflow.max_recursive_calls = {most} \
             allows. Check whether it calls itself endlessly, or raise the limit."
        )
    }))
}
