//! The failure of an execution, in brief. The status `canceled` may hide one: a policy has canceled a task, or a workflow
//! had failed before, or its cleanup has. Each workflow passes that on to the one above it.

use model::execution::HiddenFailure;
use model::{Execution, ResultValue, Status};
use serde_json::{Value, json};

use super::{fault, view};
use crate::executions::update;
use crate::{DomainError, Result, Services};

pub const MAX_CAUSE_CHARS: usize = 500;
const CLEANUP_SECTIONS: [&str; 2] = ["on_failure", "finally"];

#[derive(Debug)]
pub struct Failure {
    /// One line, with secrets masked.
    pub cause: String,
    /// Empty unless a task has failed.
    pub task: String,
    /// Set if nothing failed, and the execution was only canceled.
    pub is_cancellation: bool,
}

impl Failure {
    /// Reads the failure of an execution that has completed without success.
    pub async fn read(services: &Services, execution: &Execution) -> Result<Self> {
        if let Some(stored) = &execution.failure {
            // A value may have become secret since.
            let masker = view::mask_of(services, execution, false).await?.masker;
            return Ok(Self {
                cause: masker.mask_text(&stored.cause),
                task: stored.tasks.first().cloned().unwrap_or_default(),
                is_cancellation: false,
            });
        }
        Ok(Self::from_result(
            execution,
            execution.status,
            &super::abridged::abridge(view::shown_result(services, execution, false).await?),
        ))
    }

    pub(super) fn from_result(execution: &Execution, status: Status, result: &Value) -> Self {
        let (mixed, errors): (Vec<&Value>, Vec<&Value>) = fault::lasting_errors(result)
            .filter(|_| execution.action_is_workflow)
            .partition(|error| error["data"][MIXED_SETTINGS].is_string());
        let mixed = mixed.first().and_then(|error| error["message"].as_str()).map(str::to_owned);
        // The error of a policy may be left from before a re-run.
        let is_cancellation =
            status == Status::Canceled && errors.iter().all(|error| error["data"]["policy"].is_string());
        if let Some(hidden) = execution.hidden_failure.as_deref().filter(|_| is_cancellation) {
            let cause = with_notes(&hidden.cause, mixed.filter(|note| *note != hidden.cause).as_slice());
            return Self { cause, task: hidden.task.clone(), is_cancellation: false };
        }
        let cause = fault::line(result).unwrap_or_else(|| format!("Ended with the status {status}"));
        let mut later = Vec::from_iter(CLEANUP_SECTIONS.into_iter().filter_map(|section| {
            let error = later_error(errors.iter().copied(), section)
                .or_else(|| later_error(errors.iter().flat_map(|error| one_level_down(error)), section))?;
            Some(format!("{section}: {}", fault::line(&json!({"errors": [error]}))?))
        }));
        let is_cancellation = is_cancellation && mixed.is_none();
        later.extend(mixed.filter(|note| *note != cause));
        let task = errors.first().and_then(|error| error["task_id"].as_str()).unwrap_or_default().to_owned();
        Self { cause: with_notes(&cause, &later), task, is_cancellation }
    }
}

/// Returns the first error in one section of a cleanup. Returns `None` if that is also the workflow's first error,
/// which is already reported as the cause.
fn later_error<'a>(errors: impl Iterator<Item = &'a Value>, section: &str) -> Option<&'a Value> {
    let (position, error) = errors.enumerate().find(|(_, error)| error["cleanup"] == section)?;
    (position > 0).then_some(error)
}

/// Returns the errors of the nested list or child workflow whose failure an error reports, or else that error.
fn one_level_down(error: &Value) -> Vec<&Value> {
    let inner = Vec::from_iter(fault::lasting_errors(&error["result"]));
    if inner.is_empty() { vec![error] } else { inner }
}

/// Appends notes to a cause. All parts get the same share of the maximum length.
fn with_notes(cause: &str, notes: &[String]) -> String {
    let width = if notes.is_empty() { MAX_CAUSE_CHARS } else { MAX_CAUSE_CHARS / (notes.len() + 1) - " ()".len() };
    notes.iter().fold(format!("{cause:.width$}"), |cause, note| format!("{cause} ({note:.width$})"))
}

/// Records the failure that a canceled task hides in its workflow's execution. Must precede the workflow's
/// notice of the task's end. May be repeated.
pub async fn pass_to_workflow(services: &Services, task: &Execution) -> Result<()> {
    let Some(workflow) = task.parent.filter(|_| task.status == Status::Canceled) else { return Ok(()) };
    let policy = canceling_policy(task);
    if policy.is_none() && !task.action_is_workflow {
        return Ok(());
    }
    let Failure { cause, is_cancellation, .. } = Failure::read(services, task).await?;
    if policy.is_none() && is_cancellation {
        return Ok(());
    }
    let name = task.context.task().and_then(|link| link.task_name.as_deref()).or(task.context.chain_task_name());
    // A policy that stops a cleanup isn't the reason for the workflow's cancellation.
    let policy = policy.filter(|_| !task.is_cleanup_task());
    let hidden = HiddenFailure { task: name.unwrap_or_default().to_owned(), cause, policy: policy.map(str::to_owned) };
    let recorded = update(services, workflow, |workflow, _| {
        // A policy takes precedence, because it also makes the workflows above run `on_failure`.
        let is_new = !workflow.status.is_completed()
            && workflow.hidden_failure.as_ref().is_none_or(|known| known.policy.is_none() && policy.is_some());
        if is_new {
            workflow.hidden_failure = Some(Box::new(hidden.clone()));
        }
        Ok(is_new)
    })
    .await;
    match recorded {
        Ok(_) | Err(DomainError::NotFound(_)) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Returns the policy that has canceled an execution, or one below it.
fn canceling_policy(canceled: &Execution) -> Option<&str> {
    match &canceled.result {
        Some(ResultValue::Inline(result)) if canceled.attempt == 0 => result["policy"].as_str(),
        _ => canceled.hidden_failure.as_ref()?.policy.as_deref(),
    }
}

/// Member of an error's `data` that names the pack.
pub(crate) const MIXED_SETTINGS: &str = "mixed_settings";
