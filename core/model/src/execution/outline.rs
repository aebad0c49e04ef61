//! The steps of a workflow and the items of its loops, without any results. The table of an execution is built on it.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{Id, Timestamp};

#[derive(Debug, Clone, Default, PartialEq)]
pub struct Outline {
    /// Each comes after those that lead to it, except in a cycle. Cleanups are last.
    pub steps: Vec<StepOutline>,
    /// Set if each step of a section follows the one before it.
    pub is_sequence: bool,
    /// The execution that represents the workflow at present; `None` if only the definition was read.
    pub execution: Option<Id>,
}

/// A step, or a task of another kind of workflow.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct StepOutline {
    pub name: String,
    pub body: StepBody,
    pub cleanup: Option<CleanupKind>,
    /// Names of the steps to which it leads.
    pub next: Vec<String>,
    pub is_loop: bool,
    /// Set if the workflow can get past it without an execution.
    pub can_be_skipped: bool,
    pub allows_failure: bool,
    /// The times that the workflow has reached it, oldest first.
    pub instances: Vec<InstanceOutline>,
    /// If it has no instance: its items, or for a step without a loop one item with its hosts. `None` if they can't be
    /// known yet.
    pub forecast: Option<Vec<ItemOutline>>,
    /// Set if the file itself lists the items.
    pub has_constant_items: bool,
}

#[derive(Debug, Clone, Default, PartialEq)]
pub enum StepBody {
    /// A task without an action, which only chooses the next ones.
    #[default]
    Nothing,
    Script {
        is_remote: bool,
    },
    /// Ref of an action, or an expression for it.
    Action(String),
    Nested(Outline),
}

/// The occasion on which a step runs, if it isn't a main step.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CleanupKind {
    OnFailure,
    Finally,
}

#[derive(Debug, Clone, PartialEq)]
pub struct InstanceOutline {
    /// The `task_execution` of its executions.
    pub id: Id,
    pub started: Timestamp,
    pub is_skipped: bool,
    /// Set if a re-run repeats it.
    pub is_superseded: bool,
    pub items: Vec<ItemOutline>,
}

/// An element of a loop's list. Secrets in it aren't masked.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct ItemOutline {
    /// `None` if the list wasn't stored, and can't be computed again.
    pub value: Option<Value>,
    /// The list of hosts that the step's templates make of it.
    pub hosts: Option<String>,
    /// Set once its step has completed, unless the item was canceled or never requested.
    pub has_succeeded: Option<bool>,
}
