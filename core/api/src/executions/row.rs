//! The short form of an execution.

use model::{Id, Status, StatusChange, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// An execution as lists and timelines show it, without its result and the resources that it ran with.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExecutionRow {
    pub id: Id,
    pub status: Status,
    /// Ref of the action.
    pub action: String,
    pub is_workflow: bool,
    /// The first parameters as one line, or an inquiry's question.
    pub about: String,
    /// The line of a failed execution's result that best explains the failure.
    pub error: Option<String>,
    pub start_timestamp: Timestamp,
    pub end_timestamp: Option<Timestamp>,
    pub user: String,
    /// Ref of the rule that started the execution.
    pub rule: Option<String>,
    /// The pool that runs it; absent for the default pool.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pool: Option<String>,
    /// The first of the hosts on which it acts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub hosts: Vec<String>,
    /// Set if it has more hosts than the row names.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_more_hosts: bool,
    /// The users who approved it: by a policy, earlier in a workflow above it, or in one of its own tasks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approved_by: Vec<String>,
    /// For a task with `hosts`: the ref of the outermost workflow.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub root_action: Option<String>,
    pub parent: Option<Id>,
    pub task: Option<ExecutionTask>,
    /// Every status that the execution has had, oldest first.
    pub log: Vec<StatusChange>,
}

/// Place of an execution in its parent workflow.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ExecutionTask {
    pub name: Option<String>,
    /// The same for all items and retries of one task instance.
    pub instance: Option<String>,
    /// Index of the item, in a task with items.
    pub item: Option<u64>,
}
