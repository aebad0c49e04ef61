//! Descriptions of the resources inside an execution, for [`Verbatim`](super::Verbatim).
//!
//! Each is a copy from the time of the request, in the form that the API had then. Imported executions have StackStorm's
//! copies, so only the fields without which an execution can't be imported are required.

use model::{Object, Tag};
use schemars::JsonSchema;
use serde_json::Value;
use serde_with::skip_serializing_none;

/// An action as it was when the execution was requested.
#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct ActionSnapshot {
    pub id: Option<String>,
    pub uid: Option<String>,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: Option<String>,
    pub name: Option<String>,
    pub title: Option<String>,
    pub description: Option<String>,
    pub enabled: Option<bool>,
    pub internal: Option<bool>,
    pub runner_type: Option<String>,
    /// Pool that runs the action: a name or a template.
    pub pool: Option<String>,
    pub entry_point: Option<String>,
    /// Schemas of the parameters, by name.
    pub parameters: Option<Object>,
    pub output_schema: Option<Object>,
    pub tags: Option<Vec<Tag>>,
    pub notify: Option<Object>,
    pub metadata_file: Option<String>,
    /// `true` if the workflow ran with a definition that wasn't saved.
    pub draft: Option<bool>,
}

/// A runner type as it was when the execution was requested.
#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct RunnerSnapshot {
    pub id: Option<String>,
    pub uid: Option<String>,
    pub name: String,
    pub description: Option<String>,
    pub enabled: Option<bool>,
    pub runner_package: Option<String>,
    pub runner_module: Option<String>,
    pub query_module: Option<String>,
    /// Schemas of the parameters, by name.
    pub runner_parameters: Option<Object>,
    /// Key of the result that the action's `output_schema` describes.
    pub output_key: Option<String>,
    pub output_schema: Option<Object>,
}

/// A rule as it was when it started the execution.
#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct RuleSnapshot {
    pub id: Option<String>,
    pub uid: Option<String>,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: Option<String>,
    pub name: String,
    pub description: Option<String>,
    pub enabled: Option<bool>,
    pub trigger: Option<Object>,
    pub criteria: Option<Object>,
    pub action: Option<Object>,
}

/// A trigger as it was when its rule started the execution.
#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct TriggerSnapshot {
    pub id: Option<String>,
    pub uid: Option<String>,
    #[serde(rename = "ref")]
    pub reference: Option<String>,
    pub pack: Option<String>,
    pub name: Option<String>,
    /// Ref of the trigger type.
    #[serde(rename = "type")]
    pub trigger_type: Option<String>,
    pub parameters: Option<Object>,
}

/// A trigger type as it was when a rule started the execution.
#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct TriggerTypeSnapshot {
    pub id: Option<String>,
    pub uid: Option<String>,
    #[serde(rename = "ref")]
    pub reference: Option<String>,
    pub pack: Option<String>,
    pub name: Option<String>,
    pub description: Option<String>,
    pub payload_schema: Option<Object>,
    pub parameters_schema: Option<Object>,
}

/// The trigger instance that a rule matched, with secrets masked.
#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct TriggerInstanceSnapshot {
    pub id: String,
    /// Ref of the trigger.
    pub trigger: Option<String>,
    pub payload: Option<Value>,
    pub occurrence_time: Option<String>,
    pub status: Option<String>,
}
