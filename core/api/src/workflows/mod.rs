//! Workflows: inspection and trial of definitions, the state of executions, and the values that expressions had in them.

mod view;

use model::Object;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use serde_with::rust::double_option;
use serde_with::skip_serializing_none;

pub use self::view::{
    WorkflowEdge, WorkflowEngine, WorkflowGraph, WorkflowJoin, WorkflowNode, WorkflowNodeKind, WorkflowStatus,
    WorkflowTask, WorkflowView,
};
use crate::Text;
use crate::endpoint::endpoints;
use crate::executions::Execution;
use crate::list::SecretsQuery;

endpoints! {
    /// The body is the text of the definition.
    InspectWorkflow: Api POST "/workflows/inspect", query: InspectionQuery, body: Text => Vec<WorkflowFault>;
    TryWorkflow: Api POST "/workflows/try", query: SecretsQuery, body: WorkflowDraft => Execution, status: CREATED;
    GetWorkflowView { id }: Api GET "/executions/{id}/workflow", query: WorkflowViewQuery => WorkflowView;
    EvaluateExpressions: Api POST "/expressions/evaluate", query: SecretsQuery, body: EvaluationInput
        => Vec<Evaluation>;
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct InspectionQuery {
    /// Also returns likely mistakes in an Orquesta workflow, with the severity `warning`.
    pub warnings: Option<bool>,
    /// The pack by whose edition the warnings are judged.
    pub pack: Option<String>,
}

/// A fault of a workflow's definition.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct WorkflowFault {
    #[serde(rename = "type")]
    pub kind: WorkflowFaultKind,
    pub message: String,
    /// Path in the definition; null for its root.
    #[serialize_always]
    pub spec_path: Option<String>,
    /// Path in the schema of Orquesta's definitions.
    #[serialize_always]
    pub schema_path: Option<String>,
    /// Only for faults of expressions and variables; null if the language is unclear.
    #[serde(default, deserialize_with = "double_option::deserialize")]
    pub language: Option<Option<ExpressionLanguage>>,
    pub expression: Option<String>,
    /// Only for faults that don't keep the workflow from starting.
    pub severity: Option<WorkflowFaultSeverity>,
}

impl WorkflowFault {
    /// Creates a fault without a location.
    pub const fn new(kind: WorkflowFaultKind, message: String) -> Self {
        Self { kind, message, spec_path: None, schema_path: None, language: None, expression: None, severity: None }
    }
}

/// `content` concerns the use of actions, and `context` that of variables.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum WorkflowFaultKind {
    Content,
    Context,
    Expression,
    Semantic,
    Syntax,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum WorkflowFaultSeverity {
    Warning,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ExpressionLanguage {
    Yaql,
    Jinja,
}

/// A definition to run in place of an action's saved one.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct WorkflowDraft {
    /// Ref of the workflow's action.
    pub action: String,
    /// Text of the definition.
    pub definition: String,
    pub parameters: Option<Object>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct WorkflowViewQuery {
    /// `row` adds the rows of each task's executions.
    pub view: Option<String>,
    /// With `view=row`, the number of levels of child workflows to include; at most 20.
    pub depth: Option<i64>,
    /// With `view=row`, leaves out the completed tasks that haven't changed since this time: the `as_of` of an earlier
    /// response.
    pub changed_since: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct EvaluationInput {
    /// Id of an Orquesta workflow's execution.
    pub execution: String,
    /// Name of the task whose data the expressions read. By default they read those of the whole workflow.
    pub task: Option<String>,
    /// At most 100.
    pub expressions: Vec<String>,
}

/// The value of an expression, or the reason why it has none.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum Evaluation {
    Value { value: Value },
    Error { error: String },
}
