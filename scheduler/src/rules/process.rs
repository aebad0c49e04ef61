//! Processes one trigger instance.

use std::sync::Arc;

use budget::Budget;
use domain::executions::{AdmittedExecution, submit};
use domain::rules::flow_control::brakes::rate_of;
use domain::rules::flow_control::lineage::Lineage;
use domain::rules::matching::execution_request;
use domain::{DomainError, Services};
use expr::criteria::{Element, Selection};
use model::{EnforcementStatus, InstanceStatus, RuleEnforcement, TriggerInstance, Versioned};
use store::{Batch, StoreError, StoreExt};
use tokio::sync::SemaphorePermit;

use super::RulesEngine;
use super::enforce::{Cause, Enforced, enforce, is_of_match};
use super::flow::{self, Target};
use super::reports::Reports;
use super::select::{Match, select};
use crate::Result;

/// Memory of prepared executions from which they are committed before the next rule is enforced.
const MAX_PREPARED_BYTES: usize = 4 << 20;
/// Number of executions from which an instance waits for its turn.
const WIDE_INSTANCE: usize = 50;

/// Matches the rules and enforces those that match. When this returns `Ok`, the instance is processed or has failed.
pub(super) async fn process(engine: &RulesEngine, instance: Arc<Versioned<TriggerInstance>>) -> Result<()> {
    let mut instance = instance;
    let mut apart = false;
    loop {
        if matches!(instance.status, InstanceStatus::Processed | InstanceStatus::ProcessingFailed) {
            return Ok(());
        }
        match Box::pin(attempt(engine, &instance, apart)).await {
            Err(DomainError::Store(StoreError::TooLarge { .. })) if !apart => apart = true,
            Err(DomainError::Store(error)) if error.is_stale() => {
                // Another engine works on the instance, or did, or its rules have changed.
                match engine.services.store.read::<TriggerInstance>(instance.id).await? {
                    Some(found) => instance = Arc::new(found),
                    None => return Ok(()),
                }
            }
            other => return other,
        }
    }
}

/// With `apart`, each execution is stored in a commit of its own, because together they are too large.
async fn attempt(engine: &RulesEngine, instance: &Arc<Versioned<TriggerInstance>>, apart: bool) -> Result<()> {
    let services = &engine.services;
    domain::rules::route_events::on_event(services, instance).await?;
    let Some(rules) = engine.rules.get(services, &instance.trigger).await? else {
        return end(services, instance, InstanceStatus::Processed, Vec::new(), Vec::new()).await;
    };
    let mut records = Vec::new();
    let matched = match select(engine, &rules, instance, &mut records).await? {
        Ok(matched) => matched,
        Err(error) => {
            tracing::warn!(trigger_instance = %instance.id, trigger = instance.trigger, %error, "can't be matched");
            return end(services, instance, InstanceStatus::ProcessingFailed, records, Vec::new()).await;
        }
    };
    metrics::counter!("squall_trigger_instances_matched_total").increment(1);
    let (mut executions, before) = (Vec::new(), Budget::mark());
    // Each execution has a copy of the payload.
    let payload_bytes = if matched.len() > 1 { instance.payload.footprint() } else { 0 };
    let lineage = if matched.is_empty() { Lineage::default() } else { Lineage::read(services, instance).await? };
    let _turn = take_turn(engine, &matched).await?;
    let (brakes, count) = (services.catalog.brakes().await?, matched.len());
    for (nth, Match { rule, elements }) in matched.into_iter().enumerate() {
        let is_limited =
            || brakes.find(&rule.rule, "", services.now()).is_some() || rate_of(&rule.rule, &lineage).is_some();
        let whole_event = || vec![Element { item: None, selection: Ok(Selection::default()) }];
        if let Some(elements) = elements.or_else(|| is_limited().then(whole_event)) {
            // If nothing else is left to store, the instance's status shares the rule's last commit.
            let is_last = nth + 1 == count && records.is_empty();
            let ended = is_last.then(|| with_status(instance, InstanceStatus::Processed));
            let target = Target { engine, rules: &rules, compiled: rule };
            let has_ended = Box::pin(flow::on_event(target, instance, &lineage, &elements, ended.as_ref())).await?;
            if let Some(ended) = ended.filter(|_| has_ended) {
                observe(services, &ended);
                return Ok(());
            }
            continue;
        }
        let cause = Cause { instance, item: None, lineage: &lineage, rule_key: None };
        let enforced =
            enforce(services, &rules, rule, cause, execution_request(services, &rule.rule, instance)).await?;
        if apart {
            records.extend(store_individually(services, instance, enforced).await?);
            before.refund();
            continue;
        }
        let (record, execution) = enforced;
        records.push(record);
        executions.extend(execution);
        let bytes = before.charged() + executions.len() * payload_bytes;
        if executions.len() >= engine.settings.executions_per_commit.max(1) || bytes > MAX_PREPARED_BYTES {
            // An instance with this many matches takes several commits. All ids are derived, so after a crash between
            // them the first ones are found and not repeated.
            commit(services, instance, Batch::new(), std::mem::take(&mut records), std::mem::take(&mut executions))
                .await?;
            before.refund();
        }
    }
    end(services, instance, InstanceStatus::Processed, records, executions).await
}

