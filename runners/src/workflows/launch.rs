//! Describes the engine's request for a task to admission.

use content::registration::former_actions::{self, TaskAction};
use domain::access::acting;
use domain::executions::admit::{self, approved_revision};
use domain::executions::basis::purpose::is_in_cleanup;
use domain::executions::{AdmittedExecution, Task};
use domain::{DomainError, Result, Services};
use model::{Action, Execution, Id, Json, Object};
use serde_json::Value;
use workflow::engine::{ChildExecutionRequest, LaunchOutcome};

use super::task_context::task_context;

/// Returns the execution of a task, or the refusal that fails the task. The outer error may pass.
pub(super) async fn admit_task(
    services: &Services,
    parent: &Execution,
    workflow: Id,
    order: &ChildExecutionRequest,
) -> Result<Result<AdmittedExecution, LaunchOutcome>> {
    let parameters = match parameters(&order.input) {
        Ok(parameters) => parameters,
        Err(reason) => return Ok(Err(LaunchOutcome::Refused(reason))),
    };
    let parent = &*acting::current(services, parent).await?;
    let nested = order.again.as_ref().and_then(|link| link.get("input")).and_then(Value::as_object);
    let (notify, notifies) = notification(parent, order);
    let mut approved = None;
    if !parent.consents().is_empty() && (order.cleanup.is_some() || is_in_cleanup(services, parent).await?) {
        let pack = order.action.split('.').next().unwrap_or_default();
        approved = Box::pin(approved_revision(services, parent, pack)).await?;
    }
    let is_derived = order.step.as_ref().is_some_and(|step| step.action.is_some());
    let derived = is_derived.then(|| format!("{}{}{}", parent.registered_action(), Action::STEP_SEPARATOR, order.task));
    let action = match is_derived {
        true => TaskAction::of_workflow(parent),
        false => former_actions::resolve(services, parent, &order.action, approved).await?,
    };
    if action.is_removed && order.cleanup.is_none() && !is_in_cleanup(services, parent).await? {
        return Ok(Err(LaunchOutcome::Refused(format!("The pack of action \"{}\" was removed.", order.action))));
    }
    let is_former = is_derived || action.former.is_some();
    let mut task = Task {
        parent,
        id: order.id,
        name: &order.task,
        action: derived.as_ref().unwrap_or(&order.action),
        parameters,
        is_rendered: order.chain.is_some(),
        untrusted: order.untrusted.clone(),
        marks: order.marks.clone(),
        fragments: order.fragments.clone(),
        empty_literals: order.empty_literals.clone(),
        context: task_context(parent, workflow, order),
        delay: order.delay,
        pool: order.pool.as_deref(),
        notify,
        notifies,
        workflow_execution: Some(workflow),
        task_execution: Some(order.task_execution),
        task_input: nested.cloned().unwrap_or_default(),
        pinned: Some(action.pinned),
        former_action: action.former,
        settings: order.settings,
    };
    let admitted = async {
        if let Some(step) = &order.step {
            Box::pin(super::steps::complete(services, &mut task, step)).await?;
        }
        admit::admit(services, task.into()).await
    };
    match admitted.await {
        Ok(admitted) => Ok(Ok(admitted)),
        Err(DomainError::Forbidden(denial)) => Ok(Err(LaunchOutcome::Refused(denial.to_string()))),
        Err(error @ (DomainError::Invalid(_) | DomainError::InvalidField { .. } | DomainError::NotFound(_))) => {
            let text = error.to_string();
            let is_known = is_former || services.catalog.action(&order.action).await?.is_some();
            Ok(Err(if is_known { LaunchOutcome::Refused(text) } else { LaunchOutcome::Unknown(text) }))
        }
        Err(error) => Err(error),
    }
}

/// Parses the input of a task, unless it is too large for an execution.
fn parameters(input: &Json) -> Result<Object, String> {
    let parse_large = || {
        let (size, limit) = (input.to_text().len(), store::limits::MAX_DOCUMENT_BYTES);
        if size > limit {
            return Err(format!(
                "The execution can't be stored: its parameters have {size} bytes, over the fixed limit of {limit}. \
                 Pass less data at once, or pass it as a file."
            ));
        }
        let limit = budget::limits().node_memory;
        if input.parsed_footprint() > limit {
            return Err(format!(
                "The input of the task needs more than {} MiB of memory (limits.node_memory).",
                limit >> 20
            ));
        }
        Ok(input.to_value())
    };
    let input = if input.is_large() { budget::uninterruptible(parse_large)? } else { input.to_value() };
    match input {
        Value::Object(input) => Ok(input),
        Value::Null => Ok(Object::new()),
        _ => Err("The input of the task is not a mapping.".to_owned()),
    }
}

/// Returns the notifications of a task's execution, and whether the action's own notifications apply. In Orquesta both
/// hold for the tasks listed in the parameter `notify`, otherwise for all tasks not listed in `skip_notify`.
fn notification(parent: &Execution, order: &ChildExecutionRequest) -> (Option<Value>, bool) {
    if let Some(link) = &order.chain {
        return (link.notify.clone(), !link.silent);
    }
    if order.mistral.is_some() {
        let notifies = !model::texts(parent.parameters.member("skip_notify").as_deref()).contains(&order.task);
        return (parent.notify.clone().filter(|_| notifies), notifies);
    }
    let listed = parent.parameters.member("notify");
    let listed = listed.as_deref().and_then(Value::as_array);
    let notifies = listed.is_some_and(|tasks| tasks.iter().any(|task| *task == order.task));
    (parent.notify.clone().filter(|_| notifies), notifies)
}
