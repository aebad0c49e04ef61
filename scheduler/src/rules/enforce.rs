//! Turns a match into an execution and a rule enforcement, or into an enforcement that says why there is no execution.

use std::sync::Arc;

use domain::Services;
use domain::executions::{ExecutionRequest, PreparedExecution};
use domain::rule_matching::{execution_request, prepare_execution};
use model::resource::to_object;
use model::{EnforcedRule, EnforcementStatus, Id, InstanceStatus, Rule, RuleEnforcement, TriggerInstance, TriggeredBy};
use serde_json::Value;

use super::compiled::{CompiledRule, TriggerRules};
use crate::Result;

/// Record of a rule that matched, and its execution. If the execution is stored as failed, the record doesn't name it.
pub(super) type Enforced = (RuleEnforcement, Option<PreparedExecution>);

/// Returns a trigger instance as its executions refer to it.
fn shown_instance(instance: &TriggerInstance) -> Value {
    let mut shown = api::trigger_instances::TriggerInstance::new(instance, Value::Null);
    shown.status = InstanceStatus::Processing;
    let mut shown = to_object(&shown);
    // Added afterwards, so that it is copied only once.
    shown.insert("payload".to_owned(), instance.payload.clone());
    Value::Object(shown)
}

/// Prepares the execution of a rule that matched. Returns only errors of the store; all others go into the enforcement.
pub(super) async fn enforce(
    services: &Services,
    new: &TriggerRules,
    matched: &CompiledRule,
    instance: &TriggerInstance,
) -> Result<Enforced> {
    let rule = &matched.rule;
    let snapshot = matched.snapshot.get(services, rule).await?;
    let id = Id::derive("rule-execution", instance.occurrence_time, &[&rule.id.to_string(), &instance.id.to_string()]);
    let request = ExecutionRequest {
        cause: Some(Arc::new(TriggeredBy {
            rule_ref: rule.reference.clone(),
            rule_name: rule.name.clone(),
            trigger_name: new.trigger_name.clone(),
            trigger_type_name: new.trigger_type_name.clone(),
            trigger_instance_id: instance.id,
            rule: snapshot.id,
            trigger: new.trigger_snapshot.id,
            trigger_type: new.trigger_type_snapshot.id,
            trigger_instance: shown_instance(instance),
        })),
        id: Some(id),
        snapshots: vec![snapshot, new.trigger_snapshot.clone(), new.trigger_type_snapshot.clone()],
        ..execution_request(services, rule, instance)
    };
    let prepared = prepare_execution(services, request).await?;
    let outcome = match &prepared {
        Ok(prepared) => prepared.failure.clone().map_or(Ok(prepared.execution.id), Err),
        Err(reason) => Err(reason.clone()),
    };
    Ok((record(services, rule, instance, None, outcome), prepared.ok()))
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
    let (rule_id, instance_id) = (rule.id.to_string(), instance.id.to_string());
    let id = match criterion {
        None => Id::derive("rule-enforcement", instance.occurrence_time, &[&rule_id, &instance_id]),
        Some(nth) => Id::derive("rule-failure", instance.occurrence_time, &[&rule_id, &instance_id, &nth.to_string()]),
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
        rule: EnforcedRule { reference: rule.reference.clone(), id: rule.id, uid: rule.uid.clone() },
        enforced_at: services.now(),
    }
}
