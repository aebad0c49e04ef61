//! Group commit: batches that wait share a transaction; if it is rejected, each is committed alone.
//!
//! Batches under one fence all write the fence's document, so they have to wait for each other. Small batches without a
//! fence wait a moment by choice: each request costs every member of the replica set more than its documents do.

use std::collections::{HashSet, VecDeque};
use std::sync::Arc;

use futures::{StreamExt as _, stream};
use parking_lot::Mutex;
use store::{Batch, Result, StoreError, WriteOutcome};
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};
use tokio_util::task::TaskTracker;

use super::patience::Patience;
use super::stale_transactions::with_stale_transactions_aborted;
use super::{merged, single, transaction};
use crate::store::Inner;

/// Limits of one transaction, unless a single batch is larger.
const MAX_GROUP_BATCHES: usize = 256;
const MAX_GROUP_WRITES: usize = 2_000;
const MAX_GROUP_BYTES: usize = 8 << 20;
/// Number of batches of a rejected group that are committed at a time. Transactions that have to wait for a connection
/// between their commands keep their locks meanwhile.
const MAX_CONCURRENT_ALONE: usize = 16;

pub(super) type Outcome = Result<Vec<WriteOutcome>>;

#[derive(Debug)]
struct QueuedBatch {
    batch: Batch,
    bytes: usize,
    reply: oneshot::Sender<Outcome>,
}

/// Batches that wait under the fences of one name, or without a fence.
#[derive(Debug, Default)]
pub(super) struct BatchQueue(Mutex<QueueState>);

#[derive(Debug, Default)]
struct QueueState {
    waiting: VecDeque<QueuedBatch>,
    /// A task takes groups from the queue until it is empty.
    is_served: bool,
    patience: Patience,
}

impl BatchQueue {
    /// Adds a batch, whose documents have this size. One of the `tasks` commits it.
    pub(super) fn push(
        self: Arc<Self>,
        inner: Arc<Inner>,
        tasks: &TaskTracker,
        batch: Batch,
        bytes: usize,
    ) -> oneshot::Receiver<Outcome> {
        let (reply, outcome) = oneshot::channel();
        let was_served = {
            let mut state = self.0.lock();
            state.waiting.push_back(QueuedBatch { batch, bytes, reply });
            std::mem::replace(&mut state.is_served, true)
        };
        if !was_served {
            tasks.spawn(self.serve(inner, tasks.clone()));
        }
        outcome
    }

    async fn serve(self: Arc<Self>, inner: Arc<Inner>, tasks: TaskTracker) {
        while let Some(group) = self.next_group() {
            let inner = inner.clone();
            // If a commit's task fails, its callers learn that from their channels.
            if group[0].batch.fence.is_some() {
                let commit = async move { with_stale_transactions_aborted(&inner, commit_fenced(&inner, group)).await };
                let _ = tasks.spawn(commit).await;
            } else {
                let commit =
                    async move { with_stale_transactions_aborted(&inner, commit_unfenced(&inner, group)).await };
                let (began, Patience(limit)) = (Instant::now(), self.0.lock().patience);
                let _ = timeout(limit, tasks.spawn(commit)).await;
                self.0.lock().patience = Patience::after(began.elapsed());
            }
        }
    }

    /// Takes batches under one fence from the queue, without those whose callers have stopped waiting. After `None`, the
    /// caller no longer serves the queue.
    fn next_group(&self) -> Option<Vec<QueuedBatch>> {
        let mut state = self.0.lock();
        let waiting = &mut state.waiting;
        waiting.retain(|queued| !queued.reply.is_closed());
        let mut group: Vec<QueuedBatch> = Vec::new();
        let (mut writes, mut bytes) = (0, 0);
        while let Some(next) = waiting.front() {
            writes += next.batch.writes.len();
            bytes += next.bytes;
            let is_full = group.len() >= MAX_GROUP_BATCHES || writes > MAX_GROUP_WRITES || bytes > MAX_GROUP_BYTES;
            if group.first().is_some_and(|first| is_full || first.batch.fence != next.batch.fence) {
                break;
            }
            group.extend(waiting.pop_front());
        }
        state.is_served = !group.is_empty();
        state.is_served.then_some(group)
    }
}

async fn commit_fenced(inner: &Inner, group: Vec<QueuedBatch>) {
    if group.len() > 1 {
        let batches: Vec<&Batch> = group.iter().map(|queued| &queued.batch).collect();
        let shared = transaction::commit_all(inner, &batches).await;
        match shared {
            // After these errors it is unknown whether the transaction took effect. If it did, another attempt would
            // report the batches' own documents as duplicates.
            Ok(_) | Err(StoreError::Unavailable(_) | StoreError::Full(_)) => return reply_to_all(group, shared),
            Err(_) => {}
        }
    }
    for queued in group.into_iter().filter(|queued| !queued.reply.is_closed()) {
        let outcome = transaction::commit(inner, &queued.batch).await;
        let _ = queued.reply.send(outcome);
    }
}

async fn commit_unfenced(inner: &Inner, group: Vec<QueuedBatch>) {
    let mut written = HashSet::new();
    let (mut independent, mut alone): (Vec<_>, Vec<_>) = group.into_iter().partition(|queued| {
        queued.batch.writes.iter().all(|write| written.insert((write.collection().name, write.id())))
    });
    let batches: Vec<&Batch> = independent.iter().map(|queued| &queued.batch).collect();
    let shared = if batches.len() > 1 { merged::commit(inner, &batches).await } else { Ok(None) };
    match shared.transpose() {
        Some(shared) => reply_to_all(independent, shared),
        None => alone.append(&mut independent),
    }
    let commits = alone.into_iter().map(async |queued| {
        if !queued.reply.is_closed() {
            let _ = queued.reply.send(commit_alone(inner, &queued.batch).await);
        }
    });
    stream::iter(commits.collect::<Vec<_>>()).buffer_unordered(MAX_CONCURRENT_ALONE).count().await;
}

/// Commits a batch without a fence.
pub(super) async fn commit_alone(inner: &Inner, batch: &Batch) -> Outcome {
    match batch.writes.as_slice() {
        [write] => Ok(vec![single::commit(inner, write).await?]),
        _ => transaction::commit(inner, batch).await,
    }
}

fn reply_to_all(group: Vec<QueuedBatch>, mut shared: Result<Vec<Vec<WriteOutcome>>>) {
    for (at, queued) in group.into_iter().enumerate() {
        let outcome = shared.as_mut().map(|all| std::mem::take(&mut all[at])).map_err(|error| error.clone());
        // The caller may have stopped waiting; the commit stands.
        let _ = queued.reply.send(outcome);
    }
}
