//! Stores for tests of faults: they pass all calls on to another store, except for those that they change.

use std::fmt::Debug;

use async_trait::async_trait;
use model::{Collection, Id, Key};
use store::{Batch, Document, Histogram, Query, Result, StepCount, Store, WriteOutcome};

/// Calls that are answered in place of the store behind. Each method passes the call on by default.
#[async_trait]
pub trait Intercept: Send + Sync + Debug {
    fn inner(&self) -> &dyn Store;

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>> {
        self.inner().commit(batch).await
    }

    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>> {
        self.inner().get(collection, id).await
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>> {
        self.inner().find(collection, query).await
    }

    async fn health_check(&self) -> Result<()> {
        self.inner().health_check().await
    }
}

#[derive(Debug)]
pub struct Intercepted<T>(pub T);

#[async_trait]
impl<T: Intercept> Store for Intercepted<T> {
    async fn fences(&self) -> Result<Vec<store::Fence>> {
        self.0.inner().fences().await
    }

    async fn lower_fence(&self, seen: &store::Fence, epoch: u64) -> Result<()> {
        self.0.inner().lower_fence(seen, epoch).await
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>> {
        self.0.commit(batch).await
    }

    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>> {
        self.0.get(collection, id).await
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>> {
        self.0.find(collection, query).await
    }

    async fn revisions(&self, collection: &'static Collection, query: &Query) -> Result<Vec<(Id, u64)>> {
        self.0.inner().revisions(collection, query).await
    }

    async fn count(&self, collection: &'static Collection, query: &Query) -> Result<u64> {
        self.0.inner().count(collection, query).await
    }

    async fn distinct(
        &self,
        collection: &'static Collection,
        field: &'static str,
        query: &Query,
        limit: u64,
    ) -> Result<Vec<Key>> {
        self.0.inner().distinct(collection, field, query, limit).await
    }

    async fn histogram(
        &self,
        collection: &'static Collection,
        query: &Query,
        histogram: &Histogram,
    ) -> Result<Vec<StepCount>> {
        self.0.inner().histogram(collection, query, histogram).await
    }

    async fn put_blob(&self, id: Id, bytes: Vec<u8>) -> Result<()> {
        self.0.inner().put_blob(id, bytes).await
    }

    async fn get_blob(&self, id: Id) -> Result<Option<Vec<u8>>> {
        self.0.inner().get_blob(id).await
    }

    async fn blob_ids(&self, after: Option<Id>, limit: u64) -> Result<Vec<Id>> {
        self.0.inner().blob_ids(after, limit).await
    }

    async fn delete_blob(&self, id: Id) -> Result<()> {
        self.0.inner().delete_blob(id).await
    }

    async fn health_check(&self) -> Result<()> {
        self.0.health_check().await
    }
}
