//! Direct starts: an execution that has nothing to wait for is stored together with its claim, which saves a write and two
//! queues.
//!
//! Admission makes an [`Offer`] to the runner of its own process. If the runner drops it, the execution is stored as
//! `requested`. This is only for a store that one process owns, because [`DirectStarts::settle`] sees no other.

use std::sync::Arc;
use std::time::Duration;

use bus::Queue;
use model::Execution;
use parking_lot::Mutex;
use store::StoreError;
use tokio::sync::{OwnedRwLockReadGuard, OwnedSemaphorePermit, RwLock, Semaphore, mpsc, oneshot};

use crate::cluster::jobs::JobDocument;
use crate::executions::{NextStep, StoredExecution, next_step};
use crate::{Result, Services};

/// Shorter than the reservation of a workflow's request, after which it is repeated.
const SETTLE_TIMEOUT: Duration = Duration::from_secs(5);

type Answer = Result<(), StoreError>;

/// The way from admission to the runner of this process.
#[derive(Debug, Default)]
pub struct DirectStarts {
    runner: Mutex<Option<Runner>>,
    /// Each offer holds a read lock.
    unsettled: Arc<RwLock<()>>,
}

#[derive(Debug)]
struct Runner {
    slots: Arc<Semaphore>,
    /// Bounded by the slots.
    offers: mpsc::UnboundedSender<(Offer, OwnedSemaphorePermit)>,
}

/// The offers for a runner. Once this is dropped, none are made.
#[derive(Debug)]
pub struct Offers<'a> {
    starts: &'a DirectStarts,
    receiver: mpsc::UnboundedReceiver<(Offer, OwnedSemaphorePermit)>,
}

/// An admitted execution that isn't stored yet.
#[derive(Debug)]
pub struct Offer {
    pub(crate) requested: StoredExecution,
    pub(crate) answer: Option<oneshot::Sender<Answer>>,
    _unsettled: OwnedRwLockReadGuard<()>,
}

impl DirectStarts {
    /// Has executions offered whenever one of these slots is free.
    pub fn open(&self, slots: Arc<Semaphore>) -> Offers<'_> {
        let (offers, receiver) = mpsc::unbounded_channel();
        *self.runner.lock() = Some(Runner { slots, offers });
        Offers { starts: self, receiver }
    }

    /// Waits until all earlier offers are stored or dropped. A task that is still missing then can't start without seeing
    /// the present status of its workflows.
    pub async fn settle(&self) -> Result<(), StoreError> {
        let settled = tokio::time::timeout(SETTLE_TIMEOUT, self.unsettled.write()).await;
        settled.map(drop).map_err(|_| StoreError::Unavailable("no answer to the claim of a new execution".to_owned()))
    }

    fn free_slots(&self) -> usize {
        self.runner.lock().as_ref().map_or(0, |runner| runner.slots.available_permits())
    }

    fn send(&self, requested: &StoredExecution) -> Option<oneshot::Receiver<Answer>> {
        let unsettled = Arc::clone(&self.unsettled).try_read_owned().ok()?;
        let (answer, answered) = oneshot::channel();
        let offer = Offer { requested: Arc::clone(requested), answer: Some(answer), _unsettled: unsettled };
        let runner = self.runner.lock();
        let Runner { slots, offers } = runner.as_ref()?;
        offers.send((offer, Arc::clone(slots).try_acquire_owned().ok()?)).ok()?;
        Some(answered)
    }
}

/// Offers an execution, unless it has to wait or would take the slot of a queued one. Returns `true` if the runner has
/// stored it.
pub(super) async fn offer(services: &Services, requested: &StoredExecution) -> Result<bool> {
    let free_slots = services.direct_starts.free_slots();
    // A large one waits for memory.
    if free_slots == 0 || requested.doc.footprint() > Execution::MAX_HINT_BYTES {
        return Ok(false);
    }
    let mut queued = 0;
    for queue in [Queue::Schedule, Queue::Run] {
        queued += services.bus.queue_len(queue).await.unwrap_or(free_slots);
    }
    if queued >= free_slots || !matches!(next_step(services, requested).await, Ok(NextStep::Run)) {
        return Ok(false);
    }
    let Some(answered) = services.direct_starts.send(requested) else { return Ok(false) };
    Ok(answered.await.ok().transpose()?.is_some())
}

impl Offers<'_> {
    /// Returns the next offer, and the slot that is reserved for it. Cancel safe.
    pub async fn next(&mut self) -> Option<(Offer, OwnedSemaphorePermit)> {
        self.receiver.recv().await
    }
}

impl Drop for Offers<'_> {
    fn drop(&mut self) {
        *self.starts.runner.lock() = None;
    }
}
