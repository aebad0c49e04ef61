//! The messages that tell a workflow of its tasks.

use budget::Budget;
use domain::executions::admit::untrusted::has_untrusted_result;
use domain::executions::record::{marks, secret_results, unfinished};
use domain::executions::run::remote_work;
use domain::executions::show::{failure, view};
use domain::{Feature, Result, Services};
use model::execution::{CancelMode, HiddenFailure, PauseOrigin};
use model::origin::Marks;
use model::{Execution, Id, Resource as _, Status, Timestamp};
use serde_json::Value;
use store::{Condition, Query, StoreExt};
use workflow::engine::{NestedWorkflow, message};
use workflow_state::{Message, WorkflowState};

use super::control::is_halted_by_policy;
use super::{domain_error, obstacle, workflow_of};

/// Maximum number of nested workflows whose results a timer waits for.
const MAX_NESTED: usize = 1_000;
const PAGE_SIZE: u64 = 50;

/// Returns the messages that tell a workflow of the status of its child execution, in order.
pub(super) async fn of_task(services: &Services, task: &Execution) -> Result<Vec<Message>> {
    let now = services.now();
    let mut origin = Vec::new();
    if task.status.is_completed() && has_untrusted_result(services, task).await? {
        origin.push(message::untrusted_result(task.id, task.attempt, now));
    }
    let marks = if task.status.is_completed() { marks::of_result(task) } else { Marks::default() };
    if !marks.is_empty() {
        origin.push(message::result_marks(task.id, task.attempt, marks, now));
    }
    let mut notices =
        if services.supports(Feature::COMBINED_NOTICES) { Vec::new() } else { std::mem::take(&mut origin) };
    if task.remote_work.is_some() {
        Box::pin(remote_work::pass_to_workflow(services, task)).await?;
        // The result of a workflow that has succeeded doesn't name them.
        if task.action_is_workflow && task.status.is_completed() {
            let hosts = Box::pin(view::shown_hosts(services, task)).await?;
            notices.extend(message::unconfirmed_hosts(task.id, &hosts, now));
        }
    }
    if task.status == Status::Canceled {
        Box::pin(failure::pass_to_workflow(services, task)).await?;
        notices.extend(Box::pin(cancellation_of_list(services, task)).await?);
        // The status of a task that hasn't started names the policy itself.
        if let Some(HiddenFailure { policy: Some(policy), .. }) = task.hidden_failure.as_deref() {
            let reason = format!("Canceled by policy {policy}, in a nested workflow.");
            notices.push(message::canceled_by_policy(task.id, policy.clone(), reason, now));
        }
    }
    let status = status_message(services, task, obstacle::find(services, task).await?, now);
    notices.extend(message::with_notes(origin, status));
    Ok(notices)
}

/// Returns a message that cancels a canceled step's nested list, if a timeout or a policy has caused the cancellation.
///
/// Without it, the list might learn of the canceled step before it learns the cause, and would skip `on_failure`.
async fn cancellation_of_list(services: &Services, step: &Execution) -> Result<Option<Message>> {
    let Some(parent) = step.parent else { return Ok(None) };
    let list = services.store.read::<Execution>(parent).await?;
    let Some(list) = list.filter(|list| list.registered_action() != list.action) else { return Ok(None) };
    if list.cancel_mode == CancelMode::Timeout && step.attempt == 0 {
        return Ok(Some(message::timeout_cancel(step.id, services.now())));
    }
    let is_halted = !step.is_cleanup_task() && is_halted_by_policy(services, &list).await?;
    Ok(is_halted.then(|| message::policy_cancel(step.id, services.now())))
}

/// Returns the message that tells a workflow of the status of its child execution.
pub(super) fn status_message(
    services: &Services,
    execution: &Execution,
    obstacle: Option<message::Obstacle>,
    at: Timestamp,
) -> Message {
    let result = match &execution.result {
        // Messages aren't encrypted, so the engine reads such a result from the store too.
        Some(_) if secret_results::has_withheld_parts(services, execution) => None,
        Some(model::ResultValue::Inline(result)) => Some(result),
        // The engine reads large results from the store itself.
        Some(model::ResultValue::Blob { .. }) => None,
        None => Some(&Value::Null),
    };
    let has_waited = execution.log.iter().any(|entry| matches!(entry.status, Status::Pending | Status::Paused));
    message::status_after(has_waited, obstacle, execution.id, execution.attempt, execution.status.into(), result, at)
}

/// Stores the notices of the completed tasks whose follow-up is still to come.
pub(super) async fn deliver_pending(services: &Services, state: &dyn WorkflowState, workflow: Id) -> Result<()> {
    let pending = Query::eq("postrun", 1).and(Condition::Eq("workflow_execution", workflow.into()));
    for id in services.store.ids(Execution::COLLECTION, &pending).await? {
        let deliver = async {
            let Some(task) = services.store.read::<Execution>(id).await? else { return Ok(()) };
            for notice in of_task(services, &task).await? {
                state.deliver(workflow, &notice).await.map_err(domain_error)?;
            }
            Result::<()>::Ok(())
        };
        Budget::unit(deliver).await?;
    }
    Ok(())
}

/// Returns the workflows below one that have begun, and whose executions haven't completed. Each follows its parent.
pub(super) async fn nested_workflows(services: &Services, workflow: Id) -> Result<Vec<NestedWorkflow>> {
    let (mut found, mut unvisited) = (Vec::new(), vec![(workflow, false)]);
    while let Some((parent, is_cleanup)) = unvisited.pop() {
        let (query, mut after) =
            (unfinished::workflows().and(Condition::Eq("workflow_execution", parent.into())), None);
        while found.len() < MAX_NESTED
            && let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await?
        {
            for task in page.iter().filter(|task| task.attempt > 0) {
                let (id, is_cleanup) =
                    (workflow_of(task), is_cleanup || (parent == workflow && task.is_cleanup_task()));
                let is_paused = task.pause == Some(PauseOrigin::User) && task.status != Status::Canceling;
                found.push(NestedWorkflow { id, holds_cleanup: is_cleanup && is_paused });
                unvisited.push((id, is_cleanup));
            }
        }
    }
    Ok(found)
}

/// Returns `true` if a cleanup task of a workflow, or a task below one, can't start without an approval, or is held.
pub(super) async fn cleanup_awaits_approval(services: &Services, workflow: Id) -> Result<bool> {
    let (mut unvisited, before) = (vec![workflow], Budget::mark());
    for _ in 0..MAX_NESTED {
        let Some(parent) = unvisited.pop() else { break };
        let below = Condition::Eq("workflow_execution", parent.into());
        let (query, mut after) = (unfinished::with_status(unfinished::statuses()).and(below).limit(PAGE_SIZE), None);
        while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            for task in page {
                // A cleanup never runs beside a main task.
                if parent == workflow && !task.is_cleanup_task() {
                    return Ok(false);
                }
                if !task.awaited_approvals.is_empty() || task.is_held {
                    return Ok(true);
                }
                unvisited.extend((task.action_is_workflow && task.attempt > 0).then(|| workflow_of(&task)));
            }
            before.refund();
        }
    }
    Ok(false)
}
