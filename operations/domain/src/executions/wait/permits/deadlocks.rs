//! Finds runs that wait for each other's hosts, and fails one of their tasks.
//!
//! A waiter waits for the holder of a host, and a workflow waits for its tasks. Each execution searches from itself after
//! it has stored that it waits, so the one that closes a cycle finds it.

use std::collections::HashSet;

use model::{Execution, Id, Key, Status};
use store::{Condition, Query, StoreExt};

use super::{PermitError, host_locks, needs_permits};
use crate::Services;
use crate::executions::record::large;
use crate::executions::record::unfinished::{self, PAGE_SIZE};
use crate::executions::record::update::{NOT_STARTED, refuse};

const MAX_VISITED_HOLDERS: usize = 1_000;

struct Waiter {
    id: Id,
    /// Its keys of hosts, in the order in which it requests them.
    keys: Vec<String>,
}

impl Waiter {
    fn new(execution: &Execution) -> Self {
        let keys = execution.waits_for.iter().filter(|key| host_locks::is_host_key(key));
        Self { id: execution.id, keys: keys.cloned().collect() }
    }

    /// Returns the first key that another execution has, with that execution. It may only have reserved the key.
    async fn find_obstacle(&self, services: &Services) -> Result<Option<(&str, Id)>, PermitError> {
        let own = self.id.to_string();
        for key in &self.keys {
            if services.coordinator.recent_holders(key).await?.iter().any(|(request, _)| *request == own) {
                continue;
            }
            let holders = services.coordinator.holders(key).await?;
            if let Some(holder) =
                holders.iter().filter_map(|(request, _)| request.parse().ok()).find(|id| *id != self.id)
            {
                return Ok(Some((key, holder)));
            }
        }
        Ok(None)
    }
}

/// Fails a task if an execution that has just begun to wait for a host would never get it.
pub async fn break_deadlock(services: &Services, waiting: &Execution) -> Result<(), PermitError> {
    // Each entry has a waiter, the latest task on the path to that waiter, and whether the waiter is itself a task.
    let mut unvisited = vec![(Waiter::new(waiting), None::<(Id, String)>, false)];
    let mut visited = HashSet::new();
    while let Some((waiter, task, is_task)) = unvisited.pop() {
        let Some((key, holder)) = waiter.find_obstacle(services).await? else { continue };
        let task = if is_task { Some((waiter.id, key.to_owned())) } else { task };
        let has_returned = holder == waiting.id || (is_task && waiter.id == waiting.id);
        if let Some((task, key)) = task.as_ref().filter(|_| has_returned) {
            let error = format!(
                "{NOT_STARTED}This task needs {}, but the run that has it is waiting for a host of this task's workflow. \
                 Run the workflow again once that run has ended.",
                host_locks::describe(key)
            );
            return Ok(refuse(services, *task, &error).await?);
        }
        if visited.len() >= MAX_VISITED_HOLDERS || !visited.insert(holder) {
            continue;
        }
        let Some(holder) = large::read(services, holder).await? else { continue };
        if needs_permits(&holder) {
            unvisited.push((Waiter::new(&holder), task, false));
        } else if holder.action_is_workflow && !holder.status.is_completed() {
            unvisited.extend(waiters_below(services, holder.id).await?.into_iter().map(|below| (below, None, true)));
        }
    }
    Ok(())
}

/// Returns the workflow's tasks, at any depth, that wait for a host key other than a turn inside the workflow.
async fn waiters_below(services: &Services, workflow: Id) -> Result<Vec<Waiter>, PermitError> {
    let workflows = unfinished::with_workflows_below(services, vec![workflow]).await?;
    let is_outside = |key: &String| host_locks::workflow_of(key).is_none_or(|id| !workflows.contains(&id));
    let mut waiters = Vec::new();
    for parents in Vec::from_iter(workflows.iter().copied().map(Key::from)).chunks(PAGE_SIZE) {
        let delayed = Query::eq("status", Status::Delayed).and(Condition::In("parent", parents.to_vec()));
        let delayed = delayed.limit(PAGE_SIZE as u64);
        let mut after = None;
        while let Some(page) = services.store.next_page::<Execution>(delayed.clone(), &mut after).await? {
            waiters.extend(page.iter().map(|task| Waiter::new(task)).filter(|task| task.keys.iter().any(is_outside)));
        }
    }
    Ok(waiters)
}
