//! The execution scheduler: from requested to the run queue, with delays, windows and concurrency policies.
//!
//! [`domain::executions::next_step`] decides what an execution needs; one that needs nothing is passed on without a
//! write. One task handles all executions; its slow steps (calls of the coordinator, writes) run beside it and come back
//! as [`StepOutcome`].
//!
//! An execution that policies limit acquires its permits first ([`permits`]). The coordinator decides across all nodes
//! which execution is next, and the commit that stores the permits lets it go on. Any node that learns of a grant may do
//! that commit. The node that made the request does it at once; another node does it if that one doesn't.
//!
//! Everything in memory is in the store, too, where recovery finds it.

mod due_queue;
mod key_checks;
mod permit_request;
mod permit_steps;
mod permits;
mod policy_changes;
mod recent_grants;
mod turns;
mod waiter_cache;
mod windows;

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use bus::{ContentChanges, Delivery, Queue};
use coordinator::GrantStream;
use domain::executions::admit::choices::{self, Review};
use domain::executions::control::hold;
use domain::executions::wait::permits::ReconcileReport;
use domain::executions::wait::waits;
use domain::executions::{NextStep, delay, enqueue_for_run, next_step};
use domain::{DomainError, Services};
use model::execution::Blocker;
use model::{Execution, Id, Policy, Resource, Status, Timestamp, Versioned};
use store::{Condition, Order, PARSED_PAGE_BYTES, Query, StoreExt};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::{JoinError, JoinSet};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::clock::sleep_until;
use crate::queue::{DEPENDENCY_RETRY_DELAY, execution_of, requeue};
use crate::settings::ScheduleSettings;
use crate::{Result, Role};
use due_queue::DueQueue;
use permit_request::Waiter;
use recent_grants::RecentGrants;
use turns::Turns;
use waiter_cache::WaiterCache;

const DUE_PAGE: usize = 200;
const DELAYED_PAGE: usize = 500;
/// Beyond this number of unchecked grants, further ones count as missed.
const MAX_RECENT_GRANTS: usize = 100_000;

type Stored = Arc<Versioned<Execution>>;

/// Outcome of a slow step.
#[derive(Debug)]
enum StepOutcome {
    /// The execution has to be scheduled again; this is its stored state.
    Reschedule(Stored),
    /// The execution has to be scheduled again at this time.
    RescheduleAt(Id, Timestamp),
    /// An execution has acquired permits. It now waits for others, or needs no more.
    Acquired(Id, Option<Waiter>),
    /// The execution waits for a policy, but is not in memory: there are too many waiters, or the store failed.
    LeftInStore,
    /// Keys were compared with the store. There are no reports if the coordinator or the store failed.
    Checked {
        reports: Option<Vec<(String, ReconcileReport)>>,
        /// Before that, grants may have been missed.
        had_lost_grants: bool,
        started_at: Instant,
    },
    Nothing,
}

#[derive(Debug)]
struct SchedulerState {
    services: Arc<Services>,
    settings: ScheduleSettings,
    delays: DueQueue,
    /// Limits the concurrent reviews of waits and of choices. Thousands may be due together.
    wait_reviews: Arc<Semaphore>,
    /// Executions that need permits.
    waiters: HashMap<Id, Waiter>,
    cache: WaiterCache,
    recent_grants: RecentGrants,
    turns: Turns,
    /// `true` if executions wait that are not in `waiters`, because there were too many or the store failed.
    has_missing_waiters: bool,
    /// `true` if an execution has waited for a window since policies last changed.
    has_window_waits: bool,
    /// `true` if grants of the coordinator may have been missed.
    has_lost_grants: bool,
    /// Time of the next check of the waiters, unless one is under way.
    check_at: Instant,
    is_checking: bool,
    /// Actions whose running executions are all known to have permits.
    counted: HashSet<String>,
    tasks: JoinSet<StepOutcome>,
    /// Pages of the walk over the delayed executions.
    delayed: mpsc::Receiver<Vec<Versioned<Execution>>>,
    /// Pages of this node's waiters, after a change of policies.
    reviewed: mpsc::Receiver<Vec<Versioned<Execution>>>,
    grants: GrantStream,
    policies: ContentChanges,
}

