//! Reads the executions whose runner may be lost, and carries out what [`decide`] says.

use std::sync::Arc;

use bus::{Event, Queue};
use domain::cluster::runner_leases::LeaseObserver;
use domain::executions::record::unfinished;
use domain::executions::run::{adoption, remote_work};
use domain::executions::{RunningClaims, is_external, set_error, update};
use domain::{Feature, Services};
use model::{Claim, Execution, Status, Versioned};
use store::{Condition, Query, StoreExt};
use tokio::time::Instant;

use super::backoff::Backoff;
use super::runner_decider::{Decision, decide, is_held};
use super::workflows::{WorkflowCheck, WorkflowChecks};
use super::{LiveSessions, count_ended, unless_changed};
use crate::Result;
use crate::settings::RecoverySettings;

pub(super) struct LostRunners<'a> {
    services: &'a Services,
    claims: RunningClaims,
    pub backoff: Backoff,
    pub leases: LeaseObserver,
}

impl<'a> LostRunners<'a> {
    pub(super) fn new(services: &'a Services, settings: &RecoverySettings) -> Self {
        let backoff = Backoff::new(settings.backoff, settings.max_backoff);
        Self { services, claims: RunningClaims::default(), backoff, leases: LeaseObserver::default() }
    }

    /// Checks the executions in transition, and the running ones that no live session holds. The others aren't read.
    pub(super) async fn sweep(&mut self, live: &LiveSessions, page: u64, checks: &mut WorkflowChecks) -> Result<()> {
        self.backoff.prune(Instant::now());
        self.leases.begin_round();
        self.claims.refresh(self.services).await?;
        let unheld = live().map(|live| self.claims.select(|_, claim| !is_held(claim, &live))).unwrap_or_default();
        let mut queries =
            Vec::from_iter(unheld.chunks(page as usize).map(|ids| Query::filter(Condition::IdIn(ids.into()))));
        queries.extend(unfinished::IN_TRANSITION.map(|status| Query::eq("status", status).limit(page)));
        for query in queries {
            let mut after = None;
            while let Some(found) = self.services.store.next_page::<Execution>(query.clone(), &mut after).await? {
                // Read after the page: the node that holds one of these executions may have joined just before.
                let live = live();
                for execution in found {
                    self.apply(decide(&execution, live.as_deref(), self.services.now()), &execution, checks).await?;
                }
            }
        }
        Ok(())
    }

    async fn apply(
        &mut self,
        step: Decision,
        judged: &Versioned<Execution>,
        checks: &mut WorkflowChecks,
    ) -> Result<()> {
        let (services, id, now) = (self.services, judged.id, Instant::now());
        // A runner that has given up its claim sets its session to 0.
        if let (Decision::Complete(_), Some(claim @ Claim { session: 1.., .. })) = (step, &judged.claim)
            && !self.leases.try_end(services, claim).await?
        {
            return Ok(());
        }
        // The outcome of a workflow depends on whether it has begun.
        let check = WorkflowCheck::Workflow(id, judged.rev);
        match step {
            Decision::Complete(_) if judged.action_is_workflow && services.workflows().is_some() => checks.add(check),
            Decision::Complete(status) => complete_lost_attempt(services, judged, status).await?,
            Decision::NotifyRunner if self.backoff.allows(id, now) => {
                services.bus.publish(Arc::new(Event::Cancel { execution: id }));
            }
            Decision::NotifyWorkflow if checks.is_idle() && self.backoff.allows(id, now) => checks.add(check),
            Decision::Keep | Decision::NotifyRunner | Decision::NotifyWorkflow => {}
        }
        Ok(())
    }
}

/// Completes an execution with this status if it still has the judged attempt, status and claim. If it has processes
/// on other hosts, a runner ends them first, and completes it. A durable one is offered to another runner instead.
pub(super) async fn complete_lost_attempt(services: &Services, judged: &Execution, status: Status) -> Result<()> {
    let completed = update(services, judged.id, |execution, now| {
        let is_as_judged =
            execution.status == judged.status && execution.attempt == judged.attempt && execution.claim == judged.claim;
        if is_as_judged && adoption::offer(execution, now) {
            return Ok(true);
        }
        if is_as_judged && services.supports(Feature::REMOTE_STOPS) && remote_work::begin_stop(execution, now) {
            return Ok(true);
        }
        if !is_as_judged || execution.transition_to(status, now).is_err() {
            return Ok(false);
        }
        if status == Status::Abandoned && execution.result.is_none() {
            let node = judged.claim.as_ref().map_or("?", |claim| claim.node.as_str());
            set_error(execution, &remote_work::lost_runner_error(node));
        }
        remote_work::name_hosts(execution);
        Ok(true)
    });
    let Some(execution) = unless_changed(completed.await)? else { return Ok(()) };
    if execution.awaits_adoption() {
        tracing::info!(execution = %judged.id, claim = ?judged.claim, "its runner was lost; another one continues");
        services.enqueue_execution(Queue::Run, execution).await;
        return Ok(());
    }
    let is_stopping = is_external(&execution) && execution.lost_node().is_some();
    if is_stopping {
        services.enqueue_execution(Queue::Run, execution.clone()).await;
    }
    if is_stopping || execution.status == status {
        count_ended(status, 1);
        tracing::warn!(execution = %judged.id, %status, claim = ?judged.claim, "recovered: its runner was lost");
    }
    Ok(())
}
