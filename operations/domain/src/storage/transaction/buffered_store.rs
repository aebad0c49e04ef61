//! A view of a store with writes that aren't committed yet.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use async_trait::async_trait;
use model::{Collection, Id, Key, Keys};
use parking_lot::Mutex;
use store::limits::check_batch;
use store::{
    Batch, Condition, Document, Fence, Histogram, Query, Result, StepCount, Store, StoreError, Write, WriteOutcome,
};

use super::pending::{Pending, Row, UniqueKey, key_of};

/// Rejects fences, histograms, changes of blobs, and sorted queries of collections that it has changed.
#[derive(Debug)]
pub(super) struct BufferedStore {
    base: Arc<dyn Store>,
    /// By the name of the collection.
    pending: Mutex<BTreeMap<&'static str, Pending>>,
}

impl BufferedStore {
    pub fn new(base: Arc<dyn Store>) -> Self {
        Self { base, pending: Mutex::default() }
    }

    pub fn take_writes(&self) -> Vec<Write> {
        std::mem::take(&mut *self.pending.lock()).into_values().flat_map(Pending::into_writes).collect()
    }

    /// Returns `true` if another writer has taken the unique key of a written document.
    pub async fn has_lost_unique_key(&self) -> Result<bool> {
        let mut written = Vec::new();
        for pending in self.pending.lock().values() {
            let rows = pending.select(&Query::all()).into_iter();
            written.extend(rows.map(|row| (pending.collection, row.document.id, row.keys.clone())));
        }
        for (collection, id, keys) in written {
            let unique = self.unique_keys(collection, &keys).await?;
            if self.inspect(collection, |pending| pending.check_unique(id, &unique).is_err()) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Reads the changes of a collection. Returns the default if it has none.
    fn inspect<T: Default>(&self, collection: &Collection, read: impl FnOnce(&Pending) -> T) -> T {
        self.pending.lock().get(collection.name).map(read).unwrap_or_default()
    }

    fn is_changed(&self, collection: &Collection) -> bool {
        self.pending.lock().contains_key(collection.name)
    }

    async fn unique_keys(&self, collection: &'static Collection, keys: &Keys) -> Result<Vec<UniqueKey>> {
        let mut unique = Vec::new();
        for index in collection.indexes {
            let equals = |field: &&'static str| Some(Condition::Eq(field, key_of(keys, field)?.clone()));
            let conds: Option<Vec<Condition>> = index.fields.iter().map(equals).collect();
            let Some(conds) = conds.filter(|_| index.unique) else { continue };
            let query = Query { conds, ..Query::all() };
            unique.push(UniqueKey { holders: self.base.ids(collection, &query).await?, query });
        }
        Ok(unique)
    }

    /// Returns the stored revision of a write's document. Where the write states it, the final commit checks that.
    async fn stored_rev(&self, write: &Write) -> Result<Option<u64>> {
        Ok(match write {
            Write::Insert { or_ignore: false, .. } => None,
            Write::Update { rev, .. } | Write::Delete { rev: Some(rev), .. } => Some(*rev),
            _ => self.base.get(write.collection(), write.id()).await?.map(|document| document.rev),
        })
    }

    /// Applies all writes or none.
    fn apply(&self, writes: Vec<(Write, Option<u64>, Vec<UniqueKey>)>) -> Result<Vec<WriteOutcome>> {
        let (mut all, mut undo) = (self.pending.lock(), Vec::new());
        let applied = writes.into_iter().map(|(write, stored_rev, unique)| {
            let (collection, id) = (write.collection(), write.id());
            let pending = all.entry(collection.name).or_insert_with(|| Pending::new(collection));
            undo.push((collection.name, id, pending.get(id).cloned()));
            pending.apply(write, stored_rev, &unique)
        });
        let outcomes: Result<Vec<WriteOutcome>> = applied.collect();
        if outcomes.is_err() {
            for (collection, id, previous) in undo.into_iter().rev() {
                all.entry(collection).and_modify(|pending| pending.revert(id, previous));
            }
        }
        outcomes
    }
}

fn unsupported<T>(what: &str) -> Result<T> {
    Err(StoreError::Misuse(format!("a transaction doesn't support {what}")))
}

fn unlimited(query: &Query) -> Query {
    Query { conds: query.conds.clone(), ..Query::all() }
}

fn to_usize(count: u64) -> usize {
    usize::try_from(count).unwrap_or(usize::MAX)
}

#[async_trait]
impl Store for BufferedStore {
    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>> {
        check_batch(&batch)?;
        if batch.fence.is_some() {
            return unsupported("fences");
        }
        let mut writes = Vec::new();
        for write in batch.writes {
            let unique = match &write {
                Write::Insert { keys, .. } | Write::Update { keys, .. } => {
                    self.unique_keys(write.collection(), keys).await?
                }
                Write::Delete { .. } => Vec::new(),
            };
            let stored_rev = self.stored_rev(&write).await?;
            writes.push((write, stored_rev, unique));
        }
        self.apply(writes)
    }

    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>> {
        match self.inspect(collection, |pending| pending.get(id).cloned()) {
            Some(change) => Ok(change.row.map(|row| row.document)),
            None => self.base.get(collection, id).await,
        }
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>> {
        if !self.is_changed(collection) {
            return self.base.find(collection, query).await;
        }
        if !query.order.is_empty() {
            return unsupported("sorting the documents that it has changed");
        }
        let mut found = self.base.find(collection, &unlimited(query)).await?;
        self.inspect(collection, |pending| {
            found.retain(|document| pending.get(document.id).is_none());
            found.extend(pending.select(query).into_iter().map(|row| row.document.clone()));
        });
        found.sort_by_key(|document| document.id);
        Ok(found.into_iter().skip(to_usize(query.offset)).take(query.limit.map_or(usize::MAX, to_usize)).collect())
    }

    async fn count(&self, collection: &'static Collection, query: &Query) -> Result<u64> {
        if !self.is_changed(collection) {
            return self.base.count(collection, query).await;
        }
        let stored = self.base.ids(collection, &unlimited(query)).await?;
        Ok(self.inspect(collection, |pending| {
            (stored.iter().filter(|id| pending.get(**id).is_none()).count() + pending.select(query).len()) as u64
        }))
    }

    async fn distinct(
        &self,
        collection: &'static Collection,
        field: &'static str,
        query: &Query,
        limit: u64,
    ) -> Result<Vec<Key>> {
        // Each changed document hides at most one stored value.
        let most = limit.saturating_add(self.inspect(collection, |pending| pending.write_count) as u64);
        let mut values: BTreeSet<Key> = self.inspect(collection, |pending| {
            pending.select(query).into_iter().filter_map(|row: &Row| key_of(&row.keys, field).cloned()).collect()
        });
        for value in self.base.distinct(collection, field, query, most).await? {
            let with_value = query.clone().and(Condition::Eq(field, value.clone()));
            if !values.contains(&value) && self.count(collection, &with_value).await? > 0 {
                values.insert(value);
            }
        }
        Ok(values.into_iter().take(to_usize(limit)).collect())
    }

    async fn histogram(&self, _: &'static Collection, _: &Query, _: &Histogram) -> Result<Vec<StepCount>> {
        unsupported("histograms")
    }

    async fn put_blob(&self, _: Id, _: Vec<u8>) -> Result<()> {
        unsupported("writing blobs")
    }

    async fn get_blob(&self, id: Id) -> Result<Option<Vec<u8>>> {
        self.base.get_blob(id).await
    }

    async fn delete_blob(&self, _: Id) -> Result<()> {
        unsupported("deleting blobs")
    }

    async fn blob_ids(&self, after: Option<Id>, limit: u64) -> Result<Vec<Id>> {
        self.base.blob_ids(after, limit).await
    }

    async fn fences(&self) -> Result<Vec<Fence>> {
        unsupported("fences")
    }

    async fn lower_fence(&self, _: &Fence, _: u64) -> Result<()> {
        unsupported("fences")
    }

    async fn health_check(&self) -> Result<()> {
        self.base.health_check().await
    }
}
