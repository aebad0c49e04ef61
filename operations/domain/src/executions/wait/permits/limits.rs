//! Concurrency policies, applied to one execution.

use std::borrow::Cow;
use std::collections::BTreeSet;

use model::{Execution, Id, Object, Policy};
use serde_json::Value;

use super::host_locks;
use crate::executions::record::secrets;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

const CONCURRENCY_POLICY: &str = "action.concurrency";
const ATTRIBUTE_CONCURRENCY_POLICY: &str = "action.concurrency.attr";

/// A concurrency policy as it applies to one execution.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limit {
    /// The policy's id and, for attribute policies, a hash of the values. For a host, its [own key](host_locks).
    pub key: String,
    pub threshold: u32,
    /// Cancel an execution over the threshold instead of letting it wait.
    pub cancel: bool,
}

impl Limit {
    /// Returns its place in the order in which all executions request their permits.
    pub fn rank(&self) -> (bool, &str) {
        (!host_locks::is_host_key(&self.key), &self.key)
    }

    pub fn policy_id(&self) -> Option<model::Id> {
        self.key.split(':').next()?.parse().ok()
    }
}

fn is_concurrency(policy: &Policy) -> bool {
    policy.policy_type == CONCURRENCY_POLICY || policy.policy_type == ATTRIBUTE_CONCURRENCY_POLICY
}

/// Returns the threshold of a concurrency policy; `None` if it is disabled, has no threshold or is of another type.
pub(super) fn threshold_of(policy: &Policy) -> Option<u32> {
    let threshold = policy.parameters.get("threshold").and_then(Value::as_i64)?;
    (is_concurrency(policy) && policy.enabled).then(|| u32::try_from(threshold.max(0)).unwrap_or(u32::MAX))
}

/// Returns `true` if a concurrency policy of the action has granted the execution no permit.
pub(super) async fn lacks_permit(services: &Services, execution: &Execution) -> Result<bool> {
    let is_held = |policy: &Policy| execution.permits.iter().any(|held| held.key.starts_with(&policy.id.to_string()));
    let policies = services.catalog.policies_of(&execution.action).await?;
    let held = BTreeSet::from_iter(execution.permits.iter().map(|permit| &permit.key));
    let lacks_host = host_locks::limits(services, execution).await?.iter().any(|limit| !held.contains(&limit.key));
    Ok(lacks_host || policies.iter().any(|policy| threshold_of(policy).is_some() && !is_held(policy)))
}

/// Returns the limits that the action's enabled policies put on this execution.
pub async fn limits_for(services: &Services, execution: &Execution) -> Result<Vec<Limit>> {
    let policies = services.catalog.policies_of(&execution.action).await?;
    let by_attributes = policies.iter().filter(|policy| policy.policy_type == ATTRIBUTE_CONCURRENCY_POLICY);
    let of_hosts = host_locks::limits(services, execution).await?;
    if !policies.iter().any(|policy| is_concurrency(policy)) {
        return Ok(of_hosts);
    }
    // An execution whose parameters can't be read fails as soon as it runs.
    let given = secrets::parameters(services, execution).unwrap_or_else(|_| execution.parameters.object());
    let is_given = |name: &str| given.get(name).is_some_and(|value| !value.is_null());
    let are_given = by_attributes.flat_map(|policy| attributes(policy)).all(is_given);
    // What was given has been rendered. Defaults may read the datastore, and all other executions wait meanwhile.
    let parameters = match are_given {
        true => Cow::Borrowed(&*given),
        false => Cow::Owned(effective_parameters(services, execution, &given).await?),
    };
    Ok(policies.iter().filter_map(|policy| limit(policy, execution, &given, &parameters)).chain(of_hosts).collect())
}

/// Returns the parameters with which the execution runs. If they can't be determined, the execution fails as soon as it
/// runs, so the given parameters are good enough.
async fn effective_parameters(services: &Services, execution: &Execution, given: &Object) -> Result<Object> {
    let plan = match Plan::of_execution(services, execution).await {
        Ok(plan) => plan,
        Err(DomainError::Invalid(_)) => return Ok(given.clone()),
        Err(error) => return Err(error),
    };
    Ok(match plan.final_parameters(services, execution).await? {
        Ok(parameters) => parameters.runner.into_iter().chain(parameters.action).collect(),
        Err(_) => given.clone(),
    })
}

fn limit(policy: &Policy, execution: &Execution, given: &Object, parameters: &Object) -> Option<Limit> {
    if !is_concurrency(policy) {
        return None;
    }
    let Some(threshold) = threshold_of(policy) else {
        tracing::warn!(policy = policy.reference, "a concurrency policy without a threshold has no effect");
        return None;
    };
    let mut key = policy.id.to_string();
    if policy.policy_type == ATTRIBUTE_CONCURRENCY_POLICY {
        key = key_by_attributes(policy, |name| parameters.get(name).filter(|value| !value.is_null()));
        // Nodes of earlier versions build the key from the given parameters. An execution that already waits for such a
        // key keeps it; otherwise old and new nodes would keep changing it.
        let given = key_by_attributes(policy, |name| given.get(name));
        if execution.waits_for.contains(&given) {
            key = given;
        }
    }
    Some(Limit { key, threshold, cancel: policy.parameters.get("action").and_then(Value::as_str) == Some("cancel") })
}

/// Names of the parameters that a policy compares.
fn attributes(policy: &Policy) -> impl Iterator<Item = &str> {
    let names = policy.parameters.get("attributes").and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
    names.iter().filter_map(Value::as_str)
}

/// Builds the permit key from the policy's attributes. Attributes without a value don't count; if none has one, the
/// policy works like plain concurrency.
fn key_by_attributes<'a>(policy: &Policy, value_of: impl Fn(&str) -> Option<&'a Value>) -> String {
    let mut names: Vec<&str> = attributes(policy).collect();
    names.sort_unstable();
    let with_value = names.into_iter().filter_map(|name| Some((name, value_of(name)?)));
    let values: String =
        with_value.map(|(name, value)| format!("{}={},", Value::from(name), canonical(value))).collect();
    // Values may be long or secret, so the key has their hash.
    match values.is_empty() {
        true => policy.id.to_string(),
        false => format!("{}:{}", policy.id, Id::of_content(values.as_bytes())),
    }
}

/// Returns a text that is equal for equal values, whatever the order of their keys.
fn canonical(value: &Value) -> String {
    let mut sorted = value.clone();
    sorted.sort_all_objects();
    sorted.to_string()
}
