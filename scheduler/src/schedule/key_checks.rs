//! The routine comparison of policy keys with the store.
//!
//! Every scheduler repeats it while executions wait, so it is cheaper than [`reconcile`]: unless something is wrong, it
//! adds nothing to the Raft log, many keys share a query, and a key whose holders are all new needs none.

use std::collections::{HashMap, HashSet};

use coordinator::Grant;
use domain::Services;
use domain::executions::record::unfinished;
use domain::executions::wait::permits::{PermitError, ReconcileReport, reconcile};
use futures::future::try_join_all;
use model::{Id, Key, Permit};
use store::{Condition, Query, StoreExt};

use super::permit_request::in_time;

const KEYS_PER_QUERY: usize = 100;

/// Slots by execution.
type Slots = HashMap<String, u32>;

#[derive(Debug)]
pub(super) struct KeyCheck {
    pub key: String,
    /// `None` if the key is checked only for grants that nobody uses.
    pub threshold: Option<u32>,
    /// Grants from this token on are so new that the store needn't have them yet.
    pub first_fresh_token: Option<u64>,
}

impl KeyCheck {
    /// Returns the holders whose permits should be in the store by now.
    fn settled<'a>(&self, held: &'a [(String, Grant)]) -> Vec<&'a str> {
        let settled = held.iter().filter(|(_, grant)| self.first_fresh_token.is_none_or(|first| grant.token < first));
        settled.map(|(request, _)| request.as_str()).collect()
    }

    /// Returns the threshold if the coordinator has to know all stored permits. While it keeps granting, the two reads
    /// rarely agree, and the store rejects a slot that is granted twice.
    fn threshold_if_quiet(&self) -> Option<u32> {
        self.threshold.filter(|_| self.first_fresh_token.is_none())
    }
}

/// Releases holders that are completed, restores those that the coordinator has lost, and reports on each key.
pub(super) async fn check_keys(
    services: &Services,
    checks: &[KeyCheck],
) -> Result<Vec<(String, ReconcileReport)>, PermitError> {
    let mut reports = Vec::with_capacity(checks.len());
    for checks in checks.chunks(KEYS_PER_QUERY) {
        let reads: Vec<_> = checks.iter().map(|check| services.coordinator.recent_holders(&check.key)).collect();
        let held = in_time(try_join_all(reads)).await?;
        let mut stored = in_time(stored_slots(services, keys_to_read(checks, &held))).await?;
        for (check, held) in checks.iter().zip(&held) {
            let stored = stored.remove(&check.key).unwrap_or_default();
            reports.push((check.key.clone(), in_time(compare(services, check, held, &stored)).await?));
        }
    }
    Ok(reports)
}

fn keys_to_read(checks: &[KeyCheck], held: &[Vec<(String, Grant)>]) -> Vec<Key> {
    let all = checks.iter().zip(held);
    let needed = all.filter(|(check, held)| check.threshold_if_quiet().is_some() || !check.settled(held).is_empty());
    needed.map(|(check, _)| check.key.as_str().into()).collect()
}

async fn stored_slots(services: &Services, keys: Vec<Key>) -> Result<HashMap<String, Slots>, PermitError> {
    let mut by_key: HashMap<String, Slots> = HashMap::new();
    if !keys.is_empty() {
        for permit in services.store.find_all::<Permit>(&Query::filter(Condition::In("key", keys))).await? {
            let Permit { key, execution, slot, .. } = permit.doc;
            by_key.entry(key).or_default().insert(execution.to_string(), slot);
        }
    }
    Ok(by_key)
}

async fn compare(
    services: &Services,
    check: &KeyCheck,
    held: &[(String, Grant)],
    stored: &Slots,
) -> Result<ReconcileReport, PermitError> {
    let matching = held.iter().filter(|(request, grant)| stored.get(request) == Some(&grant.slot)).count();
    if let Some(threshold) = check.threshold_if_quiet()
        && matching < stored.len()
    {
        return reconcile(services, &check.key, threshold).await;
    }
    let mut others: HashSet<&str> =
        check.settled(held).into_iter().filter(|request| !stored.contains_key(*request)).collect();
    let ids: Vec<_> = others.iter().filter_map(|request| request.parse().ok()).collect();
    let granted = unfinished::needing_permits(services, &ids).await?;
    others.retain(|request| !request.parse::<Id>().is_ok_and(|id| granted.contains(&id)));
    if !others.is_empty() {
        // Usually their releases were under way, and have arrived by now.
        for (request, _) in services.coordinator.recent_holders(&check.key).await? {
            if others.contains(request.as_str()) {
                services.coordinator.release(&check.key, &request).await?;
            }
        }
    }
    let may_lack_waiters = check.threshold.is_some_and(|threshold| held.len() < threshold as usize);
    Ok(ReconcileReport { may_lack_waiters, granted })
}
