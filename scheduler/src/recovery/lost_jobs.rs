//! Reads waiting work from the store, and enqueues what its queue's [`JobDecider`] selects.

use std::collections::HashMap;
use std::sync::Arc;

use bus::{BusError, Job, Queue};
use domain::Services;
use domain::cluster::jobs;
use domain::executions::{NextStep, can_restart_workflow, is_external, next_step, pools};
use model::{Execution, PoolName, Resource, Status, Timestamp, TriggerInstance, Versioned};
use store::Condition::{Either, Ge, Gt, IdAfter, Le};
use store::{Order, PARSED_PAGE_BYTES, Query};
use tokio::time::Instant;

use super::bus_outage::BusOutage;
use super::job_decider::{Cursor, Decision, JobDecider, Notice, Page};
use super::workflows::{WorkflowCheck, WorkflowChecks};
use crate::Result;
use crate::settings::RecoverySettings;

/// Each pool's executions are swept separately, so that a long queue delays no other pool.
type Lane = (Queue, PoolName);

/// The contents of a page, and its cursor if more may follow.
type Found<T> = (Vec<T>, Option<Cursor>);

/// Without a bus, the pause after a sweep is at least this multiple of its duration.
const PAUSE_FACTOR: u32 = 3;

/// The role for which a node sweeps. Without a bus, a job stays on its node, so each role takes only its own work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Sweeper {
    /// Enqueues all work while the bus works.
    Scheduler,
    /// Enqueues nothing while the bus works.
    Runner,
}

pub(super) struct LostJobs<'a> {
    services: &'a Services,
    settings: &'a RecoverySettings,
    sweeper: Sweeper,
    outage: BusOutage<'a>,
    has_bus: bool,
    /// Earliest time of the next sweep without a bus. These read past the other role's work, however much there is.
    paused_until: Instant,
    deciders: HashMap<Lane, JobDecider>,
}

impl<'a> LostJobs<'a> {
    pub(super) fn new(services: &'a Services, settings: &'a RecoverySettings, sweeper: Sweeper) -> Self {
        let (outage, paused_until) = (BusOutage::new(&*services.bus), Instant::now());
        Self { services, settings, sweeper, outage, has_bus: true, paused_until, deciders: HashMap::new() }
    }

    pub(super) fn is_behind(&self) -> bool {
        self.deciders.values().any(JobDecider::is_behind)
    }

    /// Sweeps the queues of these pools and the common ones, with what is new about each. Other pools start afresh later.
    pub(super) async fn sweep(
        &mut self,
        pools: Vec<PoolName>,
        notice: impl Fn(Queue) -> Option<Notice>,
        checks: &mut WorkflowChecks,
    ) -> Result<()> {
        let has_bus = !self.outage.is_ongoing().await;
        if std::mem::replace(&mut self.has_bus, has_bus) != has_bus {
            // The jobs that were enqueued before may be out of reach now.
            self.deciders.clear();
        }
        let common = [Queue::Rules, Queue::PostRun].map(|queue| (queue, PoolName::default()));
        let lanes: Vec<Lane> = match self.sweeper {
            Sweeper::Scheduler => pools.into_iter().map(|pool| (Queue::Schedule, pool)).chain(common).collect(),
            Sweeper::Runner if has_bus => return Ok(()),
            Sweeper::Runner => pools.into_iter().map(|pool| (Queue::Run, pool)).collect(),
        };
        let began = Instant::now();
        let is_due = has_bus || self.paused_until <= began;
        let (mut known, mut outcome) = (std::mem::take(&mut self.deciders), Ok(()));
        for lane in lanes {
            let now = Instant::now();
            let mut decider = known.remove(&lane).unwrap_or_else(|| JobDecider::new(self.settings, lane.0, now));
            notice(lane.0).into_iter().for_each(|notice| decider.notify(notice, now));
            // After an error, the others still get their notices.
            if is_due && outcome.is_ok() {
                outcome = self.sweep_lane(&lane, &mut decider, checks).await;
            }
            self.deciders.insert(lane, decider);
        }
        if is_due {
            self.paused_until = Instant::now() + began.elapsed() * PAUSE_FACTOR;
        }
        outcome
    }

