//! Events whose elements fire one by one, from queues and at the ends of windows. They are read once, not for each.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use model::{Id, Resource, TriggerInstance};
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use store::{Condition, Query, StoreError};
use tokio::sync::OnceCell;

use super::events::StoredInstance;
use super::lineage::Lineage;
use crate::cluster::jobs::{self, JobDocument};
use crate::{Result, Services};

const MAX_EVENTS: usize = 256;
/// Memory of all events. A single one may be larger.
const MAX_BYTES: usize = 64 << 20;
/// Memory of an event that is too small to be worth splitting or keeping.
const SMALL_BYTES: usize = 4 << 10;
const IDLE_TIMEOUT: Duration = Duration::from_secs(300);

/// Splits a payload into its members, so that the templates of each element convert only those that they read.
pub fn split_payload(mut instance: StoredInstance) -> StoredInstance {
    let payload = instance.payload.clone().packed(SMALL_BYTES);
    if payload.is_large() {
        Arc::make_mut(&mut instance).doc.payload = payload;
    }
    instance
}

#[derive(Debug)]
struct Entry {
    /// Concurrent readers wait for the first.
    instance: Arc<OnceCell<Option<StoredInstance>>>,
    bytes: usize,
    used_at: Instant,
}

#[derive(Debug)]
pub struct SharedEvents {
    entries: Mutex<HashMap<Id, Entry>>,
    /// By trigger instance.
    lineages: Cache<Id, Lineage>,
}

impl Default for SharedEvents {
    fn default() -> Self {
        Self { entries: Mutex::default(), lineages: Cache::new(MAX_EVENTS) }
    }
}

impl SharedEvents {
    /// Returns a trigger instance, whose status may be outdated; `None` if it was deleted.
    pub(super) async fn read(&self, services: &Services, id: Id) -> Result<Option<StoredInstance>, StoreError> {
        let cell = self.cell(id);
        if cell.initialized() {
            let stored = Query::filter(Condition::IdIn(vec![id]));
            if services.store.count(TriggerInstance::COLLECTION, &stored).await? == 0 {
                return Ok(None);
            }
        }
        let load = || async {
            let found = jobs::load::<TriggerInstance>(services, id, None).await.map(|found| found.map(split_payload));
            self.on_loaded(id, found.iter().flatten().map(|instance| instance.doc.footprint()).sum());
            found
        };
        cell.get_or_try_init(load).await.cloned()
    }

    /// Returns the lineage of an event. The execution that it is read from may contain the whole list.
    pub async fn lineage(&self, services: &Services, instance: &TriggerInstance) -> Result<Lineage> {
        if instance.caused_by.is_none() {
            return Ok(Lineage::default());
        }
        self.lineages.get_or_insert_async(&instance.id, Lineage::read(services, instance)).await
    }

    /// Frees the events for which nothing has fired for a while.
    pub fn remove_idle(&self) {
        self.entries.lock().retain(|_, entry| entry.used_at.elapsed() < IDLE_TIMEOUT);
    }

    fn cell(&self, id: Id) -> Arc<OnceCell<Option<StoredInstance>>> {
        let (mut entries, used_at) = (self.entries.lock(), Instant::now());
        let entry = entries.entry(id).or_insert_with(|| Entry { instance: Arc::default(), bytes: 0, used_at });
        entry.used_at = used_at;
        entry.instance.clone()
    }

    /// Keeps an event in place of those that were used least recently, unless it is cheap to read again.
    fn on_loaded(&self, id: Id, bytes: usize) {
        let mut entries = self.entries.lock();
        let Some(entry) = entries.remove(&id).filter(|_| bytes > SMALL_BYTES) else { return };
        while (entries.len() >= MAX_EVENTS || bytes + entries.values().map(|one| one.bytes).sum::<usize>() > MAX_BYTES)
            && let Some(oldest) = entries.iter().min_by_key(|(_, one)| one.used_at).map(|(id, _)| *id)
        {
            entries.remove(&oldest);
        }
        entries.insert(id, Entry { bytes, ..entry });
    }
}
