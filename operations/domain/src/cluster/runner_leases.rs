//! Leases in the store for runners whose session the Raft group doesn't renew, such as those without a majority.
//!
//! An action must have stopped before recovery abandons its execution, or a concurrency policy would admit one too many.
//! A runner relies on a renewal for less than the TTL from when it *sent* it. Recovery ends a lease by compare-and-set,
//! once it has [expired](crate::storage::lease). If a session has no lease, recovery inserts one that has ended, so
//! a node that was killed costs no time.

use std::collections::HashMap;
use std::time::Duration;

use model::{Claim, Id, RunnerLease, Session, Versioned};
use store::{Batch, StoreError, StoreExt};

use crate::Services;

/// Creates or renews the lease of a session. Returns `false` if recovery has ended it.
pub async fn renew(services: &Services, session: &Session, ttl: Duration) -> Result<bool, StoreError> {
    let id = RunnerLease::derive_id(&session.node, session.epoch);
    let stored = services.store.read::<RunnerLease>(id).await?;
    if stored.as_ref().is_some_and(|lease| lease.has_ended) {
        return Ok(false);
    }
    let (node, ttl_ms) = (session.node.clone(), u64::try_from(ttl.as_millis()).unwrap_or(u64::MAX));
    let lease = RunnerLease { id, node, epoch: session.epoch, ttl_ms, has_ended: false, at: services.now() };
    put(services, stored.as_ref(), &lease).await.map(|()| true)
}

/// Deletes the lease of a session that no longer needs it, unless it has ended.
pub async fn release(services: &Services, session: &Session) -> Result<(), StoreError> {
    let stored = services.store.read::<RunnerLease>(RunnerLease::derive_id(&session.node, session.epoch)).await?;
    let Some(lease) = stored.filter(|lease| !lease.has_ended) else { return Ok(()) };
    let mut batch = Batch::new();
    batch.delete::<RunnerLease>(lease.id, Some(lease.rev));
    services.store.commit(batch).await.map(drop)
}

/// Returns `true` if the runner of a claim has renewed its lease lately, as far as clocks can tell.
pub async fn seems_alive(services: &Services, claim: &Claim) -> Result<bool, StoreError> {
    let lease = services.store.read::<RunnerLease>(RunnerLease::derive_id(&claim.node, claim.session)).await?;
    let age = |lease: &RunnerLease| services.now().saturating_duration_since(lease.at);
    Ok(lease.is_some_and(|lease| !lease.has_ended && age(&lease) < Duration::from_millis(lease.ttl_ms)))
}

async fn put(
    services: &Services,
    stored: Option<&Versioned<RunnerLease>>,
    lease: &RunnerLease,
) -> Result<(), StoreError> {
    let mut batch = Batch::new();
    batch.put(stored, lease);
    services.store.commit(batch).await.map(drop)
}

/// Recovery's view of the leases of sessions that have ended in the group.
#[derive(Debug, Default)]
pub struct LeaseObserver {
    /// The answers of the current round.
    answers: HashMap<Id, bool>,
}

impl LeaseObserver {
    /// Begins a round of checks, in which each lease is read once.
    pub fn begin_round(&mut self) {
        self.answers.clear();
    }

    /// Returns `true` if this round has found a lease that is still valid.
    pub fn is_waiting(&self) -> bool {
        self.answers.values().any(|has_ended| !has_ended)
    }

    /// Ends the lease of a claim if it isn't renewed. Returns `true` if it has ended: the runner has stopped then.
    pub async fn try_end(&mut self, services: &Services, claim: &Claim) -> Result<bool, StoreError> {
        let id = RunnerLease::derive_id(&claim.node, claim.session);
        if let Some(has_ended) = self.answers.get(&id) {
            return Ok(*has_ended);
        }
        let stored = services.store.read::<RunnerLease>(id).await?;
        let has_ended = match &stored {
            Some(lease) if lease.has_ended => true,
            Some(lease) if !services.leases.has_expired(lease, Duration::from_millis(lease.ttl_ms)) => false,
            _ => {
                let (node, epoch, at) = (claim.node.clone(), claim.session, services.now());
                match put(services, stored.as_ref(), &RunnerLease { id, node, epoch, ttl_ms: 0, has_ended: true, at })
                    .await
                {
                    // The runner came first.
                    Err(StoreError::Stale { .. } | StoreError::Duplicate { .. }) => false,
                    ended => ended.map(|()| true)?,
                }
            }
        };
        self.answers.insert(id, has_ended);
        Ok(has_ended)
    }
}
