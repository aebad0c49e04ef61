//! Jobs between the queues of this process, from which its consumers take them, and those of the broker.
//!
//! * A new job goes to this process's consumers if they have free slots, and else to the broker, at once or by way
//!   of an [outbox](crate::outbox).
//! * The executions of all pools that this process serves share its run queue. Those of other pools never enter it.
//! * The broker sends messages for free slots, but jobs of this process may take these first.
//! * Jobs for which there is no slot go to the broker as new messages, and every node can have them. It would count a
//!   returned message as failed, and after some of them as a dead letter.

use std::future::poll_fn;
use std::task::Poll;
use std::time::{Duration, Instant};

use bus::{BusError, DeadLetter, Job, Queue};
use futures::FutureExt;
use lapin::message::Delivery;
use rand::seq::SliceRandom;
use tokio::time::sleep;

use crate::Adapter;
use crate::connection::{OpenConnection, in_time};
use crate::destination::{Destination, queue_from_routing_key};
use crate::error::CallError;
use crate::wire::{decode_job, encode_job, job_from_properties, kind_name};

/// Largest document in bytes that is sent along with its job. A queue must reach its maximum length before its maximum
/// size, because only its length tells a full queue from one that can't be written for a moment.
pub(crate) const MAX_HINT_BYTES: usize = 20 * 1024;
/// Interval between checks of jobs for which there is no slot.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Time after which a job for which there is no slot goes to the broker.
const MAX_LOCAL_WAIT: Duration = Duration::from_millis(150);
/// Delay after the broker rejected some jobs.
const REJECTED_RETRY_DELAY: Duration = Duration::from_secs(1);
/// Age up to which a known queue length is used.
const LENGTH_CACHE_TTL: Duration = Duration::from_millis(150);

impl Adapter {
    pub fn serves(&self, to: &Destination) -> bool {
        to.queue != Queue::Run || self.options.pools.contains(&to.pool)
    }

    /// Returns the number of jobs that wait for the consumers of a queue.
    pub async fn waiting(&self, to: &Destination) -> usize {
        let here = if self.serves(to) { self.local.jobs(to.queue).waiting() } else { 0 };
        here + self.outboxes.held_in_cluster(to) + self.broker_len(to).await.unwrap_or_default()
    }

    pub async fn enqueue(&self, queue: Queue, job: Job) -> Result<(), BusError> {
        let local = self.local.jobs(queue);
        // Executions take long, so a node with many of them shares further ones with the other nodes.
        let shared = if queue == Queue::Run { local.slots() * 3 / 4 } else { 0 };
        let to = Destination::for_job(queue, &job);
        let is_served = self.serves(&to);
        let would_overtake =
            || queue == Queue::Run && self.outboxes.with(&to, |outbox| outbox.held.len_of(job.route()) > 0);
        if is_served && self.options.local_first && local.free_slots() > shared && !would_overtake() {
            metrics::counter!("squall_bus_local_deliveries_total", "queue" => queue.as_str()).increment(1);
            return local.push(job);
        }
        if self.options.fair_queues && !self.outboxes.with(&to, |outbox| outbox.try_bypass(job.route())) {
            return self.hold(&to, job);
        }
        match self.send(queue, &job).await {
            Err(BusError::Unavailable(_)) if !is_served => self.hold(&to, job),
            // A consumer of this process may take it. Otherwise it goes to the broker later.
            Err(BusError::Unavailable(reason)) => local.push(job).map_err(|_| BusError::Unavailable(reason)),
            sent => sent,
        }
    }

    pub async fn send(&self, queue: Queue, job: &Job) -> Result<(), BusError> {
        let body = encode_job(job, MAX_HINT_BYTES).map_err(|error| BusError::Unavailable(error.to_string()))?;
        let to = Destination::for_job(queue, job);
        if self.publish(Some(&to), kind_name(job), job.id().to_string(), &body).await? {
            return Ok(());
        }
        // A full queue rejects messages until it is at 80 % of its length, and the broker's count lags a little.
        let full = self.options.max_queue_length as usize * 3 / 4;
        if self.broker_len(&to).await.is_ok_and(|waiting| waiting >= full) {
            return Err(BusError::Full(queue.as_str()));
        }
        Err(self.give_up_publishing(CallError::JobRejected).into())
    }

    /// Sends jobs to the broker for which there is no slot here. Never returns.
    pub async fn share_jobs(&self, queue: Queue) {
        loop {
            sleep(CHECK_INTERVAL).await;
            let can_send = self.publishing.borrow().as_ref().is_ok_and(|live| !live.is_blocked());
            if can_send && !self.send_stalled_jobs(queue, MAX_LOCAL_WAIT).await {
                sleep(REJECTED_RETRY_DELAY).await;
            }
        }
    }

    /// Sends jobs that have waited for `age` and for which there is no slot. Returns `false` if the broker rejects one.
    pub async fn send_stalled_jobs(&self, queue: Queue, age: Duration) -> bool {
        let (local, mut is_accepted) = (self.local.jobs(queue), true);
        for (position, job) in local.take_stalled(age).into_iter().enumerate() {
            // The first ones have had their turn. More than that pile up only while the broker is unavailable.
            let had_its_turn = position < local.slots() * self.options.pools.len();
            if self.options.fair_queues && !had_its_turn && job.route().source.is_some() {
                // If the outbox is full, recovery finds the work.
                let _ = self.hold(&Destination::for_job(queue, &job), job);
                continue;
            }
            is_accepted = is_accepted && self.send(queue, &job).await.is_ok();
            if !is_accepted {
                // If the queue is full, recovery finds the work.
                let _ = local.push(job);
            }
        }
        is_accepted
    }