/// Schedules executions until `cancel`, or until the bus is closed. Any number of nodes run this role.
pub fn run_scheduler(services: Arc<Services>, settings: ScheduleSettings, cancel: CancellationToken) -> Role {
    Box::pin(async move {
        let Ok(mut jobs) = services.bus.consume(Queue::Schedule, settings.prefetch).await else { return };
        let mut state = SchedulerState::new(services, settings);
        loop {
            tokio::select! {
                biased;
                () = cancel.cancelled() => return,
                _ = state.policies.next() => state.on_policy_change(),
                Some(event) = state.grants.next() => state.on_grant(event),
                Some(outcome) = state.tasks.join_next() => state.on_step_outcome(outcome).await,
                Some(page) = state.delayed.recv() => Box::pin(state.on_delayed_page(page)).await,
                Some(page) = state.reviewed.recv() => Box::pin(state.review_waiters(page)).await,
                () = sleep_until(state.delays.next(), &state.services) => state.on_due().await,
                () = tokio::time::sleep_until(state.check_at), if state.needs_check() => state.check_waiters(),
                delivery = jobs.next() => match delivery {
                    Some(delivery) => state.on_job(delivery).await,
                    None => return,
                },
            }
        }
    })
}

impl SchedulerState {
    fn new(services: Arc<Services>, settings: ScheduleSettings) -> Self {
        let mut state = Self {
            delays: DueQueue::new(settings.max_delayed),
            wait_reviews: Arc::new(Semaphore::new(DUE_PAGE)),
            waiters: HashMap::new(),
            cache: WaiterCache::default(),
            recent_grants: RecentGrants::new(settings.grant_grace_period, MAX_RECENT_GRANTS),
            turns: Turns::default(),
            has_missing_waiters: false,
            has_window_waits: false,
            has_lost_grants: false,
            check_at: Instant::now(),
            is_checking: false,
            counted: HashSet::new(),
            tasks: JoinSet::new(),
            delayed: mpsc::channel(1).1,
            reviewed: mpsc::channel(1).1,
            grants: services.coordinator.grants(),
            policies: ContentChanges::new(&*services.bus, &[Policy::COLLECTION.name]),
            services,
            settings,
        };
        state.read_delayed();
        state
    }

    /// Starts to take all delayed executions into memory, from the first. The nodes that had them may be gone, and
    /// recovery checks those that wait for a policy only after a long time, because each check is a write.
    fn read_delayed(&mut self) {
        let (pages, delayed) = mpsc::channel(1);
        // An earlier walk ends, because nobody receives its pages.
        self.delayed = delayed;
        self.tasks.spawn(read_delayed(self.services.clone(), pages));
    }

    async fn on_delayed_page(&mut self, page: Vec<Versioned<Execution>>) {
        for execution in page {
            let waits = match execution.blocker(self.services.now()) {
                Some(Blocker::Choices | Blocker::Wait(_) | Blocker::Secret(_)) => true,
                Some(Blocker::Window(_) | Blocker::StartTime(_) | Blocker::Permits) => true,
                // A decision or the end of the pause enqueues these.
                Some(Blocker::Approval | Blocker::Pause) => false,
                // It may be in the run queue. If it isn't, recovery finds it.
                None => false,
            };
            if waits {
                self.reschedule(Arc::new(execution)).await;
            }
        }
    }

