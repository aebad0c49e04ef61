//! Decides whether anything follows an execution, and stores the events that can't wait for that step.

use std::sync::Arc;

use model::{Execution, TriggerInstance, Versioned};
use store::{StoreError, StoreExt};

use super::completion_triggers::{failure_trigger, previous_attempt};
use crate::triggers::ACTION_TRIGGER;
use crate::triggers::ownership::team_of_report;
use crate::{Result, Services, routes};

/// Returns `true` if a notification, a policy, a workflow, a rule or a route depends on the execution's
/// completion. For most executions nothing does, and then they cost only three durable writes.
pub async fn needs_post_run(services: &Services, execution: &Execution) -> Result<bool> {
    if execution.notify.is_some() || execution.parent.is_some() || execution.workflow_execution.is_some() {
        return Ok(true);
    }
    if execution.coverage.is_some()
        || execution.continuation.is_some()
        || routes::audience::rule_of_rerun(execution).is_some()
        || execution.cause.as_ref().is_some_and(|cause| cause.rule_key.is_some())
    {
        return Ok(true);
    }
    if services.catalog.policies_of(&execution.action).await?.iter().any(|policy| !policy.has_pattern()) {
        return Ok(true);
    }
    Ok(!services.catalog.rules_of(ACTION_TRIGGER).await?.is_empty() || routes::is_watched(services, execution).await?)
}

/// Reports the failed attempt before a policy's retry that has begun to wait for a window. May be repeated.
pub(crate) async fn report_postponed_retry(services: &Services, retry: &Execution) -> Result<()> {
    if retry.awaited_window(services.now()).is_none() {
        return Ok(());
    }
    let Some(attempt) = previous_attempt(services, retry).await?.map(Box::new) else { return Ok(()) };
    let Some(mut instance) = Box::pin(failure_trigger(services, &attempt)).await? else { return Ok(()) };
    if services.store.read::<TriggerInstance>(instance.id).await?.is_some() {
        return Ok(());
    }
    let teams = services.rbac.teams().await?;
    instance.team = team_of_report(&teams, &instance.trigger, &attempt).map(|team| team.name.clone());
    store_individually(services, &attempt, vec![instance]).await
}

/// Stores the instances one by one, because they are too large together. One that is too large by itself is dropped and
/// logged, so that it doesn't block everything else that follows the execution.
pub(crate) async fn store_individually(
    services: &Services,
    execution: &Execution,
    instances: Vec<TriggerInstance>,
) -> Result<()> {
    for instance in instances {
        match services.store.insert_or_ignore(&instance).await {
            Ok(_) => services.enqueue_instance(Arc::new(Versioned { rev: 1, doc: instance })).await,
            Err(error @ StoreError::TooLarge { .. }) => {
                let trigger = &instance.trigger;
                tracing::error!(execution = %execution.id, trigger, %error, "can't dispatch the completion trigger");
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}
