//! Waiting for a source of secrets. The execution is `delayed`, so it holds no runner and outlasts its node.

use std::time::Duration;

use bus::Queue;
use model::execution::SecretWait;
use model::{ConfigDuration, Id, Status};
use secret_source::ResolveError;
use serde_json::json;

use crate::executions::record::update::{advance, set_result, update};
use crate::{DomainError, Result, Services};

const INITIAL_BACKOFF: Duration = Duration::from_secs(1);
const MAX_BACKOFF: Duration = Duration::from_secs(15);

#[derive(Debug)]
pub enum WaitOutcome {
    /// The scheduler enqueues the execution again later.
    Delayed,
    /// The execution has waited long enough, and fails with this message.
    Expired(String),
}

/// Delays an execution. Fails with [`DomainError::Superseded`] if it has been claimed or canceled.
pub async fn wait_for_source(services: &Services, id: Id, error: &ResolveError) -> Result<WaitOutcome> {
    let max_wait = services.secret_resolver.options().max_wait;
    let mut has_expired = false;
    let delayed = update(services, id, |execution, now| {
        if !execution.status.is_unclaimed() {
            return Err(DomainError::Superseded(format!("{id} is {}", execution.status)));
        }
        let since = execution.secret_wait.as_ref().map_or(now, |wait| wait.since);
        let deadline = since.saturating_add(max_wait);
        has_expired = now >= deadline;
        if has_expired {
            return Ok(false);
        }
        if execution.status != Status::Delayed {
            advance(execution, Status::Delayed, now)?;
        }
        let backoff = (now.saturating_duration_since(since) / 4).clamp(INITIAL_BACKOFF, MAX_BACKOFF);
        let retry_at = now.saturating_add(backoff).min(deadline);
        execution.secret_wait = Some(Box::new(SecretWait { reason: error.to_string(), since, retry_at, deadline }));
        // Clients that don't ask for the reason of a wait show the result.
        set_result(execution, json!({"message": format!("{error} Retrying.")}));
        execution.check_at = Some(retry_at.saturating_add(services.settings.redrive_after));
        Ok(true)
    })
    .await?;
    if has_expired {
        return Ok(WaitOutcome::Expired(format!(
            "{error} Gave up after {} (secrets.max_wait).",
            ConfigDuration(max_wait)
        )));
    }
    services.enqueue_execution(Queue::Schedule, delayed).await;
    Ok(WaitOutcome::Delayed)
}
