//! Recovery of executions that need the workflow engine. While the workflow state is unavailable each call takes long,
//! so this runs beside the sweep, which decides about everything else.

use std::sync::Arc;

use domain::Services;
use domain::executions::wait::inquiry;
use domain::executions::{self, update};
use model::{Execution, Id, Status, Timestamp, Versioned};
use store::StoreExt;
use tokio::task::JoinSet;

use super::lost_runners::complete_lost_attempt;
use super::unless_changed;
use crate::Result;

/// A workflow whose runners were lost this many times before it began is abandoned.
const MAX_START_ATTEMPTS: u32 = 5;

/// Work for an execution that a sweep has found.
#[derive(Debug, Clone, Copy)]
pub(super) enum WorkflowCheck {
    /// A workflow's execution, which at this revision no live runner holds.
    Workflow(Id, u64),
    /// An inquiry that waits for a response, and may be overdue or unknown to its workflow.
    Inquiry(Id),
}

/// Runs the checks of a sweep, one after the other. Checks that sweeps find meanwhile are dropped; a later sweep
/// finds them again.
///
/// The background task is aborted when this value is dropped.
#[derive(Debug, Default)]
pub(super) struct WorkflowChecks {
    found: Vec<WorkflowCheck>,
    under_way: JoinSet<Vec<Id>>,
}

impl WorkflowChecks {
    /// Starts a sweep. Returns the executions whose checks in the last run failed.
    pub(super) fn begin(&mut self) -> Vec<Id> {
        self.found.clear();
        let ended = self.under_way.try_join_next().transpose();
        let ended = ended.inspect_err(|error| tracing::error!(%error, "a task of a recovery sweep failed"));
        ended.ok().flatten().unwrap_or_default()
    }

    /// Returns `true` if no checks are under way, so that this sweep's checks will run.
    pub(super) fn is_idle(&self) -> bool {
        self.under_way.is_empty()
    }

    pub(super) fn add(&mut self, check: WorkflowCheck) {
        self.found.push(check);
    }

    pub(super) fn run(&mut self, services: &Arc<Services>) {
        if self.is_idle() && !self.found.is_empty() {
            self.under_way.spawn(run_all(services.clone(), std::mem::take(&mut self.found)));
        }
    }
}

async fn run_all(services: Arc<Services>, checks: Vec<WorkflowCheck>) -> Vec<Id> {
    let mut unanswered = Vec::new();
    for check in checks {
        let (id, done) = match check {
            WorkflowCheck::Workflow(id, rev) => (id, check_workflow(&services, id, rev).await),
            WorkflowCheck::Inquiry(id) => (id, check_inquiry(&services, id).await),
        };
        if let Err(error) = unless_changed(done) {
            tracing::debug!(execution = %id, %error, "can't check its workflow now");
            unanswered.push(id);
        }
    }
    if !unanswered.is_empty() {
        tracing::warn!(count = unanswered.len(), "recovery can't check some workflows now; retrying");
    }
    unanswered
}

async fn check_inquiry(services: &Services, inquiry: Id) -> Result<()> {
    if let Some(inquiry) = services.store.read::<Execution>(inquiry).await? {
        inquiry::check(services, Arc::new(inquiry)).await?;
    }
    Ok(())
}

async fn check_workflow(services: &Services, id: Id, rev: u64) -> Result<()> {
    let Some(engine) = services.workflows() else { return Ok(()) };
    let has_begun = engine.has_begun(id).await?;
    let Some(judged) = services.store.read::<Execution>(id).await?.filter(|now| now.rev == rev) else {
        // It has changed meanwhile; a later sweep checks it again.
        return Ok(());
    };
    match (has_begun, judged.status) {
        (true, _) if judged.claim.is_none() => services.forward_control_request(&judged).await,
        // The workflow continues without a runner.
        (true, status) => release_claim(services, &judged, status, None).await.map(drop),
        // From here on the workflow has not begun, so there are no child executions to wait for.
        (false, Status::Canceling) => complete_lost_attempt(services, &judged, Status::Canceled).await,
        (false, _) if is_crash_loop(&judged) => complete_lost_attempt(services, &judged, Status::Abandoned).await,
        (false, Status::Pausing) => {
            let mut paused = judged.clone();
            if paused.doc.transition_to(Status::Paused, services.now()).is_ok() {
                services.notify_parent_workflow(&paused).await?;
            }
            release_claim(services, &judged, Status::Paused, None).await.map(drop)
        }
        (false, _) => {
            let check_at = services.now().saturating_add(services.settings.redrive_after);
            let free = release_claim(services, &judged, Status::Running, Some(check_at)).await?;
            if executions::can_restart_workflow(&free) {
                tracing::info!(execution = %id, "the workflow hasn't started and has no runner; reassigning it");
                executions::enqueue_for_run(services, free).await;
            }
            Ok(())
        }
    }
}

/// Returns `true` if the workflow itself seems to kill its runners. Attempts that were given back because the workflow
/// state was unavailable don't count.
const fn is_crash_loop(judged: &Execution) -> bool {
    judged.attempt.saturating_sub(judged.given_back) >= MAX_START_ATTEMPTS
}

/// Sets `status` and removes the lost runner's claim, if the execution has not changed since it was judged. Until
/// `check_at`, recovery expects another runner to take it.
async fn release_claim(
    services: &Services,
    judged: &Versioned<Execution>,
    status: Status,
    check_at: Option<Timestamp>,
) -> Result<Arc<Versioned<Execution>>> {
    update(services, judged.id, |execution, now| {
        let is_as_judged = execution.claim == judged.claim
            && execution.attempt == judged.attempt
            && execution.status == judged.status
            && (execution.status == status || execution.transition_to(status, now).is_ok());
        if is_as_judged {
            execution.claim = None;
            execution.check_at = check_at;
        }
        Ok(is_as_judged)
    })
    .await
}
