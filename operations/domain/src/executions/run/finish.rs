//! Storing the outcome of an attempt.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::execution::CancelMode;
use model::execution::failure::FailureSummary;
use model::execution::remote_work::{HOSTS_FIELD, hosts_in};
use model::{Execution, Json, Object, OutputChunk, ResultValue, Status, Versioned, WorkflowLanguage};
use serde_json::{Value, json};
use store::StoreExt;

use super::remote_work;
use crate::executions::StoredExecution;
use crate::executions::record::large;
use crate::executions::record::results::{StoredResult, store_result};
use crate::executions::record::secret_results::{self, Withheld};
use crate::executions::record::secrets::{ExecutionSecrets, add_texts, protect, store_texts};
use crate::executions::record::update::{advance, require_attempt, update_with_output};
use crate::executions::report::completion_triggers::reports_failure;
use crate::executions::report::follow_up::needs_post_run;
use crate::executions::show::summary;
use crate::secrets::masking::SecretTexts;
use crate::{DomainError, Result, Services};

#[derive(Debug, Clone)]
pub struct Outcome {
    /// A completed status.
    pub status: Status,
    pub result: Json,
    /// Merged into the execution's context.
    pub context: Object,
}

/// Stores the outcome of the attempt that `claimed` holds: a large result as a blob, then result and status in one
/// compare-and-set. Unsaved output has to be stored before.
///
/// A `canceling` execution ends as `canceled`, whatever the outcome is. The exception is a durable script that had
/// already ended when a timeout canceled it. The result of an older attempt or for a completed execution is rejected as
/// `Superseded`.
pub async fn finish(services: &Services, claimed: &Versioned<Execution>, outcome: Outcome) -> Result<StoredExecution> {
    finish_masking(services, claimed, outcome, &SecretTexts::default()).await
}

/// Like [`finish`], but if the result contains some of `secrets`, they are masked from then on, like its own.
pub async fn finish_masking(
    services: &Services,
    claimed: &Versioned<Execution>,
    outcome: Outcome,
    secrets: &SecretTexts,
) -> Result<StoredExecution> {
    finish_with_output(services, claimed, outcome, secrets, &[]).await
}

/// Like [`finish_masking`]. The commit of the result also stores the last chunks of the output.
pub async fn finish_with_output(
    services: &Services,
    claimed: &Versioned<Execution>,
    outcome: Outcome,
    secrets: &SecretTexts,
    last_output: &[OutputChunk],
) -> Result<StoredExecution> {
    let needs_post_run = needs_post_run(services, claimed).await?;
    let mut secrets = secrets.clone();
    // If the execution's own secrets can't be read, its result is hidden as a whole.
    secrets.extend(&ExecutionSecrets::open(services, claimed).unwrap_or_default().texts);
    let encrypts_results = secrets.encrypts_results();
    let (mut result, found) = find_secrets(services, claimed, outcome.result, secrets).await?;
    let unconfirmed = hosts_in(&result, outcome.status == Status::Succeeded);
    let has_output = !claimed.action_is_workflow && result.is_object() && claimed.lost_node().is_none();
    let is_stopped = has_output && outcome.status == Status::Canceled;
    let has_note = is_stopped && Box::pin(add_cancellation(services, claimed, &mut result, &unconfirmed)).await?;
    let Withheld { result, parts, is_refused } = match encrypts_results {
        true => Box::pin(secret_results::withhold(services, claimed, result, &found)).await?,
        false => Withheld::nothing(result),
    };
    let status = if is_refused && outcome.status == Status::Succeeded { Status::Failed } else { outcome.status };
    let failure = if status.is_failed() {
        Box::pin(summarize(services, claimed, status, result.clone(), &found)).await?
    } else {
        None
    };
    let (status, result) = store_outcome(services, claimed, status, result).await?;
    // A result that is too large leaves only the note.
    let has_note = has_note && status == Status::Canceled;
    let needs_post_run = needs_post_run || reports_failure(services, claimed, status).await?;
    let finished = update_with_output(services, claimed, last_output, |execution, now| {
        require_attempt(execution, claimed)?;
        super::adoption::withdraw_timeout(execution, status);
        let canceled = execution.status == Status::Canceling;
        advance(execution, if canceled { Status::Canceled } else { status }, now)?;
        remote_work::settle(execution, &unconfirmed);
        // The result of a canceled action or action chain names the user who canceled it; other workflows keep theirs.
        let has_own_result =
            execution.action_is_workflow && execution.workflow_language() != Some(WorkflowLanguage::ActionChain);
        // The attempt may have ended just before it heard of the cancellation, for example at its own timeout.
        let has_ended_first = has_output && !is_stopped && keeps_output(execution);
        if !canceled
            || has_note
            || has_ended_first
            || execution.result.is_none()
            || (has_own_result && result.value.is_some())
        {
            result.assign_to(execution);
            if let Some(parts) = parts.as_ref().filter(|_| !result.is_substitute) {
                parts.store_in(services, execution)?;
            }
        } else if let Some(ResultValue::Inline(kept)) = &execution.result {
            execution.result_size = kept.to_string().len() as u64;
            remote_work::name_hosts(execution);
        }
        execution.failure = failure.clone().filter(|_| !canceled);
        execution.context.extend(outcome.context.clone());
        if let Err(error) = add_texts(services, execution, &found) {
            tracing::warn!(%error, "the result's secrets can't be stored");
        }
        execution.postrun_pending = needs_post_run || execution.remote_work.is_some();
        Ok(())
    });
    let finished = finished.await;
    result.delete_if_orphaned(services, claimed, &finished).await;
    finished
}

