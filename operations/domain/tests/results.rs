//! Blobs of large results exist exactly as long as their executions refer to them.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::common::Bench;
use async_trait::async_trait;
use domain::executions::show::view;
use domain::executions::{Outcome, claim, detach_from_runner, finish};
use domain::{DomainError, Settings};
use model::{Claim, Collection, Execution, Id, Key, Object, RunnerInfo, Status, Versioned};
use parking_lot::Mutex;
use serde_json::{Value, json};
use store::{Batch, Document, Query, Store, StoreError, StoreExt, WriteOutcome};
use test_services::cancel;

/// A store that records its blobs, and can hide that a commit succeeded.
#[derive(Debug)]
struct Watched {
    inner: Arc<dyn Store>,
    notes: Arc<Notes>,
}

#[derive(Debug, Default)]
struct Notes {
    blobs: Mutex<HashSet<Id>>,
    silent: AtomicBool,
}

impl Notes {
    fn blobs(&self) -> usize {
        self.blobs.lock().len()
    }
}

#[async_trait]
impl Store for Watched {
    async fn fences(&self) -> Result<Vec<store::Fence>, StoreError> {
        self.inner.fences().await
    }

    async fn lower_fence(&self, seen: &store::Fence, epoch: u64) -> Result<(), StoreError> {
        self.inner.lower_fence(seen, epoch).await
    }

    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>, StoreError> {
        let applied = self.inner.commit(batch).await?;
        if self.notes.silent.load(Ordering::SeqCst) {
            return Err(StoreError::Unavailable("no answer in time".to_owned()));
        }
        Ok(applied)
    }
    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>, StoreError> {
        self.inner.get(collection, id).await
    }
    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>, StoreError> {
        self.inner.find(collection, query).await
    }
    async fn count(&self, collection: &'static Collection, query: &Query) -> Result<u64, StoreError> {
        self.inner.count(collection, query).await
    }
    async fn distinct(
        &self,
        collection: &'static Collection,
        field: &'static str,
        query: &Query,
        limit: u64,
    ) -> Result<Vec<Key>, StoreError> {
        self.inner.distinct(collection, field, query, limit).await
    }
    async fn histogram(
        &self,
        collection: &'static Collection,
        query: &Query,
        histogram: &store::Histogram,
    ) -> Result<Vec<store::StepCount>, StoreError> {
        self.inner.histogram(collection, query, histogram).await
    }
    async fn put_blob(&self, id: Id, bytes: Vec<u8>) -> Result<(), StoreError> {
        self.notes.blobs.lock().insert(id);
        self.inner.put_blob(id, bytes).await
    }
    async fn get_blob(&self, id: Id) -> Result<Option<Vec<u8>>, StoreError> {
        self.inner.get_blob(id).await
    }
    async fn blob_ids(&self, after: Option<Id>, limit: u64) -> Result<Vec<Id>, StoreError> {
        self.inner.blob_ids(after, limit).await
    }
    async fn delete_blob(&self, id: Id) -> Result<(), StoreError> {
        self.notes.blobs.lock().remove(&id);
        self.inner.delete_blob(id).await
    }
    async fn health_check(&self) -> Result<(), StoreError> {
        self.inner.health_check().await
    }
}

async fn bench() -> (Bench, Arc<Notes>) {
    let notes = Arc::new(Notes::default());
    let watching = notes.clone();
    let settings = Settings { inline_result_limit: 100, ..Settings::default() };
    (Bench::over(settings, |inner| Arc::new(Watched { inner, notes: watching })).await, notes)
}

async fn claimed(bench: &Bench, execution: &Versioned<Execution>) -> Arc<Versioned<Execution>> {
    let who = Claim { node: "n1".to_owned(), session: 1 };
    claim(&bench.services, execution, who, RunnerInfo { hostname: "h".to_owned(), pid: 1 }).await.unwrap()
}

fn large(letter: &str) -> Value {
    json!({"text": letter.repeat(200)})
}

async fn end(
    bench: &Bench,
    claimed: &Versioned<Execution>,
    result: Value,
) -> Result<Arc<Versioned<Execution>>, DomainError> {
    finish(
        &bench.services,
        claimed,
        Outcome { status: Status::Succeeded, result: result.into(), context: Object::new() },
    )
    .await
}

async fn stored_result(bench: &Bench, id: Id) -> Value {
    let stored = bench.reread(id).await;
    view::result(&bench.services, &stored).await.unwrap()
}

#[tokio::test]
async fn a_result_that_is_refused_leaves_no_blob() {
    let (bench, notes) = bench().await;
    let running = claimed(&bench, &*bench.requested().await).await;
    end(&bench, &running, large("a")).await.unwrap();
    let refused = end(&bench, &running, large("b")).await;
    assert!(matches!(refused, Err(DomainError::Superseded(_))), "{refused:?}");
    assert_eq!(notes.blobs(), 1);
    assert_eq!(stored_result(&bench, running.id).await, large("a"));

    // The result of a canceled execution names the user who canceled it.
    let running = claimed(&bench, &*bench.requested().await).await;
    cancel(&bench.services, running.id, "ana").await.unwrap();
    assert_eq!(end(&bench, &running, large("c")).await.unwrap().status, Status::Canceled);
    assert_eq!(notes.blobs(), 1);

    let running = claimed(&bench, &*bench.requested().await).await;
    bench.services.store.remove::<Execution>(running.id).await.unwrap();
    let refused = end(&bench, &running, large("d")).await;
    assert!(matches!(refused, Err(DomainError::NotFound(_))), "{refused:?}");
    assert_eq!(notes.blobs(), 1);
}

#[tokio::test]
async fn a_result_of_which_nobody_knows_whether_it_was_stored_stays() {
    let (bench, notes) = bench().await;
    let running = claimed(&bench, &*bench.requested().await).await;
    notes.silent.store(true, Ordering::SeqCst);
    let unknown = end(&bench, &running, large("a")).await;
    assert!(matches!(unknown, Err(DomainError::Store(StoreError::Unavailable(_)))), "{unknown:?}");
    notes.silent.store(false, Ordering::SeqCst);
    // The runner tries again and is told that the execution is over; it has the same result.
    let refused = end(&bench, &running, large("a")).await;
    assert!(matches!(refused, Err(DomainError::Superseded(_))), "{refused:?}");
    assert_eq!(stored_result(&bench, running.id).await, large("a"));
}

/// Two attempts may have equal results: rejecting the older attempt must not delete the newer one's result.
#[tokio::test]
async fn attempts_share_no_blob() {
    let (bench, notes) = bench().await;
    let mut requested = Versioned::clone(&*bench.requested().await);
    requested.doc.action_is_workflow = true;
    let requested = bench.services.store.update(requested).await.unwrap();
    let first = claimed(&bench, &requested).await;
    let free = detach_from_runner(&bench.services, &first).await.unwrap();
    // The workflow may still end with the same result, so the blob of the rejected one is kept until then.
    assert!(end(&bench, &first, large("a")).await.is_err());
    assert_eq!(notes.blobs(), 1);
    // If the workflow had been lost before it started, recovery would let another runner start it.
    let mut unbegun = Versioned::clone(&*free);
    unbegun.doc.check_at = Some(bench.services.now());
    let unbegun = bench.services.store.update(unbegun).await.unwrap();
    let second = claimed(&bench, &unbegun).await;
    assert_eq!(second.attempt, 2);
    end(&bench, &second, large("a")).await.unwrap();
    assert!(end(&bench, &first, large("a")).await.is_err());
    assert_eq!(notes.blobs(), 1);
    assert_eq!(stored_result(&bench, second.id).await, large("a"));
}
