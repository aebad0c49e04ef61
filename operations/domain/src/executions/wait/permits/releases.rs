//! Release of permits in the coordinator, in the background.

use std::sync::Arc;
use std::time::Duration;

use coordinator::Coordinator;
use model::{Backoff, Id};
use parking_lot::Mutex;
use tokio::sync::Semaphore;
use tokio::task::JoinSet;

/// Maximum number of pending releases. Further ones are left to the schedulers and recovery, which reconcile permits.
const MAX_PENDING_RELEASES: usize = 10_000;
const MAX_CONCURRENT_RELEASES: usize = 32;
const MAX_ATTEMPTS: u32 = 4;
const RELEASE_TIMEOUT: Duration = Duration::from_secs(3);
const INITIAL_BACKOFF: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(1);

/// Releases the permits, and withdraws the permit requests, of executions that no longer need them. Best effort:
/// [`super::reconcile()`] finds releases that were lost, such as those that are pending when this value is dropped.
#[derive(Debug)]
pub struct PermitReleaser {
    coordinator: Arc<dyn Coordinator>,
    slots: Arc<Semaphore>,
    pending: Mutex<JoinSet<()>>,
}

impl PermitReleaser {
    pub fn new(coordinator: Arc<dyn Coordinator>) -> Self {
        Self { coordinator, slots: Arc::new(Semaphore::new(MAX_CONCURRENT_RELEASES)), pending: Mutex::default() }
    }

    /// Releases the permits that the execution holds or waits for under these keys. Has to be called on a Tokio
    /// runtime; doesn't wait.
    pub fn release(&self, execution: Id, keys: Vec<String>) {
        if keys.is_empty() {
            return;
        }
        let mut pending = self.pending.lock();
        while pending.try_join_next().is_some() {}
        if pending.len() >= MAX_PENDING_RELEASES {
            tracing::debug!(%execution, "too many pending permit releases; left to the next check");
            return;
        }
        let (coordinator, slots) = (self.coordinator.clone(), self.slots.clone());
        pending.spawn(async move {
            let _slot = slots.acquire().await;
            for key in &keys {
                release(coordinator.as_ref(), &execution.to_string(), key).await;
            }
        });
    }
}

async fn release(coordinator: &dyn Coordinator, request: &str, key: &str) {
    let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
    for _ in 0..MAX_ATTEMPTS {
        if let Ok(Ok(())) = tokio::time::timeout(RELEASE_TIMEOUT, coordinator.release(key, request)).await {
            return;
        }
        tokio::time::sleep(backoff.next_delay()).await;
    }
    tracing::debug!(execution = request, key, "can't release a permit; left to the next check");
}
