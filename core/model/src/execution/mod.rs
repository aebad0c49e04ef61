//! Action executions: StackStorm's ActionExecution and LiveAction in one document.

mod blocker;
pub mod bulk_operation;
mod cause;
mod claim;
pub mod context;
mod continuation;
mod control;
pub mod coverage;
pub mod failure;
pub mod file;
pub mod hosts;
pub mod idempotency;
mod indexes;
pub mod outline;
mod output;
mod ownership;
pub mod permit;
pub mod remote_work;
pub mod restricted;
pub(crate) mod result_value;
pub mod snapshot;
mod start_time;
pub mod status;
mod task_path;
pub mod trace;
mod transition;
pub mod unconfirmed_work;
mod untrusted;
pub mod wait;

use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::access::principal::OwnedPrincipal;
use crate::cluster::pool::PoolName;
use crate::execution::context::ExecutionContext;
use crate::execution::permit::GrantedPermit;
use crate::execution::result_value::ResultValue;
use crate::execution::status::Status;
use crate::pack::workflow_language::WorkflowLanguage;
use crate::resource::Object;
use crate::resource::id::Id;
use crate::resource::json::Json;
use crate::time::Timestamp;

pub use blocker::Blocker;
pub use cause::{KeyLink, Purpose, TriggeredBy};
pub use claim::{Claim, ExternalWork, RunnerInfo};
pub use continuation::{AfterRollback, Continuation};
pub use control::{CancelMode, HiddenFailure, PauseOrigin, WorkflowRevisions};
pub use output::{OutputChunk, OutputType};
pub use start_time::{SecretWait, WindowWait};
pub use task_path::TaskPath;
pub use transition::{InvalidTransition, StatusChange};
pub use untrusted::{TemplateFragment, UntrustedData, UntrustedText};

