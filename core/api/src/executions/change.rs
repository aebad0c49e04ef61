//! Requests that start or change one execution.

use model::execution::AfterRollback;
use model::{Object, Status};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use super::{Execution, HostProtection};

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct NewExecution {
    /// Ref of the action.
    pub action: String,
    pub parameters: Option<Object>,
    /// Keys to add to the execution's context, such as `trace_context`.
    pub context: Option<Object>,
    /// Notifications, as in the definition of an action.
    pub notify: Option<Object>,
    pub callback: Option<Object>,
    /// Reason to start even if the action's window is closed. Requires `action_override_window`.
    pub override_window: Option<String>,
    /// Marks the request in the audit log. Its parameters are never templates, and can set only what a share could.
    pub via: Option<model::access::audit::Via>,
    /// Name of the pool that runs the action, or a template. By default that of the action or its pack.
    pub pool: Option<String>,
    /// Milliseconds before the earliest start.
    pub delay: Option<u64>,
    /// The caller by default. Only administrators may name another user.
    pub user: Option<String>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExecutionUpdate {
    /// The new status; a request without it is rejected.
    pub status: Option<Status>,
    pub result: Option<Object>,
    /// With the status `canceled`, also stops a workflow's running actions, and skips its cleanup tasks.
    pub force: Option<bool>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RerunOptions {
    /// Values that replace those of the original's parameters. Can't be combined with `tasks`.
    pub parameters: Option<Object>,
    /// Tasks from which a workflow continues. `a.b` is a task in the workflow that `a` ran, and `a[2]` the third item.
    pub tasks: Option<Vec<String>>,
    /// Those of `tasks` whose succeeded items run again too.
    pub reset: Option<Vec<String>>,
    /// Leaves out the hosts and items that have succeeded. Without `tasks`, a workflow continues from all its failures.
    pub failed_only: Option<bool>,
    /// Required if the `on_failure` of a workflow with steps may have undone successes that the re-run would rely on.
    pub after_rollback: Option<AfterRollback>,
    /// Values that replace those of the tasks' inputs, by task. A value that depends on the item goes only to the failed one.
    pub input: Option<Object>,
    /// Reason to start even if the action's window is closed. Requires `action_override_window`.
    pub override_window: Option<String>,
    /// Name of a pool that replaces the original's.
    pub pool: Option<String>,
    /// The caller by default. Only administrators may name another user.
    pub user: Option<String>,
    /// Milliseconds before the earliest start.
    pub delay: Option<u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct WindowOverrideRequest {
    /// Why the execution can't wait. The execution and the audit log keep it.
    pub reason: String,
}

/// Outcome of a request to change an execution's status. Both have status 200, as StackStorm's clients expect.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(untagged)]
pub enum UpdateOutcome {
    Accepted(Box<Execution>),
    /// The request is a cancellation, which the execution's status doesn't allow.
    Rejected {
        faultstring: String,
    },
}

/// The outcome of a request that is checked, but not carried out.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ExecutionPreview {
    /// The hosts that its parameters name. A workflow's tasks may reach others.
    pub hosts: Vec<String>,
    /// `true` if the execution would wait for an approval before it starts.
    pub needs_approval: bool,
    /// The policies on the execution's hosts that would delay it.
    pub protections: Vec<HostProtection>,
    /// A sentence for each approval and closed window that it would have to pass.
    pub waits: Vec<String>,
}

/// The work with which a re-run would begin.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RerunPreview {
    pub starts: Vec<RerunStart>,
    /// Tasks that may follow, depending on the results.
    pub later: Vec<String>,
    pub needs_approval: bool,
    /// With `after_rollback: keep`, the steps of `on_failure` that may have undone the successes which the re-run keeps.
    /// Absent in releases that ignore `after_rollback`.
    pub rolled_back_by: Option<Vec<String>>,
    /// Work that stays undone even if the re-run succeeds.
    #[serde(default)]
    pub warnings: Vec<String>,
    /// A sentence for each policy that would hold up its start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waits: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RerunStart {
    /// The task and its item, as `tasks` spells them. Null if the whole action runs.
    pub task: Option<String>,
    pub action: String,
    /// Empty if it names no hosts, or if they are known only once it runs.
    pub hosts: Vec<String>,
    /// The item of a loop, if it is a host, a text or a number that can't be a part of a secret.
    pub item: Option<String>,
}
