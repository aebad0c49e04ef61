//! Delivery of each job to one consumer.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use crate::error::BusError;
use crate::fair_queue::FairQueue;
use crate::message::{Job, Route};
use crate::monitor::Monitor;

/// Jobs that wait for the consumers of this process. An adapter with a broker adds those that the broker delivers, and
/// takes away those for which there is no slot.
pub struct JobQueue<T = Job> {
    name: &'static str,
    capacity: usize,
    max_failures: u32,
    route_of: fn(&T) -> Route,
    /// Gets the jobs that failed more often than `max_failures`.
    give_up: Box<dyn Fn(T) + Send + Sync>,
    state: Monitor<State<T>>,
}

struct State<T> {
    jobs: FairQueue<QueuedJob<T>>,
    /// Number of slots of all consumers, and of jobs that they have.
    slots: usize,
    busy: usize,
    closed: bool,
}

struct QueuedJob<T> {
    job: T,
    /// Time since when it waits.
    since: Instant,
    failures: u32,
    is_redelivered: bool,
}

impl<T> QueuedJob<T> {
    fn new(job: T) -> Self {
        Self { job, since: Instant::now(), failures: 0, is_redelivered: false }
    }
}

impl<T> JobQueue<T> {
    pub fn new(
        name: &'static str,
        capacity: usize,
        max_failures: u32,
        route_of: fn(&T) -> Route,
        give_up: impl Fn(T) + Send + Sync + 'static,
    ) -> Self {
        let state = Monitor::new(State { jobs: FairQueue::default(), slots: 0, busy: 0, closed: false });
        Self { name, capacity, max_failures, route_of, give_up: Box::new(give_up), state }
    }

    pub fn push(&self, job: T) -> Result<(), BusError> {
        let route = (self.route_of)(&job);
        self.state.update(|state| {
            if state.closed {
                return Err(BusError::Closed);
            }
            if !state.jobs.has_room(&route, self.capacity) {
                return Err(BusError::Full(self.name));
            }
            state.jobs.push_back(route, QueuedJob::new(job));
            Ok(())
        })
    }

    /// Adds a job that a broker delivered, even if the queue is full.
    pub fn accept(&self, job: T) {
        self.state.update(|state| state.jobs.push_back((self.route_of)(&job), QueuedJob::new(job)));
    }

    /// Like [`Self::accept`], for a job that the broker had delivered to a node that was then lost.
    pub fn accept_redelivered(&self, job: T) {
        self.state.update(|state| {
            state.jobs.push_back((self.route_of)(&job), QueuedJob { is_redelivered: true, ..QueuedJob::new(job) })
        });
    }

    pub fn waiting(&self) -> usize {
        self.state.lock().jobs.len()
    }

    /// Number of slots of all consumers.
    pub fn slots(&self) -> usize {
        self.state.lock().slots
    }

    /// Number of slots for which no job is here.
    pub fn free_slots(&self) -> usize {
        let state = self.state.lock();
        state.slots.saturating_sub(state.busy + state.jobs.len())
    }

    /// Waits until fewer than `count` jobs are here, waiting or in work. Never returns once the queue is closed. Cancel safe.
    pub async fn has_fewer_than(&self, count: usize) {
        let has_fewer = |state: &mut State<T>| !state.closed && state.busy + state.jobs.len() < count;
        self.state.wait_for(|state| has_fewer(state).then_some(())).await;
    }

    /// Removes the jobs that have waited for `age`, except for those that can have the free slots.
    pub fn take_stalled(&self, age: Duration) -> Vec<T> {
        let mut state = self.state.lock();
        let (free, mut stalled) = (state.slots.saturating_sub(state.busy), Vec::new());
        for (position, queued) in state.jobs.take_all().into_iter().enumerate() {
            if position >= free && queued.since.elapsed() >= age {
                stalled.push(queued.job);
            } else {
                state.jobs.push_back((self.route_of)(&queued.job), queued);
            }
        }
        stalled
    }

