//! Rules and rule enforcements.

pub(crate) mod brake;
pub mod flow_control;
pub mod key;
mod packed_key;
pub mod schedule;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::pack::action::Tag;
use crate::resource::id::Id;
use crate::resource::{Object, index, resource, unique};
use crate::rule::flow_control::FlowControl;
use crate::time::Timestamp;

/// A rule's type or its action, with parameters.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Invocation {
    #[serde(rename = "ref")]
    pub reference: String,
    #[serde(default)]
    pub parameters: Object,
    /// For an action: the pool that runs it, as a name or a template.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub pool: Option<String>,
}

/// A rule, which runs an action for each matching trigger instance.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Rule {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    /// `standard` or `backstop`.
    #[serde(rename = "type")]
    pub rule_type: Invocation,
    /// Ref of the trigger. The API shows `{type, parameters, ref}` instead.
    pub trigger: String,
    /// Maps `trigger.path` to `{type, pattern, …}`.
    #[serde(default)]
    pub criteria: Object,
    #[serde(flatten)]
    pub flow: FlowControl,
    pub expect: Option<schedule::Expectation>,
    pub action: Invocation,
    pub enabled: bool,
    #[serde(default)]
    pub context: Object,
    #[serde(default)]
    pub tags: Vec<Tag>,
    #[serde(default)]
    pub metadata_file: String,
}

impl Rule {
    /// Returns the user who last wrote the rule through the API; empty for rules of a pack.
    pub fn user(&self) -> &str {
        self.context.get("user").and_then(serde_json::Value::as_str).unwrap_or_default()
    }
}

resource!(Rule: "rules", |rule| {
    "ref": Text = rule.reference.as_str(),
    pack name trigger: Text,
    enabled: Int,
    "action": Text = rule.action.reference.as_str(),
    "user": Text = rule.user(),
}, [
    unique(&["pack", "name"]),
    unique(&["ref"]),
    index(&["enabled"]),
    index(&["trigger"]),
    index(&["action"]),
    index(&["user"]),
]);

/// Names of the enforced rule.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct EnforcedRule {
    #[serde(rename = "ref")]
    pub reference: String,
    pub id: Id,
    pub uid: String,
}

impl From<&Rule> for EnforcedRule {
    fn from(rule: &Rule) -> Self {
        Self { reference: rule.reference.clone(), id: rule.id, uid: rule.uid.clone() }
    }
}

/// Outcome of a rule enforcement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum EnforcementStatus {
    /// The rule requested an execution.
    Succeeded,
    Failed,
    /// Flow control, a mute or a suspension kept the rule from firing.
    Suppressed,
    /// The rule may fire for the event later. That is recorded as another enforcement.
    Deferred,
    /// A status that an imported record or a later release has. It is stored and shown unchanged.
    #[serde(untagged)]
    Other(String),
}

impl EnforcementStatus {
    pub fn as_str(&self) -> &str {
        match self {
            Self::Succeeded => "succeeded",
            Self::Failed => "failed",
            Self::Suppressed => "suppressed",
            Self::Deferred => "deferred",
            Self::Other(name) => name,
        }
    }
}

/// Record of a trigger instance that matched a rule, and of the result.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct RuleEnforcement {
    pub id: Id,
    pub trigger_instance_id: Id,
    pub execution_id: Option<Id>,
    pub failure_reason: Option<String>,
    pub rule: EnforcedRule,
    pub enforced_at: Timestamp,
    pub status: EnforcementStatus,
    /// The rule's key; absent if it has none, or if the record is about several keys.
    pub key: Option<String>,
    /// Explanation of what flow control decided, with one line for each key, and warnings about the parameters.
    pub reason: Option<String>,
    /// Number of events or elements that the record is about; absent if that is one.
    pub count: Option<u64>,
}

resource!(RuleEnforcement: "rule_enforcements", |enforcement| {
    "trigger_instance": Text = enforcement.trigger_instance_id,
    "execution": Text = enforcement.execution_id,
    "rule_id": Text = enforcement.rule.id,
    "rule_ref": Text = enforcement.rule.reference.as_str(),
    enforced_at: Int,
    "status": Text = enforcement.status.as_str(),
}, [
    index(&["trigger_instance"]),
    index(&["execution"]),
    index(&["rule_id", "enforced_at"]),
    index(&["rule_ref", "enforced_at"]),
    index(&["enforced_at"]),
]);

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn known_and_unknown_enforcement_statuses_read_back() {
        let other = EnforcementStatus::Other("skipped".to_owned());
        for status in [EnforcementStatus::Succeeded, EnforcementStatus::Failed, other] {
            let stored = json!(status.as_str());
            assert_eq!(json!(status), stored);
            assert_eq!(serde_json::from_value::<EnforcementStatus>(stored).unwrap(), status);
        }
    }
}