    async fn on_job(&mut self, delivery: Delivery) {
        let handled = match execution_of(&self.services, &delivery.job).await {
            Ok(Some(execution)) => self.schedule(execution).await,
            Ok(None) => Ok(()),
            Err(error) => Err(error),
        };
        let Err(error) = handled else { return delivery.ack() };
        let lacks_store = matches!(&error, DomainError::Store(error) if error.is_retryable());
        let retry = async move { requeue(delivery, Queue::Schedule, &error).await };
        if lacks_store {
            // The next job would fail, too.
            retry.await;
        } else {
            self.tasks.spawn(async move {
                retry.await;
                StepOutcome::Nothing
            });
        }
    }

    /// Takes the next step of an execution.
    async fn schedule(&mut self, execution: Stored) -> Result<()> {
        match next_step(&self.services, &execution).await? {
            NextStep::Nothing => {}
            // Recovery may enqueue an execution that was admitted before.
            NextStep::Run => enqueue_for_run(&self.services, execution).await,
            NextStep::Delay(until) if execution.status == Status::Delayed => self.delays.push(execution.id, until),
            NextStep::Delay(until) => self.delay(execution, until),
            NextStep::ReviewChoices => self.review_choices(execution).await,
            NextStep::ReviewHold => self.review_hold(execution),
            NextStep::ReviewWait => self.review_wait(execution).await,
            NextStep::AwaitWindow(opens_at) => self.await_window(&execution, opens_at),
            NextStep::ReviewWindow => self.review_window(execution),
            NextStep::AcquirePermits(limits) => {
                if !limits.is_empty() {
                    self.count_running(&execution.action).await?;
                }
                self.request_permits(execution, limits);
            }
        }
        Ok(())
    }

    fn delay(&mut self, execution: Stored, until: Timestamp) {
        let services = self.services.clone();
        self.tasks.spawn(async move {
            match delay(&services, &execution, until).await {
                Ok(delayed) => StepOutcome::Reschedule(delayed),
                Err(DomainError::Superseded(_)) => StepOutcome::Nothing,
                Err(error) => {
                    tracing::warn!(execution = %execution.id, %error, "can't be postponed; left to recovery");
                    StepOutcome::Nothing
                }
            }
        });
    }

    async fn review_choices(&mut self, execution: Stored) {
        let (services, id) = (self.services.clone(), execution.id);
        let slot = self.wait_reviews.clone().acquire_owned().await;
        self.tasks.spawn(budget::Budget::unit(async move {
            let reviewed = Box::pin(choices::review(&services, &execution)).await;
            drop(slot);
            match reviewed {
                Ok(Review::Decided(execution)) => StepOutcome::Reschedule(execution),
                Ok(Review::RepeatAt(time)) => StepOutcome::RescheduleAt(id, time),
                Err(error) => {
                    tracing::warn!(execution = %id, %error, "can't check its choices now; left to recovery");
                    StepOutcome::Nothing
                }
            }
        }));
    }

    fn review_hold(&mut self, execution: Stored) {
        let services = self.services.clone();
        self.tasks.spawn(async move {
            if let Err(error) = hold::review(&services, &execution).await {
                tracing::warn!(execution = %execution.id, %error, "can't check the pause of its workflow; left to recovery");
            }
            StepOutcome::Nothing
        });
    }

    async fn review_wait(&mut self, execution: Stored) {
        let (services, id) = (self.services.clone(), execution.id);
        let slot = self.wait_reviews.clone().acquire_owned().await;
        self.tasks.spawn(async move {
            let reviewed = waits::review(&services, execution).await;
            drop(slot);
            match reviewed {
                Ok(wait) if !wait.status.is_completed() => StepOutcome::Reschedule(wait),
                Ok(_) | Err(DomainError::Superseded(_)) => StepOutcome::Nothing,
                Err(error) => {
                    tracing::warn!(execution = %id, %error, "can't begin or end the wait; left to recovery");
                    StepOutcome::Nothing
                }
            }
        });
    }

