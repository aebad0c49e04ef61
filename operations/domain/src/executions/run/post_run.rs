//! Steps after the completion of an execution: its workflow is notified, policies retry it, and triggers report it.
//!
//! All of it is committed together with the removal of the execution's mark `postrun_pending`, so it happens once:
//! retries and trigger instances have ids derived from the execution. Instances that are too large for one commit are
//! stored before it.

use std::sync::Arc;

use model::{Execution, TriggerInstance, Versioned};
use store::{Batch, StoreError, StoreExt};

use super::retry_policy::retries;
use super::{job_reruns, rule_keys};
use crate::executions::StoredExecution;
use crate::executions::admit::{AdmittedExecution, awaited_approvals, consents, submit};
use crate::executions::report::completion_triggers::{action_trigger, failure_trigger, notifications};
use crate::executions::report::follow_up::store_individually;
use crate::executions::report::item_digest;
use crate::executions::report::unconfirmed_hosts::report_unconfirmed_hosts;
use crate::triggers::ownership::team_of_report;
use crate::{DomainError, Result, Services, routes};

/// Does everything that follows the completion, once. When this returns `Ok`, nothing is left to do.
pub async fn follow_up(services: &Services, mut execution: StoredExecution) -> Result<()> {
    let mut is_too_large = false;
    loop {
        if !execution.status.is_completed() || !execution.postrun_pending {
            return Ok(());
        }
        consents::record(services, &execution).await?;
        services.notify_parent_workflow(&execution).await?;
        awaited_approvals::on_completed(services, &execution).await?;
        job_reruns::on_completed(services, &execution).await?;
        routes::on_completed(services, &execution, item_digest::read).await?;
        let retries = retries(services, &execution).await?;
        let mut instances = notifications(services, &execution).await?;
        instances.extend(action_trigger(services, &execution).await?);
        // A window may stay closed for days.
        let is_final = retries.iter().all(|retry| retry.execution().awaited_window(services.now()).is_some());
        let failure = if is_final { Box::pin(failure_trigger(services, &execution)).await? } else { None };
        if execution.remote_work.is_some() {
            Box::pin(report_unconfirmed_hosts(services, &execution, failure.is_some())).await?;
        }
        instances.extend(failure);
        for instance in &mut instances {
            let teams = services.rbac.teams().await?;
            instance.team = team_of_report(&teams, &instance.trigger, &execution).map(|team| team.name.clone());
        }
        if is_too_large {
            store_individually(services, &execution, std::mem::take(&mut instances)).await?;
        }
        match commit(services, &execution, retries, instances).await {
            Err(DomainError::Store(StoreError::TooLarge { .. })) if !is_too_large => is_too_large = true,
            Err(DomainError::Store(error)) if error.is_stale() => {
                match services.store.read::<Execution>(execution.id).await? {
                    Some(found) => execution = Arc::new(found),
                    None => return Ok(()),
                }
            }
            other => return other,
        }
    }
}

async fn commit(
    services: &Services,
    execution: &Versioned<Execution>,
    mut retries: Vec<AdmittedExecution>,
    instances: Vec<TriggerInstance>,
) -> Result<()> {
    let mut done = execution.clone();
    done.doc.postrun_pending = false;
    let mut batch = Batch::new();
    batch.update(&done);
    let key = rule_keys::hand_over(services, execution, &mut retries).await?;
    if let Some(key) = &key {
        batch.update(key);
    }
    for instance in &instances {
        batch.insert_or_ignore(instance);
    }
    // If a power failure brings the mark back, recovery repeats this work, and the workflow ignores the repeated message.
    batch.can_be_lost = retries.is_empty() && instances.is_empty() && key.is_none();
    submit(services, retries, batch).await?;
    if key.is_some() {
        services.due_rule_keys.notify_one();
    }
    for instance in instances {
        services.enqueue_instance(Arc::new(Versioned { rev: 1, doc: instance })).await;
    }
    Ok(())
}