/// Returns `None` at once unless the instance starts many executions together.
async fn take_turn<'a>(engine: &'a RulesEngine, matched: &[Match<'_>]) -> Result<Option<SemaphorePermit<'a>>> {
    if !is_wide(&engine.services, matched).await? {
        return Ok(None);
    }
    let turn = engine.wide_instances.acquire().await.ok();
    // Its rules may have been muted meanwhile.
    Ok(if is_wide(&engine.services, matched).await? { turn } else { None })
}

async fn is_wide(services: &Services, matched: &[Match<'_>]) -> Result<bool> {
    if matched.len() < WIDE_INSTANCE {
        return Ok(false);
    }
    let (brakes, now) = (services.catalog.brakes().await?, services.now());
    Ok(matched.iter().filter(|one| one.elements.is_none() && brakes.find(&one.rule.rule, "", now).is_none()).count()
        >= WIDE_INSTANCE)
}

/// Stores an execution with its enforcement. If even these are too large, there is no execution, and the returned
/// enforcement, which the caller has to store, says why.
async fn store_individually(
    services: &Services,
    instance: &TriggerInstance,
    (record, execution): Enforced,
) -> Result<Option<RuleEnforcement>> {
    match commit(services, instance, Batch::new(), vec![record.clone()], execution.into_iter().collect()).await {
        Ok(()) => Ok(None),
        Err(DomainError::Store(error @ StoreError::TooLarge { .. })) => {
            tracing::warn!(rule = record.rule.reference, %error, "the execution can't be stored");
            Ok(Some(RuleEnforcement {
                execution_id: None,
                status: EnforcementStatus::Failed,
                failure_reason: Some(format!("The execution can't be stored: {error}")),
                ..record
            }))
        }
        Err(error) => Err(error),
    }
}

/// Commits the rest together with the instance's final status.
async fn end(
    services: &Services,
    instance: &Versioned<TriggerInstance>,
    status: InstanceStatus,
    records: Vec<RuleEnforcement>,
    executions: Vec<AdmittedExecution>,
) -> Result<()> {
    let ended = with_status(instance, status);
    let mut batch = Batch::new();
    batch.update(&ended);
    commit(services, instance, batch, records, executions).await?;
    observe(services, &ended);
    Ok(())
}

fn with_status(instance: &Versioned<TriggerInstance>, status: InstanceStatus) -> Versioned<TriggerInstance> {
    let mut ended = instance.clone();
    ended.doc.status = status;
    ended.doc.check_at = None;
    ended
}

fn observe(services: &Services, ended: &Versioned<TriggerInstance>) {
    if let Some(observer) = &services.observer {
        observer.on_processed(ended, services.now());
    }
}

async fn commit(
    services: &Services,
    instance: &TriggerInstance,
    mut batch: Batch,
    records: Vec<RuleEnforcement>,
    executions: Vec<AdmittedExecution>,
) -> Result<()> {
    for record in &records {
        batch.insert_or_ignore(record);
    }
    let mut reports = Reports::default();
    let failed =
        records.iter().filter(|record| record.failure_reason.is_some() && is_of_match(record, instance)).collect();
    reports.add_failures(services, failed, &executions).await?;
    reports.insert_into(&mut batch);
    submit(services, executions, batch).await?;
    reports.enqueue(services).await;
    Ok(())
}