    async fn reschedule(&mut self, execution: Stored) {
        let (id, waits) = (execution.id, !execution.waits_for.is_empty());
        if let Err(error) = self.schedule(execution).await {
            tracing::warn!(execution = %id, %error, "can't be scheduled now; left to recovery");
            // Recovery checks one that waits for a policy only after a long time.
            self.has_missing_waiters |= waits && matches!(&error, DomainError::Store(error) if error.is_retryable());
        }
    }

    /// Schedules the executions whose delay is over, oldest first.
    async fn on_due(&mut self) {
        let ids = self.delays.take_due(self.services.now(), DUE_PAGE);
        if ids.is_empty() {
            return;
        }
        let (count, query, mut after) = (ids.len(), Query::filter(Condition::IdIn(ids)), None);
        loop {
            let mut found = match self.services.store.next_page::<Execution>(query.clone(), &mut after).await {
                Ok(Some(found)) => found,
                Ok(None) => return,
                Err(error) => return tracing::warn!(%error, count, "can't read executions; left to recovery"),
            };
            found.sort_by_key(|execution| (execution.start_timestamp, execution.id));
            for execution in found {
                self.reschedule(Arc::new(execution)).await;
            }
        }
    }

    async fn on_step_outcome(&mut self, outcome: Result<StepOutcome, JoinError>) {
        match outcome {
            Ok(StepOutcome::Reschedule(execution)) => self.reschedule(execution).await,
            Ok(StepOutcome::RescheduleAt(id, time)) => self.delays.push(id, time),
            Ok(StepOutcome::Acquired(id, waiter)) => self.on_acquired(id, waiter).await,
            Ok(StepOutcome::LeftInStore) => self.has_missing_waiters = true,
            Ok(StepOutcome::Checked { reports, had_lost_grants, started_at }) => {
                self.on_checked(reports, had_lost_grants, started_at);
            }
            Ok(StepOutcome::Nothing) => {}
            Err(error) => {
                tracing::error!(%error, "a step of the scheduler failed");
                // It is unknown which step panicked, so all executions start over.
                self.waiters.clear();
                self.is_checking = false;
                self.start_over();
            }
        }
    }
}

/// Reads all delayed executions in the order of their requests. Ends when nobody receives them any more.
async fn read_delayed(services: Arc<Services>, pages: mpsc::Sender<Vec<Versioned<Execution>>>) -> StepOutcome {
    let mut from = Timestamp::default();
    // The executions with the start time `from` that were read.
    let mut passed: HashSet<Id> = HashSet::new();
    // Their size, because each page begins with them.
    let mut passed_bytes = 0;
    loop {
        let query = Query::eq("status", Status::Delayed)
            .and(Condition::Ge("start_timestamp", from.into()))
            .order(Order::Asc("start_timestamp"))
            .limit((DELAYED_PAGE + passed.len()) as u64)
            .max_bytes(PARSED_PAGE_BYTES + passed_bytes);
        match services.store.find(Execution::COLLECTION, &query).await {
            Ok(found) => {
                // One that can't be read must not keep the others out. Recovery reports it.
                let readable = found.iter().filter_map(|document| document.to_resource::<Execution>().ok());
                let page: Vec<_> = readable.filter(|execution| !passed.contains(&execution.id)).collect();
                let Some(last) = page.last() else { return StepOutcome::Nothing };
                if last.start_timestamp != from {
                    from = last.start_timestamp;
                    passed.clear();
                }
                passed.extend(page.iter().filter(|found| found.start_timestamp == from).map(|found| found.id));
                passed_bytes =
                    found.iter().filter(|found| passed.contains(&found.id)).map(|found| found.body.len()).sum();
                drop(found);
                if pages.send(page).await.is_err() {
                    return StepOutcome::Nothing;
                }
            }
            Err(error) => {
                tracing::warn!(%error, "can't read the delayed executions; trying again");
                tokio::time::sleep(DEPENDENCY_RETRY_DELAY).await;
            }
        }
    }
}
