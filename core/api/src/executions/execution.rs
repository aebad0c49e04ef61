//! An execution in StackStorm's form.

pub use model::StatusChange;

use std::collections::BTreeMap;

use model::resource::to_object;
use model::{Id, Json, JsonMap, Object, Status, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_with::skip_serializing_none;

use super::{
    ActionSnapshot, ExecutionContext, RuleSnapshot, RunnerSnapshot, TriggerInstanceSnapshot, TriggerSnapshot,
    TriggerTypeSnapshot, Verbatim,
};
use crate::list::{AttributeQuery, SecretsQuery};

/// One requested run of an action. Attributes that are empty, zero or `false` are absent.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Execution {
    pub id: Id,
    pub status: Status,
    /// Time of the request.
    pub start_timestamp: Timestamp,
    pub end_timestamp: Option<Timestamp>,
    pub elapsed_seconds: Option<f64>,
    /// Absent only if its snapshot is lost; `liveaction.action` always has the ref.
    pub action: Option<Verbatim<ActionSnapshot>>,
    pub runner: Option<Verbatim<RunnerSnapshot>>,
    pub liveaction: LiveAction,
    pub parameters: Option<ExecutionParameters>,
    pub context: Option<Verbatim<ExecutionContext>>,
    /// Every status that the execution has had, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub log: Vec<StatusChange>,
    /// Size of the result as JSON, in bytes.
    pub result_size: Option<u64>,
    /// Milliseconds between the request and the earliest start.
    pub delay: Option<u64>,
    /// The pool that runs it; absent for the default pool.
    pub pool: Option<String>,
    /// The hosts on which it acts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// Set if it acts on more hosts than can be recorded.
    pub hosts_truncated: Option<bool>,
    /// Members of its groups that were left out, such as for maintenance.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub skipped_hosts: Vec<String>,
    /// The protected hosts that a loop of its cleanup has left out, each with the reason.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub skipped_by_cleanup: BTreeMap<String, String>,
    /// The users who approved it: by a policy, earlier in a workflow above it, or in one of its own tasks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approved_by: Vec<String>,
    /// For a task with `hosts`: the ref of the outermost workflow.
    pub root_action: Option<String>,
    /// The workflow execution of which this one is a task.
    pub parent: Option<Id>,
    pub workflow_execution: Option<Id>,
    pub task_execution: Option<Id>,
    /// The execution's page in the web UI.
    pub web_url: String,
    /// The rule that started the execution.
    pub rule: Option<Verbatim<RuleSnapshot>>,
    pub trigger: Option<Verbatim<TriggerSnapshot>>,
    pub trigger_type: Option<Verbatim<TriggerTypeSnapshot>>,
    pub trigger_instance: Option<Verbatim<TriggerInstanceSnapshot>>,
    /// Any value. Lists contain a large one only if `include_attributes` names it.
    #[serde(default, deserialize_with = "Json::deserialize_parsed")]
    #[schemars(with = "Option<Value>")]
    pub result: Option<Json>,
    /// Executions of a workflow's tasks, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub children: Vec<Id>,
}

impl Execution {
    /// Converts the execution to a JSON object, without parsing or copying its large data.
    pub fn into_fields(mut self) -> JsonMap {
        // Nulls keep their places among the attributes.
        let result = self.result.as_mut().map(std::mem::take);
        let instance = self.trigger_instance.as_mut().map(|instance| std::mem::replace(instance, Value::Null.into()));
        let parameters = self.parameters.as_mut().map(std::mem::take);
        let live_parameters = std::mem::take(&mut self.liveaction.parameters);
        let mut object = Json::fields_of(to_object(&self));
        object.extend(parameters.map(|parameters| ("parameters".to_owned(), parameters.to_json())));
        if let Some(liveaction) = object.get_mut("liveaction") {
            liveaction.insert("parameters", live_parameters.to_json());
        }
        object.extend(result.map(|result| ("result".to_owned(), result)));
        object.extend(instance.map(|instance| ("trigger_instance".to_owned(), instance.into_json())));
        object
    }
}

/// Parameters of an execution. Secret ones are masked unless an administrator asks for secrets.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum ExecutionParameters {
    ByName(
        #[serde(deserialize_with = "parsed_parameters")]
        #[schemars(with = "Object")]
        Json,
    ),
    /// One mask for all parameters, if the action has one that is named `secret`.
    Masked(String),
}

/// Parses all parameters, because serde doesn't keep the text inside an untagged enum.
fn parsed_parameters<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Json, D::Error> {
    Object::deserialize(deserializer).map(Json::from)
}

impl ExecutionParameters {
    pub fn to_json(&self) -> Json {
        match self {
            Self::ByName(parameters) => parameters.clone(),
            Self::Masked(mask) => mask.as_str().into(),
        }
    }

    pub fn is_empty(&self) -> bool {
        matches!(self, Self::ByName(parameters) if parameters.has_no_members())
    }
}

impl Default for ExecutionParameters {
    fn default() -> Self {
        Self::ByName(Json::empty_object())
    }
}

impl From<ExecutionParameters> for Value {
    fn from(parameters: ExecutionParameters) -> Self {
        match parameters {
            ExecutionParameters::ByName(parameters) => Self::Object(parameters.object().into_owned()),
            ExecutionParameters::Masked(mask) => Self::String(mask),
        }
    }
}

/// The request of an execution.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct LiveAction {
    pub id: Id,
    /// Ref of the action.
    pub action: String,
    pub action_is_workflow: bool,
    pub parameters: ExecutionParameters,
    pub callback: Object,
    pub runner_info: RunnerInfo,
    /// Notifications, as in the definition of an action.
    pub notify: Option<Value>,
}

/// The process that runs an execution; empty until one has claimed it.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RunnerInfo {
    pub hostname: Option<String>,
    pub pid: Option<u32>,
}

impl From<model::RunnerInfo> for RunnerInfo {
    fn from(info: model::RunnerInfo) -> Self {
        Self { hostname: Some(info.hostname), pid: Some(info.pid) }
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ExecutionQuery {
    #[serde(flatten)]
    pub attributes: AttributeQuery,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
    /// Leave out a result that has more bytes than this, which can be at most 14 MiB.
    pub max_result_size: Option<i64>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct ChildrenQuery {
    /// Number of levels below the execution; all by default.
    pub depth: Option<i64>,
    /// `sorted` orders the executions by start time instead of depth first.
    pub result_fmt: Option<String>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ResultQuery {
    /// Make browsers save the result as a file.
    pub download: bool,
    /// Compress it with gzip.
    pub compress: bool,
    /// Indent the JSON.
    pub pretty_format: bool,
    #[serde(flatten)]
    pub secrets: SecretsQuery,
}

/// The script or workflow that an execution ran, as it was then.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ExecutionDefinition {
    /// Path within the pack, or `draft` for a definition that wasn't saved.
    pub path: String,
    /// Null if the file is too large or not text.
    pub text: Option<String>,
    /// The pack's revision at that time; null for a draft, and if the pack has no revisions.
    pub revision: Option<Id>,
    /// The pack still has that revision.
    pub is_current: bool,
}
