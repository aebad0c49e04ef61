//! Steps for executions that need permits. They call the coordinator and write to the store, so they run beside the
//! scheduler's task.

use std::sync::Arc;
use std::time::Duration;

use coordinator::CoordinatorError;
use domain::executions::record::results::StoredResult;
use domain::executions::wait::permits::{
    AdmitOutcome, Limit, PermitError, ReconcileReport, admit, break_deadlock, host_locks, mark_waiting, needs_permits,
    reconcile,
};
use domain::executions::{enqueue_for_run, update};
use domain::{DomainError, Services};
use model::{Execution, Id, Policy, Status, Versioned};
use serde_json::json;
use store::StoreExt;

use super::key_checks::{KeyCheck, check_keys};
use super::permit_request::{Acquired, PermitRequest, Waiter, in_time};
use super::turns::Turn;
use super::waiter_cache::CachedExecution;
use super::{StepOutcome, Stored};
use crate::Result;

/// Number of times that permits are acquired while the coordinator may be wrong.
const MAX_ATTEMPTS: u32 = 3;
/// Recovery checks an execution that waits for a policy after this time, in case everything else failed. Each check
/// writes to the execution once.
pub(super) const WAITER_CHECK_INTERVAL: Duration = Duration::from_secs(600);

/// Acquires the missing permits of an execution. Then it goes on, or the store says that it waits.
pub(super) async fn acquire_permits(
    services: Arc<Services>,
    mut request: PermitRequest,
    mut cached: Option<CachedExecution>,
    turn: Turn,
) -> StepOutcome {
    let id = request.execution;
    let known = cached.as_ref().map(|cached| cached.execution.clone());
    let waiter = match try_acquire(&services, &mut request, known.as_deref(), turn).await {
        Ok(Some(waiting)) => {
            if let Some(cached) = &mut cached {
                cached.execution = waiting;
            }
            Some(Waiter::Queued(request, cached))
        }
        Ok(None) => None,
        Err(PermitError::Domain(DomainError::NotFound(_))) => {
            services.releases.release(id, request.keys());
            None
        }
        Err(error) => {
            tracing::debug!(execution = %id, %error, "can't acquire a permit now; waiting");
            if matches!(error, PermitError::Coordinator(_))
                && let Err(error) = wait(&services, &request, known.as_deref()).await
            {
                tracing::warn!(execution = %id, %error, "can't be postponed; trying again");
            }
            request.granted.clear();
            Some(Waiter::Failed(request))
        }
    };
    StepOutcome::Acquired(id, waiter)
}

/// Returns the execution if it waits.
async fn try_acquire(
    services: &Services,
    request: &mut PermitRequest,
    known: Option<&Versioned<Execution>>,
    turn: Turn,
) -> Result<Option<Stored>, PermitError> {
    let coordinator = services.coordinator.as_ref();
    let mut acquired = turn.take(request.acquire(coordinator)).await?;
    for attempt in 1..=MAX_ATTEMPTS {
        match acquired {
            Acquired::Queued => {
                let waiting = wait(services, request, known).await?;
                let is_for_host = request.next_limit().is_some_and(|limit| host_locks::is_host_key(&limit.key));
                if let Some(waiting) = waiting.as_ref().filter(|_| is_for_host) {
                    in_time(Box::pin(break_deadlock(services, waiting))).await?;
                }
                return Ok(waiting);
            }
            // The release of a holder may have been lost. No check finds that, because nobody waits for this key.
            Acquired::Rejected(index) if attempt == 1 => {
                let Limit { key, threshold, .. } = request.limits[index].clone();
                check_keys(services, &[KeyCheck { key, threshold: Some(threshold), first_fresh_token: None }]).await?;
            }
            Acquired::Rejected(index) => {
                cancel(services, request.execution, &request.limits[index]).await?;
                return Ok(None);
            }
            Acquired::All => match admit(services, request.execution, known, &request.granted).await? {
                AdmitOutcome::Admitted(execution) => {
                    enqueue_for_run(services, execution).await;
                    return Ok(None);
                }
                AdmitOutcome::NotNeeded(execution) => {
                    release_unused(services, request, &execution);
                    return Ok(None);
                }
                AdmitOutcome::SlotTaken => {
                    for limit in &request.limits {
                        in_time(reconcile(services, &limit.key, limit.threshold)).await?;
                    }
                }
            },
        }
        request.granted.clear();
        acquired = request.acquire(coordinator).await?;
    }
    Err(CoordinatorError::Unavailable("it contradicts the store".to_owned()).into())
}

