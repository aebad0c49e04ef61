//! The port for persistence, and typed access to it.

use std::borrow::Cow;
use std::fmt::Debug;

use async_trait::async_trait;
use model::cluster::members::MemberSet;
use model::resource::stored_json;
use model::{Collection, Id, Key, Resource, Versioned};

use crate::batch::{Batch, Fence, WriteOutcome};
use crate::error::Result;
use crate::histogram::{Histogram, StepCount};
use crate::query::{Condition, PARSED_PAGE_BYTES, Query};
use crate::unreadable;

/// Number of documents that are read at a time to replace unreadable ones.
const REFILL_PAGE_SIZE: u64 = 32;

/// A stored document: its JSON text and its revision.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Document {
    pub id: Id,
    pub rev: u64,
    pub body: String,
}

impl Document {
    /// Deserialises the document as a resource of its collection. Parts that an earlier release nested too deeply become
    /// text. That and a failure are logged and counted.
    pub fn into_resource<T: Resource>(self) -> Result<Versioned<T>> {
        self.to_resource()
    }

    /// Like [`into_resource`](Self::into_resource), but keeps the document.
    pub fn to_resource<T: Resource>(&self) -> Result<Versioned<T>> {
        let collection = T::COLLECTION.name;
        let parsed = T::from_stored(&self.body).or_else(|error| {
            let repaired = stored_json::repair(&self.body).ok_or(error)?;
            T::from_stored(&repaired).inspect(|_| unreadable::report_repair(collection, self.id))
        });
        match parsed {
            Ok(doc) => Ok(Versioned { rev: self.rev, doc }),
            Err(error) => Err(unreadable::report(collection, self.id, error.to_string())),
        }
    }
}

/// Decides which releases open a store: each refuses a higher number than it knows. New collections, fields and indexes
/// need no new format.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Format {
    /// Every release opens it.
    Initial = 1,
    /// It relies on safeguards that releases before 0.5.0 may ignore.
    Guarded = 2,
    /// It has policies on hosts, which releases before 0.6.0 ignore.
    ProtectedHosts = 3,
}

impl Format {
    pub const LATEST: Self = Self::ProtectedHosts;
}

/// A durable store of documents.
///
/// Every adapter guarantees:
/// * when [`commit`](Store::commit) returns `Ok`, the whole batch survives any crash, and readers see it at once; one
///   that [can be lost](Batch::can_be_lost) survives a crash of the process;
/// * when it returns an error other than `Unavailable`, nothing of the batch took effect;
/// * after `Stale` or `Duplicate`, readers see the change with which the batch conflicts;
/// * after `Unavailable`, the batch took effect as a whole or not at all;
/// * batches are linearizable, and a query never sees a part of a batch.
///
/// Cancel safety: if the future of `commit` is dropped, the outcome is unknown, as after `Unavailable`.
#[async_trait]
pub trait Store: Send + Sync + Debug {
    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>>;

    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>>;

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>>;

