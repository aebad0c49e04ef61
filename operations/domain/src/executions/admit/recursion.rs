//! Limit on the calls of a workflow that calls itself. With two such calls on each level, the executions double with
//! each one, and exhaust the nodes long before one is nested too deeply.

use model::{Execution, Resource, Status};
use store::{Condition, Query};

use crate::{DomainError, Result, Services};

/// Nesting from which a workflow may be calling itself by way of others.
const SUSPECT_DEPTH: usize = 8;

/// Fails if a workflow may not call `action` now. `depth` is that of the call.
pub(super) async fn require_below_limit(
    services: &Services,
    parent: &Execution,
    action: &str,
    depth: usize,
) -> Result<()> {
    if action != parent.action && depth < SUSPECT_DEPTH {
        return Ok(());
    }
    // An action that is no longer registered may be a workflow of a former revision.
    if services.catalog.plan(action).await?.is_some_and(|plan| !plan.is_workflow()) {
        return Ok(());
    }
    let statuses = [Status::Requested, Status::Scheduled, Status::Delayed, Status::Running];
    let calls = Query::eq("trace", parent.trace_id())
        .and(Condition::Eq("action", action.into()))
        .and(Condition::In("status", statuses.map(Into::into).to_vec()));
    let most = services.settings.max_recursive_calls;
    let count = services.store.count_up_to(Execution::COLLECTION, &calls, most).await?;
    if count < most {
        return Ok(());
    }
    Err(DomainError::Invalid(format!(
        "Workflow \"{action}\" has more nested calls in progress than workflow.max_recursive_calls = {most} \
             allows. Check whether it calls itself endlessly, or raise the limit."
    )))
}