/// Stores that the execution waits, and returns it; `None` if it doesn't need permits any more.
async fn wait(
    services: &Services,
    request: &PermitRequest,
    known: Option<&Versioned<Execution>>,
) -> Result<Option<Stored>> {
    let check_at = services.now().saturating_add(WAITER_CHECK_INTERVAL);
    let stored = mark_waiting(services, request.execution, known, &request.keys(), check_at).await?;
    release_unused(services, request, &stored);
    Ok(needs_permits(&stored).then_some(stored))
}

/// Releases the permits of an execution that is completed, or runs without them.
fn release_unused(services: &Services, request: &PermitRequest, stored: &Execution) {
    if !needs_permits(stored) && stored.permits.is_empty() {
        services.releases.release(request.execution, request.keys());
    }
}

/// Cancels an execution that its policy doesn't allow. It passes through `canceling`, as StackStorm logs it.
async fn cancel(services: &Services, id: Id, limit: &Limit) -> Result<()> {
    let policy = match limit.policy_id() {
        Some(policy) => services.store.read::<Policy>(policy).await?,
        None => None,
    };
    let policy = policy.map_or_else(|| limit.key.clone(), |policy| policy.doc.reference);
    let message = format!("Canceled by policy {policy}: its threshold of {} was reached.", limit.threshold);
    let result = StoredResult::inline(json!({"message": message, "policy": policy}));
    let canceled = update(services, id, |execution, now| {
        let waits = matches!(execution.status, Status::Requested | Status::Delayed);
        if !waits || !execution.permits.is_empty() {
            return Ok(false);
        }
        for status in [Status::Canceling, Status::Canceled] {
            execution.transition_to(status, now).map_err(|error| DomainError::Superseded(error.to_string()))?;
        }
        result.assign_to(execution);
        Ok(true)
    });
    canceled.await.map(drop)
}

/// Stores that an execution waits that is not kept in memory.
pub(super) async fn leave_in_store(services: Arc<Services>, request: PermitRequest, known: Stored) -> StepOutcome {
    if let Err(error) = wait(&services, &request, Some(&known)).await {
        tracing::warn!(execution = %request.execution, %error, "can't be postponed; left to recovery");
    }
    StepOutcome::LeftInStore
}

/// Compares keys with the store: `doubtful` ones by [`reconcile`], which also proves that the coordinator answers, and the
/// others by [`check_keys`]. Returns `None` after an error.
pub(super) async fn compare_keys(
    services: &Services,
    doubtful: Vec<(String, u32)>,
    routine: Vec<KeyCheck>,
) -> Option<Vec<(String, ReconcileReport)>> {
    let log = |error: &PermitError| tracing::debug!(%error, "a policy's permits can't be compared; trying again");
    let mut reports = check_keys(services, &routine).await.inspect_err(log).ok()?;
    for (key, limit) in doubtful {
        let report = in_time(reconcile(services, &key, limit)).await.inspect_err(log).ok()?;
        reports.push((key, report));
    }
    Some(reports)
}

/// Reads an execution. If it still needs permits, it is scheduled again.
pub(super) async fn reread(services: Arc<Services>, id: Id) -> StepOutcome {
    match services.store.read::<Execution>(id).await {
        Ok(Some(execution)) if needs_permits(&execution) => return StepOutcome::Reschedule(Arc::new(execution)),
        Ok(_) => {}
        Err(error) => {
            tracing::warn!(execution = %id, %error, "can't read an execution that may have its permits");
            if error.is_retryable() {
                return StepOutcome::LeftInStore;
            }
        }
    }
    StepOutcome::Nothing
}
