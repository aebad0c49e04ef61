//! One recovery sweep over everything that may be stuck.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use bus::{BusError, Event, Job, Queue};
use domain::Services;
use domain::cluster::jobs::{execution_job, instance_job};
use domain::cluster::pools;
use domain::cluster::runner_leases::LeaseObserver;
use domain::executions::{RunningClaims, can_restart_workflow, is_external, unfinished};
use model::{Claim, Execution, PoolName, Resource, Session, Status, Timestamp, TriggerInstance, Versioned};
use store::{Condition, Order, PARSED_PAGE_BYTES, Query, StoreExt};
use tokio::sync::watch;
use tokio::time::Instant;

use super::LiveSessions;
use super::backoff::Backoff;
use super::lost_attempts::{Decision, complete_lost_attempt, decide, is_held};
use super::pools::check_pool;
use super::rescue::Rescue;
use super::workflows::{WorkflowCheck, WorkflowChecks};
use crate::Result;
use crate::settings::RecoverySettings;

/// Interval between checks of running executions while the list of live sessions doesn't change.
const RUNNING_INTERVAL: Duration = Duration::from_secs(5);

/// After a notification of a backlog, a sweep enqueues the work that is due within this time. Work that waits for an
/// event is checked every ten minutes, so this covers all of it.
const BACKLOG_LOOK_AHEAD: Duration = Duration::from_secs(900);

/// Number of pages with work for one queue that one sweep reads; the next sweep continues.
const PAGES_PER_SWEEP: u32 = 40;

pub(super) struct Sweep {
    services: Arc<Services>,
    settings: RecoverySettings,
    session: watch::Receiver<Option<Session>>,
    live: LiveSessions,
    backoff: Backoff,
    workflow_checks: WorkflowChecks,
    claims: RunningClaims,
    leases: LeaseObserver,
    /// The live sessions against which running executions were last checked, and when.
    checked: Option<(Vec<Session>, Instant)>,
    /// The walk over a backlog stops while enough jobs wait in its queue, and a later sweep continues it.
    backlogs: HashMap<(Queue, PoolName), Walk>,
    /// A node was lost since the last sweep, or may have been before the first one.
    has_lost_node: bool,
    /// The queues whose work no walk has covered since a node was lost.
    rescues: HashMap<(Queue, PoolName), Rescue>,
    /// The last sweep may have left work whose `check_at` has passed, because enough jobs waited in its queue.
    has_more_due: bool,
}

/// A walk over the stored work of one queue.
#[derive(Debug, Default)]
struct Walk {
    /// For executions that wait: their pool. Each has a walk of its own, so that a long queue delays no other pool.
    pool: PoolName,
    /// There was a notification of a backlog, for which no walk has begun.
    is_reported: bool,
    /// The walk is over a backlog: work that isn't due yet, but of which there was a notification.
    has_backlog: bool,
    /// Work that was due by this time is left out.
    from: Timestamp,
    /// Selects the work that the walk has not reached yet; `None` before it starts.
    rest: Option<Condition>,
}

/// A page of a walk, and the condition for the pages that follow, if there are any.
type Page<T> = (Vec<T>, Option<Condition>);

impl Sweep {
    pub(super) fn new(
        services: Arc<Services>,
        settings: RecoverySettings,
        session: watch::Receiver<Option<Session>>,
        live: LiveSessions,
    ) -> Self {
        // An earlier process may have left work behind.
        for queue in Queue::ALL {
            services.backlog.report(queue);
        }
        Self {
            backoff: Backoff::new(settings.backoff, settings.max_backoff),
            services,
            settings,
            session,
            live,
            workflow_checks: WorkflowChecks::default(),
            claims: RunningClaims::default(),
            leases: LeaseObserver::default(),
            checked: None,
            backlogs: Default::default(),
            has_lost_node: true,
            rescues: HashMap::new(),
            has_more_due: false,
        }
    }

