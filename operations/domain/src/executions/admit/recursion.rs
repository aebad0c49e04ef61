//! Limit on the calls of a workflow that calls itself. With two such calls on each level, the executions double with
//! each one, and exhaust the nodes long before one is nested too deeply.

use std::sync::Arc;

use model::{Execution, Id, Resource, Status};
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use store::{Condition, Query};

use crate::{DomainError, Result, Services};

/// Nesting from which a workflow may be calling itself by way of others.
const SUSPECT_DEPTH: usize = 8;
/// Maximum number of calls that a node admits between two counts. A count reads every call in progress.
const MAX_UNCOUNTED: u64 = 32;
/// A node takes only one of this many shares of the room below the limit, and leaves the others to other nodes.
const SHARES: u64 = 16;
/// Maximum number of recursions that a node remembers. The next call of a forgotten one is counted.
const MAX_RECURSIONS: usize = 4_096;

/// A trace, and the ref of a workflow that is called in it.
type Recursion = (Id, String);

/// The number of calls that this node may admit before it counts again. Near the limit, it counts for each call.
#[derive(Debug)]
pub(crate) struct UncountedCalls(Cache<Recursion, Arc<Mutex<u64>>>);

impl Default for UncountedCalls {
    fn default() -> Self {
        Self(Cache::new(MAX_RECURSIONS))
    }
}

impl UncountedCalls {
    /// Returns `true` if one more call needs no count.
    fn take(&self, recursion: &Recursion) -> bool {
        let Some(left) = self.0.get(recursion) else { return false };
        let mut left = left.lock();
        let is_granted = *left > 0;
        *left = left.saturating_sub(1);
        is_granted
    }

    /// Records that a count has found room for this many calls.
    fn renew(&self, recursion: Recursion, room: u64) {
        self.0.insert(recursion, Arc::new(Mutex::new((room / SHARES).min(MAX_UNCOUNTED))));
    }
}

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
    let recursion = (parent.trace_id(), action.to_owned());
    if services.uncounted_calls.take(&recursion) {
        return Ok(());
    }
    let statuses = [Status::Requested, Status::Scheduled, Status::Delayed, Status::Running];
    let calls = Query::eq("trace", parent.trace_id())
        .and(Condition::Eq("action", action.into()))
        .and(Condition::In("status", statuses.map(Into::into).to_vec()));
    let most = services.settings.max_recursive_calls;
    let count = services.store.count_up_to(Execution::COLLECTION, &calls, most).await?;
    services.uncounted_calls.renew(recursion, most.saturating_sub(count));
    if count < most {
        return Ok(());
    }
    Err(DomainError::Invalid(format!(
        "Workflow \"{action}\" has more nested calls in progress than workflow.max_recursive_calls = {most} \
             allows. Check whether it calls itself endlessly, or raise the limit."
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Lets nodes admit calls in turn until one refuses. Returns the numbers of admitted calls and of counts.
    fn recurse(nodes: usize, limit: u64) -> (u64, u64) {
        let nodes = Vec::from_iter(std::iter::repeat_with(UncountedCalls::default).take(nodes));
        let recursion = (Id::of_content(b"trace"), "p.again".to_owned());
        let (mut calls, mut counts) = (0, 0);
        for node in nodes.iter().cycle() {
            if !node.take(&recursion) {
                counts += 1;
                if calls >= limit {
                    break;
                }
                node.renew(recursion.clone(), limit - calls);
            }
            calls += 1;
        }
        (calls, counts)
    }

    #[test]
    fn few_counts_find_the_exact_limit() {
        for nodes in [1, 3, 7] {
            for limit in [0, 1, 16, 17, 100, 2_000] {
                let (calls, counts) = recurse(nodes, limit);
                assert!(calls == limit && counts < 150, "{nodes} nodes: {calls} of {limit} calls, {counts} counts");
            }
        }
    }
}
