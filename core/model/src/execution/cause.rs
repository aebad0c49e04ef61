//! The rule and the event behind an execution.

use serde::{Deserialize, Serialize};

use super::{Execution, is_default};
use crate::resource::unparsed_json::UnparsedJson;
use crate::{Id, Timestamp};

/// The rule that started the execution, and its trigger: snapshots of them at that moment.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TriggeredBy {
    /// Names, for filters.
    pub rule_ref: String,
    pub rule_name: String,
    pub trigger_name: String,
    pub trigger_type_name: String,
    pub trigger_instance_id: Id,
    /// Snapshot ids, in the collection `snapshots`.
    pub rule: Id,
    pub trigger: Id,
    pub trigger_type: Id,
    /// The trigger instance in API form. Part of the document because few executions share one.
    pub trigger_instance: UnparsedJson,
    /// Refs of the other rules whose executions led to the trigger instance, the nearest last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub upstream_rules: Vec<String>,
    /// Number of firings in the chain of causes, including this one, whose rule had already fired in it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub repeats: u32,
    /// The [`RuleKey`](crate::RuleKey) that waits for the execution to complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule_key: Option<Id>,
}

impl TriggeredBy {
    /// Returns the time of the event, without parsing its payload.
    pub fn occurrence_time(&self) -> Option<Timestamp> {
        #[derive(Deserialize)]
        struct Event {
            occurrence_time: Timestamp,
        }
        self.trigger_instance.parse().ok().map(|event: Event| event.occurrence_time)
    }

    /// Returns the ref of the event's trigger, without parsing its payload.
    pub fn trigger_ref(&self) -> Option<String> {
        #[derive(Deserialize)]
        struct Event {
            trigger: String,
        }
        self.trigger_instance.parse().ok().map(|event: Event| event.trigger)
    }
}

/// A [`RuleKey`](crate::RuleKey), and the execution that it follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyLink {
    pub key: Id,
    pub execution: Id,
}

impl Execution {
    /// Returns the flow-control key of the execution, or of the workflow that it belongs to.
    pub fn key_link(&self) -> Option<KeyLink> {
        self.root_key.or_else(|| Some(KeyLink { key: self.cause.as_ref()?.rule_key?, execution: self.id }))
    }
}

/// The reason for which work runs. Tasks inherit it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Purpose {
    Main,
    /// A task of `on_failure` or `finally`, and everything below one.
    Cleanup,
    /// It reports a failure, so its own failure must not cause another report.
    Alert,
}