    /// Returns the ids of the documents that [`find`](Store::find) would return. Adapters override this to avoid
    /// reading the documents.
    async fn ids(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Id>> {
        Ok(self.find(collection, query).await?.into_iter().map(|document| document.id).collect())
    }

    /// Returns the ids and revisions of the documents that [`find`](Store::find) would return, without reading their
    /// content.
    async fn revisions(&self, collection: &'static Collection, query: &Query) -> Result<Vec<(Id, u64)>> {
        Ok(self.find(collection, query).await?.into_iter().map(|document| (document.id, document.rev)).collect())
    }

    /// Returns the number of matching documents, regardless of the query's limit and offset.
    async fn count(&self, collection: &'static Collection, query: &Query) -> Result<u64>;

    /// Like [`count`](Store::count), but adapters stop counting at `most` and return it. They may return the total if
    /// they know it without counting.
    async fn count_up_to(&self, collection: &'static Collection, query: &Query, most: u64) -> Result<u64> {
        let _ = most;
        self.count(collection, query).await
    }

    /// Returns a number that differs after each change of the collection, from the moment at which any caller's
    /// `commit` returns. Returns `None` if other processes can change the collection too.
    fn change_count(&self, collection: &'static Collection) -> Option<u64> {
        let _ = collection;
        None
    }

    /// Returns the distinct values of a field in matching documents, in ascending order, at most `limit`.
    async fn distinct(
        &self,
        collection: &'static Collection,
        field: &'static str,
        query: &Query,
        limit: u64,
    ) -> Result<Vec<Key>>;

    /// Counts the matching documents by step and value, in ascending order.
    async fn histogram(
        &self,
        collection: &'static Collection,
        query: &Query,
        histogram: &Histogram,
    ) -> Result<Vec<StepCount>>;

    /// Stores a blob, compressed by the adapter. Equal ids mean equal bytes, so the call may be repeated.
    async fn put_blob(&self, id: Id, bytes: Vec<u8>) -> Result<()>;

    async fn get_blob(&self, id: Id) -> Result<Option<Vec<u8>>>;

    async fn delete_blob(&self, id: Id) -> Result<()>;

    /// Returns the ids of at most `limit` blobs in ascending order, after the id `after`.
    async fn blob_ids(&self, after: Option<Id>, limit: u64) -> Result<Vec<Id>>;

    /// Returns the highest epoch that each fence has seen.
    async fn fences(&self) -> Result<Vec<Fence>>;

    /// Sets a fence back to `epoch`, if it still has the epoch of `seen`. For fences that another Raft group has raised.
    async fn lower_fence(&self, seen: &Fence, epoch: u64) -> Result<()>;

    /// Checks that the store responds and accepts writes, for readiness probes.
    async fn health_check(&self) -> Result<()>;

    /// Makes an embedded store refuse new executions, events and live output with `Full`, or accept them again. The rest of
    /// the disk is then left to logins, deletions, messages and the results of running work.
    fn set_low_on_space(&self, is_low: bool) {
        let _ = is_low;
    }

    /// Records the format, which every release checks when it opens the store.
    async fn set_format(&self, format: Format) -> Result<()> {
        let _ = format;
        Ok(())
    }

    /// Asks each member of the server for its state. Returns `None` for an embedded store.
    async fn members(&self) -> Option<MemberSet> {
        None
    }
}

/// Typed access, implemented for every store.
#[async_trait]
pub trait StoreExt: Store {
    async fn read<T: Resource>(&self, id: Id) -> Result<Option<Versioned<T>>> {
        self.get(T::COLLECTION, id).await?.map(Document::into_resource).transpose()
    }

    /// Returns the matching documents that can be read. Later matches take the places of the others, so fewer than the
    /// query's limit still mean that none are left.
    async fn find_all<T: Resource>(&self, query: &Query) -> Result<Vec<Versioned<T>>> {
        let (mut readable, mut page) = (Vec::new(), Cow::Borrowed(query));
        loop {
            let found = self.find(T::COLLECTION, &page).await?;
            let count = found.len() as u64;
            let room = query.limit.map_or(u64::MAX, |limit| limit - readable.len() as u64);
            let resources = found.into_iter().filter_map(|document| document.into_resource().ok());
            readable.extend(resources.take(usize::try_from(room).unwrap_or(usize::MAX)));
            if page.limit != Some(count) || query.limit == Some(readable.len() as u64) {
                return Ok(readable);
            }
            let offset = page.offset.saturating_add(count);
            page = Cow::Owned(query.clone().offset(offset).limit(REFILL_PAGE_SIZE));
        }
    }

    /// Returns the first match in the query's order that can be read. A query without an order looks one document up: if
    /// that can't be read, the result is an error, so that nobody takes it for absent.
    async fn find_first<T: Resource>(&self, query: &Query) -> Result<Option<Versioned<T>>> {
        let query = query.clone().limit(1);
        if query.order.is_empty() {
            return self.find(T::COLLECTION, &query).await?.pop().map(Document::into_resource).transpose();
        }
        Ok(self.find_all::<T>(&query).await?.pop())
    }

    /// Reads the next page of a walk in the order of the ids: the documents after the id `after`, up to the query's limit
    /// and about [`PARSED_PAGE_BYTES`].
    /// Moves `after` to the last of them. Returns `None` at the end.
    async fn next_page<T: Resource>(&self, query: Query, after: &mut Option<Id>) -> Result<Option<Vec<Versioned<T>>>> {
        loop {
            let mut query = query.clone().max_bytes(PARSED_PAGE_BYTES);
            query.conds.extend(after.map(Condition::IdAfter));
            let found = self.find(T::COLLECTION, &query).await?;
            *after = found.last().map(|last| last.id);
            let page: Vec<_> = found.into_iter().filter_map(|document| document.into_resource().ok()).collect();
            if after.is_none() || !page.is_empty() {
                return Ok(after.map(|_| page));
            }
        }
    }

    async fn count_all<T: Resource>(&self, query: &Query) -> Result<u64> {
        self.count(T::COLLECTION, query).await
    }

    async fn insert<T: Resource>(&self, doc: &T) -> Result<()> {
        let mut batch = Batch::new();
        batch.insert(doc);
        self.commit(batch).await.map(drop)
    }

    /// Inserts a document that a test has made, even an execution, unless its id exists.
    #[cfg(feature = "contract")]
    async fn insert_fixture<T: Resource>(&self, doc: &T) -> Result<()> {
        let mut batch = Batch::new();
        #[expect(clippy::disallowed_methods, reason = "only tests have this function")]
        batch.insert_admitted(doc);
        self.commit(batch).await.map(drop)
    }

    /// Inserts a document unless its id exists. Returns `true` if it was inserted.
    async fn insert_or_ignore<T: Resource>(&self, doc: &T) -> Result<bool> {
        let mut batch = Batch::new();
        batch.insert_or_ignore(doc);
        Ok(self.commit(batch).await?.first() == Some(&WriteOutcome::Inserted))
    }

    /// Replaces the document if it has the revision of `doc`; returns it with its new revision.
    async fn update<T: Resource>(&self, mut doc: Versioned<T>) -> Result<Versioned<T>> {
        let mut batch = Batch::new();
        batch.update(&doc);
        self.commit(batch).await?;
        doc.rev += 1;
        Ok(doc)
    }

    /// Like [`StoreExt::update`], but returns `None` if another writer came first.
    async fn try_update<T: Resource>(&self, doc: Versioned<T>) -> Result<Option<Versioned<T>>> {
        match self.update(doc).await {
            Err(error) if error.is_stale() => Ok(None),
            updated => updated.map(Some),
        }
    }

    /// Deletes a document. Returns `true` if it existed.
    async fn remove<T: Resource>(&self, id: Id) -> Result<bool> {
        let mut batch = Batch::new();
        batch.delete::<T>(id, None);
        Ok(self.commit(batch).await?.first() == Some(&WriteOutcome::Deleted))
    }
}

impl<S: Store + ?Sized> StoreExt for S {}
