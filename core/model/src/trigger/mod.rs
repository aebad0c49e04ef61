//! Trigger types, triggers and trigger instances.

pub mod reports;
pub mod sensor_output;
pub mod sensor_report;
pub mod timer;
pub mod webhook;

use md5::{Digest, Md5};
use pycompat::json::dumps;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::execution::trace;
use crate::pack::action::Tag;
use crate::resource::id::Id;
use crate::resource::names::named_enum;
use crate::resource::{Object, index, resource, to_object, unique};
use crate::time::Timestamp;

/// A kind of event, with the schemas of its parameters and payload.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TriggerType {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    #[serde(default)]
    pub payload_schema: Object,
    #[serde(default)]
    pub parameters_schema: Object,
    #[serde(default)]
    pub tags: Vec<Tag>,
    #[serde(default)]
    pub metadata_file: String,
}

resource!(TriggerType: "trigger_types", |trigger_type| {
    "ref": Text = trigger_type.reference.as_str(),
    pack name: Text,
}, [unique(&["pack", "name"]), unique(&["ref"])]);

/// A trigger type with parameters. Rules refer to it.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Trigger {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    #[serde(rename = "type")]
    pub type_ref: String,
    #[serde(default)]
    pub parameters: Object,
    /// Number of rules that use the trigger; not shown by the API. At zero a trigger with parameters is deleted.
    #[serde(default)]
    pub ref_count: i64,
    /// Creation time, from which interval timers count.
    pub created_at: Timestamp,
    /// For a timer whose rules were all disabled: when it got an enabled rule again. It has no ticks before this time.
    pub restarted_at: Option<Timestamp>,
}

impl Trigger {
    pub const WEBHOOK_TYPE: &str = "core.st2.webhook";

    /// Creates a trigger in the pack of its type. No rule uses it yet.
    pub fn new(trigger_type: &TriggerType, name: String, parameters: Object, now: Timestamp) -> Self {
        let pack = trigger_type.pack.clone();
        Self {
            id: Id::fresh(now),
            uid: Self::uid_of(&pack, &name, &parameters),
            reference: format!("{pack}.{name}"),
            pack,
            name,
            description: None,
            type_ref: trigger_type.reference.clone(),
            parameters,
            ref_count: 0,
            restarted_at: None,
            created_at: now,
        }
    }

    /// Returns `trigger:<pack>:<name>:<hash>`, with the hash of [`parameters_hash`].
    pub fn uid_of(pack: &str, name: &str, parameters: &Object) -> String {
        format!("trigger:{pack}:{name}:{}", parameters_hash(parameters))
    }

    pub fn is_timer(&self) -> bool {
        crate::trigger::timer::TYPES.contains(&self.type_ref.as_str())
    }

    /// Returns the URL of a webhook, without slashes at its ends.
    pub fn webhook_url(&self) -> Option<&str> {
        Some(self.parameters.get("url")?.as_str()?.trim_matches('/'))
    }

    /// Returns the trigger as sensors receive it, which is the form that the API shows.
    pub fn to_api(&self) -> Object {
        let mut object = to_object(self);
        object.remove("ref_count");
        object.remove("created_at");
        object.remove("restarted_at");
        object
    }
}

/// Returns the lower-case hex MD5 of `parameters` as `json.dumps` with sorted keys writes them.
pub fn parameters_hash(parameters: &Object) -> String {
    hex::encode(Md5::digest(sorted_json(&Value::Object(parameters.clone()))))
}

fn sorted_json(value: &Value) -> String {
    match value {
        Value::Object(fields) => {
            let mut fields: Vec<_> = fields.iter().collect();
            fields.sort_by_key(|(name, _)| *name);
            let field = |(name, field): (&String, &Value)| format!("{}: {}", json_text(name), sorted_json(field));
            format!("{{{}}}", fields.into_iter().map(field).collect::<Vec<_>>().join(", "))
        }
        Value::Array(items) => format!("[{}]", items.iter().map(sorted_json).collect::<Vec<_>>().join(", ")),
        // Hashes are stored, so this stays although Python writes exponents differently: `1e-07`, not `1e-7`.
        Value::Number(number) => number.to_string(),
        Value::String(text) => json_text(text),
        other => dumps(other),
    }
}