    pub(super) async fn once(&mut self) -> Result<()> {
        let now = Instant::now();
        self.backoff.prune(now);
        for unanswered in self.workflow_checks.begin() {
            self.backoff.forget(unanswered);
        }
        let done = self.check_everything(now).await;
        self.workflow_checks.run(&self.services);
        done
    }

    /// Enqueues the work whose `check_at` has passed, and does nothing that needs the duty.
    pub(super) async fn enqueue_lost_jobs(&mut self) -> Result<()> {
        let now = Instant::now();
        self.backoff.prune(now);
        // Drops what the last call has found.
        self.workflow_checks.begin();
        let mut walks = Vec::from([Queue::Rules, Queue::PostRun].map(|queue| (queue, PoolName::default())));
        walks.extend(self.services.catalog.pools().await?.iter().map(|pool| (Queue::Schedule, pool.name.clone())));
        for (queue, pool) in walks {
            // Without the group, the loss of a further node goes unnoticed.
            self.rescues.entry((queue, pool.clone())).or_insert_with(|| Rescue::new(now));
            self.enqueue_due_work(queue, &pool, now).await?;
        }
        Ok(())
    }

    async fn check_everything(&mut self, now: Instant) -> Result<()> {
        self.has_more_due = false;
        self.check_running(now).await?;
        let all = self.services.catalog.pools().await?;
        let of_pools = all.iter().map(|pool| (Queue::Schedule, pool.name.clone()));
        let others = [Queue::Rules, Queue::PostRun].map(|queue| (queue, PoolName::default()));
        let reported: Vec<Queue> = Queue::ALL.into_iter().filter(|queue| self.services.backlog.take(*queue)).collect();
        let has_lost_node = std::mem::take(&mut self.has_lost_node);
        for walk in of_pools.chain(others).filter(|(queue, _)| reported.contains(queue)) {
            if has_lost_node {
                self.rescues.insert(walk.clone(), Rescue::new(now));
            }
            self.backlogs.entry(walk).or_default().is_reported = true;
        }
        for pool in all.iter() {
            // Executions of the default pool wait without a limit.
            if pool.name.is_default() || self.live_sessions().is_none() || check_pool(&self.services, pool).await? {
                self.enqueue_due_work(Queue::Schedule, &pool.name, now).await?;
            } else {
                let when_served = Walk { is_reported: true, ..Walk::default() };
                self.backlogs.insert((Queue::Schedule, pool.name.clone()), when_served);
                self.rescues.insert((Queue::Schedule, pool.name.clone()), Rescue::new(now));
            }
        }
        for queue in [Queue::Rules, Queue::PostRun] {
            self.enqueue_due_work(queue, &PoolName::default(), now).await?;
        }
        Ok(())
    }

    /// Returns `true` if the next sweep should come soon: nodes have joined or left, or there is a backlog.
    pub(super) fn is_urgent(&self) -> bool {
        let live = self.live_sessions();
        let has_other_sessions = live.is_some() && live.as_ref() != self.checked.as_ref().map(|(live, _)| live);
        let has_backlog = self.services.backlog.is_reported() || self.backlogs.values().any(|walk| walk.has_backlog);
        has_other_sessions || has_backlog || self.has_more_due
    }

    // --- lost runners ------------------------------------------------------------------------------------------

    /// Returns the live sessions; `None` while this node has no session or the group can't tell.
    fn live_sessions(&self) -> Option<Vec<Session>> {
        let own = self.session.borrow().clone()?;
        let mut live = (self.live)()?;
        // The group's list may lag behind what this node knows about itself.
        if !live.contains(&own) {
            live.push(own);
        }
        live.sort_by(|a, b| (&a.node, a.epoch).cmp(&(&b.node, b.epoch)));
        Some(live)
    }

