//! Locks of hosts that outlast their holders. A completed execution keeps the permit of a host while one of its tasks
//! still runs, and while [a command may still run](super::unconfirmed) there.
//!
//! Its completion and the release are separate commits, so that no task can start between the search for running tasks
//! and the release. Recovery repeats the [`review`] of each such holder.

use std::collections::BTreeSet;

use model::{Execution, Id, Key, Permit, Resource, Status, UnconfirmedWork};
use store::{Condition, Query, StoreExt};

use super::host_locks::{KEY_PREFIX, is_host_key, lock_of};
use super::unconfirmed;
use crate::executions::StoredExecution;
use crate::executions::record::unfinished::{self, PAGE_SIZE};
use crate::executions::record::update::release_permits;
use crate::{Feature, Result, Services};

/// The reason why a host isn't free although the work that used it is completed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum KeptLock {
    /// This task of a completed workflow still runs.
    RunningTask(Id),
    /// A command of this execution may still run.
    Unconfirmed(Id),
}

/// Returns `true` if the commit that completes an execution leaves it the permit of a key.
pub(crate) fn is_kept(services: &Services, execution: &Execution, work: Option<&UnconfirmedWork>, key: &str) -> bool {
    let may_have_tasks = execution.action_is_workflow && execution.attempt > 0;
    work.is_some_and(|work| work.locks.contains(key))
        || (may_have_tasks && is_host_key(key) && services.supports(Feature::LASTING_HOST_LOCKS))
}

/// Releases the permits that a completed execution no longer needs, and returns it. May be repeated.
pub async fn review(services: &Services, holder: StoredExecution) -> Result<StoredExecution> {
    // One commit completes a task and stores its unconfirmed work, so the tasks are read first.
    if !holder.status.is_completed() || holder.permits.is_empty() || running_task(services, &holder).await?.is_some() {
        return Ok(holder);
    }
    let keys = BTreeSet::from_iter(holder.permits.iter().map(|permit| permit.key.clone()));
    let work = unconfirmed::keeping(services, &keys).await?;
    let needed = BTreeSet::from_iter(work.into_iter().flat_map(|work| work.doc.locks));
    release_permits(services, holder, &(&keys - &needed)).await
}

/// Returns a task at any depth that runs, or may be about to. A delayed one is canceled at its claim.
async fn running_task(services: &Services, workflow: &Execution) -> Result<Option<Id>> {
    if !workflow.action_is_workflow {
        return Ok(None);
    }
    let workflows = Vec::from_iter(unfinished::with_workflows_below(services, vec![workflow.id]).await?);
    let statuses = || unfinished::statuses().filter(|status| !matches!(status, Status::Delayed | Status::Pending));
    for page in workflows.chunks(PAGE_SIZE) {
        let below = Condition::In("parent", page.iter().copied().map(Key::from).collect());
        let running = unfinished::with_status(statuses()).and(below).limit(1);
        if let Some(id) = services.store.ids(Execution::COLLECTION, &running).await?.pop() {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

/// Returns the permit of a key, and the reason if it outlasts its work.
pub async fn explain(services: &Services, key: &str) -> Result<Option<(Permit, Option<KeptLock>)>> {
    let Some(permit) = services.store.find_first::<Permit>(&Query::eq("key", key)).await? else { return Ok(None) };
    if let Some(work) = unconfirmed::keeping(services, &[key.to_owned()].into()).await?.first() {
        return Ok(Some((permit.doc, Some(KeptLock::Unconfirmed(work.id)))));
    }
    let task = match completed_holder(services, &permit).await? {
        Some(holder) => running_task(services, &holder).await?,
        None => None,
    };
    Ok(Some((permit.doc, task.map(KeptLock::RunningTask))))
}

/// Returns all keys for which [`explain`] has a reason. Only holders that are completed cost queries of their own.
pub async fn kept_keys(services: &Services) -> Result<BTreeSet<String>> {
    let of_hosts = Query::filter(Condition::Prefix("key", KEY_PREFIX.to_owned()));
    let permits = services.store.find_all::<Permit>(&of_hosts).await?;
    if permits.is_empty() {
        return Ok(BTreeSet::new());
    }
    let work = services.store.find_all::<UnconfirmedWork>(&Query::all()).await?;
    let unconfirmed = BTreeSet::from_iter(work.iter().flat_map(|work| &work.locks));
    let mut kept = BTreeSet::new();
    let mut holders = BTreeSet::new();
    for permit in &permits {
        if unconfirmed.contains(&permit.key) {
            kept.insert(permit.key.clone());
        } else {
            holders.insert(permit.execution);
        }
    }
    for page in Vec::from_iter(holders).chunks(PAGE_SIZE) {
        let completed = Query::filter(Condition::IdIn(page.to_vec())).and(Condition::Present("end_timestamp"));
        for holder in Box::pin(services.store.find_all::<Execution>(&completed)).await? {
            if holder.status.is_completed() && running_task(services, &holder).await?.is_some() {
                kept.extend(holder.permits.iter().map(|permit| permit.key.clone()));
            }
        }
    }
    Ok(kept)
}

/// Returns the execution that has kept a permit beyond its completion.
pub async fn completed_holder(services: &Services, permit: &Permit) -> Result<Option<StoredExecution>> {
    let holder = Box::pin(services.store.read::<Execution>(permit.execution)).await?.map(StoredExecution::new);
    Ok(holder.filter(|holder| holder.status.is_completed() && holder.permits.iter().any(|held| held.key == permit.key)))
}

/// Returns the locks that an execution holds, or that its commands keep.
pub async fn locks_of(services: &Services, execution: &Execution) -> Result<BTreeSet<String>> {
    let mut locks = super::host_locks::held_by(execution);
    locks.extend(
        services.store.read::<UnconfirmedWork>(execution.id).await?.into_iter().flat_map(|work| work.doc.locks),
    );
    Ok(locks)
}

/// Takes a person's word that no completed work still runs on these hosts. An unfinished execution keeps its permits.
/// Returns `false` if there was nothing to release.
pub async fn release(services: &Services, locks: &BTreeSet<String>) -> Result<bool> {
    let work = unconfirmed::keeping(services, locks).await?;
    let mut is_released = !work.is_empty();
    for work in work {
        unconfirmed::change(services, work.id, &|work| work.locks.retain(|lock| !locks.contains(lock))).await?;
    }
    for lock in locks {
        let permits = services.store.find_all::<Permit>(&Query::filter(Condition::Prefix("key", lock.clone()))).await?;
        for permit in permits.iter().filter(|permit| lock_of(&permit.key) == lock) {
            if let Some(holder) = completed_holder(services, permit).await? {
                let keys = holder.permits.iter().map(|held| &held.key).filter(|key| locks.contains(lock_of(key)));
                let keys = BTreeSet::from_iter(keys.cloned());
                release_permits(services, holder, &keys).await?;
                is_released = true;
            }
        }
    }
    Ok(is_released)
}
