//! Pausing and resuming workflows. The execution's status records the request, and the workflow engine carries it out.

use std::sync::Arc;

use bus::Event;
use model::execution::PauseOrigin;
use model::{Execution, Id, Resource, Status, Timestamp, WorkflowLanguage};
use store::{Condition, Query, StoreExt};

use super::cancel::request_workflow_cancel;
use super::{Change, Control, hold, restore_pause};
use crate::executions::StoredExecution;
use crate::executions::record::kinds;
use crate::executions::record::results::StoredResult;
use crate::executions::record::update::change_stored;
use crate::{DomainError, Result, Services};

/// Stores a requested status, and tells the execution's runner or workflow.
pub(super) async fn set_status(
    services: &Services,
    request: &Control<'_>,
    execution: &Execution,
    to: Status,
    result: Option<&StoredResult>,
) -> Result<StoredExecution> {
    if matches!(to, Status::Resuming | Status::Running) {
        require_resumable(services, execution).await?;
    }
    let changed =
        change_stored(services, execution.id, None, request.expected, |execution, now| match request.change {
            Change::Resume if execution.status == Status::Resuming => Ok(false),
            _ => apply_requested_status(execution, to, result, request.user, now),
        })
        .await?;
    if changed.status.is_completed() {
        // Tells the runner to stop, as the outcome is decided.
        services.bus.publish(Arc::new(Event::Cancel { execution: changed.id }));
    }
    request_workflow_cancel(services, &changed).await;
    if restore_pause::awaits_decision(execution) && execution.status != Status::Paused && changed.pause.is_none() {
        Box::pin(restore_pause::release_tasks(services, changed.id)).await?;
    }
    Ok(changed)
}

/// Fails if the pause of a workflow above this one holds it, or if it is paused only because it waits for an inquiry.
async fn require_resumable(services: &Services, workflow: &Execution) -> Result<()> {
    if let Some(above) = hold::find_holder(services, workflow).await? {
        return Err(DomainError::Invalid(format!(
            "The execution belongs to workflow {}, which was paused. Resume that workflow instead.",
            above.id
        )));
    }
    if workflow.pause.is_some() {
        return Ok(());
    }
    let Some(inquiry) = find_awaited(services, workflow).await? else { return Ok(()) };
    Err(DomainError::Invalid(format!(
        "The workflow stays paused because it is waiting for inquiry {inquiry}. Respond to the inquiry, or cancel the \
         workflow."
    )))
}

/// Applies a status and a result that a client has requested. Returns `false` if there is nothing to do.
fn apply_requested_status(
    execution: &mut Execution,
    to: Status,
    result: Option<&StoredResult>,
    user: &str,
    now: Timestamp,
) -> Result<bool> {
    if execution.runner_type == kinds::APPROVAL && to != Status::Canceled {
        return Err(rejected("An approval can only be approved, rejected or canceled."));
    }
    let from = execution.status;
    let is_changed = match to {
        Status::Paused if awaits_pause(execution) => mark_status(execution, to, now)?,
        Status::Pausing | Status::Paused => return mark_pausing(execution, user, now),
        Status::Resuming => mark_resuming(execution, user, now)?,
        Status::Running if execution.pause.is_some() => mark_resuming(execution, user, now)?,
        _ if from == to => result.is_some(),
        _ if !to.is_completed()
            && (!execution.awaited_approvals.is_empty() || execution.awaited_window(now).is_some()) =>
        {
            return Err(rejected("It waits for an approval or a window, and can only be canceled."));
        }
        _ => mark_status(execution, to, now)?,
    };
    if is_changed && let Some(result) = result {
        result.assign_to(execution);
    }
    Ok(is_changed)
}

/// Returns `true` if a request for the status `paused` would complete a pause, not ask for one.
pub fn awaits_pause(execution: &Execution) -> bool {
    execution.status == Status::Pausing && (execution.pause == Some(PauseOrigin::User) || !execution.action_is_workflow)
}