    async fn sweep_lane(&self, lane: &Lane, decider: &mut JobDecider, checks: &mut WorkflowChecks) -> Result<()> {
        let now = Instant::now();
        decider.begin_sweep(now);
        'pages: while decider.is_sweeping() {
            let Some(page) = decider.next_page(self.has_room(lane).await, now, self.services.now()) else { break };
            let (jobs, after) = self.read_jobs(lane, page, checks).await?;
            for (queue, job) in jobs {
                let (id, name) = (job.id(), queue.as_str());
                match decider.decide(&job, now, self.services.now()) {
                    Decision::Skip => continue,
                    Decision::Enqueue => {}
                    Decision::Requeue => {
                        metrics::counter!("squall_jobs_rung_again_total", "queue" => name).increment(1)
                    }
                }
                tracing::debug!(%id, queue = name, "enqueued by recovery");
                if self.services.bus.enqueue(queue, job).await.is_err() && !decider.reject(id) {
                    continue 'pages;
                }
            }
            decider.advance(page, after, now);
        }
        Ok(())
    }

    async fn has_room(&self, (queue, pool): &Lane) -> bool {
        let is_short = |len: Result<usize, BusError>| len.is_ok_and(|waiting| waiting < self.settings.queue_below);
        let (bus, queue) = (&self.services.bus, *queue);
        match queue {
            Queue::Run => is_short(bus.pool_queue_len(pool).await),
            // The scheduler passes most executions on to the runners at once.
            Queue::Schedule if self.has_bus => {
                is_short(bus.queue_len(queue).await) && is_short(bus.pool_queue_len(pool).await)
            }
            _ => is_short(bus.queue_len(queue).await),
        }
    }

    /// Returns the queue for an execution that no runner has claimed. Without a bus, a scheduler couldn't pass it on.
    async fn queue_for_unclaimed(&self, execution: &Execution) -> Queue {
        // The scheduler reports an error.
        let can_start =
            !self.has_bus && matches!(Box::pin(next_step(self.services, execution)).await, Ok(NextStep::Run));
        if can_start { Queue::Run } else { Queue::Schedule }
    }

    async fn read_jobs(&self, lane: &Lane, page: Page, checks: &mut WorkflowChecks) -> Result<Found<(Queue, Job)>> {
        let query = self.query(lane, page).await?;
        if lane.0 == Queue::Rules {
            let (found, after) = self.read(query, |last: &TriggerInstance| last.check_at).await?;
            return Ok((found.into_iter().map(|instance| (lane.0, jobs::instance_job(instance))).collect(), after));
        }
        let (found, after) = self.read(query, |last: &Execution| last.check_at).await?;
        let mut due = Vec::with_capacity(found.len());
        for execution in found {
            let job = jobs::execution_job(execution.clone());
            match execution.status {
                _ if lane.0 == Queue::PostRun => due.push((Queue::PostRun, job)),
                status if status.is_unclaimed() => due.push((self.queue_for_unclaimed(&execution).await, job)),
                _ if can_restart_workflow(&execution) || is_external(&execution) || execution.awaits_adoption() => {
                    due.push((Queue::Run, job));
                }
                Status::Pending => checks.add(WorkflowCheck::Inquiry(execution.id)),
                // The others are judged by their claims.
                _ => {}
            }
        }
        due.retain(|(queue, _)| self.has_bus || *queue == lane.0);
        Ok((due, after))
    }

    async fn query(&self, (queue, pool): &Lane, Page { from, until, after }: Page) -> Result<Query> {
        if *queue == Queue::PostRun {
            // Completed executions have no `check_at`, and come in the order of their ids.
            let end = |due: Timestamp| due.saturating_sub(self.services.settings.redrive_after).into();
            let mut query = Query::eq("postrun", 1).and(Gt("end_timestamp", end(from)));
            query.conds.extend(after.map(|(_, id)| IdAfter(id)));
            return Ok(query.and(Le("end_timestamp", end(until))));
        }
        let later = |at: Timestamp| Gt("check_at", at.into());
        let mut query = match after {
            Some((at, id)) => Query::filter(Ge("check_at", at.into())).and(Either(vec![later(at)], vec![IdAfter(id)])),
            None => Query::filter(later(from)),
        };
        if matches!(queue, Queue::Schedule | Queue::Run) {
            query.conds.extend(pools::condition(self.services, pool).await?);
        }
        Ok(query.and(Le("check_at", until.into())).order(Order::Asc("check_at")))
    }

    /// Reads a page, without the documents that can't be read.
    async fn read<T: Resource>(
        &self,
        query: Query,
        check_at: fn(&T) -> Option<Timestamp>,
    ) -> Result<Found<Arc<Versioned<T>>>> {
        let mut query = query.limit(self.settings.page).max_bytes(PARSED_PAGE_BYTES);
        loop {
            let found = self.services.store.find(T::COLLECTION, &query).await?;
            let page = Vec::from_iter(found.iter().flat_map(jobs::parse::<T>).map(Arc::new));
            match page.last().map(|last| (check_at(last).unwrap_or_default(), last.doc.id())) {
                _ if !query.may_have_more(&found) => return Ok((page, None)),
                None => query.offset += found.len() as u64,
                after => return Ok((page, after)),
            }
        }
    }
}