    /// Number of jobs that wait on the broker, without those that were sent to consumers.
    pub async fn broker_len(&self, to: &Destination) -> Result<usize, CallError> {
        // Concurrent callers share one request.
        let mut last = self.broker_lens.lock().await;
        if let Some(&(at, waiting)) = last.get(to)
            && at.elapsed() < LENGTH_CACHE_TTL
        {
            return Ok(waiting);
        }
        let waiting = self.query_len(to).await?;
        last.insert(to.clone(), (Instant::now(), waiting));
        Ok(waiting)
    }

    /// Like [`Self::broker_len`], but always asks the broker.
    pub async fn query_len(&self, to: &Destination) -> Result<usize, CallError> {
        let live = self.consuming.borrow().clone()?;
        in_time(self.declare_pool(&live, to)).await?;
        live.queue_len(&self.jobs_queue(to)).await
    }

    /// Receives from all queues that this process serves, until one of them ends.
    pub async fn receive_all_jobs(&self, live: &OpenConnection) -> lapin::Result<()> {
        let mut served = Vec::from([Queue::Rules, Queue::Schedule, Queue::PostRun].map(Destination::from));
        served.extend(self.options.pools.iter().map(Destination::for_pool));
        let mut receivers: Vec<_> = served.iter().map(|from| self.receive_jobs(live, from).boxed()).collect();
        poll_fn(|context| {
            // The pool that first asks for a message usually gets a free slot, so none may always be first.
            receivers.shuffle(&mut rand::rng());
            let mut polled = receivers.iter_mut().map(|receiver| receiver.poll_unpin(context));
            polled.find(Poll::is_ready).unwrap_or(Poll::Pending)
        })
        .await
    }

    async fn receive_jobs(&self, live: &OpenConnection, from: &Destination) -> lapin::Result<()> {
        in_time(self.declare_pool(live, from)).await?;
        let queue = from.queue;
        let decode = |message: &Delivery| {
            if message.redelivered {
                metrics::counter!("squall_bus_redelivered_total", "queue" => queue.as_str()).increment(1);
            }
            let job = decode_job(&message.data);
            job.inspect_err(|error| tracing::error!(queue = queue.as_str(), %error, "a job can't be read")).ok()
        };
        live.receive(&self.jobs_queue(from), self.local.jobs(queue), decode, self.options.max_ack_delay).await
    }

    pub async fn receive_dead_letters(&self, live: &OpenConnection) -> lapin::Result<()> {
        let decode = |message: &Delivery| {
            // A dead letter keeps its routing key, the name of its queue.
            let queue = queue_from_routing_key(message.routing_key.as_str());
            let reason = match decode_job(&message.data) {
                Ok(_) => DeadLetter::TOO_MANY_DELIVERIES,
                Err(_) => "the message could not be read",
            };
            Some(DeadLetter { queue, job: job_from_properties(&message.properties), reason })
        };
        live.receive(&self.name("dead"), self.local.dead_letter_queue(), decode, self.options.max_ack_delay).await
    }
}

#[cfg(test)]
mod tests {
    use bus::LocalBus;
    use futures::FutureExt;
    use model::Id;
    use proptest::prelude::*;

    use super::*;

    fn job() -> Job {
        Job::Execution { id: Id::from_bytes([1; 12]), hint: None, route: Default::default() }
    }

    proptest! {
        /// A broker that sends up to `limit` unacknowledged messages can send one for each free slot. Jobs for which there
        /// is no slot don't circle. Once all jobs have ended, no message is unacknowledged.
        #[test]
        fn messages_fit_the_free_slots(limit in 1_usize..9, steps in prop::collection::vec(0_u8..9, 0..300)) {
            let bus = LocalBus::default();
            let local = bus.jobs(Queue::Schedule);
            let mut consumer = local.consume(limit).unwrap();
            let (mut unacknowledged, mut deliveries, mut running, mut sent_again) = (0, Vec::new(), Vec::new(), 0);
            for step in steps {
                match step {
                    0 if local.free_slots() > 0 => local.push(job()).unwrap(),
                    1 | 2 if unacknowledged < limit => {
                        unacknowledged += 1;
                        local.accept(job());
                    }
                    3 | 4 => deliveries.extend(consumer.next().now_or_never().flatten()),
                    5 if !deliveries.is_empty() => {
                        deliveries.remove(0).ack();
                        sent_again = 0;
                    }
                    6 if !deliveries.is_empty() => running.push(deliveries.remove(0).ack_and_hold_slot()),
                    7 if !running.is_empty() => {
                        drop(running.remove(0));
                        sent_again = 0;
                    }
                    8 => sent_again += local.take_stalled(Duration::ZERO).len(),
                    _ => {}
                }
                while local.has_fewer_than(unacknowledged).now_or_never().is_some() {
                    unacknowledged -= 1;
                }
                prop_assert!(deliveries.len() + running.len() <= limit);
                prop_assert!(sent_again <= 2 * limit, "jobs circle");
                prop_assert!(limit - unacknowledged >= local.free_slots(), "a free slot gets no message");
            }
            deliveries.drain(..).for_each(bus::Delivery::ack);
            running.clear();
            while let Some(Some(delivery)) = consumer.next().now_or_never() {
                delivery.ack();
            }
            prop_assert_eq!(local.free_slots(), limit);
            prop_assert!(unacknowledged == 0 || local.has_fewer_than(1).now_or_never().is_some());
        }
    }
}
