//! Trigger instances: the stored events of triggers.

use model::{Id, InstanceStatus, Object, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;
use crate::list::{ListQuery, SecretsQuery};

endpoints! {
    ListTriggerInstances: Api GET "/triggerinstances", query: TriggerInstanceListQuery => Vec<TriggerInstanceEntry>;
    CreateTriggerInstance: Api POST "/triggerinstances", query: SecretsQuery, body: TriggerInstanceInput
        => TriggerInstance, status: CREATED;
    GetTriggerInstance { id }: Api GET "/triggerinstances/{id}", query: SecretsQuery => TriggerInstance;
    ReEmitTriggerInstance { id }: Api POST "/triggerinstances/{id}/re_emit", query: SecretsQuery
        => ReEmittedTriggerInstance;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct TriggerInstanceListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
    /// Ref of the trigger.
    pub trigger: Option<String>,
    /// Ref of the trigger's type.
    pub trigger_type: Option<String>,
    /// One or more statuses, separated by commas.
    pub status: Option<String>,
    /// Only those that occurred after this time.
    pub timestamp_gt: Option<String>,
    /// Only those that occurred before this time.
    pub timestamp_lt: Option<String>,
    /// Id of the entry after which the list continues.
    pub after: Option<String>,
    /// `row` for the short form.
    pub view: Option<String>,
    /// With `view=row`, only those with this text in their payload, in any case.
    pub contains: Option<String>,
}

/// A stored event of a trigger.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TriggerInstance {
    pub id: Id,
    /// Ref of the trigger.
    pub trigger: String,
    /// Credentials in a webhook's headers are masked unless an administrator asks for secrets.
    pub payload: Value,
    pub occurrence_time: Timestamp,
    pub status: InstanceStatus,
    /// Reason for the status `processing_failed`.
    pub failure_reason: Option<String>,
}

impl TriggerInstance {
    /// Converts a stored instance, with `payload` in place of its own.
    pub fn new(stored: &model::TriggerInstance, payload: Value) -> Self {
        Self {
            id: stored.id,
            trigger: stored.trigger.clone(),
            payload,
            occurrence_time: stored.occurrence_time,
            status: stored.status,
            failure_reason: stored.failure_reason.clone(),
        }
    }
}

/// Short form of a trigger instance, with what rules made of it.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct TriggerInstanceRow {
    pub id: Id,
    /// Ref of the trigger.
    pub trigger: String,
    pub status: InstanceStatus,
    pub occurrence_time: Timestamp,
    /// Reason for the status `processing_failed`.
    pub failure_reason: Option<String>,
    /// The payload, as one line.
    pub about: String,
    /// Number of rules that started an execution.
    pub fired: u64,
    /// Number of rules that failed.
    pub failed: u64,
    /// Flow control, a mute or a suspension kept a rule from firing for the event or some of its items.
    #[serde(default)]
    pub is_suppressed: bool,
    /// A rule put the event or some of its items off. It may have fired for them since.
    #[serde(default)]
    pub is_deferred: bool,
}

/// An entry of a list: a row with `view=row`, otherwise the whole trigger instance.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum TriggerInstanceEntry {
    Whole(TriggerInstance),
    Row(TriggerInstanceRow),
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TriggerInstanceInput {
    /// Ref of the trigger.
    pub trigger: String,
    /// Has to fit the payload schema of the trigger's type.
    pub payload: Option<Object>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ReEmittedTriggerInstance {
    pub message: String,
    /// Payload of the new instance. Its `__context.original_id` names the original.
    pub payload: Value,
}
