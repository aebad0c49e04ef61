//! Reports of stored work that is in no queue.

use std::sync::atomic::{AtomicBool, Ordering};

use bus::Queue;

/// Queues for which this node knows of a backlog, for example because they were full. Recovery on this node then enqueues
/// the stored work soon. Where recovery works on another node, it finds the work when its `check_at` has passed.
#[derive(Debug, Default)]
pub struct Backlog([AtomicBool; Queue::ALL.len()]);

impl Backlog {
    fn flag(&self, queue: Queue) -> &AtomicBool {
        // Executions get into the run queue by way of the scheduler.
        let queue = if queue == Queue::Run { Queue::Schedule } else { queue };
        &self.0[queue as usize]
    }

    pub fn report(&self, queue: Queue) {
        self.flag(queue).store(true, Ordering::Relaxed);
    }

    /// Returns `true` if there was a report since the last call.
    pub fn take(&self, queue: Queue) -> bool {
        self.flag(queue).swap(false, Ordering::Relaxed)
    }

    /// Returns `true` if a report was not taken yet.
    pub fn is_reported(&self) -> bool {
        self.0.iter().any(|flag| flag.load(Ordering::Relaxed))
    }
}
