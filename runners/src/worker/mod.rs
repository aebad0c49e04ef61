//! The runner role: takes executions from the run queue, claims and runs them, and stores their outcomes.

mod adoption;
mod attempt;
mod claims;
mod external_secrets;
mod later_check;
mod lost_attempt;
mod memory;
mod running;
mod sessions;
mod spare_slots;

use std::panic::AssertUnwindSafe;
use std::sync::Arc;
use std::time::Duration;

use budget::Budget;
use bus::{BusError, Consumer, Event, JobQueue, Queue, SubscriptionItem, Topic};
use domain::Services;
use domain::access::action_token::ActionTokens;
use domain::executions::RunningClaims;
use domain::executions::admit::direct_start::Offers;
use futures::FutureExt;
use futures::future::{BoxFuture, OptionFuture};
use model::{Execution, Id, Status, Timestamp};
use store::StoreExt;
use tokio::sync::{Semaphore, watch};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::Instrument;

pub(crate) use self::attempt::until_store_answers;
use self::memory::MemoryQuota;
use self::running::ActiveAttempts;
pub use self::running::RunningAction;
pub use self::sessions::{LeaseOptions, SessionSource};
use self::sessions::{Sessions, UsableSessions};
use crate::host::{Host, RunnerOptions};
use crate::registry::Registry;
use crate::stop::StopReason;

/// Number of polls of outside systems that wait for an answer at a time.
const MAX_POLLS: usize = 50;

/// Time that stopped attempts have to end, in addition to the grace period between SIGTERM and SIGKILL.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(15);

/// Interval at which a stopping node looks for attempts to hand over.
const HANDOVER_INTERVAL: Duration = Duration::from_millis(100);

/// Runs actions on this node.
pub struct Worker {
    shared: Arc<Shared>,
}

/// Handle to the number of executions that run on this node.
#[derive(Debug, Clone)]
pub struct RunnerLoad {
    running: Arc<ActiveAttempts>,
    slots: usize,
    sessions: watch::Receiver<UsableSessions>,
    is_held: watch::Sender<bool>,
}

impl RunnerLoad {
    /// Returns the time of the cordon that the pool obeys. Once there is one, no further action starts.
    pub fn cordoned_at(&self) -> Option<Timestamp> {
        self.sessions.borrow().cordoned_at
    }

    pub fn running(&self) -> usize {
        self.running.count()
    }

    /// Returns the number of running actions that would end with the node. The others are handed over when it stops.
    pub fn bound(&self) -> usize {
        self.running.count_bound()
    }

    /// Returns the claimed actions that would end with the node, oldest first.
    pub fn actions(&self) -> Vec<RunningAction> {
        let durable = self.running.durable();
        self.running.actions().into_iter().filter(|action| !durable.contains(&action.id)).collect()
    }

    /// Keeps new actions from starting, or lets them start again. Any that starts despite it counts as running already.
    pub fn set_held(&self, is_held: bool) {
        self.is_held.send_if_modified(|known| std::mem::replace(known, is_held) != is_held);
    }

    pub const fn slots(&self) -> usize {
        self.slots
    }
}

pub(crate) struct Shared {
    pub services: Arc<Services>,
    pub host: Host,
    pub registry: Registry,
    pub running: Arc<ActiveAttempts>,
    pub sessions: Sessions,
    /// Permits for polls of outside systems, which take no slots.
    pub polls: Semaphore,
    pub memory: MemoryQuota,
    /// Jobs for the [spare slots](spare_slots).
    pub spare_jobs: Arc<JobQueue>,
}

impl Worker {
    /// Without a session nothing is claimed, and when one ends, its attempts are killed.
    pub fn new(
        services: Arc<Services>,
        options: RunnerOptions,
        tokens: ActionTokens,
        sessions: SessionSource,
        registry: Registry,
    ) -> Self {
        let host = Host::new(options, tokens, &services.settings);
        let polls = Semaphore::new(MAX_POLLS);
        let memory = MemoryQuota::new(budget::limits().node_memory / 2);
        let shared = Shared {
            spare_jobs: spare_slots::queue(host.options.spare_slots),
            services,
            host,
            registry,
            running: Arc::default(),
            sessions: Sessions::new(sessions),
            polls,
            memory,
        };
        Self { shared: Arc::new(shared) }
    }

