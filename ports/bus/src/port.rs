//! The port that adapters implement.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use model::PoolName;

use crate::error::BusError;
use crate::fanout::Subscription;
use crate::message::{DeadLetter, Event, Job, Queue, Topic};
use crate::queue::Consumer;

/// Carries events and jobs.
///
/// Delivery is best effort, and correctness must not depend on it. An adapter tries to deliver each event to every
/// current subscriber in the order of publication, and each job to one consumer, and again if that consumer dropped it.
/// A job waits behind only a few jobs of each other [`Source`](crate::Source), however many that one has.
#[async_trait]
pub trait Bus: Send + Sync + Debug {
    /// Publishes an event. Never blocks and never fails: a slow subscriber gets
    /// [`SubscriptionItem::Lost`](crate::SubscriptionItem::Lost) instead.
    fn publish(&self, event: Arc<Event>);

    /// Subscribes to the events of these topics from now on.
    fn subscribe(&self, topics: &[Topic]) -> Subscription;

    async fn enqueue(&self, queue: Queue, job: Job) -> Result<(), BusError>;

    /// Like [`enqueue`](Self::enqueue), for a job that this process can't do: it doesn't prefer its own consumers.
    async fn pass_on(&self, queue: Queue, job: Job) -> Result<(), BusError> {
        self.enqueue(queue, job).await
    }

    /// Adds a consumer to a queue, with at most `prefetch` unacknowledged deliveries at a time. Fails only if the bus is
    /// closed.
    async fn consume(&self, queue: Queue, prefetch: usize) -> Result<Consumer, BusError>;

    /// Number of jobs that wait in a queue, as far as the adapter knows. Callers check it before they refill the queue
    /// from the store.
    async fn queue_len(&self, queue: Queue) -> Result<usize, BusError>;

    /// Like [`queue_len`](Self::queue_len), for the jobs of [`Queue::Run`] that compete for the runners of a pool.
    async fn pool_queue_len(&self, _pool: &PoolName) -> Result<usize, BusError> {
        self.queue_len(Queue::Run).await
    }

    /// Checks that the bus works, for the readiness probe.
    async fn health_check(&self) -> Result<(), BusError>;

    /// Adds a consumer of dead letters. Each goes to one consumer, and again if that one dropped it.
    fn dead_letters(&self) -> Result<Consumer<DeadLetter>, BusError>;
}
