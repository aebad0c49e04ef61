//! View of a workflow: its graph, and its task instances with their times.
//!
//! The workflow engine stores a view when a re-run continues its workflow, so these types have to keep reading what
//! earlier releases wrote.

use std::collections::BTreeMap;

use model::{Id, Status, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::rust::double_option;
use serde_with::skip_serializing_none;

use crate::executions::ExecutionRow;

/// A workflow's graph, and its task instances with their times.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct WorkflowView {
    pub id: Id,
    pub engine: WorkflowEngine,
    /// The execution that represents the workflow.
    pub execution: Id,
    pub status: WorkflowStatus,
    pub created: Timestamp,
    pub updated: Timestamp,
    #[serialize_always]
    pub finished: Option<Timestamp>,
    /// Null if the definition has no valid graph.
    #[serialize_always]
    pub graph: Option<WorkflowGraph>,
    /// Task instances, in the order in which they started.
    pub tasks: Vec<WorkflowTask>,
    /// `true` if there are more task instances.
    pub truncated: bool,
    /// The re-run that has continued the workflow since.
    pub continued_by: Option<Id>,
    /// Set if cleanup tasks or a failure branch have run, and may have undone work that a re-run from a task relies on.
    pub rerun_warning: Option<String>,
    /// If present, the warning applies only to a re-run from one of these tasks.
    pub rerun_warning_tasks: Option<Vec<String>>,
    /// With `view=row`, the value of `changed_since` for the next request.
    pub as_of: Option<Timestamp>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum WorkflowEngine {
    Orquesta,
    ActionChain,
    Mistral,
}

/// Status of a workflow or a task instance: that of an execution, `retrying`, or the text `null` before it has started.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum WorkflowStatus {
    #[serde(rename = "null")]
    Unset,
    #[serde(rename = "retrying")]
    Retrying,
    #[serde(untagged)]
    Execution(Status),
}

impl WorkflowStatus {
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "null" => Some(Self::Unset),
            "retrying" => Some(Self::Retrying),
            _ => Status::parse(text).map(Self::Execution),
        }
    }

    pub const fn is_completed(self) -> bool {
        matches!(self, Self::Execution(status) if status.is_completed())
    }
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct WorkflowGraph {
    /// Names of the tasks with which the workflow starts.
    pub starts: Vec<String>,
    /// Names of the tasks that start after the workflow has failed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub on_failure: Vec<String>,
    /// Names of the tasks that start last, whatever the outcome.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub finally: Vec<String>,
    pub nodes: Vec<WorkflowNode>,
    pub edges: Vec<WorkflowEdge>,
}

/// A task or an engine command. Those of action chains, and Mistral's commands, only have a name, a kind and an action.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct WorkflowNode {
    pub name: String,
    pub kind: WorkflowNodeKind,
    #[serialize_always]
    pub action: Option<String>,
    pub with_items: Option<bool>,
    #[serde(default, deserialize_with = "double_option::deserialize")]
    pub join: Option<Option<WorkflowJoin>>,
    /// `true` if the task runs once for each of several transitions that lead to it.
    pub split: Option<bool>,
    /// `true` if transitions lead from the task back to it.
    pub cyclic: Option<bool>,
    /// `true` if the task can be retried.
    pub retries: Option<bool>,
}

impl WorkflowNode {
    pub const fn new(name: String, kind: WorkflowNodeKind, action: Option<String>) -> Self {
        Self { name, kind, action, with_items: None, join: None, split: None, cyclic: None, retries: None }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum WorkflowNodeKind {
    Task,
    Command,
}

/// The preceding tasks that a join waits for: `all`, or a number of them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum WorkflowJoin {
    #[serde(rename = "all")]
    All,
    #[serde(untagged)]
    Count(u64),
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct WorkflowEdge {
    pub from: String,
    pub to: String,
    /// Position among the task's transitions; absent in action chains.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub transition: Option<usize>,
    /// The condition: an expression in Orquesta, a clause such as `on-success` in Mistral, and a status in action chains.
    pub when: Option<String>,
}

/// A task instance: there is one for each time that the workflow reaches a task. In action chains it only has an id, a
/// name, a status, a start and an end.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct WorkflowTask {
    /// In action chains the id of the execution, or null if that could not be requested.
    #[serialize_always]
    pub id: Option<Id>,
    /// Number of the instance in the workflow.
    pub seq: Option<u32>,
    /// Name of the task.
    pub task: String,
    pub route: Option<u32>,
    pub status: WorkflowStatus,
    pub created: Option<Timestamp>,
    pub updated: Option<Timestamp>,
    #[serialize_always]
    pub started: Option<Timestamp>,
    #[serialize_always]
    pub ended: Option<Timestamp>,
    /// The transitions that led here, with the numbers of the instances that they came from. Orquesta names them
    /// `TASK__tNUMBER`, and Mistral `TASK`.
    #[serde(default, deserialize_with = "double_option::deserialize")]
    pub before: Option<Option<BTreeMap<String, u32>>>,
    /// `true` for a step whose condition was false, or whose list was empty. Its status is `succeeded`.
    pub skipped: Option<bool>,
    /// Number of items, once the task has completed.
    #[serde(default, deserialize_with = "double_option::deserialize")]
    pub items: Option<Option<usize>>,
    /// Number of items by status. Without `view=row`, only completed tasks have it.
    #[serde(default, deserialize_with = "double_option::deserialize")]
    pub item_counts: Option<Option<BTreeMap<String, u64>>>,
    /// With `view=row` and `depth`, the workflow that the task runs.
    pub workflow: Option<Box<WorkflowView>>,
    /// With `view=row`, the task's tries, oldest first. A task with items has the one that explains its status.
    pub executions: Option<Vec<ExecutionRow>>,
}

impl WorkflowTask {
    pub const fn new(id: Option<Id>, task: String, status: WorkflowStatus) -> Self {
        Self {
            id,
            seq: None,
            task,
            route: None,
            status,
            created: None,
            updated: None,
            started: None,
            ended: None,
            before: None,
            skipped: None,
            items: None,
            item_counts: None,
            workflow: None,
            executions: None,
        }
    }
}
