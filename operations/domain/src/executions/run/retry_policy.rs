//! The retry policy `action.retry`: one new execution per failure, at most `max_retry_count`, each after its delay.

use model::execution::context::{Field, RetryState};
use model::execution::remote_work::hosts_in;
use model::{Execution, ExecutionContext, Policy, ResultValue, Status};
use serde_json::Value;

use crate::executions::admit::retry_settings::{ABANDONED, RETRY_POLICY};
use crate::executions::admit::{AdmittedExecution, Retry, admit};
use crate::executions::report::completion_triggers::follower_id;
use crate::{DomainError, Result, Services};

/// Prepares the new executions that retry this one. The delay is stored with them, so it survives restarts.
pub(crate) async fn retries(services: &Services, execution: &Execution) -> Result<Vec<AdmittedExecution>> {
    if !matches!(execution.status, Status::Failed | Status::Timeout | Status::Abandoned) {
        return Ok(Vec::new());
    }
    let mut retries = Vec::new();
    for policy in services.catalog.policies_of(&execution.action).await?.iter() {
        let Some(count) = next_retry(policy, execution) else { continue };
        match admit(services, retry(policy, execution, count).into()).await {
            Ok(admitted) => retries.push(admitted),
            Err(error @ DomainError::Store(_)) => return Err(error),
            Err(error) => {
                tracing::warn!(execution = %execution.id, policy = policy.reference, %error, "can't be retried");
            }
        }
    }
    Ok(retries)
}

/// Returns the number of the retry that the policy asks for, if any. Executions with a parent are never retried.
pub(crate) fn next_retry(policy: &Policy, execution: &Execution) -> Option<u64> {
    let wanted = match execution.status {
        Status::Failed => "failure",
        Status::Timeout => "timeout",
        Status::Abandoned if has_stopped(execution) => ABANDONED,
        _ => return None,
    };
    let parent = &execution.context.parent;
    let names_parent = parent.is_present() && !parent.as_deref().is_some_and(ExecutionContext::is_empty);
    let has_parent = execution.parent.is_some() || names_parent;
    // An execution that wasn't approved has run nothing, and would only ask again.
    let was_refused = crate::executions::record::kinds::was_refused(execution)
        || (execution.continued().is_some() && !execution.context.server.workflow_execution.is_present());
    let parameters = &policy.parameters;
    let applies = policy.policy_type == RETRY_POLICY
        && !has_parent
        && !was_refused
        && !failed_at_admission(execution)
        && parameters.get("retry_on").and_then(Value::as_str) == Some(wanted);
    let max = parameters.get("max_retry_count").and_then(Value::as_u64).unwrap_or(2);
    let before = execution.context.server.policies.get().and_then(|policies| policies.retry.get());
    let count = before.and_then(|retry| retry.retry_count.get().copied()).unwrap_or(0).saturating_add(1);
    (applies && count <= max).then_some(count)
}

/// Returns `false` if a part of an abandoned execution may still run: on a host, in an outside system, or as a workflow's task.
fn has_stopped(execution: &Execution) -> bool {
    let is_outside = execution.external.as_ref().is_some_and(|work| !work.reference.is_empty());
    let names_hosts = match &execution.result {
        Some(ResultValue::Inline(result)) => !hosts_in(&result.clone().into(), false).is_empty(),
        Some(ResultValue::Blob { .. }) | None => false,
    };
    !execution.action_is_workflow && !is_outside && !names_hosts && execution.unconfirmed_hosts().is_empty()
}

/// Returns `true` for the record of a request whose parameters couldn't be rendered. It has their templates, which a retry
/// would pass to the action as text.
fn failed_at_admission(execution: &Execution) -> bool {
    matches!(execution.log.as_slice(), [requested, ended] if requested.timestamp == ended.timestamp)
}

fn retry<'a>(policy: &Policy, execution: &'a Execution, count: u64) -> Retry<'a> {
    let delay = policy.parameters.get("delay").and_then(Value::as_f64).unwrap_or(0.0).clamp(0.0, 120.0);
    let state = RetryState {
        applied_policy: Field::new(policy.reference.as_str()),
        retry_count: Field::new(count),
        retried_liveaction_id: Field::new(execution.liveaction_id),
        ..RetryState::default()
    };
    let id = follower_id("retry", execution, &[&count.to_string(), &policy.id.to_string()]);
    Retry { original: execution, id, state, delay: (delay * 1_000.0) as u64 }
}
