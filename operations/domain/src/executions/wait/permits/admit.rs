//! Stored steps of executions that need permits.

use std::collections::HashSet;

use bus::Queue;
use model::{Execution, GrantedPermit, Id, Permit, Policy, Status, Timestamp, Versioned};
use store::{Query, StoreExt};

use super::Limit;
use super::limits::lacks_permit;
use crate::executions::StoredExecution;
use crate::executions::record::unfinished;
use crate::executions::record::update::{advance, change_stored, update};
use crate::{DomainError, Result, Services};

#[derive(Debug)]
pub enum AdmitOutcome {
    /// The execution may run: enqueue it for the runners.
    Admitted(StoredExecution),
    /// The execution had been admitted before, is completed, or runs without a permit.
    NotNeeded(StoredExecution),
    /// According to the store, another execution holds one of the slots: the coordinator's state is wrong.
    SlotTaken,
}

/// Returns `true` if an execution has not run yet and has no permits.
pub fn needs_permits(execution: &Execution) -> bool {
    execution.status.is_unclaimed() && execution.permits.is_empty()
}

/// Stores the granted permits, all or none, and admits the execution: a `delayed` one becomes `requested`. `known`
/// saves a read. May be repeated.
pub async fn admit(
    services: &Services,
    id: Id,
    known: Option<&Versioned<Execution>>,
    granted: &[GrantedPermit],
) -> Result<AdmitOutcome> {
    let mut is_admitted = false;
    let stored = change_stored(services, id, known.cloned(), None, |execution, now| {
        is_admitted = needs_permits(execution);
        if !is_admitted {
            return Ok(false);
        }
        if execution.status == Status::Delayed {
            advance(execution, Status::Requested, now)?;
        }
        execution.permits = granted.to_vec();
        execution.waits_for.clear();
        execution.check_at = Some(now.saturating_add(services.settings.redrive_after));
        Ok(true)
    });
    match stored.await {
        Ok(execution) if is_admitted => Ok(AdmitOutcome::Admitted(execution)),
        Ok(execution) => Ok(AdmitOutcome::NotNeeded(execution)),
        Err(DomainError::Conflict { .. }) => Ok(AdmitOutcome::SlotTaken),
        Err(error) => Err(error),
    }
}

/// Fails with [`DomainError::Superseded`] if a policy was added while the execution waited for a runner, or if one of its
/// hosts is withheld. It is then scheduled again.
pub(crate) async fn require_held(services: &Services, execution: &Execution) -> Result<()> {
    super::withheld_hosts::require_no_wait(services, execution).await?;
    if !lacks_permit(services, execution).await? {
        return Ok(());
    }
    // The scheduler's node may be ahead of this one.
    services.catalog.forget::<Policy>();
    if !lacks_permit(services, execution).await? {
        return Ok(());
    }
    let waiting = Box::pin(update(services, execution.id, |stored, _| {
        let has_too_few =
            stored.status.is_unclaimed() && !stored.permits.is_empty() && stored.permits == execution.permits;
        if has_too_few {
            stored.give_up_permits();
        }
        Ok(has_too_few)
    }));
    services.enqueue_execution(Queue::Schedule, waiting.await?).await;
    Err(DomainError::Superseded(format!("{} lacks a permit", execution.id)))
}

/// Maximum number of times that [`assign_free_slots`] looks for slots before it leaves an execution uncounted.
const MAX_SLOT_ATTEMPTS: usize = 20;

/// Gives permits to an execution that has been running since before its policies were created or changed, so that it
/// counts. It gets the lowest free slot of each key that it lacks, even above the threshold.
pub async fn assign_free_slots(services: &Services, id: Id, limits: &[Limit]) -> Result<()> {
    for _ in 0..MAX_SLOT_ATTEMPTS {
        let mut permits = Vec::with_capacity(limits.len());
        for Limit { key, .. } in limits {
            let slots = services.store.find_all::<Permit>(&Query::eq("key", key.as_str())).await?;
            let taken: HashSet<u32> = slots.iter().map(|permit| permit.slot).collect();
            let slot = (0..).find(|slot| !taken.contains(slot)).unwrap_or(u32::MAX);
            permits.push(GrantedPermit { key: key.clone(), slot, token: 0 });
        }
        let assigned = update(services, id, |execution, _| {
            if !unfinished::under_way().any(|status| status == execution.status) {
                return Ok(false);
            }
            let before = execution.permits.len();
            for permit in &permits {
                if execution.permits.iter().all(|held| held.key != permit.key) {
                    execution.permits.push(permit.clone());
                }
            }
            Ok(execution.permits.len() > before)
        });
        match assigned.await {
            Err(DomainError::Conflict { .. }) => {}
            Ok(_) | Err(DomainError::NotFound(_)) => return Ok(()),
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

/// Records that an execution waits for permits of these keys (status `delayed`). Writes nothing if that is already
/// stored and recovery doesn't check the execution before `now`. Returns the execution as it is stored then.
pub async fn mark_waiting(
    services: &Services,
    id: Id,
    known: Option<&Versioned<Execution>>,
    keys: &[String],
    check_at: Timestamp,
) -> Result<StoredExecution> {
    change_stored(services, id, known.cloned(), None, |execution, now| {
        let is_marked = execution.status == Status::Delayed && execution.waits_for == keys;
        if !needs_permits(execution) || (is_marked && execution.check_at.is_some_and(|at| at > now)) {
            return Ok(false);
        }
        if execution.status != Status::Delayed {
            advance(execution, Status::Delayed, now)?;
        }
        execution.waits_for = keys.to_vec();
        execution.check_at = Some(check_at);
        Ok(true)
    })
    .await
}