/// Makes a workflow `pausing`, even one that is paused for another reason. Returns `false` if a user has paused it already.
fn mark_pausing(execution: &mut Execution, user: &str, now: Timestamp) -> Result<bool> {
    let (live, runner) = (execution.liveaction_id, &execution.runner_type);
    match execution.status {
        Status::Pausing | Status::Paused if execution.pause == Some(PauseOrigin::User) => Ok(false),
        _ if WorkflowLanguage::from_current_runner_type(runner).is_none() => Err(rejected(&format!(
            "Unable to pause liveaction \"{live}\" because it is not supported by the \"{runner}\" runner."
        ))),
        Status::Delayed if !execution.awaited_approvals.is_empty() && execution.continued().is_some() => Err(rejected(
            "This re-run waits for approval, and can't be paused before it starts. Cancel it, and request it again later.",
        )),
        from @ (Status::Running | Status::Pausing | Status::Paused) => {
            execution.pause = Some(PauseOrigin::User);
            execution.context.paused_by.set(user);
            Ok(from == Status::Pausing || mark_status(execution, Status::Pausing, now)?)
        }
        _ => Err(rejected(&format!("Unable to pause liveaction \"{live}\" because it is not in a running state."))),
    }
}

/// Makes a paused workflow `resuming`. Returns `false` if it is already running.
fn mark_resuming(execution: &mut Execution, user: &str, now: Timestamp) -> Result<bool> {
    let live = execution.liveaction_id;
    match execution.status {
        // A held cleanup may keep such a workflow from ever becoming `paused`.
        Status::Pausing if restore_pause::awaits_decision(execution) => {
            mark_status(execution, Status::Paused, now)?;
            mark_resuming(execution, user, now)
        }
        Status::Canceling if restore_pause::awaits_decision(execution) => {
            execution.pause = None;
            execution.context.resumed_by.set(user);
            Ok(true)
        }
        Status::Running => Ok(false),
        Status::Paused => {
            execution.pause = None;
            execution.context.resumed_by.set(user);
            mark_status(execution, Status::Resuming, now)
        }
        from => Err(rejected(&format!(
            "Unable to resume liveaction \"{live}\" because it is in \"{from}\" state and not in \"paused\" state."
        ))),
    }
}

/// Sets a status that a client has requested, and returns `true`. Fails if the transition isn't allowed.
fn mark_status(execution: &mut Execution, to: Status, now: Timestamp) -> Result<bool> {
    execution.transition_to(to, now).map_err(|error| rejected(&format!("{error}.")))?;
    Ok(true)
}

fn rejected(reason: &str) -> DomainError {
    DomainError::Invalid(format!("Failed updating execution. {reason}"))
}

/// Maximum number of workflows on each level that are searched for an inquiry.
const MAX_SEARCHED_WORKFLOWS: u64 = 100;

/// Returns an inquiry for which a paused workflow waits: one of its tasks, or a task of a paused workflow below it.
pub async fn find_awaited(services: &Services, workflow: &Execution) -> Result<Option<Id>> {
    if workflow.status != Status::Paused {
        return Ok(None);
    }
    let mut level = vec![workflow.id.into()];
    for _ in 0..services.settings.max_workflow_depth {
        let children = |status: Status| {
            Query::filter(Condition::In("parent", level.clone())).and(Condition::Eq("status", status.into()))
        };
        let (pending, paused) = (children(Status::Pending), children(Status::Paused).limit(MAX_SEARCHED_WORKFLOWS));
        if let Some(inquiry) = services.store.find_first::<Execution>(&pending).await? {
            return Ok(Some(inquiry.id));
        }
        level = services.store.ids(Execution::COLLECTION, &paused).await?.into_iter().map(Into::into).collect();
        if level.is_empty() {
            break;
        }
    }
    Ok(None)
}
