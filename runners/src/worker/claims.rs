//! Claims, on which the store and this node must agree. An execution that doesn't run here although the store says so
//! would never complete, because recovery only handles runners whose session has ended.

use std::sync::Arc;
use std::time::Duration;

use domain::DomainError;
use domain::executions::admit::direct_start::Offer;
use domain::executions::record::unfinished;
use domain::executions::{self, RunningClaims};
use model::{Claim, Execution, RunnerInfo, Session, Status, Versioned};
use serde_json::Value;
use store::{Query, StoreExt};

use super::Shared;
use crate::stop::{StopReason, StopReceiver};

/// Delay before a claim without a response is repeated.
const CLAIM_RETRY_INTERVAL: Duration = Duration::from_millis(500);
/// Number of executions that are read at once.
const PAGE_SIZE: u64 = 200;

fn claim_for(session: &Session) -> Claim {
    Claim { node: session.node.clone(), session: session.epoch }
}

fn runner_info(shared: &Shared) -> RunnerInfo {
    RunnerInfo { hostname: shared.host.options.hostname.clone(), pid: std::process::id() }
}

/// Claims an execution for this node.
///
/// A write without a response may have been applied, in which case only this node can run the execution. The claim is
/// therefore repeated until the store responds, or until this node must not run anything more. If the write was not
/// applied, recovery may enqueue the execution for other nodes, and the claim is rejected in the end.
pub async fn claim(
    shared: &Shared,
    known: &Versioned<Execution>,
    session: &Session,
    stop: &StopReceiver,
) -> Result<Arc<Versioned<Execution>>, DomainError> {
    let holder = claim_for(session);
    let mut is_unanswered = false;
    loop {
        match executions::claim(&shared.services, known, holder.clone(), runner_info(shared)).await {
            Err(DomainError::Store(error)) if error.is_retryable() && can_claim_again(shared, session, stop) => {
                tracing::warn!(%error, "no response to the claim; retrying");
                is_unanswered = true;
                tokio::time::sleep(CLAIM_RETRY_INTERVAL).await;
            }
            Err(refused) if is_unanswered && !matches!(refused, DomainError::Store(_)) => {
                let now = shared.services.store.read::<Execution>(known.id).await?;
                let is_mine =
                    |now: &Versioned<Execution>| now.claim.as_ref() == Some(&holder) && !now.status.is_completed();
                return now.filter(is_mine).map(Arc::new).ok_or(refused);
            }
            claimed => return claimed,
        }
    }
}

/// Claims an execution whose runner starts nothing, and stores its outcome. If the store doesn't respond, the job can be
/// repeated.
pub async fn claim_and_finish(
    shared: &Shared,
    known: &Versioned<Execution>,
    session: &Session,
    outcome: (Status, Value),
) -> Result<Arc<Versioned<Execution>>, DomainError> {
    executions::claim_and_finish(&shared.services, known, claim_for(session), runner_info(shared), outcome).await
}

/// Stores an offered execution with this node's claim. Returns `None` if it wasn't stored. After a write without a
/// response, the store is asked about it for as long as a [`claim`] would be repeated.
pub async fn claim_offer(
    shared: &Shared,
    offer: &mut Offer,
    session: &Session,
    outcome: Option<(Status, Value)>,
    stop: &StopReceiver,
) -> Option<Arc<Versioned<Execution>>> {
    let unanswered = match offer.claim(&shared.services, claim_for(session), runner_info(shared), outcome).await {
        Err(error) if error.is_retryable() => error,
        claimed => return claimed.ok().flatten(),
    };
    loop {
        match offer.find_claimed(&shared.services, &claim_for(session), &unanswered).await {
            Err(error) if error.is_retryable() && can_claim_again(shared, session, stop) => {
                tracing::warn!(%error, "no response to the claim; asking again");
                tokio::time::sleep(CLAIM_RETRY_INTERVAL).await;
            }
            found => return found.ok().flatten(),
        }
    }
}

fn can_claim_again(shared: &Shared, session: &Session, stop: &StopReceiver) -> bool {
    stop.reason() < Some(StopReason::Shutdown) && shared.sessions.epochs().contains(&session.epoch)
}

/// Releases this node's claims on executions that no longer run here: their outcome could not be stored, or the claim
/// was applied after this node had stopped waiting for it. Recovery handles them like those of a lost runner.
pub async fn release_stale_claims(shared: &Shared, claims: &mut RunningClaims) -> Result<(), DomainError> {
    let Some(oldest) = shared.sessions.epochs().first().copied() else { return Ok(()) };
    let (node, store) = (shared.sessions.node(), &*shared.services.store);
    // Recovery takes a later session than the node's own for one that it doesn't know yet. Another group has made it.
    let is_own = |claim: &Claim| Some(&claim.node) == node.as_ref() && claim.session >= oldest;
    claims.refresh(&shared.services).await?;
    for id in claims.select(|id, claim| is_own(claim) && !shared.running.contains(id)) {
        if let Some(execution) = store.read::<Execution>(id).await? {
            release_if_stale(shared, is_own, &execution).await?;
        }
    }
    for status in unfinished::IN_TRANSITION {
        let query = Query::eq("status", status).limit(PAGE_SIZE);
        let mut after = None;
        while let Some(page) = store.next_page::<Execution>(query.clone(), &mut after).await? {
            for execution in &page {
                release_if_stale(shared, is_own, execution).await?;
            }
        }
    }
    Ok(())
}

async fn release_if_stale(
    shared: &Shared,
    is_own: impl Fn(&Claim) -> bool,
    execution: &Versioned<Execution>,
) -> Result<(), DomainError> {
    // An execution is registered from before its claim is written until after its outcome is stored.
    if !execution.claim.as_ref().is_some_and(is_own) || shared.running.contains(execution.id) {
        return Ok(());
    }
    executions::invalidate_claim(&shared.services, execution).await
}
