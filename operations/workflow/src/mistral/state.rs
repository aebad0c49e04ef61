//! Parts of a running workflow, as they are stored.

use std::collections::BTreeMap;
use std::sync::Arc;

use model::origin::WorkflowMarks;
use model::{Id, Json, JsonMap, Object, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::orquesta::{ListId, Status};

/// Workflow to start. It is stored with the workflow.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Begin {
    /// Derived from the execution.
    pub id: Id,
    /// Action execution that first represented the workflow.
    pub execution: Id,
    /// Content of the file, which must have passed inspection.
    pub document: Value,
    /// Name of the workflow in the file.
    pub workflow: String,
    /// Requested task of a reverse workflow.
    pub target: Option<String>,
    pub inputs: Object,
    /// Set if the inputs may contain secrets. Only the start needs it.
    #[serde(skip)]
    pub has_secrets: bool,
    /// Data of the execution: `st2` and `parent`. Expressions read them with `env()`.
    pub context: Object,
    /// Set if the inputs or the context may contain untrusted text.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_untrusted: bool,
    #[serde(default, skip_serializing_if = "WorkflowMarks::is_empty")]
    pub marks: WorkflowMarks,
}

/// One run of a workflow definition: the main one, or one that a task has started.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct Invocation {
    pub workflow: String,
    /// `None` for the main workflow.
    pub caller: Option<Caller>,
    pub target: Option<String>,
    /// Inputs and variables.
    pub ctx: ListId,
    /// Variables that tasks have published for all branches.
    #[serde(default, skip_serializing_if = "Object::is_empty")]
    pub globals: Object,
    /// `running` or a completed status.
    pub status: Status,
    /// Reason for the status.
    pub info: Option<String>,
    pub output: JsonMap,
}

/// Run of a task, or of one of its items, that waits for a result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    /// `seq` of the task instance.
    pub task: u32,
    pub item: Option<u32>,
    /// Number of the run, which distinguishes it from earlier ones of the same instance.
    pub run: u32,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveExecution {
    #[serde(flatten)]
    pub caller: Caller,
    /// Names of the ad-hoc and standard actions that it was requested for, outermost first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub ad_hoc: Vec<String>,
    /// Result of the task if the execution succeeds. It is empty if that is the execution's own result.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub output: Vec<Value>,
    /// Last reported status, if it is `paused` or `pending`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub waits: Option<Status>,
}

/// Next step of a task instance.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Stage {
    /// A join waits for the tasks that lead to it.
    #[default]
    Waiting,
    /// It starts as soon as the workflow isn't paused.
    Ready,
    /// It starts when its timer is due.
    Delayed,
    Running,
    /// Its outcome takes effect when its timer is due.
    Ending,
    Done,
}

/// Task instance: one run of a task with its retries.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct TaskInstance {
    pub id: Arc<str>,
    /// Number of the invocation that it belongs to.
    pub route: u32,
    pub stage: Stage,
    pub status: Status,
    /// Reason for the status.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub info: Option<String>,
    /// Preceding instances, by name.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub prev: BTreeMap<Arc<str>, u32>,
    pub ctx_in: ListId,
    pub ctx_out: ListId,
    /// Index of the context with the published variables.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub published: Option<u32>,
    /// Number of runs so far. It is 0 for a join that failed because it can't be reached.
    pub runs: u32,
    pub retries: u64,
    /// Timer that ends the current delay.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timer: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub timeout: Option<u64>,
    /// Policies that apply only once and have been applied.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub applied: Vec<AppliedPolicy>,
    /// Tasks and commands that follow, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub next: Vec<Successor>,
    /// Number of entries of `next` that have been carried out.
    #[serde(default)]
    pub followed: usize,
    /// Set if a transition has handled the failure.
    #[serde(default)]
    pub is_handled: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub item_count: Option<u32>,
    /// Global variables when the items began. The lists are evaluated again after the workflow is loaded.
    #[serde(default, skip_serializing_if = "Object::is_empty")]
    pub item_globals: Object,
    /// Statuses of the items, once the task has completed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub items: Option<Vec<Status>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub result: Option<Json>,
    pub created: Timestamp,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started: Option<Timestamp>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ended: Option<Timestamp>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum AppliedPolicy {
    PauseBefore,
    WaitBefore,
    WaitAfter,
}

/// Task or command that follows a completed task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Successor {
    pub name: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub message: Option<String>,
}

impl TaskInstance {
    pub fn new(id: &str, route: u32, stage: Stage, ctx_in: ListId, created: Timestamp) -> Self {
        Self { id: id.into(), route, stage, ctx_in, ctx_out: ctx_in, created, ..Self::default() }
    }

    /// Prepares another run of a completed instance.
    pub fn reset(&mut self, stage: Stage) {
        let status = if stage == Stage::Running { Status::Running } else { Status::Unset };
        let Self { id, route, prev, ctx_in, runs, applied, item_count, item_globals, created, started, .. } =
            std::mem::take(self);
        let kept = Self { id, route, prev, ctx_in, runs, applied, item_count, created, started, ..Self::default() };
        *self = Self { stage, status, ctx_out: ctx_in, item_globals, ..kept };
    }

    /// Returns `true` the first time that it is called for a policy.
    pub fn applies(&mut self, policy: AppliedPolicy) -> bool {
        let is_first = !self.applied.contains(&policy);
        if is_first {
            self.applied.push(policy);
        }
        is_first
    }
}

/// Request that decides whether the workflow goes on.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Control {
    #[default]
    Run,
    Pause,
    Cancel,
}
