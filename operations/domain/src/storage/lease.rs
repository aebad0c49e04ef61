//! Leases on documents in the store.
//!
//! The holder renews its [`Lease`] by compare-and-set on the document, and stops its work three quarters of the TTL after
//! it *sent* the last accepted write. Another node may take the document once its [`LeaseWatch`] has seen it unchanged for
//! the whole TTL. Both measure with their own monotonic clocks, so their wall clocks needn't agree.

use std::collections::HashMap;
use std::time::Duration;

use model::{Id, Resource, Timestamp, Versioned};
use parking_lot::Mutex;
use store::{Batch, Result, StoreError};
use tokio::time::{Instant, sleep, sleep_until};

use super::conflict_retries::is_overtaken;
use crate::Services;

const RETRY_INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of watched documents. Forgetting one only delays its takeover.
const MAX_WATCHED: usize = 10_000;

#[derive(Debug)]
pub struct LeaseTerms<T> {
    pub ttl: Duration,
    /// Marks a document as held. The time is the end of the lease, which only nodes up to release 0.2.0 go by.
    pub mark: fn(&mut T, Timestamp),
}

/// This node's right to work on a document. It is lost when anybody else writes the document.
#[derive(Debug)]
pub struct Lease<'a, T> {
    services: &'a Services,
    terms: LeaseTerms<T>,
    stored: tokio::sync::Mutex<Versioned<T>>,
    /// When the last accepted write was sent.
    renewed: Mutex<Instant>,
}

impl<'a, T: Resource> Lease<'a, T> {
    /// Writes `doc` in place of `stored`, whose lease is free or has expired. Returns `None` if another writer came first.
    pub async fn acquire(
        services: &'a Services,
        terms: LeaseTerms<T>,
        stored: Option<&Versioned<T>>,
        mut doc: T,
    ) -> Result<Option<Self>> {
        (terms.mark)(&mut doc, services.now().saturating_add(terms.ttl));
        let (mut batch, renewed) = (Batch::new(), Mutex::new(Instant::now()));
        batch.put(stored, &doc);
        let stored = Versioned { rev: stored.map_or(1, |stored| stored.rev + 1), doc }.into();
        match services.store.commit(batch).await {
            Err(error) if is_overtaken(&error) => Ok(None),
            outcome => outcome.map(|_| Some(Self { services, terms, stored, renewed })),
        }
    }

    pub async fn document(&self) -> T {
        self.stored.lock().await.doc.clone()
    }

    /// Commits the batch together with a change of the document, which renews the lease. Fails if the lease is lost.
    pub async fn commit(&self, mut batch: Batch, change: impl FnOnce(&mut T) + Send) -> Result<()> {
        let mut stored = self.stored.lock().await;
        let (mut doc, sent) = (stored.doc.clone(), Instant::now());
        (self.terms.mark)(&mut doc, self.services.now().saturating_add(self.terms.ttl));
        change(&mut doc);
        batch.put(Some(&*stored), &doc);
        self.services.store.commit(batch).await?;
        *stored = Versioned { rev: stored.rev + 1, doc };
        *self.renewed.lock() = sent;
        Ok(())
    }

    /// Deletes the document. Fails if the lease is lost.
    pub async fn delete(self) -> Result<()> {
        let (stored, mut batch) = (self.stored.into_inner(), Batch::new());
        batch.delete::<T>(stored.id(), Some(stored.rev));
        self.services.store.commit(batch).await.map(drop)
    }

    /// Renews the lease during `work`. If the lease is lost, the work is dropped at once, as in a crash.
    pub async fn hold<O>(&self, work: impl Future<Output = O>) -> Result<O> {
        let working = async {
            let output = work.await;
            // Dropping a renewal that is under way would leave the document's revision unknown.
            drop(self.stored.lock().await);
            output
        };
        tokio::select! {
            biased;
            lost = self.keep_alive() => Err(lost),
            output = working => Ok(output),
        }
    }

    async fn keep_alive(&self) -> StoreError {
        loop {
            let renewed = *self.renewed.lock();
            let renewing = async {
                sleep_until(renewed + self.terms.ttl / 4).await;
                self.commit(Batch::new(), |_| {}).await
            };
            let deadline = renewed + self.terms.ttl * 3 / 4;
            let outcome = tokio::select! {
                biased;
                () = sleep_until(deadline) => return StoreError::Unavailable("a lease has expired".to_owned()),
                outcome = renewing => outcome,
            };
            match outcome {
                Ok(()) => {}
                Err(error) if error.is_retryable() => sleep(RETRY_INTERVAL.min(deadline - Instant::now())).await,
                Err(error) => return error,
            }
        }
    }
}

/// The leases of others as this node has seen them: a hash of each document, and since when it has had that.
#[derive(Debug, Default)]
pub struct LeaseWatch(Mutex<HashMap<(&'static str, Id), Observation>>);

#[derive(Debug, Clone, Copy)]
struct Observation {
    hash: Id,
    since: Instant,
}

impl LeaseWatch {
    /// Returns `true` if a document that was just read has been seen unchanged for `ttl`. Its holder has stopped then.
    pub fn has_expired<T: Resource>(&self, stored: &Versioned<T>, ttl: Duration) -> bool {
        // Revisions begin again after a deletion, so the content counts too.
        let current = Observation {
            hash: Id::of_content(&serde_json::to_vec(stored).unwrap_or_default()),
            since: Instant::now(),
        };
        let mut watched = self.0.lock();
        if watched.len() >= MAX_WATCHED {
            watched.clear();
        }
        let seen = watched.entry((T::COLLECTION.name, stored.id())).or_insert(current);
        if seen.hash != current.hash {
            *seen = current;
        }
        seen.since.elapsed() >= ttl
    }
}
