//! Actions, runner types and action aliases.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::resource::id::Id;
use crate::resource::{Object, index, resource, unique, yes};
use crate::time::Timestamp;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Tag {
    pub name: String,
    pub value: String,
}

/// A runner: its name, StackStorm's module for it, and the parameters that it takes.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RunnerType {
    pub id: Id,
    pub uid: String,
    pub name: String,
    pub description: Option<String>,
    #[serde(default = "yes")]
    pub enabled: bool,
    pub runner_package: Option<String>,
    pub runner_module: String,
    pub query_module: Option<String>,
    /// Maps parameter names to schemas.
    #[serde(default)]
    pub runner_parameters: Object,
    /// Key of the result that an action's `output_schema` describes.
    pub output_key: Option<String>,
    #[serde(default)]
    pub output_schema: Object,
}

impl RunnerType {
    /// Creates the document from a runner's declaration in API form (`name`, `description`, `runner_module`,
    /// `runner_parameters` and so on), with a new id and enabled.
    pub fn from_declaration(declaration: &str, now: Timestamp) -> Result<Self, serde_json::Error> {
        let mut row: Object = serde_json::from_str(declaration)?;
        let name = row.get("name").and_then(Value::as_str).unwrap_or_default();
        let uid = format!("runner_type:{name}");
        row.insert("uid".to_owned(), uid.into());
        row.insert("id".to_owned(), Id::fresh(now).to_string().into());
        serde_json::from_value(Value::Object(row))
    }
}

resource!(RunnerType: "runner_types", |runner| { name: Text }, [unique(&["name"])]);

/// A registered action; its ref is `<pack>.<name>`.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Action {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    /// Name that forms and lists show to people.
    pub title: Option<String>,
    pub description: Option<String>,
    #[serde(default = "yes")]
    pub enabled: bool,
    /// If `true`, only the workflows of the action's pack can run it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub internal: bool,
    pub runner_type: String,
    /// Pool that runs the action: a name or a template.
    pub pool: Option<String>,
    /// Relative to `<pack>/actions/`.
    #[serde(default)]
    pub entry_point: String,
    /// Maps parameter names to schemas.
    #[serde(default)]
    pub parameters: Object,
    #[serde(default)]
    pub output_schema: Object,
    #[serde(default)]
    pub tags: Vec<Tag>,
    /// Maps `on-complete`, `on-success` and `on-failure` to `{message, data, routes, channels}`.
    #[serde(default)]
    pub notify: Object,
    /// Relative to the pack's directory.
    #[serde(default)]
    pub metadata_file: String,
    /// The script or the nested list of a workflow's step. Such an action is never registered: only its executions have it.
    /// [`Self::step_script`] and [`Self::nested_steps`] read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(skip)]
    pub step_source: Option<String>,
    /// Empty unless the action is the script of a step.
    #[serde(default, skip_serializing_if = "crate::runner::StepOptions::is_empty")]
    #[schemars(skip)]
    pub step_options: crate::runner::StepOptions,
}

impl Action {
    /// Separates the ref of a workflow from the name of its step, in the ref of the step's action.
    pub const STEP_SEPARATOR: char = '/';

    /// `calling_pack` is that of the workflow which has the action as a task, if any.
    pub fn is_callable_from(&self, calling_pack: Option<&str>) -> bool {
        !self.internal || calling_pack == Some(self.pack.as_str())
    }

    /// Returns a hash of the fields that decide what the action runs, and where.
    pub fn digest(&self) -> Id {
        let mut fields = serde_json::json!([self.runner_type, self.entry_point, self.parameters, self.pool]);
        fields.sort_all_objects();
        Id::of_content(fields.to_string().as_bytes())
    }

    pub fn uid_of(pack: &str, name: &str) -> String {
        format!("action:{pack}:{name}")
    }
}

resource!(Action: "actions", |action| {
    "ref": Text = action.reference.as_str(),
    pack name runner_type: Text,
    enabled: Int,
}, [unique(&["pack", "name"]), unique(&["ref"]), index(&["enabled"]), index(&["runner_type"])]);

/// A chat command that runs an action.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ActionAlias {
    pub id: Id,
    pub uid: String,
    #[serde(rename = "ref")]
    pub reference: String,
    pub pack: String,
    pub name: String,
    pub description: Option<String>,
    #[serde(default = "yes")]
    pub enabled: bool,
    pub action_ref: String,
    /// Strings or `{display, representation, match_multiple}`.
    #[serde(default)]
    #[schemars(extend("items" = {"anyOf": [{"type": "string"}, {"type": "object", "properties": {
        "display": {"type": "string"},
        "representation": {"anyOf": [{"type": "string"}, {"type": "array", "items": {"type": "string"}}]},
        "match_multiple": {"type": "boolean"},
    }}]}))]
    pub formats: Vec<Value>,
    /// Settings of the message that acknowledges a command.
    #[serde(default)]
    pub ack: Object,
    /// Settings of the message with the result.
    #[serde(default)]
    pub result: Object,
    #[serde(default)]
    pub extra: Object,
    /// Parameters of the action that a command can't set.
    #[serde(default)]
    pub immutable_parameters: Object,
    #[serde(default)]
    pub metadata_file: String,
}

resource!(ActionAlias: "action_aliases", |alias| {
    "ref": Text = alias.reference.as_str(),
    pack name: Text,
    enabled: Int,
}, [unique(&["pack", "name"]), unique(&["ref"]), index(&["enabled"])]);