/// Adds the note of its cancellation to the result of a stopped attempt. Returns `false` if the note is to be the whole result.
async fn add_cancellation(
    services: &Services,
    claimed: &Execution,
    result: &mut Json,
    unconfirmed: &BTreeSet<String>,
) -> Result<bool> {
    let current = services.store.read::<Execution>(claimed.id).await?;
    // Only the result tells how far each host got.
    let keeps_result = |current: &Execution| current.remote_work.is_some() || keeps_output(current);
    let current = current.filter(|current| current.status == Status::Canceling && keeps_result(current));
    let Some(ResultValue::Inline(Value::Object(note))) = current.and_then(|current| current.doc.result) else {
        return Ok(false);
    };
    for (name, value) in note {
        result.insert(&name, value);
    }
    if !unconfirmed.is_empty() {
        result.insert(HOSTS_FIELD, json!(unconfirmed));
    }
    Ok(true)
}

/// Returns `true` for a step's script and for a task that has timed out, because a workflow's cleanup reads their
/// output. Other canceled actions on the node keep only the note of the cancellation, as in StackStorm.
fn keeps_output(canceled: &Execution) -> bool {
    let is_step = canceled.registered_action() != canceled.action;
    is_step || canceled.cancel_mode == CancelMode::Timeout
}

/// Masks all secrets that are known by now, because a summary may have only a part of one.
async fn summarize(
    services: &Services,
    claimed: &Execution,
    status: Status,
    result: Json,
    found: &SecretTexts,
) -> Result<Option<Arc<FailureSummary>>> {
    let Some(current) = large::read(services, claimed.id).await? else { return Ok(None) };
    let mut current = Box::new(current.doc.clone());
    if add_texts(services, &mut current, found).is_err() {
        return Ok(None);
    }
    Ok(Some(Arc::new(summary::of_result(services, &current, status, result).await?)))
}

/// Size up to which a result is searched for a single secret, usually the token, without another thread.
const MAX_INLINE_SEARCH_BYTES: usize = 64 << 10;

/// Returns the result, and the secrets that it contains. The parent gets to know them first, because the result may
/// become part of its own, or of the parameters of other tasks.
async fn find_secrets(
    services: &Services,
    execution: &Execution,
    result: Json,
    secrets: SecretTexts,
) -> Result<(Json, SecretTexts)> {
    if secrets.is_empty() {
        return Ok((result, secrets));
    }
    let is_quick = secrets.iter().count() == 1 && result.parsed_footprint() <= MAX_INLINE_SEARCH_BYTES;
    let find = move || {
        let found = secrets.found_in(&result);
        (result, found)
    };
    let found = if is_quick { Ok(find()) } else { tokio::task::spawn_blocking(find).await };
    let (result, found) = found.map_err(|error| DomainError::Internal(error.to_string()))?;
    if !found.is_empty() && is_task_of_other_team(execution) {
        // That team's expressions could transform a secret, and so get around its masking.
        return Ok((crate::secrets::masking::Masker::new(&found).mask_json(result), found));
    }
    if let Some(parent) = execution.parent {
        store_texts(services, parent, &found).await?;
    }
    Ok((result, found))
}

fn is_task_of_other_team(execution: &Execution) -> bool {
    let above = execution.calling_team();
    above.is_some() && above != execution.context.server.acting_team.as_deref()
}

/// Like [`store_result`], but a result above the size limit fails the execution, with a message that names the limit.
/// Returns the status that the attempt ends with.
async fn store_outcome(
    services: &Services,
    execution: &Execution,
    status: Status,
    result: Json,
) -> Result<(Status, StoredResult)> {
    Ok(match store_result(services, execution, result).await? {
        Ok(stored) => (status, stored),
        Err(error) => (Status::Failed, StoredResult::substitute(&error)),
    })
}

/// Returns an execution that was requested in another installation as it is stored here, with its result: a large one
/// is put into a blob. Parameters that are secret by the schemas of the action and of the runner are encrypted. The
/// caller stores the execution.
pub async fn adopt(
    services: &Services,
    mut execution: Execution,
    schemas: [Option<&Object>; 2],
    result: Value,
) -> Result<Execution> {
    execution.result = store_outcome(services, &execution, execution.status, result.into()).await?.1.value;
    protect(services, &mut execution, schemas, &SecretTexts::default())?;
    Ok(execution)
}