/// Writes a text like Python, except for the character DEL: stored hashes have it as it is, Python escapes it.
fn json_text(text: &str) -> String {
    let parts: Vec<String> = text.split('\u{7f}').map(|part| dumps(&part.into())).collect();
    let parts: Vec<&str> = parts.iter().map(|part| &part[1..part.len() - 1]).collect();
    format!("\"{}\"", parts.join("\u{7f}"))
}

resource!(Trigger: "triggers", |trigger| {
    "ref": Text = trigger.reference.as_str(),
    pack name uid: Text,
    "type": Text = trigger.type_ref.as_str(),
    "parameters_hash": Text = parameters_hash(&trigger.parameters),
}, [
    unique(&["ref"]),
    unique(&["uid"]),
    // Rules with the same trigger type and parameters share one trigger.
    unique(&["type", "parameters_hash"]),
    index(&["pack", "name"]),
]);

named_enum! {
    /// Progress of a trigger instance through the rules engine.
    pub enum InstanceStatus {
        Pending = "pending",
        Processing = "processing",
        Processed = "processed",
        ProcessingFailed = "processing_failed",
    }
}

#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TriggerInstance {
    pub id: Id,
    /// Trigger ref.
    pub trigger: String,
    #[serde(default)]
    pub payload: crate::Json,
    /// Truncated to milliseconds.
    pub occurrence_time: Timestamp,
    pub status: InstanceStatus,
    /// The trace that the sender named by tag or id; not shown by the API.
    pub trace_context: Option<Object>,
    /// When recovery checks the instance if the rules engine hasn't finished by then; absent once processed.
    pub check_at: Option<Timestamp>,
    /// Reason for the status `processing_failed`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub failure_reason: Option<String>,
    /// The execution that caused the event, if that is known; not shown by the API.
    pub caused_by: Option<Id>,
    /// For an extra tick of a timer: the only rule that receives it; not shown by the API.
    pub only_rule: Option<Id>,
    /// For an extra tick: the user who asked for it; not shown by the API.
    pub started_by: Option<String>,
    /// For an event of the node itself: the team whose execution, key or action it reports on; not shown by the API.
    pub team: Option<String>,
}

impl TriggerInstance {
    pub fn trace_id(&self) -> Id {
        trace::named(self.trace_context.as_ref()).unwrap_or(self.id)
    }

    pub fn is_trace_root(&self) -> bool {
        trace::named(self.trace_context.as_ref()).is_none()
    }

    /// Returns the tag of the trace that this trigger instance starts.
    pub fn trace_tag(&self) -> String {
        trace::tag(self.trace_context.as_ref())
            .map_or_else(|| format!("{}{}", trace::TRIGGER_INSTANCE_TAG_PREFIX, self.id), str::to_owned)
    }
}

resource!(TriggerInstance: "trigger_instances", |instance| {
    trigger team: Text,
    occurrence_time check_at: Int,
    "status": Text = instance.status.as_str(),
    "trace": Text = trace::named(instance.trace_context.as_ref()),
    "trace_start": Int = instance.is_trace_root().then_some(instance.occurrence_time),
    "trace_tag": Text = trace::own_tag(instance.trace_context.as_ref()),
}, [
    index(&["occurrence_time"]).constant(),
    index(&["trigger", "occurrence_time"]).constant(),
    index(&["team", "occurrence_time"]).covering(&["trigger"]).constant().sparse(),
    index(&["check_at"]).sparse(),
    index(&["trace"]).constant().sparse(),
    index(&["trace_start"]).constant().sparse(),
    index(&["trace_tag"]).constant().sparse(),
]);

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn hash_of_parameters_is_pythons() {
        assert_eq!(parameters_hash(&Object::new()), "99914b932bd37a50b983c5e7c90ae93b");
        let parameters = to_object(&json!({"unit": "seconds", "delta": 30, "name": "é"}));
        assert_eq!(parameters_hash(&parameters), "05928aa665e108b6689615e22f20b336");
        let parameters = json!({"limits": [0.0000001, {"b": "\n", "a": null}]});
        assert_eq!(sorted_json(&parameters), r#"{"limits": [1e-7, {"a": null, "b": "\n"}]}"#);
        let parameters = json!({"a\u{7f}": "\u{7f}\\u007f\"\u{7f}", "b": ""});
        assert_eq!(sorted_json(&parameters), "{\"a\u{7f}\": \"\u{7f}\\\\u007f\\\"\u{7f}\", \"b\": \"\"}");
    }
}
