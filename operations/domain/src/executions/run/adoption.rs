//! Attempts that pass from one runner to another, because their hosts keep the state of their scripts, or because they
//! are [repeatable](model::Action::is_repeatable).
//!
//! The execution keeps its status, attempt and permits. Between two runners, its claim has the session 0, and its job is
//! in the queue. Each change of the claim fences the former runner's writes.

use std::time::Duration;

use bus::Queue;
use model::execution::CancelMode;
use model::{Claim, Execution, RunnerInfo, Status, Timestamp, Versioned};

use super::remote_work::STOP_TIMEOUT;
use crate::executions::StoredExecution;
use crate::executions::record::update::{require_attempt, update_known};
use crate::{DomainError, Result, Services};

/// Number of runners that may be lost before any has reached a host. The attempt itself may be what crashes them.
const MAX_EARLY_LOSSES: u32 = 3;
/// Time until the next runner gets an attempt that one couldn't continue.
const RETRY_DELAY: Duration = Duration::from_secs(2);

/// Offers the attempt of a lost runner to the others. Returns `false` if none can continue it.
pub fn offer(execution: &mut Execution, now: Timestamp) -> bool {
    if !execution.adoptable || execution.awaits_adoption() {
        return false;
    }
    if !execution.is_under_way_elsewhere() {
        let losses = &mut execution.remote_work.get_or_insert_default().early_losses;
        *losses += 1;
        if *losses > MAX_EARLY_LOSSES {
            return false;
        }
    }
    release(execution, now);
    execution.awaits_adoption()
}

/// The decision of a runner to leave its attempt to the next node that takes its job.
#[derive(Debug, Default)]
pub struct Departure {
    /// A sentence that says why this node can't continue. It is `None` if the node is stopping.
    pub obstacle: Option<String>,
    /// Set if nothing has started, because a host [didn't answer](super::reach) this node.
    pub is_unanswered: bool,
}

/// Leaves an attempt to another runner.
pub async fn leave(services: &Services, claimed: &Versioned<Execution>, departure: &Departure) -> Result<()> {
    let obstacle = departure.obstacle.as_deref();
    let left = update_known(services, claimed, |execution, now| {
        require_attempt(execution, claimed)?;
        if departure.is_unanswered {
            super::reach::note_failure(execution, now);
        }
        release(execution, if obstacle.is_some() { now.saturating_add(RETRY_DELAY) } else { now });
        // Even an empty record tells the next runner that it isn't the first.
        let work = execution.remote_work.get_or_insert_default();
        work.obstacle = obstacle.map(str::to_owned).or(work.obstacle.take());
        Ok(())
    });
    let left = left.await?;
    // An attempt with an obstacle is enqueued by recovery, once it is due.
    if obstacle.is_none() && left.awaits_adoption() {
        services.enqueue_execution(Queue::Run, left).await;
    }
    Ok(())
}

/// Withdraws a cancellation by a workflow's timeout, if the scripts turn out to have ended by themselves. The timeout
/// may have passed while no node was following them. A success must not cause a rollback in that case.
pub(super) fn withdraw_timeout(execution: &mut Execution, outcome: Status) {
    if execution.adoptable
        && execution.status == Status::Canceling
        && execution.cancel_mode == CancelMode::Timeout
        && matches!(outcome, Status::Succeeded | Status::Failed | Status::Timeout)
    {
        execution.status = Status::Running;
        execution.cancel_mode = CancelMode::default();
        execution.context.cancelled_by.take();
    }
}

fn release(execution: &mut Execution, due: Timestamp) {
    if let Some(claim) = &mut execution.claim {
        claim.session = 0;
    }
    execution.check_at = Some(due);
}

/// Makes a runner the holder of an attempt that has none. Fails with [`DomainError::Superseded`] if another was first.
pub(super) async fn adopt(
    services: &Services,
    known: &Versioned<Execution>,
    claim: Claim,
    runner_info: RunnerInfo,
) -> Result<StoredExecution> {
    update_known(services, known, |execution, now| {
        if !execution.awaits_adoption() {
            return Err(DomainError::Superseded(format!("{} has a runner, or has ended", execution.id)));
        }
        execution.claim = Some(claim.clone());
        execution.runner_info = Some(runner_info.clone());
        execution.check_at = None;
        // The scripts may have ended in time, no matter how long the attempt had no runner.
        if let Some(work) = execution.remote_work.as_mut().filter(|work| work.obstacle.is_none()) {
            work.follow_until = work.follow_until.max(Some(now.saturating_add(STOP_TIMEOUT)));
        }
        Ok(())
    })
    .await
}