    async fn check_running(&mut self, now: Instant) -> Result<()> {
        let live = self.live_sessions();
        if let (Some(live), Some((checked, at))) = (&live, &self.checked) {
            if live == checked && now.duration_since(*at) < RUNNING_INTERVAL && !self.leases.is_waiting() {
                return Ok(());
            }
            if checked.iter().any(|session| !live.contains(session)) {
                // Only the lost node may have known of its own jobs, and of executions that wait for a policy.
                Queue::ALL.into_iter().for_each(|queue| self.services.backlog.report(queue));
                self.has_lost_node = true;
            }
        }
        self.leases.begin_round();
        self.recover_running_executions(now).await?;
        for status in unfinished::IN_TRANSITION {
            self.recover_stopping_executions(status, now).await?;
        }
        self.checked = live.map(|live| (live, now));
        Ok(())
    }

    /// Decides about the running executions that no live session holds. There may be thousands of others, which aren't
    /// read.
    async fn recover_running_executions(&mut self, now: Instant) -> Result<()> {
        self.claims.refresh(&*self.services.store).await?;
        let Some(live) = self.live_sessions() else { return Ok(()) };
        for ids in self.claims.select(|_, claim| !is_held(claim, &live)).chunks(self.settings.page as usize) {
            let (query, mut after) = (Query::filter(Condition::IdIn(ids.to_vec())), None);
            while let Some(page) = self.services.store.next_page::<Execution>(query.clone(), &mut after).await? {
                self.decide_all(page, now).await?;
            }
        }
        Ok(())
    }

    async fn recover_stopping_executions(&mut self, status: Status, now: Instant) -> Result<()> {
        let mut query = Query::eq("status", status);
        loop {
            let (page, rest) = self.read_page(query, |last: &Execution| Condition::IdAfter(last.id)).await?;
            if !page.is_empty() {
                self.decide_all(page, now).await?;
            }
            let Some(rest) = rest else { return Ok(()) };
            query = Query::eq("status", status).and(rest);
        }
    }

    async fn decide_all(&mut self, page: Vec<Versioned<Execution>>, now: Instant) -> Result<()> {
        // Read after the page: the node that holds one of these executions may have joined just before.
        let live = self.live_sessions();
        for execution in page {
            let decision = decide(&execution, live.as_deref(), self.services.now());
            // A runner that has given up its claim sets its session to 0.
            if let (Decision::Complete(_), Some(claim @ Claim { session: 1.., .. })) = (decision, &execution.claim)
                && !self.leases.try_end(&self.services, claim).await?
            {
                continue;
            }
            self.carry_out(decision, &execution, now).await?;
        }
        Ok(())
    }

    async fn carry_out(&mut self, decision: Decision, execution: &Versioned<Execution>, now: Instant) -> Result<()> {
        // The outcome of a workflow depends on whether it has begun.
        let workflow_check = WorkflowCheck::Workflow(execution.id, execution.rev);
        match decision {
            Decision::Complete(_) if execution.action_is_workflow && self.services.workflows().is_some() => {
                self.workflow_checks.add(workflow_check);
            }
            Decision::Complete(status) => complete_lost_attempt(&self.services, execution, status).await?,
            Decision::NotifyRunner if self.backoff.allows(execution.id, now) => {
                self.services.bus.publish(Arc::new(Event::Cancel { execution: execution.id }));
            }
            Decision::NotifyWorkflow if self.workflow_checks.is_idle() && self.backoff.allows(execution.id, now) => {
                self.workflow_checks.add(workflow_check);
            }
            Decision::Keep | Decision::NotifyRunner | Decision::NotifyWorkflow => {}
        }
        Ok(())
    }

    // --- lost jobs ---------------------------------------------------------------------------------------------

