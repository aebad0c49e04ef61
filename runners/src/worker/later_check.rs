//! Asks the hosts of a completed execution whether its commands have ended, so that their locks can be released.

use std::collections::BTreeSet;
use std::sync::Arc;

use domain::executions::wait::permits::unconfirmed::{self, CHECK_TIMEOUT};
use model::{Execution, Versioned};
use serde_json::Value;

use super::Shared;
use super::attempt::attempt;
use super::external_secrets::{PrefetchOutcome, redact};
use crate::live_output::LastOutput;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::stop::StopReceiver;

/// Prepares an attempt that only [asks the hosts](ask_hosts). Does nothing for an execution that keeps no lock.
pub async fn run(shared: &Shared, execution: &Arc<Versioned<Execution>>) {
    let check = async {
        if unconfirmed::hosts_of(&shared.services, execution.id).await?.is_empty() {
            return Ok(());
        }
        let (_sender, stop) = StopReceiver::new();
        let external = PrefetchOutcome::Skipped.into_secrets(shared, execution, &stop).await?;
        redact(
            &external,
            attempt(shared, execution, &external, stop, &Arc::default(), &mut LastOutput::default()).await,
        )
        .await
        .map(drop)
    };
    // The hosts have half of this time, and the rest is for the store.
    match tokio::time::timeout(2 * CHECK_TIMEOUT, check).await {
        Ok(Ok(())) => {}
        Ok(Err(AttemptError(error))) => tracing::warn!(error, "can't check whether its commands have ended"),
        Err(_) => tracing::warn!("the check whether its commands have ended took too long"),
    }
}

/// Releases the hosts that confirm the end. The outcome isn't stored.
pub async fn ask_hosts(runner: &dyn Runner, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
    let asked = unconfirmed::hosts_of(run.services, run.execution.id).await?;
    let mut left: BTreeSet<String> = asked.clone();
    let answered = tokio::time::timeout(CHECK_TIMEOUT, runner.confirm_end(run, &mut left)).await;
    Box::pin(unconfirmed::finish_check(run.services, run.execution.id, &(&asked - &left))).await?;
    answered.unwrap_or(Ok(())).map(|()| AttemptOutcome::new(run.execution.status, Value::Null))
}
