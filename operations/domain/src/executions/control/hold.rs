//! Holds: a task doesn't start while a user has paused a workflow above it.
//!
//! Every claim looks at these workflows, so a pause takes effect before the workflow engine has passed it on. A held task
//! is `delayed`, and leaves its permits to others. Once it is released, it is scheduled anew.

use std::time::Duration;

use bus::Queue;
use model::{Execution, Id, Resource, Status, Timestamp, Versioned};
use store::Query;

use super::cancel::{cancel_workflows_between, mark_canceled};
use crate::executions::record::ancestors::{Ancestor, ancestors, controlling_ancestors};
use crate::executions::record::rule_key::canceling_rule;
use crate::executions::record::update::{advance, update};
use crate::executions::{Change, Control, StoredExecution, control};
use crate::{DomainError, Result, Services};

/// Recovery checks a held task after this time, in case its release was lost. Each check is a write.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// Depth up to which a claim reads the workflows above its task without asking first whether any of them holds tasks.
const MAX_WALKED_DEPTH: usize = 1;

/// Returns the outermost workflow that a user has paused, of `workflow` and those above it.
async fn find_pause(services: &Services, workflow: Option<Id>) -> Result<Option<Ancestor>> {
    Ok(ancestors(services, workflow).await?.into_iter().rfind(Ancestor::is_paused_by_user))
}

/// Returns the outermost workflow whose pause holds a task.
pub(crate) async fn find_holder(services: &Services, task: &Execution) -> Result<Option<Ancestor>> {
    Ok(controlling_ancestors(services, task).await?.into_iter().rfind(Ancestor::is_paused_by_user))
}

/// Returns `true` if no task of a workflow can start, because a user has paused it or a workflow above it.
pub async fn holds_tasks(services: &Services, workflow: Id) -> Result<bool> {
    Ok(find_pause(services, Some(workflow)).await?.is_some())
}

/// Returns `true` for a task that no runner has claimed.
pub fn can_be_held(execution: &Execution) -> bool {
    execution.workflow_execution.is_some() && execution.status.is_unclaimed()
}

/// Fails with [`DomainError::Superseded`] if a workflow above an execution was paused or has stopped. The execution
/// is then held or canceled.
pub(crate) async fn require_active_workflows(services: &Services, execution: &Versioned<Execution>) -> Result<()> {
    // A crash may have come between a rule's decision and the cancellation.
    if let Some(link) = execution.key_link()
        && let Some(rule) = canceling_rule(services, link).await?
    {
        Box::pin(control(services, Control::by_system(&rule, link.execution, Change::Cancel))).await?;
    }
    if !can_be_held(execution) {
        return Ok(());
    }
    if execution.depth > MAX_WALKED_DEPTH && !execution.was_delayed() {
        let holding = Query::eq("held_trace", execution.trace_id());
        if services.store.count_up_to(Execution::COLLECTION, &holding, 1).await? == 0 {
            return Ok(());
        }
    }
    let above = controlling_ancestors(services, execution).await?;
    if above.iter().any(Ancestor::is_stopped) {
        Box::pin(cancel(services, execution)).await?;
        return Err(DomainError::Superseded(format!("the workflow of {} has stopped", execution.id)));
    }
    if !execution.is_held && !above.iter().any(Ancestor::is_paused_by_user) {
        return Ok(());
    }
    let task = Box::pin(review(services, execution)).await?;
    if !task.is_held {
        // The pause has ended meanwhile.
        return Ok(());
    }
    if can_be_held(&task) {
        services.notify_parent_workflow(&task).await?;
    }
    Err(DomainError::Superseded(format!("the workflow of {} was paused", task.id)))
}

/// Holds or releases a task that hasn't started, as the workflows above it require. May be repeated.
pub async fn review(services: &Services, task: &Execution) -> Result<StoredExecution> {
    if find_holder(services, task).await?.is_some() {
        let held = update(services, task.id, mark_held).await?;
        if !can_be_held(&held) {
            return Ok(held);
        }
        services.releases.release(held.id, held.waits_for.clone());
        // A request to resume or cancel may have passed over the task before it was held.
        if let Some(paused) = find_holder(services, task).await? {
            if paused.is_stopped() {
                cancel(services, &held).await?;
            }
            return Ok(held);
        }
    }
    release(services, task.id).await
}

/// Cancels a task, unless it has changed: it may be running by now, and then it may finish.
async fn cancel(services: &Services, task: &Versioned<Execution>) -> Result<()> {
    Box::pin(cancel_workflows_between(services, task)).await?;
    let user = task.user().unwrap_or(&services.settings.system_user);
    mark_canceled(services, task.id, Some(task.rev), user).await.map(drop)
}

fn mark_held(task: &mut Execution, now: Timestamp) -> Result<bool> {
    if !can_be_held(task) {
        return Ok(false);
    }
    if task.status != Status::Delayed {
        advance(task, Status::Delayed, now)?;
    }
    task.is_held = true;
    task.give_up_permits();
    task.check_at = check_time(task, now.saturating_add(CHECK_INTERVAL));
    Ok(true)
}

/// Returns when recovery checks a task. If that waits for approvals, recovery watches these instead.
fn check_time(task: &Execution, not_before: Timestamp) -> Option<Timestamp> {
    task.awaited_approvals.is_empty().then(|| task.ready_at().max(not_before))
}

async fn release(services: &Services, id: Id) -> Result<StoredExecution> {
    let mut was_held = false;
    let released = update(services, id, |task, now| {
        was_held = can_be_held(task) && std::mem::take(&mut task.is_held);
        if was_held {
            task.check_at = check_time(task, now);
        }
        Ok(was_held)
    })
    .await?;
    if was_held {
        services.enqueue_execution(Queue::Schedule, released.clone()).await;
    }
    Ok(released)
}
