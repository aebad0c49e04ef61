//! Spare slots, which keep one rule, workflow or user from stopping everyone else's work.
//!
//! Sources take turns when a slot becomes free, but actions that hang free none. If that lasts, the executions of other
//! sources are read from the store, because the bus delivers nothing to a full node. Their jobs later find nothing to do.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bus::{Job, JobQueue, Source};
use domain::Result;
use domain::cluster::jobs::{execution_job, source_of};
use domain::executions::record::unfinished;
use domain::executions::{NextStep, next_step};
use model::{Execution, Id, Resource, Status};
use store::{Order, StoreExt};

use super::Shared;
use super::running::RunningAction;

/// Time for which every slot must have had the same action.
const STALL_DELAY: Duration = Duration::from_secs(5);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Number of the latest waiting executions that are considered, and of those that one check reads.
const MAX_CANDIDATES: u64 = 5_000;
const MAX_READS: usize = 200;

/// Returns a queue for the jobs of spare slots. One that fails is left to its job on the bus.
pub fn queue(slots: usize) -> Arc<JobQueue> {
    Arc::new(JobQueue::new("spare slots", slots, 0, |job: &Job| job.route().clone(), drop))
}

/// Fills the queue whenever the node's slots are stalled. Never returns.
pub async fn fill(shared: &Shared, queue: &JobQueue) {
    let mut sources = HashMap::new();
    loop {
        tokio::time::sleep(CHECK_INTERVAL).await;
        let slots = shared.host.options.slots;
        let running = if shared.running.count() >= slots { shared.running.actions() } else { Vec::new() };
        if running.iter().filter(|action| action.started.elapsed() >= STALL_DELAY).count() < slots {
            sources = HashMap::new();
        } else if let Err(error) = fill_once(shared, queue, &running, &mut sources).await {
            tracing::debug!(%error, "can't look for executions that may use spare slots");
        }
    }
}

/// `sources` remembers the source of each waiting execution that was read; `None` if it is for another pool.
async fn fill_once(
    shared: &Shared,
    queue: &JobQueue,
    running: &[RunningAction],
    sources: &mut HashMap<Id, Option<Source>>,
) -> Result<()> {
    if queue.free_slots() == 0 {
        return Ok(());
    }
    let mut held = HashMap::<Source, usize>::new();
    running.iter().for_each(|action| *held.entry(action.source).or_default() += 1);
    // A second source that hangs leaves some for the rest.
    let share = queue.slots().div_ceil(2);
    let services = &*shared.services;
    for (id, source) in waiting(shared, sources).await? {
        let held = held.entry(source).or_default();
        if *held >= share || queue.free_slots() == 0 || shared.running.contains(id) {
            continue;
        }
        let Some(execution) = services.store.read::<Execution>(id).await? else { continue };
        if matches!(next_step(services, &execution).await?, NextStep::Run) {
            queue.accept(execution_job(Arc::new(execution)));
            *held += 1;
        }
    }
    Ok(())
}

/// Returns executions that wait for this node's pools, oldest first.
async fn waiting(shared: &Shared, sources: &mut HashMap<Id, Option<Source>>) -> Result<Vec<(Id, Source)>> {
    let (store, pools) = (&shared.services.store, &shared.services.settings.pools);
    let query = unfinished::with_status([Status::Requested, Status::Scheduled]);
    let ids =
        store.ids(Execution::COLLECTION, &query.order(Order::Desc("start_timestamp")).limit(MAX_CANDIDATES)).await?;
    *sources = ids.iter().filter_map(|id| Some((*id, *sources.get(id)?))).collect();
    for id in Vec::from_iter(ids.iter().filter(|id| !sources.contains_key(id)).take(MAX_READS)) {
        let execution = store.read::<Execution>(*id).await?.filter(|execution| pools.contains(&execution.pool));
        sources.insert(*id, execution.map(|execution| source_of(&execution)));
    }
    Ok(ids.iter().rev().filter_map(|id| Some((*id, (*sources.get(id)?)?))).collect())
}
