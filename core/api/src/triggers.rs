//! Trigger types and triggers, of which some are timers.

use model::{Id, Object, Tag, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::definitions::TriggerTypeDefinition;
use crate::endpoint::endpoints;
use crate::list::ListQuery;

endpoints! {
    ListTriggerTypes: Api GET "/triggertypes", query: TriggerTypeListQuery => Vec<TriggerType>;
    CreateTriggerType: Api POST "/triggertypes", body: TriggerTypeDefinition => TriggerType, status: CREATED;
    GetTriggerType { reference }: Api GET "/triggertypes/{ref}" => TriggerType;
    UpdateTriggerType { reference }: Api PUT "/triggertypes/{ref}", body: TriggerTypeDefinition => TriggerType;
    DeleteTriggerType { reference }: Api DELETE "/triggertypes/{ref}" => Empty, status: NO_CONTENT;

    ListTriggers: Api GET "/triggers" => Vec<Trigger>;
    CreateTrigger: Api POST "/triggers", body: TriggerInput => Trigger, status: CREATED;
    GetTrigger { id }: Api GET "/triggers/{id}" => Trigger;
    UpdateTrigger { id }: Api PUT "/triggers/{id}", body: TriggerInput => Trigger;
    DeleteTrigger { id }: Api DELETE "/triggers/{id}" => Empty, status: NO_CONTENT;

    ListTimers: Api GET "/timers", query: TimerListQuery => Vec<Timer>;
    GetTimer { reference }: Api GET "/timers/{ref}" => Timer;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct TriggerTypeListQuery {
    #[serde(flatten)]
    pub list: ListQuery,
    pub pack: Option<String>,
    /// One or more names, separated by commas.
    pub name: Option<String>,
}

/// A kind of event, with the schemas of its parameters and payload.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TriggerType {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    pub payload_schema: Object,
    pub parameters_schema: Object,
    pub tags: Vec<Tag>,
    /// Path of the file in the pack that defines the trigger type.
    pub metadata_file: Option<String>,
}

impl From<model::TriggerType> for TriggerType {
    fn from(stored: model::TriggerType) -> Self {
        Self {
            id: stored.id,
            uid: stored.uid,
            reference: stored.reference,
            pack: stored.pack,
            name: stored.name,
            description: stored.description,
            payload_schema: stored.payload_schema,
            parameters_schema: stored.parameters_schema,
            tags: stored.tags,
            metadata_file: Some(stored.metadata_file).filter(|file| !file.is_empty()),
        }
    }
}

/// A trigger type with parameters. Rules refer to it.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Trigger {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    /// Ref of the trigger type.
    #[serde(rename = "type")]
    pub type_ref: String,
    pub parameters: Object,
}

impl From<&model::Trigger> for Trigger {
    fn from(stored: &model::Trigger) -> Self {
        let model::Trigger { id, uid, reference, pack, name, description, type_ref, parameters, .. } = stored.clone();
        Self { id, uid, reference, pack, name, description, type_ref, parameters }
    }
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TriggerInput {
    /// Ref of the trigger type.
    #[serde(rename = "type")]
    pub type_ref: String,
    /// A UUID by default.
    pub name: Option<String>,
    /// The pack of the trigger type by default.
    pub pack: Option<String>,
    pub parameters: Option<Object>,
    pub description: Option<String>,
    /// Ignored.
    pub id: Option<String>,
    /// Ignored.
    #[serde(rename = "ref")]
    pub reference: Option<String>,
    /// Ignored.
    pub uid: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct TimerListQuery {
    /// Ref of the trigger type, such as `core.st2.CronTimer`.
    pub timer_type: Option<String>,
}

/// A trigger that fires on a schedule.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Timer {
    #[serde(flatten)]
    pub trigger: Trigger,
    /// Null if the timer won't fire again.
    pub next_time: Option<Timestamp>,
}
