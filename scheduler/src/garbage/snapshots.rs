//! Deletes snapshots that no execution refers to.
//!
//! Only reading all executions shows which snapshots are in use, so this is done rarely, a page at a time. An execution
//! that is just being stored may refer to a snapshot that was unused until then. So a snapshot is deleted only if the
//! previous collection found it unused, too, and caches are told of the deletion.

use std::collections::HashSet;
use std::time::Duration;

use model::execution::coverage::{Baseline, Coverage};
use model::resource::stored_json;
use model::{Collection, Execution, Id, Resource, ResourceSnapshot};
use serde_json::Value;
use store::{Condition, Document, Order, Query, StoreExt};

use super::{CollectError, Collector, Result};
use crate::queue::pause;

/// Interval between two collections. Snapshots are small and few.
const INTERVAL: Duration = Duration::from_secs(24 * 3600);
/// Number of pages of the newest executions that are read first: they refer to most snapshots, often to all.
const RECENT_PAGES: u64 = 20;
/// While the store is unavailable, a page is read again up to `MAX_ATTEMPTS` times, `RETRY_DELAY` apart; otherwise the
/// walk would have to start over.
const MAX_ATTEMPTS: u32 = 60;
const RETRY_DELAY: Duration = Duration::from_secs(10);

pub(super) async fn collect(collector: &Collector) {
    if collector.settings.action_executions_ttl.is_none() {
        return;
    }
    let mut before = HashSet::new();
    loop {
        let outcome = collect_once(collector, &mut before).await;
        if collector.report("snapshots", outcome) || !pause(INTERVAL, &collector.stop).await {
            return;
        }
    }
}

/// Deletes the snapshots that are unused now and were unused in the last collection, whose findings `before` holds.
async fn collect_once(collector: &Collector, before: &mut HashSet<Id>) -> Result<u64> {
    let unreferenced = unreferenced(collector).await?;
    let twice: Vec<Id> = unreferenced.intersection(before).copied().collect();
    let mut deleted = 0;
    for chunk in twice.chunks(usize::try_from(collector.settings.batch).unwrap_or(500).max(1)) {
        deleted += collector.delete(ResourceSnapshot::COLLECTION, chunk).await?;
        chunk.iter().for_each(|id| collector.services.publish_change::<ResourceSnapshot>(*id));
    }
    *before = unreferenced;
    Ok(deleted)
}

/// Returns the snapshots that existed before the executions were read and that no execution refers to.
async fn unreferenced(collector: &Collector) -> Result<HashSet<Id>> {
    let (mut left, mut baselines) = (HashSet::new(), HashSet::new());
    let mut after = None;
    while let Some(page) = next_page(collector, ResourceSnapshot::COLLECTION, &mut after).await? {
        left.extend(page.iter().map(|document| document.id));
    }
    let size = collector.settings.batch;
    for number in 0..RECENT_PAGES {
        let newest = Query::all().order(Order::Desc("start_timestamp")).limit(size).offset(number * size);
        let page = read(collector, Execution::COLLECTION, &newest).await?;
        remove_referenced(&mut left, &mut baselines, &page);
        if left.is_empty() || (page.len() as u64) < size {
            break;
        }
    }
    after = None;
    while !left.is_empty()
        && let Some(page) = next_page(collector, Execution::COLLECTION, &mut after).await?
    {
        remove_referenced(&mut left, &mut baselines, &page);
    }
    for id in baselines {
        left.remove(&id);
        let Some(snapshot) = collector.services.store.read::<ResourceSnapshot>(id).await? else { continue };
        let baseline: Baseline = serde_json::from_value(snapshot.doc.body).unwrap_or_default();
        for part in baseline.values().flat_map(|pack| pack.settings.into_iter().chain([pack.actions])) {
            left.remove(&part);
        }
    }
    Ok(left)
}

/// Reads the documents after the id `after` and moves it to the last of them; `None` at the end.
async fn next_page(
    collector: &Collector,
    collection: &'static Collection,
    after: &mut Option<Id>,
) -> Result<Option<Vec<Document>>> {
    let mut query = Query::all().limit(collector.settings.batch);
    query.conds.extend(after.map(Condition::IdAfter));
    let page = read(collector, collection, &query).await?;
    let Some(last) = page.last() else { return Ok(None) };
    *after = Some(last.id);
    Ok(Some(page))
}

async fn read(collector: &Collector, collection: &'static Collection, query: &Query) -> Result<Vec<Document>> {
    let mut tries = 0;
    loop {
        match collector.services.store.find(collection, query).await {
            Ok(page) => {
                collector.pace(page.len() as u64).await?;
                return Ok(page);
            }
            Err(error) if error.is_retryable() && tries < MAX_ATTEMPTS => tries += 1,
            Err(error) => return Err(error.into()),
        }
        if !pause(RETRY_DELAY, &collector.stop).await {
            return Err(CollectError::Stopped);
        }
    }
}

/// Removes the snapshots that these executions refer to. Executions that can't be read are skipped: they aren't shown
/// either, so their snapshots aren't needed. Collects their baselines, which refer to further snapshots.
fn remove_referenced(left: &mut HashSet<Id>, baselines: &mut HashSet<Id>, executions: &[Document]) {
    for document in executions {
        let Ok(execution) = stored_json::parse::<Value>(document.body.as_bytes()) else { continue };
        if let Ok(coverage) = serde_json::from_value::<Coverage>(execution["coverage"].clone()) {
            baselines.extend(coverage.consents.iter().map(|consent| consent.baseline).chain(coverage.baseline));
            for hosts in coverage.consents.iter().filter_map(|consent| consent.hosts).chain(coverage.hosts) {
                left.remove(&hosts);
            }
        }
        let cause = &execution["cause"];
        for snapshot in [
            &execution["action_snapshot"],
            &execution["runner_snapshot"],
            &cause["rule"],
            &cause["trigger"],
            &cause["trigger_type"],
        ] {
            if let Some(id) = snapshot.as_str().and_then(|id| id.parse::<Id>().ok()) {
                left.remove(&id);
            }
        }
    }
}
