//! The definition of unfinished work, and of its needs, for all code that counts, waits for or deletes such work.
//!
//! | need | of | until |
//! |---|---|---|
//! | [permits](needing_permits) | an execution | it completes; those of hosts [may stay](crate::executions::wait::permits::kept_locks) |
//! | [its rule's key](crate::executions::run::rule_keys::needing_key) | an execution | it completes, and a policy's retry has taken its place |
//! | [its pack's files](needing_pack_files) | an action that runs code | it completes |
//! | [its pack's revision](workflows) | a workflow | it completes |
//! | [its record](finished) | an execution | everything that follows its completion is done |
//! | [the records of its tasks](needing_tasks) | an execution | it and all workflows above it are old enough to be deleted |
//! | [the runs that it continues](needing_tasks) | a re-run from tasks | it completes |
//! | [its trigger instance](crate::executions::run::rule_keys::awaited_events) | an event in a window or a queue | it fires or is dropped |

use std::collections::HashSet;

use model::{Execution, Id, Key, Permit, Resource, Status, Timestamp, WorkflowLanguage};
use store::{Condition, Order, Query, StoreError, StoreExt};

use super::hosts::LOCK_KEY_PREFIX;
use super::kinds;
use crate::{Feature, Services};

/// Number of ids in a condition, and of documents in a page.
pub(crate) const PAGE_SIZE: usize = 500;

/// Statuses of executions that may start as soon as there is a runner for them.
pub const QUEUED: [Status; 2] = [Status::Requested, Status::Scheduled];
/// Statuses of executions that have to carry out a request to cancel, pause or resume.
pub const IN_TRANSITION: [Status; 3] = [Status::Canceling, Status::Pausing, Status::Resuming];

/// Returns the statuses of executions that haven't completed.
pub fn statuses() -> impl Iterator<Item = Status> {
    Status::ALL.into_iter().filter(|status| !status.is_completed())
}

/// Returns the statuses of executions that count towards a new concurrency policy.
pub fn under_way() -> impl Iterator<Item = Status> {
    statuses().filter(|status| !matches!(status, Status::Requested | Status::Delayed))
}

pub fn with_status(statuses: impl IntoIterator<Item = Status>) -> Query {
    Query::filter(Condition::In("status", statuses.into_iter().map(Key::from).collect()))
}

/// Returns the query for delayed executions other than waits, for statistics. It misses those that an earlier release
/// delayed, until their next change.
pub fn postponed(services: &Services) -> Query {
    if services.supports(Feature::WAITS) { Query::eq("postponed", 1) } else { Query::eq("status", Status::Delayed) }
}

/// Returns queries for the executions from which nothing more follows. Each has one status, so an index can order it.
pub fn finished() -> Vec<Query> {
    let completed = Status::ALL.into_iter().filter(|status| status.is_completed());
    completed.map(|status| Query::eq("status", status).and(Condition::Absent("postrun"))).collect()
}

/// Returns the query for workflows that can still start tasks.
pub fn workflows() -> Query {
    with_status(statuses()).and(is_workflow())
}

/// Returns the query for workflows whose language has cleanups. An expression may name any action in them.
pub fn able_to_clean_up() -> Query {
    with_status(statuses()).and(Condition::Eq("runner", WorkflowLanguage::Orquesta.runner_type().into()))
}

/// Returns the query for executions that may read the files of their packs. Workflows, inquiries and waits read none.
pub fn needing_pack_files() -> Query {
    let waiting = WorkflowLanguage::all_runner_types().chain([kinds::INQUIRY, kinds::APPROVAL, kinds::WAIT]);
    waiting.fold(with_status(statuses()), |query, runner| query.and(Condition::Ne("runner", runner.into())))
}

/// Returns those of the executions that may hold or wait for permits, without reading them.
pub async fn needing_permits(services: &Services, executions: &[Id]) -> Result<HashSet<Id>, StoreError> {
    let mut found = HashSet::new();
    for page in executions.chunks(PAGE_SIZE) {
        let mut query = Query::filter(Condition::IdIn(page.to_vec()));
        let completed = Status::ALL.into_iter().filter(|status| status.is_completed());
        query.conds.extend(completed.map(|status| Condition::Ne("status", status.into())));
        found.extend(services.store.ids(Execution::COLLECTION, &query).await?);
    }
    Ok(found)
}

/// Returns the executions that must be kept with their tasks, and all workflows below them. These are the executions that
/// had started but not ended at `before`, those that hold hosts, and those that an unfinished re-run continues. Re-runs and
/// renewed approvals depend on their tasks.
pub async fn needing_tasks(services: &Services, before: Timestamp) -> Result<HashSet<Id>, StoreError> {
    let mut unvisited = Vec::new();
    for status in Status::ALL {
        let mut old = Query::eq("status", status).and(Condition::Lt("start_timestamp", before.into()));
        if status.is_completed() {
            old = old.and(is_workflow()).and(Condition::Ge("end_timestamp", before.into()));
        }
        unvisited.extend(services.store.ids(Execution::COLLECTION, &old.order(Order::Asc("start_timestamp"))).await?);
    }
    // Later checks of their hosts read the tasks.
    let locks =
        services.store.find_all::<Permit>(&Query::filter(Condition::Prefix("key", LOCK_KEY_PREFIX.to_owned()))).await?;
    unvisited.extend(HashSet::<Id>::from_iter(locks.iter().map(|permit| permit.execution)));
    unvisited.extend(continued_runs(services).await?);
    with_workflows_below(services, unvisited).await
}

/// Returns all earlier runs of the workflows that unfinished re-runs continue. A re-run relies on their approvals, and its
/// cleanup returns to the hosts that they have used.
async fn continued_runs(services: &Services) -> Result<HashSet<Id>, StoreError> {
    let mut unvisited = Vec::new();
    for status in statuses() {
        let outermost = Query::eq("status", status).and(is_workflow()).and(Condition::Absent("parent"));
        let outermost = outermost.order(Order::Asc("start_timestamp"));
        unvisited.extend(services.store.ids(Execution::COLLECTION, &outermost).await?);
    }
    let mut found = HashSet::new();
    let before = budget::Budget::mark();
    while !unvisited.is_empty() {
        let runs = Query::filter(Condition::IdIn(unvisited.split_off(unvisited.len().saturating_sub(PAGE_SIZE))));
        let mut after = None;
        while let Some(page) = services.store.next_page::<Execution>(runs.clone(), &mut after).await? {
            unvisited.extend(page.into_iter().filter_map(|run| run.continued()).filter(|id| found.insert(*id)));
            before.refund();
        }
    }
    Ok(found)
}

/// Returns these executions, and the workflows at any depth below them.
pub(crate) async fn with_workflows_below(
    services: &Services,
    mut unvisited: Vec<Id>,
) -> Result<HashSet<Id>, StoreError> {
    let mut found: HashSet<Id> = unvisited.iter().copied().collect();
    while !unvisited.is_empty() {
        let parents = unvisited.drain(unvisited.len().saturating_sub(PAGE_SIZE)..).map(Key::from).collect();
        let below = Query::filter(Condition::In("parent", parents)).and(is_workflow()).order(Order::Asc("parent"));
        unvisited.extend(
            services.store.ids(Execution::COLLECTION, &below).await?.into_iter().filter(|id| found.insert(*id)),
        );
    }
    Ok(found)
}

fn is_workflow() -> Condition {
    Condition::In("runner", WorkflowLanguage::all_runner_types().map(Key::from).collect())
}
