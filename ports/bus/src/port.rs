//! The port that adapters implement.

use std::fmt::Debug;
use std::sync::Arc;

use async_trait::async_trait;
use model::cluster::members::MemberSet;
use model::{PoolName, Timestamp};

use crate::error::BusError;
use crate::fanout::{Subscription, SubscriptionItem};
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
    /// [`SubscriptionItem::Lost`] instead.
    fn publish(&self, event: Arc<Event>);

    /// Subscribes to the events of these topics from now on. The [activity](Event::is_activity) of other processes
    /// requires a [listener](Self::listen).
    fn subscribe(&self, topics: &[Topic]) -> Subscription;

    /// Brings the activity of other processes to the subscribers of this one, until the listener is dropped. `None` if the
    /// bus has no other processes.
    fn listen(&self) -> Option<Box<dyn Listener>> {
        None
    }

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

    /// Asks each member of the server for its state. Returns `None` for an embedded bus.
    async fn members(&self) -> Option<MemberSet> {
        None
    }

    /// Adds a consumer of dead letters. Each goes to one consumer, and again if that one dropped it.
    fn dead_letters(&self) -> Result<Consumer<DeadLetter>, BusError>;
}

/// A process's interest in the [activity](Event::is_activity) of the others.
#[async_trait]
pub trait Listener: Send + Sync + Debug {
    /// Waits briefly for the activity to start. Subscribers get all that is published after this returns, or
    /// [`SubscriptionItem::Lost`].
    async fn ready(&self);

    /// Calls `each` with the latest activity of all processes, oldest first, and with the sender's time. Each gap is a
    /// [`SubscriptionItem::Lost`], and so is the beginning. Cancel safe.
    async fn replay(&self, each: &(dyn Fn(Timestamp, SubscriptionItem) + Sync)) -> Result<(), BusError>;
}
