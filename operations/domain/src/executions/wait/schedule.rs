//! Scheduling: what a requested execution needs before a runner may start it.

use std::sync::Arc;

use bus::Queue;
use model::execution::Blocker;
use model::{Execution, Status, Timestamp, Versioned};

use super::permits::{Limit, limits_for, withheld_hosts};
use crate::executions::StoredExecution;
use crate::executions::record::update::{advance, update_known};
use crate::{Result, Services};

#[derive(Debug)]
pub enum NextStep {
    /// Nothing: it runs, or is completed.
    Nothing,
    /// A runner may start it now.
    Run,
    /// It may not start before this time.
    Delay(Timestamp),
    /// Its parameters have yet to be found among their choices.
    ReviewChoices,
    /// It was held for a pause, which may be over.
    ReviewHold,
    /// It is a [wait](super::waits) that begins or ends.
    ReviewWait,
    /// It waits for its [window](super::window), which opens at this time.
    AwaitWindow(Timestamp),
    /// Its window has closed or changed.
    ReviewWindow,
    /// It needs a permit of each of these policies. There are none if it waited for policies that are gone.
    AcquirePermits(Vec<Limit>),
}

/// Decides about an execution that may have been requested, delayed or admitted before.
pub async fn next_step(services: &Services, execution: &Execution) -> Result<NextStep> {
    if !execution.status.is_unclaimed() {
        return Ok(NextStep::Nothing);
    }
    let now = services.now();
    let blocker = execution.blocker(now);
    if blocker.is_none()
        && let Some(time) = withheld_hosts::next_poll(services, execution).await?
    {
        return Ok(NextStep::Delay(time));
    }
    let start = match blocker {
        Some(Blocker::Choices) => return Ok(NextStep::ReviewChoices),
        // The end of its approvals enqueues it again.
        Some(Blocker::Approval) => return Ok(NextStep::Nothing),
        Some(Blocker::Pause) => return Ok(NextStep::ReviewHold),
        Some(Blocker::Wait(wait)) => {
            let end = execution.earliest_start();
            return Ok(if wait.has_begun && end > now { NextStep::Delay(end) } else { NextStep::ReviewWait });
        }
        Some(Blocker::Secret(wait)) => return Ok(NextStep::Delay(wait.retry_at)),
        Some(Blocker::StartTime(start)) => Some(start),
        // The commit that stored its permits also let it run.
        None if !execution.permits.is_empty() => return Ok(NextStep::Run),
        // The current policies decide about these.
        Some(Blocker::Window(_) | Blocker::Permits) | None => None,
    };
    if let Some(step) = super::window::next_step(services, execution).await?.or(start.map(NextStep::Delay)) {
        return Ok(step);
    }
    let limits = limits_for(services, execution).await?;
    let is_free = limits.is_empty() && execution.waits_for.is_empty();
    Ok(if is_free { NextStep::Run } else { NextStep::AcquirePermits(limits) })
}

/// Delays a requested execution until `until` (status `delayed`). The scheduler or recovery releases it.
pub async fn delay(services: &Services, execution: &Versioned<Execution>, until: Timestamp) -> Result<StoredExecution> {
    update_known(services, execution, |execution, now| {
        if execution.status != Status::Delayed {
            advance(execution, Status::Delayed, now)?;
        }
        execution.check_at = Some(until);
        Ok(())
    })
    .await
}

/// Enqueues an execution for the runners. Writes nothing: the claim of a runner changes the status.
pub async fn enqueue_for_run(services: &Services, mut execution: StoredExecution) {
    Arc::make_mut(&mut execution).doc.released_at = Some(services.now());
    services.enqueue_execution(Queue::Run, execution).await;
}
