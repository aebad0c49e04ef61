//! External secrets of an attempt. They are read before the claim, because a claimed execution can't be delayed.

use domain::executions::run::attempt_secrets::AttemptSecrets;
use domain::executions::wait::secret_source::{WaitOutcome, wait_for_source};
use domain::secrets::external_secrets::FetchError;
use domain::secrets::masking::Masker;
use domain::services::catalog::Plan;
use domain::{DomainError, executions};
use model::Execution;
use serde_json::Value;

use super::{Shared, until_store_answers};
use crate::runner::{AttemptError, AttemptOutcome};
use crate::stop::StopReceiver;

/// Outcome of the read before the claim.
pub enum PrefetchOutcome {
    /// Nothing was read, because there is no source to wait for.
    Skipped,
    Fetched(Box<AttemptSecrets>),
    /// The attempt fails with this message.
    Failed(String),
}

/// Reads the secrets of an execution. Fails with [`DomainError::Superseded`] if it now waits for their source.
pub async fn prefetch(shared: &Shared, execution: &Execution) -> Result<PrefetchOutcome, DomainError> {
    if !shared.services.secret_resolver.has_sources()
        || executions::is_external(execution)
        || execution.awaits_adoption()
    {
        return Ok(PrefetchOutcome::Skipped);
    }
    match Box::pin(fetch(shared, execution)).await {
        Ok(secrets) => Ok(PrefetchOutcome::Fetched(Box::new(secrets))),
        Err(FetchError::Secret(error)) if error.cause.is_transient() => {
            match Box::pin(wait_for_source(&shared.services, execution.id, &error)).await? {
                WaitOutcome::Delayed => Err(DomainError::Superseded(error.to_string())),
                WaitOutcome::Expired(text) => Ok(PrefetchOutcome::Failed(text)),
            }
        }
        Err(FetchError::Domain(error @ DomainError::Store(_))) => Err(error),
        Err(error) => Ok(PrefetchOutcome::Failed(error.to_string())),
    }
}

async fn fetch(shared: &Shared, execution: &Execution) -> Result<AttemptSecrets, FetchError> {
    let plan = Plan::of_execution(&shared.services, execution).await?;
    let runner = shared.registry.get(&execution.action, &execution.runner_type);
    AttemptSecrets::fetch(&shared.services, &plan, execution, runner.is_some_and(|runner| runner.needs_python())).await
}

impl PrefetchOutcome {
    /// Returns the secrets for the attempt of a claimed execution.
    pub async fn into_secrets(
        self,
        shared: &Shared,
        claimed: &Execution,
        stop: &StopReceiver,
    ) -> Result<AttemptSecrets, AttemptError> {
        let lost = || AttemptError::new("the session ended before the start");
        let secrets = match self {
            Self::Fetched(secrets) => *secrets,
            Self::Failed(text) => return Err(AttemptError(text)),
            Self::Skipped => {
                let fetch = || async { fetch(shared, claimed).await.map_err(DomainError::from) };
                until_store_answers(stop, fetch).await.ok_or_else(lost)??
            }
        };
        let store = || secrets.store_placeholders(&shared.services, claimed.id);
        until_store_answers(stop, store).await.ok_or_else(lost)??;
        Ok(secrets)
    }
}

/// Removes the secrets from the outcome of an attempt, before it is stored.
pub async fn redact(
    secrets: &AttemptSecrets,
    outcome: Result<AttemptOutcome, AttemptError>,
) -> Result<AttemptOutcome, AttemptError> {
    let masker = Masker::new(&secrets.texts());
    if masker.is_empty() {
        return outcome;
    }
    let mut outcome = outcome.map_err(|AttemptError(text)| AttemptError(masker.mask_text(&text)))?;
    let redacted = tokio::task::spawn_blocking(move || {
        for value in outcome.context.values_mut() {
            *value = masker.mask(Value::take(value));
        }
        outcome.result = masker.mask_json(outcome.result);
        outcome
    });
    Ok(redacted.await?)
}
