//! Warnings about rules and policies that are valid, but probably don't do what their author meant.
//!
//! The server accepts them, because the pack of the action may be installed or changed later.

use api::actions::GetActionParameters;
use serde_json::Value;

use crate::context::Context;
use crate::output::value;
use crate::resources::Resource;
use crate::terminal::{print_advice, shows_advice};

pub async fn warn(context: &Context, resource: &Resource, document: &Value) {
    let action = match resource.name {
        "rule" => value::at(document, "action.ref"),
        "policy" => document.get("resource_ref"),
        _ => None,
    };
    let Some(action) = action.and_then(Value::as_str).filter(|_| shows_advice()) else { return };
    let warnings = match context.client.find(GetActionParameters { reference: action.to_owned() }).await {
        Ok(None) => vec![format!("there is no action {action}, so this {} has no effect yet", resource.name)],
        Ok(Some(found)) => policy_warnings(&document["parameters"], &found["parameters"]),
        Err(_) => Vec::new(),
    };
    for warning in warnings {
        print_advice(&format!("warning: {warning}"));
    }
}

/// Compares the parameters of a concurrency policy with those of its action and runner.
fn policy_warnings(policy: &Value, declared: &Value) -> Vec<String> {
    let threshold = policy["threshold"].as_i64().filter(|threshold| *threshold < 1);
    let threshold = threshold.map(|threshold| format!("with a threshold of {threshold}, no execution can start"));
    let unknown = model::texts(policy.get("attributes")).into_iter().filter(|name| declared.get(name).is_none());
    threshold.into_iter().chain(unknown.map(|name| format!("the action declares no parameter \"{name}\""))).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn warns_of_thresholds_below_one_and_unknown_attributes() {
        let warnings = |policy| policy_warnings(&policy, &json!({"host": {}}));
        assert!(warnings(json!({"threshold": 1, "attributes": ["host"]})).is_empty());
        assert_eq!(
            warnings(json!({"threshold": -1, "attributes": ["host", "hots"]})),
            ["with a threshold of -1, no execution can start", "the action declares no parameter \"hots\""]
        );
    }
}
