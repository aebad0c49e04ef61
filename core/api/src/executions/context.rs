//! Description of an execution's context, for [`Verbatim`](super::Verbatim).

use model::Object;
use schemars::JsonSchema;
use serde_with::skip_serializing_none;

/// Origin of an execution, and who changed its status. A request may add any other keys.
#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct ExecutionContext {
    /// The user for whom the execution runs.
    pub user: Option<String>,
    /// The author of the chat command that started it.
    pub api_user: Option<String>,
    /// The channel of that command.
    pub source_channel: Option<String>,
    /// The action alias of that command.
    pub action_alias_ref: Option<ContextLink>,
    /// The action's pack.
    pub pack: Option<String>,
    pub rule: Option<ContextLink>,
    pub trigger_instance: Option<ContextLink>,
    pub trace_context: Option<ContextTrace>,
    /// Context of the parent workflow.
    pub parent: Option<ContextParent>,
    /// Place of the execution in an Orquesta workflow.
    pub orquesta: Option<ContextTask>,
    /// Place of the execution in a Mistral workflow.
    pub mistral: Option<ContextTask>,
    /// The execution's task in an action chain, as the chain defines it.
    pub chain: Option<ContextChainTask>,
    /// Id of the workflow that the execution runs.
    pub workflow_execution: Option<String>,
    #[serde(rename = "re-run")]
    pub rerun: Option<ContextRerun>,
    /// State of policies, such as the number of retries.
    pub policies: Option<Object>,
    /// The user and the roles whose permissions were checked.
    pub rbac: Option<Object>,
    pub paused_by: Option<String>,
    /// The user who resumed the workflow or responded to the inquiry.
    pub resumed_by: Option<String>,
    pub cancelled_by: Option<String>,
}

/// A resource that led to an execution.
#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct ContextLink {
    pub id: Option<String>,
    pub name: Option<String>,
}

/// The trace that an execution belongs to.
#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct ContextTrace {
    #[serde(rename = "id_")]
    pub id: Option<String>,
    pub trace_tag: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct ContextParent {
    pub execution_id: Option<String>,
    pub user: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct ContextTask {
    pub task_name: Option<String>,
    /// The same for all items and retries of one task instance.
    pub task_execution_id: Option<String>,
    pub item_id: Option<u64>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct ContextChainTask {
    pub name: Option<String>,
}

/// The execution that was re-run.
#[skip_serializing_none]
#[derive(Debug, Clone, JsonSchema)]
pub struct ContextRerun {
    /// Id of the original execution.
    #[serde(rename = "ref")]
    pub reference: Option<String>,
    pub tasks: Option<Vec<String>>,
    pub reset: Option<Vec<String>>,
    pub failed_only: Option<bool>,
    pub after_rollback: Option<model::execution::AfterRollback>,
    /// Steps of child workflows from which these start again after their rollbacks.
    pub restarts: Option<Vec<String>>,
    /// Ref of the rule whose unsuccessful run this repeats without changes.
    pub rule: Option<String>,
}
