//! The pool's side of an attempt that passes between nodes.

use domain::DomainError;
use domain::executions::run::adoption::{self, Departure};
use domain::executions::start::refusal_of_late_start;
use model::execution::remote_work::{HOSTS_FIELD, with_warning};
use model::{Execution, Status, Versioned};
use serde_json::json;

use super::{Shared, until_store_answers};
use crate::runner::{AttemptError, AttemptOutcome};
use crate::stop::{StopReason, StopReceiver};

/// Applies the stored state of a claimed attempt: whether it is durable, and whether its cancellation has begun.
pub fn begin(shared: &Shared, claimed: &Execution, stop: &StopReceiver) {
    stop.handover().set_possible(claimed.adoptable);
    if claimed.adoptable && claimed.status == Status::Canceling {
        shared.running.stop(claimed.id, StopReason::Cancel);
    }
}

/// Fails if an adopted attempt has yet to start anything, and wouldn't be allowed to now.
pub async fn require_startable(shared: &Shared, claimed: &Execution, stop: &StopReceiver) -> Result<(), AttemptError> {
    if !claimed.adoptable || claimed.remote_work.is_none() || claimed.is_under_way_elsewhere() {
        return Ok(());
    }
    let refusal = until_store_answers(stop, || refusal_of_late_start(&shared.services, claimed)).await;
    let refusal = refusal.ok_or_else(|| AttemptError::new("the session ended before the start"))??;
    refusal.map_or(Ok(()), |refusal| Err(AttemptError(refusal)))
}

/// Returns the outcome of an adopted attempt that this node can't continue. This isn't a failure, because its scripts
/// may still run. Other nodes keep trying until the scripts' time limit.
pub fn after_error(shared: &Shared, claimed: &Execution, stop: &StopReceiver, error: &str) -> AttemptOutcome {
    let hosts = claimed.unconfirmed_hosts();
    let text = format!("Node {} can't follow the script: {error}", shared.host.options.hostname);
    let until = claimed.remote_work.as_ref().and_then(|work| work.follow_until);
    if claimed.status != Status::Canceling && until.is_some_and(|until| shared.services.now() < until) {
        return stop.handover().leave(Some(with_warning(&text, &hosts)));
    }
    let mut outcome = AttemptOutcome { status: Status::Abandoned, ..AttemptOutcome::failed(text) };
    outcome.result.insert(HOSTS_FIELD, json!(hosts));
    outcome
}

pub async fn leave(shared: &Shared, claimed: &Versioned<Execution>, stop: &StopReceiver, departure: Departure) {
    let obstacle = departure.obstacle.as_deref();
    match until_store_answers(stop, || Box::pin(adoption::leave(&shared.services, claimed, &departure))).await {
        Some(Ok(())) => tracing::info!(obstacle, "left to the next runner; its scripts continue"),
        None | Some(Err(DomainError::Superseded(_))) => tracing::info!("another runner continues it"),
        Some(Err(error)) => tracing::warn!(%error, "the execution is left to recovery"),
    }
}