    /// Enqueues the work of a queue whose `check_at` has passed, and then the backlog.
    async fn enqueue_due_work(&mut self, queue: Queue, pool: &PoolName, now: Instant) -> Result<()> {
        // Each sweep starts with the oldest: work that was enqueued before may have been lost again.
        if !self.continue_walk(queue, &mut Walk { pool: pool.clone(), ..Walk::default() }, now).await? {
            self.has_more_due = true;
            return self.continue_rescue(queue, pool, now).await;
        }
        let mut backlog = self.backlogs.remove(&(queue, pool.clone())).unwrap_or_default();
        if backlog.rest.is_none() && backlog.is_reported {
            backlog = Walk { pool: pool.clone(), has_backlog: true, from: self.services.now(), ..Walk::default() };
        }
        let is_over = match backlog.has_backlog {
            true => self.continue_walk(queue, &mut backlog, now).await,
            false => Ok(true),
        };
        if !matches!(is_over, Ok(true)) || backlog.is_reported {
            self.backlogs.insert((queue, pool.clone()), backlog);
        } else {
            self.rescues.remove(&(queue, pool.clone()));
        }
        is_over?;
        Ok(())
    }

    /// Reads one page of the [rescue](super::rescue) of a long queue, if there is one.
    async fn continue_rescue(&mut self, queue: Queue, pool: &PoolName, now: Instant) -> Result<()> {
        let key = (queue, pool.clone());
        let Some(rescue) = self.rescues.get(&key).filter(|rescue| rescue.is_due(now)) else { return Ok(()) };
        let walk = Walk { pool: pool.clone(), rest: rescue.rest.clone(), ..Walk::default() };
        let (jobs, rest) = self.read_due_work(queue, &walk, self.services.now()).await?;
        let Some(mut rescue) = self.rescues.remove(&key) else { return Ok(()) };
        for (queue, job) in jobs {
            let id = job.id();
            if rescue.select(&job) && !self.enqueue(queue, job, true, now).await {
                rescue.forget(id);
            }
        }
        rescue.advance(rest, self.settings.backoff, now);
        self.rescues.insert(key, rescue);
        Ok(())
    }

