//! Cache of large executions, which each of their tasks and each request for their status would read again.
//!
//! Every use asks the store for the revision, so a copy is as current as a read, whichever node has made a change.

use std::sync::Arc;

use budget::json::object_footprint;
use model::host::selection::HostSelection;
use model::{Execution, Id, Resource as _, Versioned};
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use store::{Condition, Query, StoreError};

use crate::Services;
use crate::cluster::jobs;
use crate::executions::StoredExecution;

/// Memory up to which reading an execution costs no more than asking for its revision.
const MAX_SMALL_BYTES: usize = 64 << 10;
/// Maximum memory that a copy of a cached execution takes. Readers make copies without waiting for memory.
const MAX_COPIED_BYTES: usize = 512 << 10;
/// Estimated memory of a host in a selection, and of a permit.
const SELECTED_HOST_BYTES: usize = 768;
const PERMIT_BYTES: usize = 96;
/// The cache's size is `limits.node_memory` divided by this.
const MEMORY_DIVISOR: usize = 16;
/// With a higher estimate, the cache would be divided into parts that are too small for the largest documents.
const ESTIMATED_ENTRIES: usize = 32;

#[derive(Debug)]
pub(crate) struct LargeExecutions(Cache<Id, Entry, ByMemory>);

#[derive(Debug, Clone)]
struct Entry {
    execution: StoredExecution,
    bytes: usize,
}

#[derive(Debug, Clone)]
struct ByMemory;

impl Weighter<Id, Entry> for ByMemory {
    fn weight(&self, _: &Id, entry: &Entry) -> u64 {
        entry.bytes as u64
    }
}

impl Default for LargeExecutions {
    fn default() -> Self {
        Self(Cache::with_weighter(ESTIMATED_ENTRIES, (budget::limits().node_memory / MEMORY_DIVISOR) as u64, ByMemory))
    }
}

/// Reads an execution through the cache.
pub async fn read(services: &Services, id: Id) -> Result<Option<StoredExecution>, StoreError> {
    if let Some(cached) = cached(services, id).await? {
        return Ok(Some(cached));
    }
    let Some(document) = services.store.get(Execution::COLLECTION, id).await? else { return Ok(None) };
    let execution = jobs::parse::<Execution>(&document)?;
    remember(services, &execution, document.body.len());
    Ok(Some(Arc::new(execution)))
}

/// Returns an execution if its current revision is cached.
pub async fn cached(services: &Services, id: Id) -> Result<Option<StoredExecution>, StoreError> {
    let cache = &services.large_executions.0;
    let Some(Entry { execution, .. }) = cache.get(&id) else { return Ok(None) };
    // After a purge, a new execution may get the same derived id, and counts its revisions from the start.
    let same = Query::eq("start_timestamp", execution.start_timestamp).and(Condition::IdIn(vec![id]));
    if services.store.revisions(Execution::COLLECTION, &same).await? == [(id, execution.rev)] {
        return Ok(Some(execution));
    }
    cache.remove(&id);
    Ok(None)
}

/// Caches a stored execution if it is large. `document_bytes` is the size of the text that it was read from, or 0.
pub fn remember(services: &Services, execution: &Versioned<Execution>, document_bytes: usize) {
    let event = execution.cause.as_ref().map_or(0, |cause| cause.trigger_instance.as_str().len());
    let hosts = execution.selection.as_deref().map_or(0, host_count);
    let shared = execution.parameters.footprint() + event + hosts * SELECTED_HOST_BYTES;
    let permits = execution.permits.len() * PERMIT_BYTES;
    if shared + permits <= MAX_SMALL_BYTES {
        return;
    }
    let secrets = execution.secrets.as_ref().map_or(0, String::len);
    let copied = jobs::unshared_footprint(execution) + object_footprint(&execution.task_input) + secrets + permits;
    if copied <= MAX_COPIED_BYTES {
        let entry = Entry { execution: Arc::new(execution.clone()), bytes: document_bytes.max(shared + copied) };
        services.large_executions.0.insert(execution.id, entry);
    }
}

/// If only a workflow's steps name a group, the selection has its members in `groups`, but not in `hosts`.
fn host_count(selection: &HostSelection) -> usize {
    let members = selection.groups.values().map(Vec::len).sum();
    (selection.hosts.len() + selection.skipped.len()).max(members)
}
