//! Pools without a runner, whose executions wait for a limited time.

use domain::Services;
use domain::executions::run::remote_work;
use domain::executions::{can_restart_workflow, is_external, pools, set_error, update};
use futures::{StreamExt, TryStreamExt, stream};
use model::execution::Blocker;
use model::{ConfigDuration, Execution, Id, Pool, Resource, Status, Timestamp};
use store::{Condition, Order, Query, StoreExt};

use super::{count_ended, unless_changed};
use crate::Result;

/// Number of executions of a pool that one sweep fails, and how many of them share a commit.
const MAX_FAILED_PER_SWEEP: u64 = 500;
const MAX_CONCURRENT_WRITES: usize = 8;

/// Records since when a pool has had no runner, and fails the executions that have waited for too long. Returns `true` if
/// it has a runner.
pub(super) async fn check_pool(services: &Services, pool: &Pool) -> Result<bool> {
    let is_served = pools::has_runner(services, &pool.name);
    let cutoff = services.now().saturating_sub(services.settings.pool_timeout);
    if !is_served && pool.unserved_since.is_some() {
        // Nobody is left to confirm the end of a lost node's remote commands.
        let running = Query::eq("status", Status::Running).and(Condition::Eq("pool", pool.name.as_str().into()));
        let unanswered =
            running.and(Condition::Le("check_at", services.now().saturating_sub(remote_work::STOP_TIMEOUT).into()));
        for id in services.store.ids(Execution::COLLECTION, &unanswered.limit(MAX_FAILED_PER_SWEEP)).await? {
            fail(services, pool, id).await?;
        }
    }
    match pool.unserved_since {
        since if since.is_some() == is_served => record(services, pool.id, is_served).await?,
        Some(since) if since <= cutoff => {
            let overdue = Query::eq("pool", pool.name.as_str())
                .and(Condition::Le("check_at", cutoff.into()))
                .order(Order::Asc("check_at"))
                .limit(MAX_FAILED_PER_SWEEP);
            let ids = stream::iter(services.store.ids(Execution::COLLECTION, &overdue).await?);
            let failed = ids.map(Ok).try_for_each_concurrent(MAX_CONCURRENT_WRITES, |id| fail(services, pool, id));
            // One execution that can't be written must not end the sweep.
            if let Err(error) = failed.await {
                tracing::warn!(pool = %pool.name, %error, "can't fail the executions of a pool without runners");
            }
        }
        _ => {}
    }
    Ok(is_served)
}

async fn record(services: &Services, id: Id, is_served: bool) -> Result<()> {
    let stored = services.store.read::<Pool>(id).await?;
    if let Some(mut pool) = stored.filter(|pool| pool.unserved_since.is_some() == is_served) {
        tracing::info!(pool = %pool.name, has_runner = is_served, "the pool's runners have changed");
        pool.doc.unserved_since = (!is_served).then(|| services.now());
        services.store.try_update(pool).await?;
    }
    services.publish_change::<Pool>(id);
    Ok(())
}

async fn fail(services: &Services, pool: &Pool, id: Id) -> Result<()> {
    let mut outcome = None;
    let ended = update(services, id, |execution: &mut Execution, now| {
        let is_overdue = pools::deadline(services, pool, execution).is_some_and(|deadline| deadline <= now);
        let lost = execution.lost_node().map(remote_work::lost_runner_error);
        outcome =
            final_status(execution, now).filter(|status| is_overdue && execution.transition_to(*status, now).is_ok());
        if outcome.is_some() {
            let (name, timeout) = (&pool.name, ConfigDuration(services.settings.pool_timeout));
            let error = format!("No runner of pool \"{name}\" was available for {timeout} (runners.pool_timeout).");
            let error =
                lost.map_or(error, |lost| format!("{lost} Pool \"{name}\" has no other runner to stop its commands."));
            set_error(execution, &error);
            remote_work::name_hosts(execution);
        }
        Ok(outcome.is_some())
    });
    if let Some(status) = unless_changed(ended.await)?.and(outcome) {
        count_ended(status, 1);
        tracing::warn!(execution = %id, pool = %pool.name, %status, "execution ended: its pool has no runner");
    }
    Ok(())
}

/// Returns the status of an execution that gets no runner; `None` if it needs none.
fn final_status(execution: &Execution, now: Timestamp) -> Option<Status> {
    match execution.blocker(now) {
        Some(
            Blocker::Approval | Blocker::Wait(_) | Blocker::Secret(_) | Blocker::Window(_) | Blocker::StartTime(_),
        ) => None,
        // Recovery doesn't check these while their pool has no runner.
        Some(Blocker::Choices | Blocker::Pause | Blocker::Permits) => Some(Status::Failed),
        None if execution.status.is_unclaimed() || can_restart_workflow(execution) => Some(Status::Failed),
        // The outcome in the outside system is unknown.
        None => is_external(execution).then_some(Status::Abandoned),
    }
}