    /// Enqueues the work that a walk reaches, as long as few jobs wait in the queue. Returns `true` at the end of the
    /// walk.
    async fn continue_walk(&mut self, queue: Queue, walk: &mut Walk, now: Instant) -> Result<bool> {
        let look_ahead = if walk.has_backlog { BACKLOG_LOOK_AHEAD } else { Duration::ZERO };
        for _ in 0..PAGES_PER_SWEEP {
            if !self.has_room(queue, &walk.pool).await {
                return Ok(false);
            }
            let due = self.services.now().saturating_add(look_ahead);
            let (jobs, rest) = self.read_due_work(queue, walk, due).await?;
            for (queue, job) in jobs {
                if !self.enqueue(queue, job, walk.has_backlog, now).await {
                    return Ok(false);
                }
            }
            walk.rest = rest;
            if walk.rest.is_none() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns `true` if few jobs wait in the queue, so that none is enqueued again only because it has to wait.
    async fn has_room(&self, queue: Queue, pool: &PoolName) -> bool {
        let is_short = |len: Result<usize, BusError>| len.is_ok_and(|waiting| waiting < self.settings.queue_below);
        let bus = &self.services.bus;
        // The scheduler passes most executions on to the runners at once.
        is_short(bus.queue_len(queue).await) && (queue != Queue::Schedule || is_short(bus.pool_queue_len(pool).await))
    }

    /// Enqueues a job, unless that was done a short time ago and there is no backlog. Returns `false` if the queue
    /// rejects it.
    async fn enqueue(&mut self, queue: Queue, job: Job, has_backlog: bool, now: Instant) -> bool {
        let id = job.id();
        if !self.backoff.allows(id, now) && !has_backlog {
            return true;
        }
        // A backlog contains work that was never enqueued, or whose job isn't late yet. Questions to outside systems
        // are enqueued nowhere else.
        let is_question = matches!(&job, Job::Execution { hint: Some(execution), .. } if is_external(execution));
        if !has_backlog && !is_question {
            metrics::counter!("squall_jobs_rung_again_total", "queue" => queue.as_str()).increment(1);
        }
        tracing::debug!(%id, queue = queue.as_str(), has_backlog, "rung again");
        let is_enqueued = self.services.bus.enqueue(queue, job).await.is_ok();
        if !is_enqueued {
            self.backoff.forget(id);
        }
        is_enqueued
    }

    /// Reads the next page of a walk over the work that is due by then, as jobs.
    async fn read_due_work(&mut self, queue: Queue, walk: &Walk, due: Timestamp) -> Result<Page<(Queue, Job)>> {
        let rest = walk.rest.clone();
        let by_check_at = |rest: Option<Condition>| {
            Query::filter(rest.unwrap_or_else(|| due_after(Some(walk.from))))
                .and(Condition::Le("check_at", due.into()))
                .order(Order::Asc("check_at"))
        };
        match queue {
            Queue::Rules => {
                let (page, rest) =
                    self.read_page(by_check_at(rest), |last: &TriggerInstance| due_after(last.check_at)).await?;
                Ok((page.into_iter().map(|instance| (queue, instance_job(Arc::new(instance)))).collect(), rest))
            }
            Queue::PostRun => {
                let end_of = |due: Timestamp| due.saturating_sub(self.services.settings.redrive_after);
                let mut query = Query::eq("postrun", 1)
                    .and(Condition::Gt("end_timestamp", end_of(walk.from).into()))
                    .and(Condition::Le("end_timestamp", end_of(due).into()));
                query.conds.extend(rest);
                let (page, rest) = self.read_page(query, |last: &Execution| Condition::IdAfter(last.id)).await?;
                Ok((page.into_iter().map(|execution| (queue, job_of(execution))).collect(), rest))
            }
            Queue::Schedule | Queue::Run => {
                let mut query = by_check_at(rest);
                query.conds.extend(pools::condition(&self.services, &walk.pool).await?);
                let (page, rest) = self.read_page(query, |last: &Execution| due_after(last.check_at)).await?;
                let mut jobs = Vec::with_capacity(page.len());
                for execution in page {
                    match execution.status {
                        Status::Requested | Status::Scheduled | Status::Delayed => {
                            jobs.push((Queue::Schedule, job_of(execution)));
                        }
                        // Other running executions are judged by their claims.
                        _ if can_restart_workflow(&execution) => jobs.push((Queue::Run, job_of(execution))),
                        _ if is_external(&execution) => {
                            // Each question is new. Only if one is late, its job may still be waiting.
                            let late = self.services.now().saturating_sub(self.settings.backoff);
                            if execution.check_at.is_some_and(|at| at > late) {
                                self.backoff.forget(execution.id);
                            }
                            jobs.push((Queue::Run, job_of(execution)));
                        }
                        Status::Pending => self.workflow_checks.add(WorkflowCheck::Inquiry(execution.id)),
                        _ => {}
                    }
                }
                Ok((jobs, rest))
            }
        }
    }

    /// Reads a page of documents, without those that can't be read: they must not keep recovery from all others.
    async fn read_page<T: Resource>(&mut self, query: Query, after: fn(&T) -> Condition) -> Result<Page<Versioned<T>>> {
        let mut query = query.limit(self.settings.page).max_bytes(PARSED_PAGE_BYTES);
        loop {
            let found = self.services.store.find(T::COLLECTION, &query).await?;
            let has_more = query.may_have_more(&found);
            query.offset += found.len() as u64;
            let mut page = Vec::with_capacity(found.len());
            for document in found {
                let id = document.id;
                match domain::cluster::jobs::parse::<T>(&document) {
                    Ok(readable) => page.push(readable),
                    Err(error) if self.backoff.allows(id, Instant::now()) => {
                        tracing::error!(%error, "skipping an unreadable document")
                    }
                    Err(_) => {}
                }
            }
            if !page.is_empty() || !has_more {
                let rest = page.last().filter(|_| has_more).map(|last| after(last));
                return Ok((page, rest));
            }
        }
    }
}

fn due_after(check_at: Option<Timestamp>) -> Condition {
    Condition::Gt("check_at", check_at.unwrap_or_default().into())
}

fn job_of(execution: Versioned<Execution>) -> Job {
    execution_job(Arc::new(execution))
}