/// An action execution.
///
/// Snapshots of the action and the runner, equal for many executions, are stored once by content
/// ([`crate::ResourceSnapshot`]); `action` and `runner_type` are the names for filters and look-ups.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Execution {
    pub id: Id,
    pub liveaction_id: Id,
    pub status: Status,
    /// Action ref.
    pub action: String,
    pub action_is_workflow: bool,
    pub runner_type: String,
    /// Snapshot ids, in the collection `snapshots`.
    pub action_snapshot: Id,
    pub runner_snapshot: Id,
    /// An object. Where [`secrets`](Self::secrets) are present, secret parameters have masks here.
    #[serde(default = "Json::empty_object", skip_serializing_if = "Json::has_no_members")]
    #[serde(deserialize_with = "Json::deserialize_members")]
    pub parameters: Json,
    /// The secret parameters and other texts that are masked, encrypted with the datastore's key.
    pub secrets: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub untrusted: UntrustedText,
    pub marks: Option<Box<crate::origin::ExecutionMarks>>,
    /// The record that releases before 0.6.0 read and write instead of `marks`.
    pub restricted: Option<Box<restricted::RestrictedInput>>,
    /// The user who had a schedule run now. It runs as its rule does, but approvals count that user as a requester.
    pub started_by: Option<String>,
    /// Set for tasks. Releases before 0.5.0 don't store it.
    pub purpose: Option<Purpose>,
    pub result: Option<ResultValue>,
    /// Set with the result of an attempt that has failed.
    pub failure: Option<Arc<failure::FailureSummary>>,
    /// Size of the serialised result in bytes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub result_size: u64,
    #[serde(default, skip_serializing_if = "ExecutionContext::is_empty")]
    pub context: ExecutionContext,
    /// Shared by all revisions in memory, because it contains the whole event.
    pub cause: Option<Arc<TriggeredBy>>,
    /// The key of the rule among whose runs it counts.
    pub job_key: Option<String>,
    pub parent: Option<Id>,
    /// For a task: the ref of the outermost workflow.
    pub root_action: Option<String>,
    /// For a task: the refs of the nested workflows, and of teams' actions that are called from outside, to whose runs it
    /// belongs. The innermost one is last, and may be its own action.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nested_runs: Vec<String>,
    /// For a task: the flow-control key that follows the outermost workflow.
    pub root_key: Option<KeyLink>,
    /// Number of workflows above the execution.
    #[serde(default, skip_serializing_if = "is_default")]
    pub depth: usize,
    /// For a workflow: its team, or the users who wrote it through the API. Its tasks can do only what each of them may do.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub authors: Vec<OwnedPrincipal>,
    /// The users who wrote `notify` through the API. Its templates read only what each of them may read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notify_authors: Vec<OwnedPrincipal>,
    /// The users whose right to run the action has admitted the execution. They still need it at the start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub admitted_for: Vec<OwnedPrincipal>,
    pub log: Vec<StatusChange>,
    pub start_timestamp: Timestamp,
    pub end_timestamp: Option<Timestamp>,
    /// Milliseconds between the request and the earliest start.
    pub delay: Option<u64>,
    pub notify: Option<Value>,
    pub callback: Option<Object>,
    pub workflow_execution: Option<Id>,
    pub task_execution: Option<Id>,
    pub runner_info: Option<RunnerInfo>,
    pub claim: Option<Claim>,
    /// Number of times that a runner claimed the execution. Results of older attempts are rejected.
    #[serde(default, skip_serializing_if = "is_default")]
    pub attempt: u32,
    /// Number of attempts whose node gave up the claim without a result. Other unfinished attempts were lost with their
    /// nodes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub given_back: u32,
    /// When recovery checks the execution if its status hasn't changed by then; absent once completed.
    pub check_at: Option<Timestamp>,
    /// Deadline of an inquiry that was given a time to live. Once its workflow was notified, this is also `check_at`.
    pub expires_at: Option<Timestamp>,
    /// `true` until the work after completion (notifications, action trigger, retry policy) is done.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub postrun_pending: bool,
    /// Permits of concurrency policies that the execution holds. Its [`crate::Permit`]s are deleted when it completes,
    /// except those of hosts on which its work may still run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub permits: Vec<GrantedPermit>,
    /// Keys of the concurrency policies whose permits a delayed execution waits for.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waits_for: Vec<String>,
    /// Set from the first failure to read its external secrets until the claim.
    pub secret_wait: Option<Box<SecretWait>>,
    /// Set for `core.wait`, which is delayed until it completes.
    pub wait: Option<Box<wait::Wait>>,
    /// For a workflow that is re-run from some of its tasks: values that replace those of their inputs, by task.
    #[serde(default, skip_serializing_if = "Object::is_empty")]
    pub task_input: Object,
    /// Set for such a re-run, and for the workflows and approvals below it.
    pub continuation: Option<Box<Continuation>>,
    /// Open approvals for which a delayed execution waits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub awaited_approvals: Vec<Id>,
    /// Set until the scheduler has found the parameters among the choices that an action lists. It can't start before.
    #[serde(default, skip_serializing_if = "is_default")]
    pub awaits_choices: bool,
    /// The approval that a policy has put in front of the execution.
    pub policy_approval: Option<Id>,
    pub coverage: Option<Box<coverage::Coverage>>,
    /// The hosts on which it acts. Shared by all revisions in memory.
    pub hosts: Option<Arc<hosts::Hosts>>,
    pub selection: Option<Arc<crate::host::selection::HostSelection>>,
    /// The users who gave the approvals that cover it, in order. For a workflow, also those among its tasks.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub approved_by: Vec<String>,
    /// The latest wait for a window, which may be over.
    pub window_wait: Option<Box<WindowWait>>,
    /// Revisions of the workflows that changed this execution's status.
    #[serde(default, rename = "heard", skip_serializing_if = "is_default")]
    pub workflow_revisions: WorkflowRevisions,
    /// Set while an outside system works on the execution, and no runner does. `check_at` is the time of the next question.
    pub external: Option<ExternalWork>,
    pub remote_work: Option<Box<remote_work::RemoteWork>>,
    /// Set if its hosts keep the state of its scripts, so that another runner can continue the attempt. That runner starts
    /// each script that `remote_work` doesn't list. Also set for an action that is [repeatable](crate::Action::is_repeatable).
    #[serde(default, skip_serializing_if = "is_default")]
    pub adoptable: bool,
    /// When the scheduler released the execution. Set only in messages: the runner that claims the execution writes it
    /// to the log as the time of `scheduled`.
    pub released_at: Option<Timestamp>,
    /// Set for workflows, and for those of their tasks whose packs have a pinned revision.
    pub pinned: Option<Box<crate::PinnedRevisions>>,
    /// Only nodes of this pool run the execution.
    #[serde(default, skip_serializing_if = "is_default")]
    pub pool: PoolName,
    /// Set if the request, task or rule named the pool, which re-runs then keep.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_pool_requested: bool,
    /// Set for a workflow from a request to pause until one to resume. The statuses `pausing` and `paused` don't tell:
    /// a workflow also has them while it waits for an inquiry.
    pub pause: Option<PauseOrigin>,
    /// Set for a task that may not start, because a user has paused a workflow above it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_held: bool,
    /// That of the action's pack when the execution was requested, with what its caller adds.
    #[serde(default, skip_serializing_if = "is_default")]
    pub behavior: crate::PackBehavior,
    /// How the execution was canceled. A workflow cancels its tasks in the same way.
    #[serde(default, skip_serializing_if = "is_default")]
    pub cancel_mode: CancelMode,
    /// The user who forced the cancellation, if roles limit how far it reaches.
    pub forced_by: Option<Box<str>>,
    /// For a workflow: the failure behind one of its canceled tasks.
    pub hidden_failure: Option<Box<HiddenFailure>>,
}

