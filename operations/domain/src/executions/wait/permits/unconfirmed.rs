//! Records the commands that may still run on locked hosts, and has runners look for their end.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use bus::Queue;
use model::execution::unconfirmed_work::UnconfirmedHost;
use model::host::plain::PlainHost;
use model::{Execution, Id, Permit, Resource, UnconfirmedWork, Versioned};
use serde_json::Value;
use store::{Batch, Condition, Order, Query, StoreExt};

use super::host_locks::{self, HoldersAbove};
use super::kept_locks;
use crate::executions::basis::written_hosts::WrittenHosts;
use crate::executions::pools;
use crate::executions::record::update::update;
use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{Feature, Result, Services};

/// Time that a runner has to ask the hosts.
pub const CHECK_TIMEOUT: Duration = Duration::from_secs(60);
/// If failed logins were more frequent than this, OpenSSH would ban the node.
pub const MIN_LOGIN_INTERVAL: Duration = Duration::from_secs(5);
const MAX_CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// The interval between checks is the age of the work divided by this, within the two bounds above.
const CHECK_INTERVAL_DIVISOR: u32 = 10;
const MAX_CHECKS_AT_ONCE: u64 = 20;

/// Returns the record for an action that is completing; `None` if its unconfirmed hosts keep no lock.
pub(crate) async fn find_in(services: &Services, execution: &Execution) -> Result<Option<UnconfirmedWork>> {
    let unconfirmed = execution.unconfirmed_hosts();
    if unconfirmed.is_empty() || execution.action_is_workflow || !services.supports(Feature::LASTING_HOST_LOCKS) {
        return Ok(None);
    }
    let mut locks = host_locks::held_by(execution);
    locks.extend(HoldersAbove::read(services, execution).await?.into_locks());
    if locks.is_empty() {
        return Ok(None);
    }
    let written = WrittenHosts::of_stored(services, execution).await?;
    let targets = host_locks::targets(services, execution, &written).await?;
    let mut hosts = BTreeMap::new();
    for name in unconfirmed {
        let mut named = Vec::from_iter(targets.iter().filter(|target| target.is_named(&name)).cloned());
        if named.is_empty() {
            // A playbook also reaches hosts that no parameter names.
            named = host_locks::plain_targets(services, PlainHost::all_in(&name, None).collect()).await?;
        }
        let keys = BTreeSet::from_iter(named.into_iter().flat_map(|target| target.keys));
        let is_unknown = !keys.iter().any(|key| locks.contains(key) || host_locks::registered_name(key).is_some());
        hosts.insert(name, UnconfirmedHost { keys, is_unknown });
    }
    let since = services.now();
    let mut work = UnconfirmedWork { id: execution.id, hosts, locks, since, check_at: since };
    Ok(work.prune().then_some(work))
}

/// Returns the work that keeps any of these locks.
pub(super) async fn keeping(services: &Services, locks: &BTreeSet<String>) -> Result<Vec<Versioned<UnconfirmedWork>>> {
    let mut found = BTreeMap::new();
    // Usually there is none at all, and a run may have a thousand locks.
    if locks.is_empty() || services.store.count_up_to(UnconfirmedWork::COLLECTION, &Query::all(), 1).await? == 0 {
        return Ok(Vec::new());
    }
    for lock in locks {
        let query = Query::filter(Condition::Has("lock", lock.clone()));
        found.extend(services.store.find_all::<UnconfirmedWork>(&query).await?.into_iter().map(|work| (work.id, work)));
    }
    Ok(found.into_values().collect())
}

/// Edits a record, and deletes it once it keeps no lock. Returns the locks that it has let go.
pub(super) async fn change(
    services: &Services,
    id: Id,
    edit: &(dyn Fn(&mut UnconfirmedWork) + Sync),
) -> Result<BTreeSet<String>> {
    let mut retries = ConflictRetries::default();
    while let Some(mut work) = services.store.read::<UnconfirmedWork>(id).await? {
        let before = work.locks.clone();
        let mut batch = Batch::new();
        edit(&mut work.doc);
        if work.doc.prune() {
            batch.update(&work);
        } else {
            batch.delete::<UnconfirmedWork>(id, Some(work.rev));
        }
        if retries.commit(&*services.store, batch, is_overtaken).await? {
            return Ok(&before - &work.locks);
        }
    }
    Ok(BTreeSet::new())
}

/// Enqueues the executions whose checks are due, so that runners ask their hosts. A check that gets lost is repeated.
pub async fn enqueue_due_checks(services: &Services) -> Result<()> {
    let due = Query::filter(Condition::Le("check_at", services.now().into())).order(Order::Asc("check_at"));
    for work in services.store.find_all::<UnconfirmedWork>(&due.limit(MAX_CHECKS_AT_ONCE)).await? {
        let check_at = services.now().saturating_add(CHECK_TIMEOUT + MIN_LOGIN_INTERVAL);
        change(services, work.id, &|work| work.check_at = check_at).await?;
        if let Some(execution) = Box::pin(services.store.read::<Execution>(work.id)).await?.map(Arc::new)
            && pools::has_runner(services, &execution.pool)
        {
            services.enqueue_execution(Queue::Run, execution).await;
        }
    }
    Ok(())
}

/// Returns the hosts of a completed execution that keep locks.
pub async fn hosts_of(services: &Services, execution: Id) -> Result<BTreeSet<String>> {
    let work = services.store.read::<UnconfirmedWork>(execution).await?;
    Ok(work.into_iter().flat_map(|work| work.doc.hosts.into_keys()).collect())
}

/// Ends a check: releases the hosts on which it has found no process, and plans the next one.
pub async fn finish_check(services: &Services, execution: Id, ended: &BTreeSet<String>) -> Result<()> {
    let now = services.now();
    let edit = |work: &mut UnconfirmedWork| {
        work.hosts.retain(|name, _| !ended.contains(name));
        let interval = now.saturating_duration_since(work.since) / CHECK_INTERVAL_DIVISOR;
        work.check_at = now.saturating_add(interval.clamp(MIN_LOGIN_INTERVAL, MAX_CHECK_INTERVAL));
    };
    for lock in change(services, execution, &edit).await? {
        tracing::info!(%execution, "its command has ended on {}", host_locks::describe(&lock));
        if let Some(permit) = services.store.find_first::<Permit>(&Query::eq("key", lock.as_str())).await?
            && let Some(holder) = kept_locks::completed_holder(services, &permit).await?
        {
            kept_locks::review(services, holder).await?;
        }
    }
    Ok(())
}

/// Adds an entry to the runner's record of an execution's processes, which later checks read.
pub async fn add_detail(services: &Services, execution: Id, entry: &Value) -> Result<()> {
    let added = update(services, execution, |execution, _| {
        let entries = execution.remote_work.as_mut().and_then(|work| work.details.as_array_mut());
        Ok(entries.filter(|entries| !entries.contains(entry)).map(|entries| entries.push(entry.clone())).is_some())
    });
    Box::pin(added).await.map(drop)
}
