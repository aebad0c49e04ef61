//! JSON Schemas of the files that people write.

use std::str::FromStr;

use model::Object;

use crate::endpoint::endpoints;

endpoints! {
    ListFileSchemas: Api GET "/schemas" => Vec<String>;
    /// The kind may end in `.json`.
    GetFileSchema { kind }: Api GET "/schemas/{kind}" => Object;
}

/// A kind of file that has a schema.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileKind {
    Pack,
    Action,
    Workflow,
    Rule,
    Policy,
    Sensor,
    Trigger,
    Alias,
    Webhook,
    Route,
    ConfigSchema,
    /// A test of a workflow or of a rule.
    Test,
    WorkflowTest,
    RuleTest,
    /// `squall.yaml`.
    Squall,
}

impl FileKind {
    pub const ALL: [Self; 15] = [
        Self::Pack,
        Self::Action,
        Self::Workflow,
        Self::Rule,
        Self::Policy,
        Self::Sensor,
        Self::Trigger,
        Self::Alias,
        Self::Webhook,
        Self::Route,
        Self::ConfigSchema,
        Self::Test,
        Self::WorkflowTest,
        Self::RuleTest,
        Self::Squall,
    ];

    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pack => "pack",
            Self::Action => "action",
            Self::Workflow => "workflow",
            Self::Rule => "rule",
            Self::Policy => "policy",
            Self::Sensor => "sensor",
            Self::Trigger => "trigger",
            Self::Alias => "alias",
            Self::Webhook => "webhook",
            Self::Route => "route",
            Self::ConfigSchema => "config-schema",
            Self::Test => "test",
            Self::WorkflowTest => "workflow-test",
            Self::RuleTest => "rule-test",
            Self::Squall => "squall",
        }
    }
}

impl FromStr for FileKind {
    type Err = String;

    /// Also accepts `orquesta`, and names of files such as `squall.yaml` and `action.json`.
    fn from_str(text: &str) -> Result<Self, String> {
        let name = text.trim_end_matches(".json").trim_end_matches(".yaml").replace(['.', '_'], "-");
        let name = if name == "orquesta" { Self::Workflow.as_str() } else { name.as_str() };
        Self::ALL.into_iter().find(|kind| kind.as_str() == name).ok_or_else(|| {
            format!("There is no schema \"{text}\". Choose one of {}.", Self::ALL.map(Self::as_str).join(", "))
        })
    }
}
