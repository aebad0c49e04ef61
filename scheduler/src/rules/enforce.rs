//! Turns a match into an execution and a rule enforcement, or into an enforcement that says why there is no execution.

use domain::Services;
use domain::executions::{AdmittedExecution, RuleFiring};
use domain::rules::flow_control::lineage::Lineage;
use domain::rules::matching::prepare_execution;
use model::resource::to_object;
use model::rule::key::EventRef;
use model::{
    EnforcementStatus, Id, InstanceStatus, Json, JsonMap, Rule, RuleEnforcement, TriggerInstance, TriggeredBy,
};
use serde_json::Value;

use super::compiled::{CompiledRule, TriggerRules};
use crate::Result;

/// Record of a rule that matched, and its execution. If the execution is stored as failed, the record doesn't name it.
pub(super) type Enforced = (RuleEnforcement, Option<AdmittedExecution>);

/// Returns a trigger instance as its executions refer to it.
fn shown_instance(instance: &TriggerInstance, payload: Json) -> Json {
    let mut shown = api::trigger_instances::TriggerInstance::new(instance, Value::Null);
    shown.status = InstanceStatus::Processing;
    let mut shown = Json::from(to_object(&shown));
    // Added afterwards, so that it is copied only once.
    shown.insert("payload", payload);
    shown
}

/// The event for which a rule fires.
pub(super) struct Cause<'a> {
    pub instance: &'a TriggerInstance,
    /// Index and value of the element, for a rule with `for_each`.
    pub item: Option<(usize, Json)>,
    pub lineage: &'a Lineage,
    /// See [`TriggeredBy::rule_key`].
    pub rule_key: Option<Id>,
}

/// Prepares the execution of a rule that matched. Returns only errors of the store; all others go into the enforcement.
pub(super) async fn enforce(
    services: &Services,
    new: &TriggerRules,
    matched: &CompiledRule,
    Cause { instance, item, lineage, rule_key }: Cause<'_>,
    request: RuleFiring,
) -> Result<Enforced> {
    let rule = &matched.rule;
    let snapshot = matched.snapshot.get(services, rule).await?;
    let id = EventRef::new(instance, item.as_ref().map(|(index, _)| *index)).execution_id(rule.id);
    let teams = services.rbac.teams().await?;
    let is_offered =
        teams.of_pack(&rule.pack).zip(teams.of_ref(request.action())).is_some_and(|(own, other)| own.id != other.id);
    let payload = match item {
        // The offering team sees the execution, but not the events of this one.
        _ if is_offered => JsonMap::new().into(),
        // A copy of the whole list in the execution of each element would take quadratic space.
        Some((_, item)) => JsonMap::from([("item".to_owned(), item)]).into(),
        None => instance.payload.clone(),
    };
    let cause = TriggeredBy {
        rule_ref: rule.reference.clone(),
        rule_name: rule.name.clone(),
        trigger_name: new.trigger_name.clone(),
        trigger_type_name: new.trigger_type_name.clone(),
        trigger_instance_id: instance.id,
        rule: snapshot.id,
        trigger: new.trigger_snapshot.id,
        trigger_type: new.trigger_type_snapshot.id,
        trigger_instance: shown_instance(instance, payload).into(),
        upstream_rules: lineage.upstream_of(rule),
        repeats: lineage.repeats_with(rule),
        rule_key,
    };
    let snapshots = vec![snapshot, new.trigger_snapshot.clone(), new.trigger_type_snapshot.clone()];
    let prepared = prepare_execution(services, request.with_cause(id, cause, snapshots)).await?;
    let outcome = match &prepared {
        Ok(prepared) => prepared.failure().map(str::to_owned).map_or(Ok(prepared.execution().id), Err),
        Err(reason) => Err(reason.clone()),
    };
    if outcome.is_err() {
        // A pack may have replaced the rule together with its action. The event then belongs to the new rules.
        domain::rules::require_current(services, rule).await?;
    }
    let reason = prepared.as_ref().ok().and_then(AdmittedExecution::warning).map(str::to_owned);
    Ok((RuleEnforcement { reason, ..record(services, rule, instance, None, outcome) }, prepared.ok()))
}

/// Creates the record of a rule's execution, or of why there is none. For criteria that failed with an error,
/// `criterion` tells the records of a rule apart.
pub(super) fn record(
    services: &Services,
    rule: &Rule,
    instance: &TriggerInstance,
    criterion: Option<usize>,
    outcome: Result<Id, String>,
) -> RuleEnforcement {
    let id = match criterion {
        None => enforcement_id(rule, instance, 0),
        Some(nth) => derive_id("rule-failure", rule.id, instance, Some(nth)),
    };
    let (execution_id, failure_reason) = match outcome {
        Ok(execution) => (Some(execution), None),
        Err(reason) => (None, Some(reason)),
    };
    RuleEnforcement {
        id,
        trigger_instance_id: instance.id,
        execution_id,
        status: if failure_reason.is_some() { EnforcementStatus::Failed } else { EnforcementStatus::Succeeded },
        failure_reason,
        rule: rule.into(),
        enforced_at: services.now(),
        key: None,
        reason: None,
        count: None,
    }
}

/// Returns the id of the first enforcement for a chunk of an event's elements. An event without a list is chunk 0.
pub(super) fn enforcement_id(rule: &Rule, instance: &TriggerInstance, chunk: usize) -> Id {
    derive_id("rule-enforcement", rule.id, instance, (chunk > 0).then_some(chunk))
}

/// Returns `true` for the record of a rule without flow control that has matched, as opposed to one of a criterion's error.
pub(super) fn is_of_match(record: &RuleEnforcement, instance: &TriggerInstance) -> bool {
    record.id == derive_id("rule-enforcement", record.rule.id, instance, None)
}

fn derive_id(kind: &str, rule: Id, instance: &TriggerInstance, number: Option<usize>) -> Id {
    let (rule, id, number) = (rule.to_string(), instance.id.to_string(), number.map(|number| number.to_string()));
    let parts: Vec<&str> = [rule.as_str(), &id].into_iter().chain(number.as_deref()).collect();
    Id::derive(kind, instance.occurrence_time, &parts)
}
