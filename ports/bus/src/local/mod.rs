//! The in-process adapter.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use async_trait::async_trait;

use crate::error::BusError;
use crate::fanout::{Fanout, Subscription};
use crate::message::{DeadLetter, Event, Job, Queue, Route, Topic};
use crate::port::Bus;
use crate::queue::{Consumer, JobQueue};

/// Maximum number of waiting dead letters. Others are dropped: the store has the work, and recovery finds it.
const MAX_DEAD_LETTERS: usize = 1_024;

#[derive(Debug, Clone)]
pub struct LocalBusOptions {
    /// Number of events that one subscriber may be behind before it loses the oldest.
    pub subscriber_buffer: usize,
    /// Number of jobs that may wait in one queue.
    pub queue_capacity: usize,
    /// A job that failed more often than this becomes a dead letter.
    pub max_failures: u32,
}

impl Default for LocalBusOptions {
    fn default() -> Self {
        Self { subscriber_buffer: 4_096, queue_capacity: 16_384, max_failures: 20 }
    }
}

/// The bus of a single node. Clones share it.
///
/// In a cluster, each node has one as well, which an adapter connects to the other nodes.
#[derive(Debug, Clone)]
pub struct LocalBus {
    fanout: Arc<Fanout>,
    queues: [Arc<JobQueue>; Queue::ALL.len()],
    dead_letters: Arc<JobQueue<DeadLetter>>,
}

impl Default for LocalBus {
    fn default() -> Self {
        Self::new(LocalBusOptions::default())
    }
}

impl LocalBus {
    pub fn new(options: LocalBusOptions) -> Self {
        let LocalBusOptions { subscriber_buffer, queue_capacity, max_failures } = options;
        let dead_letters =
            Arc::new(JobQueue::new("dead letters", MAX_DEAD_LETTERS, u32::MAX, |_| Route::default(), drop));
        let queue = |queue: Queue| {
            let dead_letters = Arc::clone(&dead_letters);
            let give_up = move |job| {
                let reason = DeadLetter::TOO_MANY_DELIVERIES;
                let _ = dead_letters.push(DeadLetter { queue: Some(queue), job: Some(job), reason });
            };
            Arc::new(JobQueue::new(
                queue.as_str(),
                queue_capacity,
                max_failures,
                |job: &Job| job.route().clone(),
                give_up,
            ))
        };
        Self { fanout: Arc::new(Fanout::new(subscriber_buffer)), queues: Queue::ALL.map(queue), dead_letters }
    }

    /// Ends every subscription and consumer; later calls fail with [`BusError::Closed`]. Waiting jobs are dropped: the
    /// store has the work.
    pub fn close(&self) {
        self.fanout.close();
        for queue in &self.queues {
            queue.close();
        }
        self.dead_letters.close();
    }

    pub const fn fanout(&self) -> &Arc<Fanout> {
        &self.fanout
    }

    pub const fn jobs(&self, queue: Queue) -> &Arc<JobQueue> {
        &self.queues[queue as usize]
    }

    pub const fn dead_letter_queue(&self) -> &Arc<JobQueue<DeadLetter>> {
        &self.dead_letters
    }
}

#[async_trait]
impl Bus for LocalBus {
    fn publish(&self, event: Arc<Event>) {
        self.fanout.publish(&event);
    }

    fn subscribe(&self, topics: &[Topic]) -> Subscription {
        self.fanout.subscribe(topics)
    }

    async fn enqueue(&self, queue: Queue, job: Job) -> Result<(), BusError> {
        self.jobs(queue).push(job)
    }

    async fn consume(&self, queue: Queue, prefetch: usize) -> Result<Consumer, BusError> {
        self.jobs(queue).consume(prefetch)
    }

    async fn queue_len(&self, queue: Queue) -> Result<usize, BusError> {
        Ok(self.jobs(queue).waiting())
    }

    async fn health_check(&self) -> Result<(), BusError> {
        if self.fanout.is_closed() { Err(BusError::Closed) } else { Ok(()) }
    }

    fn dead_letters(&self) -> Result<Consumer<DeadLetter>, BusError> {
        self.dead_letters.consume(1)
    }
}
