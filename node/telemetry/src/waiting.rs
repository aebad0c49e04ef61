//! Gauges of the executions that wait, read from the store.

use std::time::Duration;

use domain::Services;
use domain::executions::record::unfinished;
use model::{Execution, Resource};
use store::{Order, Query, StoreError, StoreExt};

/// Maximum number of executions that are counted for each status.
const MAX_COUNT: u64 = 100_000;
/// Delayed executions are read to tell those that wait for a policy: this many pages of this size.
const DELAYED_PAGES: usize = 20;
const PAGE_SIZE: u64 = 50;

pub async fn sample(services: &Services) -> Result<(), StoreError> {
    let (store, now) = (&*services.store, services.now());
    let (mut waiting, mut oldest) = (0, Duration::ZERO);
    for status in unfinished::QUEUED {
        let query = Query::eq("status", status);
        waiting += store.count_up_to(Execution::COLLECTION, &query, MAX_COUNT).await?;
        if let Some(first) = store.find_first::<Execution>(&query.order(Order::Asc("start_timestamp"))).await? {
            let since = first.log.last().map_or(first.start_timestamp, |change| change.timestamp);
            oldest = oldest.max(now.saturating_duration_since(since));
        }
    }
    let (mut for_policies, mut after) = (0_u32, None);
    for _ in 0..DELAYED_PAGES {
        let delayed = unfinished::postponed(services).limit(PAGE_SIZE);
        let Some(page) = store.next_page::<Execution>(delayed, &mut after).await? else { break };
        for execution in page {
            let due_at = execution.secret_wait.as_ref().map_or_else(|| execution.earliest_start(), |wait| wait.since);
            if !execution.waits_for.is_empty() {
                for_policies += 1;
            } else if due_at <= now {
                waiting += 1;
                oldest = oldest.max(now.saturating_duration_since(due_at));
            }
        }
    }
    metrics::gauge!("squall_executions_waiting").set(waiting as f64);
    metrics::gauge!("squall_executions_oldest_wait_seconds").set(oldest.as_secs_f64());
    metrics::gauge!("squall_policy_waiters").set(for_policies);
    for pool in services.catalog.pools().await?.iter() {
        let (state, label) =
            (domain::executions::pools::state(services, &pool.name).await?, [("pool", pool.name.to_string())]);
        metrics::gauge!("squall_pool_executions_waiting", &label).set(state.waiting as f64);
        metrics::gauge!("squall_pool_executions_running", &label).set(state.running as f64);
        metrics::gauge!("squall_pool_runners", &label).set(state.nodes.runners.len() as f64);
    }
    Ok(())
}