    pub fn load(&self) -> RunnerLoad {
        RunnerLoad {
            running: self.shared.running.clone(),
            slots: self.shared.host.options.slots,
            sessions: self.shared.sessions.subscribe(),
            is_held: self.shared.sessions.is_held.clone(),
        }
    }

    /// Names the configured resource limits that this host can't enforce, with the reasons.
    pub fn unenforced_limits(&self) -> Option<String> {
        self.shared.host.groups.unenforced()
    }

    /// Runs actions until `cancel`. Then it hands over durable attempts, waits up to `drain_limit` for the others, and
    /// abandons the rest.
    ///
    /// Returns early only if the bus is closed.
    pub fn run(self, cancel: CancellationToken) -> BoxFuture<'static, Result<(), BusError>> {
        // Boxed, so that its code is compiled in this crate only.
        Box::pin(self.work(cancel))
    }

    async fn work(self, cancel: CancellationToken) -> Result<(), BusError> {
        crate::attempt_files::remove_leftovers(&self.shared.host, &self.shared.services).await;
        let mut tasks = JoinSet::new();
        let work = async {
            let closed = cancel.run_until_cancelled(self.accept(&mut tasks)).await;
            self.drain(&mut tasks).await;
            closed.map_or(Ok(()), Err)
        };
        tokio::select! {
            done = work => done,
            () = self.follow_cancellations() => Err(BusError::Closed),
            () = self.shared.sessions.follow(&self.shared.running) => Err(BusError::Closed),
            () = self.shared.sessions.keep_leases(&self.shared.services, &self.shared.running) => Err(BusError::Closed),
            () = self.shared.memory.enqueue_waiters(&*self.shared.services.bus) => Err(BusError::Closed),
            () = spare_slots::fill(&self.shared, &self.shared.spare_jobs) => Err(BusError::Closed),
            () = self.run_housekeeping() => Err(BusError::Closed),
        }
    }

    /// Runs deliveries until the bus is closed.
    async fn accept(&self, tasks: &mut JoinSet<()>) -> BusError {
        let count = self.shared.host.options.slots;
        let slots = Arc::new(Semaphore::new(count));
        let mut sessions = self.shared.sessions.subscribe();
        loop {
            wait_until(&mut sessions, true).await;
            // Without a session there is no consumer, so the bus sends no jobs for its slots, and other nodes get them.
            let Ok(consumer) = self.shared.services.bus.consume(Queue::Run, count).await else {
                return BusError::Closed;
            };
            tokio::select! {
                () = self.start_attempts(consumer, &slots, tasks) => return BusError::Closed,
                () = wait_until(&mut sessions, false) => {}
            }
        }
    }

    /// Runs the deliveries of a consumer, and offered executions, until the bus is closed. Cancel safe.
    async fn start_attempts(&self, mut consumer: Consumer, slots: &Arc<Semaphore>, tasks: &mut JoinSet<()>) {
        let Shared { services, host, .. } = &*self.shared;
        let mut offers = host.options.starts_directly.then(|| services.direct_starts.open(slots.clone()));
        let mut spare =
            self.shared.spare_jobs.consume(host.options.spare_slots).ok().filter(|_| host.options.spare_slots > 0);
        loop {
            let shared = self.shared.clone();
            // The semaphore is never closed, so this ends with the consumer.
            let next = async { Some((slots.clone().acquire_owned().await.ok()?, consumer.next().await?)) };
            tokio::select! {
                biased;
                Some(Some((offer, slot))) = OptionFuture::from(offers.as_mut().map(Offers::next)) => {
                    spawn(tasks, offer.execution().id, attempt::serve_offer(shared, offer, slot));
                }
                next = next => {
                    let Some((slot, delivery)) = next else { return };
                    spawn(tasks, delivery.job.id(), attempt::serve(shared, delivery, Some(slot)));
                }
                Some(Some(delivery)) = OptionFuture::from(spare.as_mut().map(Consumer::next)) => {
                    spawn(tasks, delivery.job.id(), attempt::serve(shared, delivery, None));
                }
            }
        }
    }

    async fn drain(&self, tasks: &mut JoinSet<()>) {
        let options = &self.shared.host.options;
        if let running @ 1.. = self.shared.running.count_bound() {
            tracing::info!(running, timeout = ?options.drain_limit, "waiting for running actions");
        }
        let all_ended = async |tasks: &mut JoinSet<()>| while tasks.join_next().await.is_some() {};
        // An attempt that is being claimed turns out to be durable only afterwards.
        let hand_over = async {
            loop {
                self.shared.running.hand_over_durable();
                tokio::time::sleep(HANDOVER_INTERVAL).await;
            }
        };
        tokio::select! {
            biased;
            () = all_ended(tasks) => return,
            _ = tokio::time::timeout(options.drain_limit, hand_over) => {}
        }
        tracing::warn!(left = tasks.len(), "abandoning actions that are still running");
        for action in self.shared.running.actions() {
            tracing::warn!(execution = %action.id, "the stop ends {}; `squall restart` would wait for it", action.label);
        }
        self.shared.running.stop_all(StopReason::Shutdown);
        if tokio::time::timeout(options.kill_grace + SHUTDOWN_TIMEOUT, all_ended(tasks)).await.is_err() {
            tasks.shutdown().await;
        }
    }

    async fn follow_cancellations(&self) {
        let mut events = self.shared.services.bus.subscribe(&[Topic::Cancel]);
        loop {
            match events.next().await {
                Some(SubscriptionItem::Event(event)) => {
                    if let Event::Cancel { execution } = event.as_ref() {
                        self.shared.running.stop(*execution, StopReason::Cancel);
                    }
                }
                Some(SubscriptionItem::Lost(_)) => self.poll_cancellations().await,
                // The bus is closed, which also ends the pool.
                None => std::future::pending().await,
            }
        }
    }

    /// Stops attempts that are canceled according to the store, since cancel events may have been lost.
    async fn poll_cancellations(&self) {
        for id in self.shared.running.ids() {
            match self.shared.services.store.read::<Execution>(id).await {
                Ok(Some(now)) if now.status == Status::Canceling || now.status.is_completed() => {
                    self.shared.running.stop(id, StopReason::Cancel);
                }
                Ok(_) => {}
                Err(error) => tracing::warn!(execution = %id, %error, "can't tell whether it is canceled"),
            }
        }
    }

    async fn run_housekeeping(&self) {
        let mut claims = RunningClaims::default();
        loop {
            tokio::time::sleep(self.shared.host.options.housekeeping).await;
            self.shared.host.python.retire_idle();
            if let Err(error) = claims::release_stale_claims(&self.shared, &mut claims).await {
                tracing::warn!(%error, "can't look for executions that were lost here");
            }
        }
    }
}

/// Starts the task of an attempt, with a budget of its own.
fn spawn(tasks: &mut JoinSet<()>, id: Id, attempt: impl Future<Output = ()> + Send + 'static) {
    while tasks.try_join_next().is_some() {}
    let work = domain::cluster::jobs::beside_other_tasks(Box::pin(attempt));
    let task = async move {
        // Its claim, if there is one, is released by `release_stale_claims`.
        if AssertUnwindSafe(Budget::unit(work)).catch_unwind().await.is_err() {
            tracing::error!("the execution's task panicked");
        }
    };
    tasks.spawn(task.instrument(tracing::info_span!("execution", %id)));
}

/// Waits until there is a session to claim under, or none.
async fn wait_until(sessions: &mut watch::Receiver<UsableSessions>, has_session: bool) {
    // This can't fail: the sender lives as long as the pool.
    let _ = sessions.wait_for(|sessions| sessions.current.is_some() == has_session).await;
}