pub(crate) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Execution {
    /// Returns the values that this re-run gives an item of one of its tasks, or else the whole task.
    pub fn edits_of(&self, task: &str, item: Option<u32>) -> Option<&Object> {
        self.task_input.get(&TaskPath::spell(task, item)).or_else(|| self.task_input.get(task))?.as_object()
    }

    /// Returns the action whose rights and state apply: for the script or nested list of a step, that of its workflow.
    pub fn registered_action(&self) -> &str {
        let task = self.context.task().filter(|_| self.parent.is_some()).and_then(|link| link.task_name.as_deref());
        let parts = self.action.rsplit_once(crate::Action::STEP_SEPARATOR);
        parts.filter(|(_, step)| Some(*step) == task).map_or(&self.action, |(workflow, _)| workflow)
    }

    /// Names the action for people, with the workflow or rule that it belongs to.
    pub fn label(&self) -> String {
        match (&self.root_action, &self.cause) {
            (Some(workflow), _) => format!("{} in the workflow {workflow}", self.action),
            (None, Some(cause)) => format!("{} of the rule {}", self.action, cause.rule_ref),
            (None, None) => self.action.clone(),
        }
    }

    /// Returns the id of the execution's live action, which clients of StackStorm expect.
    pub fn liveaction_of(execution: Id) -> Id {
        Id::derive("liveaction", execution.time(), &[&execution.to_string()])
    }

    /// Returns the id of the workflow that this execution starts. A re-run of selected tasks continues the original
    /// execution's workflow instead.
    pub fn workflow_id(&self) -> Id {
        Id::derive("workflow", self.start_timestamp, &[&self.id.to_string()])
    }

    /// For a re-run from tasks, returns the execution whose workflow it continues.
    pub fn continued(&self) -> Option<Id> {
        let link = self.context.server.rerun.get().filter(|link| !link.tasks.texts().is_empty())?;
        link.original.get().copied()
    }

    /// For a re-run of only what has failed, returns the execution whose successes count.
    pub fn completes(&self) -> Option<Id> {
        self.context.server.rerun.get().filter(|link| link.failed_only.get() == Some(&true))?.original.get().copied()
    }

    /// Returns the given approvals that cover the execution.
    pub fn consents(&self) -> &[coverage::Consent] {
        self.coverage.as_ref().map_or(&[], |coverage| &coverage.consents)
    }

    /// Returns the language of the workflow; `None` if the action isn't one.
    pub fn workflow_language(&self) -> Option<WorkflowLanguage> {
        WorkflowLanguage::from_runner_type(&self.runner_type).filter(|_| self.action_is_workflow)
    }

    pub fn is_orquesta(&self) -> bool {
        self.workflow_language() == Some(WorkflowLanguage::Orquesta)
    }

    pub fn is_mistral(&self) -> bool {
        self.workflow_language() == Some(WorkflowLanguage::Mistral)
    }

    /// Returns `true` for a task of `on_failure` or `finally`.
    pub fn is_cleanup_task(&self) -> bool {
        self.context.is_cleanup_task()
    }

    /// Adds to [`approved_by`](Self::approved_by), up to its limit. Returns `false` if nothing has changed.
    pub fn add_approvers(&mut self, users: &[String]) -> bool {
        const MAX_APPROVERS: usize = 200;
        let known = self.approved_by.len();
        for user in users {
            if self.approved_by.len() < MAX_APPROVERS && !self.approved_by.contains(user) {
                self.approved_by.push(user.clone());
            }
        }
        self.approved_by.len() > known
    }

    /// Returns `context.user`.
    pub fn user(&self) -> Option<&str> {
        self.context.user.as_deref()
    }

    /// Returns the user whose datastore keys `st2kv.user` reads.
    pub fn datastore_user(&self) -> Option<&str> {
        self.context.datastore_user()
    }

    /// Returns the addresses of the signal that the execution still waits for.
    pub fn awaited_signal(&self) -> Option<wait::SignalAddresses> {
        self.wait.as_ref()?.awaited.filter(|_| !self.status.is_completed())
    }

    pub fn elapsed_seconds(&self) -> Option<f64> {
        Some(self.end_timestamp?.saturating_duration_since(self.start_timestamp).as_micros() as f64 / 1e6)
    }
}
