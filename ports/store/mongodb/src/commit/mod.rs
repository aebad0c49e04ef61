//! Commits: a single write is one operation, several writes are a transaction, and those that wait share one.

mod commands;
mod group_commit;
mod merged;
mod patience;
mod rejection;
mod single;
mod stale_transactions;
mod transaction;
mod unchanged;

use std::collections::HashMap;
use std::sync::Arc;

use parking_lot::Mutex;
use store::batch::Write;
use store::limits::check_batch;
use store::{Batch, StoreError, WriteOutcome};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;
use tokio_util::task::TaskTracker;

use crate::store::Inner;
use group_commit::{BatchQueue, Outcome, commit_alone};
use stale_transactions::with_stale_transactions_aborted;
pub(crate) use stale_transactions::{LastCheck, idle_transactions};
pub(crate) use transaction::FENCES;

/// Limits of a batch without a fence that shares a transaction. A larger one would gain little, and delay the others.
const MAX_SHARING_WRITES: usize = 64;
const MAX_SHARING_BYTES: usize = 1 << 20;
/// Number of batches that bypass the queue at a time. The others still share transactions, because the cause of slow
/// round trips may also be an overloaded server.
const MAX_BYPASSING: usize = 24;

/// Entry point of all batches.
///
/// Each commit runs in its own task, because a caller that stops waiting would otherwise leave a transaction open,
/// which locks its documents until the server's timeout.
#[derive(Debug)]
pub(crate) struct Committer {
    inner: Arc<Inner>,
    /// Queues by name of a fence.
    fenced: Mutex<HashMap<String, Arc<BatchQueue>>>,
    unfenced: Arc<BatchQueue>,
    bypass: Arc<Semaphore>,
    running: TaskTracker,
}

impl Committer {
    pub(crate) fn new(inner: Arc<Inner>) -> Self {
        let bypass = Arc::new(Semaphore::new(MAX_BYPASSING));
        Self { inner, fenced: Mutex::default(), unfenced: Arc::default(), bypass, running: TaskTracker::new() }
    }

    pub(crate) async fn commit(&self, batch: Batch) -> Outcome {
        let bytes = check_batch(&batch)?;
        for write in &batch.writes {
            self.inner.collection(write.collection())?;
        }
        let queue = match (&batch.fence, batch.writes.len()) {
            (Some(fence), _) => self.fenced.lock().entry(fence.name.clone()).or_default().clone(),
            (None, 0) => return Ok(Vec::new()),
            (None, ..=MAX_SHARING_WRITES) if bytes <= MAX_SHARING_BYTES => match self.try_bypass() {
                None => self.unfenced.clone(),
                permit => return self.commit_unqueued(batch, permit).await,
            },
            (None, _) => return self.commit_unqueued(batch, None).await,
        };
        self.within_deadline(queue.push(self.inner.clone(), &self.running, batch, bytes)).await
    }

    /// Each step of a commit has its own deadline, but several steps, or earlier commits, may exceed the caller's.
    async fn within_deadline<E: std::error::Error>(
        &self,
        outcome: impl Future<Output = Result<Outcome, E>>,
    ) -> Outcome {
        match timeout(self.inner.deadline, outcome).await {
            Ok(answer) => answer.unwrap_or_else(|error| Err(cut_short(&error))),
            Err(_) => Err(StoreError::Unavailable("no answer in time".to_owned())),
        }
    }

    /// Returns a permit to bypass the queue while the network is slow. A single write takes one round trip, but a shared
    /// transaction takes one for each collection and method, after the wait for the transaction before it.
    fn try_bypass(&self) -> Option<OwnedSemaphorePermit> {
        if self.inner.round_trip.is_slow() { self.bypass.clone().try_acquire_owned().ok() } else { None }
    }

    async fn commit_unqueued(&self, batch: Batch, permit: Option<OwnedSemaphorePermit>) -> Outcome {
        let inner = self.inner.clone();
        let commit = async move {
            let _permit = permit;
            with_stale_transactions_aborted(&inner, commit_alone(&inner, &batch)).await
        };
        self.within_deadline(self.running.spawn(commit)).await
    }

    /// Waits for running commits, which end by their deadlines.
    pub(crate) async fn close(&self) {
        self.running.close();
        self.running.wait().await;
    }
}

fn cut_short(error: &dyn std::error::Error) -> StoreError {
    StoreError::Unavailable(format!("a commit was interrupted: {error}"))
}

/// Returns the result of a write that has changed a document.
const fn success(write: &Write) -> WriteOutcome {
    match write {
        Write::Insert { .. } => WriteOutcome::Inserted,
        Write::Update { rev, .. } => WriteOutcome::Updated { rev: *rev + 1 },
        Write::Delete { .. } => WriteOutcome::Deleted,
    }
}