    pub(crate) fn close(&self) {
        self.state.update(|state| {
            state.closed = true;
            state.jobs = FairQueue::default();
        });
    }

    /// Adds a consumer with this number of slots.
    pub fn consume(self: &Arc<Self>, slots: usize) -> Result<Consumer<T>, BusError> {
        let mut state = self.state.lock();
        if state.closed {
            return Err(BusError::Closed);
        }
        let slots = slots.max(1);
        state.slots += slots;
        Ok(Consumer { queue: Arc::clone(self), slots, busy: Arc::default() })
    }
}

impl<T> fmt::Debug for JobQueue<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name)
    }
}

pub struct Consumer<T = Job> {
    queue: Arc<JobQueue<T>>,
    slots: usize,
    /// Number of jobs that it has.
    busy: Arc<AtomicUsize>,
}

impl<T: Clone> Consumer<T> {
    /// Returns the next job; `None` once the bus is closed. Waits while all slots have unacknowledged deliveries. Cancel
    /// safe.
    pub async fn next(&mut self) -> Option<Delivery<T>> {
        let next = self.queue.state.wait_for(|state| {
            if state.closed {
                return Some(None);
            }
            if self.busy.load(Ordering::Relaxed) >= self.slots {
                return None;
            }
            let queued = state.jobs.pop()?;
            self.busy.fetch_add(1, Ordering::Relaxed);
            state.busy += 1;
            Some(Some(queued))
        });
        let QueuedJob { job, failures, is_redelivered, .. } = next.await?;
        let (queue, consumer) = (Arc::clone(&self.queue), Arc::clone(&self.busy));
        Some(Delivery { job, is_redelivered, failures: failures + 1, is_done: false, queue, consumer })
    }
}

impl<T> Drop for Consumer<T> {
    fn drop(&mut self) {
        self.queue.state.lock().slots -= self.slots;
    }
}

/// A delivered job, which occupies a slot of its consumer. If it is dropped without [`Delivery::ack`], it returns to the
/// queue and counts as failed; after many failures it becomes a dead letter
/// ([`Bus::dead_letters`](crate::Bus::dead_letters)).
pub struct Delivery<T: Clone = Job> {
    pub job: T,
    /// Set if another node had the job, and was lost.
    pub is_redelivered: bool,
    /// Number of failures, with this delivery.
    failures: u32,
    is_done: bool,
    queue: Arc<JobQueue<T>>,
    /// Number of jobs that the consumer has.
    consumer: Arc<AtomicUsize>,
}

impl<T: Clone> Delivery<T> {
    /// Acknowledges the job: its work is done, or durably taken over.
    pub fn ack(mut self) {
        self.is_done = true;
    }

    /// Acknowledges a job whose work is durably taken over and continues until the returned value is dropped. Until then
    /// its slot gets no other job. If this process dies, the job may be delivered again.
    #[must_use = "dropping it frees the slot"]
    pub fn ack_and_hold_slot(mut self) -> Self {
        self.is_done = true;
        self
    }

    /// Returns the job to the queue for a reason outside the job, such as an unavailable store or an ended session.
    /// This never makes it a dead letter.
    pub fn requeue(mut self) {
        self.failures -= 1;
    }
}

impl<T: Clone> Drop for Delivery<T> {
    fn drop(&mut self) {
        let is_given_up = !self.is_done && self.failures > self.queue.max_failures;
        if is_given_up {
            (self.queue.give_up)(self.job.clone());
        }
        self.consumer.fetch_sub(1, Ordering::Relaxed);
        self.queue.state.update(|state| {
            state.busy -= 1;
            if !self.is_done && !is_given_up && !state.closed {
                let route = (self.queue.route_of)(&self.job);
                state.jobs.push_front(route, QueuedJob { failures: self.failures, ..QueuedJob::new(self.job.clone()) });
            }
        });
    }
}
