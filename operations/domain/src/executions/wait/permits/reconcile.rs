//! Reconciliation of permits between store and coordinator.

use std::collections::{HashMap, HashSet};

use coordinator::PermitHolder;
use model::{Id, Key, Permit, Policy, Resource};
use store::{Query, StoreExt};

use super::PermitError;
use super::limits::threshold_of;
use crate::Services;
use crate::executions::record::unfinished;

const MAX_RECONCILED_KEYS: u64 = 20_000;

/// Slots by execution.
type Slots = HashMap<String, u32>;

#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct ReconcileReport {
    /// The coordinator had lost permits, or fewer were held than the limit allows. So it may not know who waits.
    pub may_lack_waiters: bool,
    /// Executions that were granted a permit but have not been admitted yet.
    pub granted: HashSet<Id>,
}

/// Compares the permits of a key in the store with their holders in the coordinator.
///
/// * A holder without a permit in the store is about to be admitted if its execution isn't completed; otherwise it is
///   released.
/// * If the coordinator lacks a holder that the store has, it gets the correct list, together with `limit`.
///
/// The store is only read.
pub async fn reconcile(services: &Services, key: &str, limit: u32) -> Result<ReconcileReport, PermitError> {
    // The coordinator is read first: a holder that the store doesn't have will be admitted, or was released since.
    let mut held = held_slots(services, key).await?;
    let mut stored = stored_slots(services, key).await?;
    let may_lack_waiters = held.len() < limit as usize;
    let others: Vec<&String> = held.keys().filter(|request| !stored.contains_key(*request)).collect();
    let granted: Vec<_> = others.iter().filter_map(|request| request.parse().ok()).collect();
    let granted = unfinished::needing_permits(services, &granted).await?;
    for request in others {
        if !request.parse::<Id>().is_ok_and(|id| granted.contains(&id)) {
            services.coordinator.release(key, request).await?;
        }
    }
    if lacks_any(&held, &stored) {
        // A permit that only the store has may have been granted after the coordinator was read, so both are read again.
        held = held_slots(services, key).await?;
        stored = stored_slots(services, key).await?;
    }
    if !lacks_any(&held, &stored) {
        return Ok(ReconcileReport { may_lack_waiters, granted });
    }
    let taken: HashSet<u32> = stored.values().copied().collect();
    held.retain(|request, slot| !taken.contains(slot) && request.parse::<Id>().is_ok_and(|id| granted.contains(&id)));
    held.extend(stored);
    let holders: Vec<PermitHolder> = held.into_iter().map(|(request, slot)| PermitHolder { request, slot }).collect();
    tracing::warn!(
        key,
        holders = holders.len(),
        "restoring permits: the policy is new, or the coordinator has lost them"
    );
    services.coordinator.restore(key, limit, &holders).await?;
    Ok(ReconcileReport { may_lack_waiters: true, granted })
}

/// Reconciles every key for which the store has a permit.
pub async fn reconcile_all(services: &Services) -> Result<(), PermitError> {
    for key in services.store.distinct(Permit::COLLECTION, "key", &Query::all(), MAX_RECONCILED_KEYS).await? {
        let Key::Text(key) = key else { continue };
        // A host has one permit. Other keys begin with the policy's id, and have none without the policy.
        let policy = match key.split(':').next().and_then(|id| id.parse::<Id>().ok()) {
            Some(id) => services.store.read::<Policy>(id).await?,
            None => None,
        };
        let threshold =
            policy.and_then(|policy| threshold_of(&policy)).unwrap_or(super::host_locks::is_host_key(&key).into());
        reconcile(services, &key, threshold).await?;
    }
    Ok(())
}

async fn held_slots(services: &Services, key: &str) -> Result<Slots, PermitError> {
    let holders = services.coordinator.holders(key).await?;
    Ok(holders.into_iter().map(|(request, grant)| (request, grant.slot)).collect())
}

async fn stored_slots(services: &Services, key: &str) -> Result<Slots, PermitError> {
    let permits = services.store.find_all::<Permit>(&Query::eq("key", key)).await?;
    Ok(permits.iter().map(|permit| (permit.execution.to_string(), permit.slot)).collect())
}

/// Returns `true` if the coordinator lacks a holder that the store has.
fn lacks_any(held: &Slots, stored: &Slots) -> bool {
    stored.iter().any(|(request, slot)| held.get(request) != Some(slot))
}
