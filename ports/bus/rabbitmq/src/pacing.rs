//! Sends the jobs of the [outboxes](crate::outbox) as fast as consumers take them.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::time::{Duration, Instant};

use bus::{BusError, Job};
use futures::StreamExt;
use futures::future::join_all;
use futures::stream::FuturesUnordered;
use model::Backoff;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::sleep;

use crate::Adapter;
use crate::destination::Destination;
use crate::outbox::{MIN_QUOTA, Outbox};

/// Number of jobs of each source in a round, while consumers take them as fast as they are sent.
const MAX_QUOTA: usize = 256;
const MAX_UNCONFIRMED: usize = 64;
/// Number of earlier messages that may still wait when a round begins.
const MAX_AHEAD: usize = MIN_QUOTA / 2;
/// First and longest delay between queries of the length of a queue. After a longer wait, rounds are small again.
const INITIAL_BACKOFF: Duration = Duration::from_millis(5);
const MAX_BACKOFF: Duration = Duration::from_millis(100);
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// Time for which the counts of another process are used. It repeats them with each message of the common lane.
const PEER_COUNTS_TTL: Duration = Duration::from_secs(5);

/// Numbers of held jobs, by routing key.
pub(crate) type HeldCounts = BTreeMap<String, usize>;

#[derive(Default)]
pub(crate) struct Outboxes {
    own: Mutex<HashMap<Destination, Outbox>>,
    /// An outbox has got its first job.
    filled: Notify,
    peers: Mutex<HashMap<String, (Instant, HeldCounts)>>,
}

impl Outboxes {
    pub fn with<R>(&self, to: &Destination, change: impl FnOnce(&mut Outbox) -> R) -> R {
        change(self.own.lock().entry(to.clone()).or_default())
    }

    fn lengths(&self) -> Vec<(Destination, usize)> {
        let own = self.own.lock();
        own.iter().map(|(to, outbox)| (to.clone(), outbox.held.len())).filter(|(_, len)| *len > 0).collect()
    }

    pub fn counts(&self) -> HeldCounts {
        self.lengths().into_iter().map(|(to, len)| (to.routing_key(), len)).collect()
    }

    /// Returns a number that changes when a backlog doubles or halves; 0 if all are short.
    pub fn magnitude(&self) -> u32 {
        self.own.lock().values().map(|outbox| (outbox.held.len() / MAX_QUOTA + 1).ilog2()).sum()
    }

    /// Leaves the held jobs to recovery.
    pub fn clear(&self) {
        self.own.lock().clear();
    }

    pub fn record_peer(&self, process: &str, counts: HeldCounts) {
        let mut peers = self.peers.lock();
        peers.retain(|other, (at, _)| other != process && at.elapsed() < PEER_COUNTS_TTL);
        if !counts.is_empty() {
            peers.insert(process.to_owned(), (Instant::now(), counts));
        }
    }

    /// Returns the number of jobs that all processes hold. Recovery would otherwise take them for lost.
    pub fn held_in_cluster(&self, to: &Destination) -> usize {
        let own = self.with(to, |outbox| outbox.held.len());
        let (key, peers) = (to.routing_key(), self.peers.lock());
        let recent = peers.values().filter(|(at, _)| at.elapsed() < PEER_COUNTS_TTL);
        recent.filter_map(|(_, counts)| counts.get(&key).copied()).fold(own, usize::saturating_add)
    }
}

impl Adapter {
    /// Keeps a job for a later round.
    pub fn hold(&self, to: &Destination, job: Job) -> Result<(), BusError> {
        self.outboxes.with(to, |outbox| {
            if !outbox.held.has_room(job.route(), self.options.local.queue_capacity) {
                return Err(BusError::Full(to.queue.as_str()));
            }
            if outbox.held.is_empty() {
                self.outboxes.filled.notify_one();
            }
            outbox.hold(job);
            metrics::counter!("squall_bus_held_total", "queue" => to.queue.as_str()).increment(1);
            Ok(())
        })
    }

    /// Empties the outboxes, each at its own pace. Never returns.
    pub async fn send_held_jobs(&self) {
        let (mut active, mut senders) = (HashSet::new(), FuturesUnordered::new());
        loop {
            for (to, _) in self.outboxes.lengths() {
                if active.insert(to.clone()) {
                    senders.push(self.send_until_empty(to));
                }
            }
            tokio::select! {
                Some(emptied) = senders.next() => {
                    active.remove(&emptied);
                }
                () = self.outboxes.filled.notified() => {}
            }
        }
    }

    /// Sends a last round, which keeps the other nodes busy until recovery has found the rest.
    pub async fn flush_held_jobs(&self) {
        for (to, _) in self.outboxes.lengths() {
            self.send_round(&to, MAX_QUOTA).await;
        }
    }

    async fn send_until_empty(&self, to: Destination) -> Destination {
        let mut quota = MIN_QUOTA;
        while self.outboxes.with(&to, |outbox| !outbox.held.is_empty()) {
            let waited = self.wait_for_turn(&to).await;
            if waited.is_none_or(|waited| waited > MAX_BACKOFF) {
                quota = MIN_QUOTA;
            }
            if waited.is_some() && self.send_round(&to, quota).await {
                if waited == Some(Duration::ZERO) {
                    quota = MAX_QUOTA.min(quota + quota / 2);
                }
            } else if self.serves(&to) {
                // Without the broker, this process's consumers take them. If their queue is full, recovery finds the work.
                for job in self.outboxes.with(&to, |outbox| outbox.held.take_all()) {
                    let _ = self.local.jobs(to.queue).push(job);
                }
            } else {
                sleep(RETRY_DELAY).await;
            }
        }
        to
    }

    /// Waits until consumers have taken nearly all messages that are in a queue now. Returns the time that it has slept;
    /// `None` if the broker doesn't answer.
    ///
    /// Other processes may keep the queue from ever being short, so each decrease of its length counts as progress.
    async fn wait_for_turn(&self, to: &Destination) -> Option<Duration> {
        let (mut backoff, mut waited) = (Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF), Duration::ZERO);
        let mut last = self.query_len(to).await.ok()?;
        let mut ahead = last;
        while ahead > MAX_AHEAD {
            let delay = backoff.next_delay();
            sleep(delay).await;
            waited += delay;
            let len = self.query_len(to).await.ok()?;
            ahead = ahead.saturating_sub(last.saturating_sub(len));
            if len != last {
                backoff.reset();
            }
            last = len;
        }
        Some(waited)
    }

    /// Returns `false` if the broker hasn't confirmed all jobs.
    async fn send_round(&self, to: &Destination, quota: usize) -> bool {
        let round = self.outboxes.with(to, |outbox| outbox.begin_round(quota));
        let mut unsent = Vec::new();
        for jobs in round.chunks(MAX_UNCONFIRMED) {
            if unsent.is_empty() {
                let outcomes = join_all(jobs.iter().map(|job| self.send(to.queue, job))).await;
                unsent.extend(jobs.iter().zip(outcomes).filter(|(_, sent)| sent.is_err()).map(|(job, _)| job.clone()));
            } else {
                unsent.extend_from_slice(jobs);
            }
        }
        let is_sent = unsent.is_empty();
        self.outboxes.with(to, |outbox| outbox.end_round(unsent));
        is_sent
    }
}
