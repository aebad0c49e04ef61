//! Rounds over the workflows in progress, which find those that a restore or a failover has left out of step with their
//! executions. No event announces that.

use std::collections::HashSet;
use std::time::Duration;

use domain::executions::wait::waits;
use domain::{DomainError, Services};
use model::{Execution, Id, Key, Resource, Status, WorkflowLanguage};
use store::{Condition, Query};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::unless_changed;
use crate::Result;
use crate::queue::pause;

/// Shortest time between two rounds.
const INTERVAL: Duration = Duration::from_secs(10);
/// A round is followed by a pause of at least this many times its duration, so that many workflows cost little.
const PAUSE_FACTOR: u32 = 20;
const MAX_PAUSE: Duration = Duration::from_secs(600);
/// The same factor for the time spent on workflows that are in `core.wait`. There may be very many.
const WAITING_PAUSE_FACTOR: u32 = 200;
/// Fewer waiting workflows than this are part of every round.
const MIN_SKIPPED: usize = 100;
const MAX_SKIPPED: u64 = 200_000;
const PAGE_SIZE: u64 = 20_000;

/// Reconciles all workflows at once and then at intervals, until `stop`.
pub(super) async fn run(services: &Services, stop: &CancellationToken) {
    let mut next_full_round = Instant::now();
    loop {
        let wait = match stop.run_until_cancelled(timed_round(services, &mut next_full_round)).await {
            None => return,
            Some(Ok(_)) if !services.settings.databases_can_diverge => return,
            Some(Ok(wait)) => wait,
            Some(Err(error)) => {
                tracing::debug!(%error, "workflows can't be reconciled now");
                // The database may come back without its latest commits.
                next_full_round = Instant::now();
                INTERVAL
            }
        };
        if !pause(wait, stop).await {
            return;
        }
    }
}

/// Runs a round, which skips waiting workflows unless a full one is due. Returns the pause before the next.
async fn timed_round(services: &Services, next_full_round: &mut Instant) -> Result<Duration> {
    let began = Instant::now();
    let is_full = began >= *next_full_round;
    let skipped = if is_full { HashSet::new() } else { waiting_workflows(services).await? };
    let listing = if skipped.is_empty() { Duration::ZERO } else { began.elapsed() };
    if round(services, &skipped).await? {
        // The skipped ones may have suffered the same loss. Repairs are slow and often need another round, so their time
        // doesn't lengthen the pause.
        *next_full_round = Instant::now();
        return Ok(if skipped.is_empty() { INTERVAL } else { Duration::ZERO });
    }
    let now = Instant::now();
    if is_full {
        *next_full_round = now + time_to_full_round(now - began);
    }
    Ok(time_to_round(now - began, listing, next_full_round.saturating_duration_since(now)))
}

fn time_to_full_round(spent: Duration) -> Duration {
    (spent * WAITING_PAUSE_FACTOR).min(MAX_PAUSE)
}

fn time_to_round(spent: Duration, listing: Duration, to_full_round: Duration) -> Duration {
    (spent * PAUSE_FACTOR + listing * WAITING_PAUSE_FACTOR).min(to_full_round).max(INTERVAL)
}

async fn waiting_workflows(services: &Services) -> Result<HashSet<Id>> {
    let query = Query::eq("status", Status::Delayed).and(Condition::Eq("runner", waits::RUNNER.into()));
    let parents = services.store.distinct(Execution::COLLECTION, "parent", &query, MAX_SKIPPED).await?;
    if parents.len() < MIN_SKIPPED {
        return Ok(HashSet::new());
    }
    Ok(parents.iter().filter_map(|parent| if let Key::Text(id) = parent { id.parse().ok() } else { None }).collect())
}

/// Returns `true` if a workflow was out of step.
async fn round(services: &Services, skipped: &HashSet<Id>) -> Result<bool> {
    let Some(workflows) = services.workflows() else { return Ok(false) };
    let mut has_repaired = false;
    let is_workflow = Condition::In("runner", WorkflowLanguage::all_runner_types().map(Into::into).collect());
    for status in [Status::Canceling, Status::Running, Status::Pausing, Status::Resuming, Status::Paused] {
        let mut after = None;
        loop {
            let mut query = Query::eq("status", status).and(is_workflow.clone()).limit(PAGE_SIZE);
            query.conds.extend(after.map(Condition::IdAfter));
            let ids = services.store.ids(Execution::COLLECTION, &query).await?;
            let Some(last) = ids.last() else { break };
            after = Some(*last);
            for id in ids.into_iter().filter(|id| !skipped.contains(id)) {
                match unless_changed(workflows.reconcile(id).await) {
                    Err(DomainError::Store(error)) if error.is_retryable() => return Err(error.into()),
                    // It must not keep the round from all others.
                    Err(error) => tracing::error!(execution = %id, %error, "a workflow can't be reconciled"),
                    Ok(repaired) => has_repaired |= repaired == Some(true),
                }
            }
        }
    }
    Ok(has_repaired)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_rounds_postpone_a_full_one_by_ten_minutes_at_most() {
        let minute = Duration::from_secs(60);
        assert_eq!(time_to_full_round(minute), 10 * minute);
        assert_eq!(time_to_round(minute, minute, 3 * minute), 3 * minute);
        assert_eq!(time_to_round(minute, minute, Duration::ZERO), INTERVAL);
    }
}
