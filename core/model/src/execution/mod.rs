//! Action executions: StackStorm's ActionExecution and LiveAction in one document.

mod blocker;
pub mod bulk_operation;
pub mod context;
mod continuation;
pub mod coverage;
pub mod file;
pub mod hosts;
pub mod idempotency;
mod parameters;
pub mod permit;
pub mod remote_work;
pub(crate) mod result_value;
pub mod snapshot;
pub mod status;
pub mod trace;
mod untrusted;
pub mod wait;

use std::sync::Arc;
use std::time::Duration;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::cluster::pool::PoolName;
use crate::execution::context::ExecutionContext;
use crate::execution::permit::GrantedPermit;
use crate::execution::result_value::ResultValue;
use crate::execution::status::Status;
use crate::pack::workflow_language::WorkflowLanguage;
use crate::resource::id::Id;
use crate::resource::names::named_enum;
use crate::resource::unparsed_json::UnparsedJson;
use crate::resource::{Object, index, index_including_missing, index_of_values, resource, unique};
use crate::time::Timestamp;

pub use blocker::Blocker;
pub use continuation::Continuation;
pub use parameters::Parameters;
pub use untrusted::{TemplateFragment, UntrustedData, UntrustedText};

/// A status of an execution, and the time at which it began.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusChange {
    pub timestamp: Timestamp,
    pub status: Status,
}

/// The node that runs the execution, and the session under which it does.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Claim {
    pub node: String,
    /// The node's session epoch. When a node loses its session, its claims become void.
    pub session: u64,
}

/// Host and process of the runner, as shown by the API.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunnerInfo {
    pub hostname: String,
    pub pid: u32,
}

/// Work in an outside system that completes an execution.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ExternalWork {
    /// By which the runner finds the work again. Contains no secrets.
    pub reference: Object,
    /// Number of times that a runner was to ask about the work.
    #[serde(default)]
    pub checks: u32,
}

/// An execution's wait for an unavailable source of external secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecretWait {
    pub reason: String,
    pub since: Timestamp,
    pub retry_at: Timestamp,
    /// The execution fails if the source is still unavailable then.
    pub deadline: Timestamp,
}

/// An execution's wait for the window of its action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WindowWait {
    /// Ref of the policy.
    pub policy: String,
    pub opens_at: Timestamp,
    /// That time in the window's time zone, for people.
    pub local_time: String,
}

/// The rule that started the execution, and its trigger: snapshots of them at that moment.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct TriggeredBy {
    /// Names, for filters.
    pub rule_ref: String,
    pub rule_name: String,
    pub trigger_name: String,
    pub trigger_type_name: String,
    pub trigger_instance_id: Id,
    /// Snapshot ids, in the collection `snapshots`.
    pub rule: Id,
    pub trigger: Id,
    pub trigger_type: Id,
    /// The trigger instance in API form. Part of the document because few executions share one.
    pub trigger_instance: UnparsedJson,
    /// Refs of the other rules whose executions led to the trigger instance, the nearest last.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub upstream_rules: Vec<String>,
    /// Number of firings in the chain of causes, including this one, whose rule had already fired in it.
    #[serde(default, skip_serializing_if = "is_default")]
    pub repeats: u32,
    /// The [`RuleKey`](crate::RuleKey) that waits for the execution to complete.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule_key: Option<Id>,
}

impl TriggeredBy {
    /// Returns the time of the event, without parsing its payload.
    pub fn occurrence_time(&self) -> Option<Timestamp> {
        #[derive(Deserialize)]
        struct Event {
            occurrence_time: Timestamp,
        }
        self.trigger_instance.parse().ok().map(|event: Event| event.occurrence_time)
    }
}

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
    /// Where [`secrets`](Self::secrets) are present, secret parameters have masks here. Shared by all revisions in
    /// memory, and by their views.
    #[serde(default, skip_serializing_if = "Parameters::is_empty")]
    pub parameters: Parameters,
    /// The secret parameters and other texts that are masked, encrypted with the datastore's key.
    pub secrets: Option<String>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub untrusted: UntrustedText,
    pub result: Option<ResultValue>,
    /// Size of the serialised result in bytes.
    #[serde(default, skip_serializing_if = "is_default")]
    pub result_size: u64,
    #[serde(default, skip_serializing_if = "ExecutionContext::is_empty")]
    pub context: ExecutionContext,
    /// Shared by all revisions in memory, because it contains the whole event.
    pub cause: Option<Arc<TriggeredBy>>,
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
    /// For a workflow: the users who wrote it through the API. Its tasks can do only what each of them may do.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub authors: Vec<String>,
    /// The users who wrote `notify` through the API. Its templates read only what each of them may read.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notify_authors: Vec<String>,
    /// The users whose right to run the action has admitted the execution. They still need it at the start.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub admitted_for: Vec<String>,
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
    /// Permits of concurrency policies that the execution holds. Its [`crate::Permit`]s are deleted when it completes.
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

/// A failure that the status `canceled` doesn't show.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HiddenFailure {
    pub task: String,
    /// One line, with secrets masked.
    pub cause: String,
    /// Ref of the policy that has canceled the task, or an execution below it.
    pub policy: Option<String>,
}

/// A [`RuleKey`](crate::RuleKey), and the execution that it follows.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeyLink {
    pub key: Id,
    pub execution: Id,
}

/// Effect of a workflow's cancellation on the executions below it, from the mildest to the strongest.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CancelMode {
    /// Running actions finish, and cleanup tasks run.
    #[default]
    Graceful,
    /// Running actions are stopped, and cleanup tasks run.
    Timeout,
    /// Running actions are stopped, and cleanup tasks are skipped.
    Forced,
}

/// Origin of the request to pause a workflow.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum PauseOrigin {
    User,
    /// The workflow that it belongs to.
    Parent,
}

/// Latest workflow revisions that an execution has applied. Messages of workflows arrive in any order, after crashes
/// also much later; those with an older revision are ignored.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WorkflowRevisions {
    /// Revision of the workflow that this execution represents, which reports its status.
    #[serde(default, skip_serializing_if = "is_default")]
    own: u64,
    /// Revision of the workflow that this execution belongs to, which asks it to pause or resume.
    #[serde(default, skip_serializing_if = "is_default")]
    above: u64,
}

impl WorkflowRevisions {
    /// Records a revision of the execution's own workflow; returns `false` if it is out of date.
    pub fn accept_own(&mut self, revision: u64) -> bool {
        Self::note(&mut self.own, revision)
    }

    /// Records a revision of the parent workflow; returns `false` if it is out of date.
    pub fn accept_parent(&mut self, revision: u64) -> bool {
        Self::note(&mut self.above, revision)
    }

    /// Revision 0 is always accepted: earlier versions of Squall sent none.
    fn note(last: &mut u64, revision: u64) -> bool {
        let counts = revision == 0 || revision >= *last;
        *last = revision.max(*last);
        counts
    }
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

/// The status machine has no such transition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("an execution can't go from {from} to {to}")]
pub struct InvalidTransition {
    pub from: Status,
    pub to: Status,
}

impl Execution {
    /// Returns the id of the execution's live action, which clients of StackStorm expect.
    pub fn liveaction_of(execution: Id) -> Id {
        Id::derive("liveaction", execution.time(), &[&execution.to_string()])
    }

    /// Returns the id of the workflow that this execution starts. A re-run of selected tasks continues the original
    /// execution's workflow instead.
    pub fn workflow_id(&self) -> Id {
        Id::derive("workflow", self.start_timestamp, &[&self.id.to_string()])
    }

    /// Returns the flow-control key of the execution, or of the workflow that it belongs to.
    pub fn key_link(&self) -> Option<KeyLink> {
        self.root_key.or_else(|| Some(KeyLink { key: self.cause.as_ref()?.rule_key?, execution: self.id }))
    }

    /// For a re-run from tasks, returns the execution whose workflow it continues.
    pub fn continued(&self) -> Option<Id> {
        let link = self.context.server.rerun.get().filter(|link| !link.tasks.texts().is_empty())?;
        link.original.get().copied()
    }

    /// Returns the given approvals that cover the execution.
    pub fn consents(&self) -> &[coverage::Consent] {
        self.coverage.as_ref().map_or(&[], |coverage| &coverage.consents)
    }

    /// Returns the pack of the workflow that has this execution as a task.
    pub fn calling_pack(&self) -> Option<&str> {
        self.parent.and(self.context.parent.get())?.pack.as_deref()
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

    /// Changes the status and adds a log entry; a completed status also sets the end time.
    ///
    /// Timestamps in the log never go back, even if the clock does.
    pub fn transition_to(&mut self, to: Status, now: Timestamp) -> Result<(), InvalidTransition> {
        if !self.status.can_transition_to(to) {
            return Err(InvalidTransition { from: self.status, to });
        }
        let now = self.log.last().map_or(now, |last| now.max(last.timestamp));
        self.status = to;
        self.log.push(StatusChange { timestamp: now, status: to });
        if to.is_completed() {
            self.end_timestamp = Some(now.max(self.start_timestamp));
            self.check_at = None;
            self.postrun_pending = true;
        }
        Ok(())
    }

    pub fn earliest_start(&self) -> Timestamp {
        let ready = self.ready_at();
        self.window_wait.as_ref().map_or(ready, |wait| wait.opens_at.max(ready))
    }

    /// Returns the wait for a window that has yet to open.
    pub fn awaited_window(&self, now: Timestamp) -> Option<&WindowWait> {
        self.window_wait.as_deref().filter(|wait| self.status == Status::Delayed && wait.opens_at > now)
    }

    /// Returns the earliest start without regard to windows.
    pub fn ready_at(&self) -> Timestamp {
        let requested = self.start_timestamp.saturating_add(Duration::from_millis(self.delay.unwrap_or(0)));
        let requested = self.wait.as_ref().map_or(requested, |wait| wait.ends_at.max(requested));
        self.secret_wait.as_ref().map_or(requested, |wait| wait.retry_at)
    }

    /// Returns the action whose permissions apply to the execution: for a task, that of the outermost workflow. Returns
    /// `None` for a task that doesn't record it, because it was imported or started by an early release.
    pub fn governing_action(&self) -> Option<&str> {
        if self.parent.is_some() { self.root_action.as_deref() } else { Some(&self.action) }
    }

    /// Returns the [governing action](Self::governing_action), then the actions of nested runs. A permission on any of them
    /// applies to the execution.
    pub fn governing_actions(&self) -> impl DoubleEndedIterator<Item = &str> {
        // Earlier releases record no nested runs.
        let is_unrecorded = self.action_is_workflow && self.parent.is_some() && self.nested_runs.is_empty();
        let nested = self.nested_runs.iter().chain(is_unrecorded.then_some(&self.action));
        self.governing_action().into_iter().chain(nested.map(String::as_str))
    }

    /// Returns the team that the parent workflow acts as.
    pub fn calling_team(&self) -> Option<&str> {
        self.context.parent.get()?.server.acting_team.as_deref()
    }

    /// Returns `true` for the run of a team's action inside a workflow that isn't that team's.
    pub fn is_called_from_outside(&self) -> bool {
        self.parent.is_some()
            && self.governing_actions().next_back() == Some(self.action.as_str())
            && self.context.server.acting_team.as_deref().is_some_and(|team| Some(team) != self.calling_team())
    }

    /// Like [`is_called_from_outside`](Self::is_called_from_outside), but not inside the workflows of administrators.
    pub fn is_called_by_other_team(&self) -> bool {
        self.is_called_from_outside() && self.calling_team().is_some()
    }

    /// Returns `true` for a task of `on_failure` or `finally`.
    pub fn is_cleanup_task(&self) -> bool {
        self.context.server.orquesta.get().is_some_and(|task| task.cleanup.is_present())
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

    /// Returns `true` if no task may start below this execution.
    fn stops_tasks(&self) -> bool {
        self.pause == Some(PauseOrigin::User) || self.status == Status::Canceling
    }

    /// Returns the addresses of the signal that the execution still waits for.
    pub fn awaited_signal(&self) -> Option<wait::SignalAddresses> {
        self.wait.as_ref()?.awaited.filter(|_| !self.status.is_completed())
    }

    fn elapsed_micros(&self) -> Option<i64> {
        Some(self.end_timestamp?.as_micros().saturating_sub(self.start_timestamp.as_micros()))
    }

    pub fn elapsed_seconds(&self) -> Option<f64> {
        Some(self.end_timestamp?.saturating_duration_since(self.start_timestamp).as_micros() as f64 / 1e6)
    }

    pub(crate) fn trace_context(&self) -> Option<&Object> {
        self.context.trace_context.get()
    }

    pub fn trace_id(&self) -> Id {
        trace::named(self.trace_context()).unwrap_or(self.id)
    }

    pub fn is_trace_root(&self) -> bool {
        trace::named(self.trace_context()).is_none()
    }

    /// Returns the tag of the trace that this execution starts.
    pub fn trace_tag(&self) -> String {
        trace::tag(self.trace_context())
            .map_or_else(|| format!("{}{}", trace::EXECUTION_TAG_PREFIX, self.liveaction_id), str::to_owned)
    }

    /// Returns the trace context for whatever follows from this execution.
    pub fn child_trace_context(&self) -> Object {
        let mut link = self.trace_context().cloned().unwrap_or_default();
        link.insert("id_".to_owned(), self.trace_id().to_string().into());
        link
    }
}

resource!(Execution: "executions", |execution| {
    status action parent workflow_execution task_execution: Text,
    start_timestamp end_timestamp check_at: Int,
    "root_action": Text = execution.root_action.as_deref(),
    "nested_run": Text = execution.nested_runs.last().map(String::as_str),
    "runner": Text = execution.runner_type.as_str(),
    // Without an index: it only narrows queries for unfinished executions. An inquiry needs no runner any more.
    "pool": Text = execution.pool.unless_default().filter(|_| execution.status != Status::Pending),
    "liveaction": Text = execution.liveaction_id,
    "user": Text = execution.user(),
    "elapsed": Int = execution.elapsed_micros(),
    "postrun": Int = execution.postrun_pending.then_some(true),
    "rule": Text = execution.cause.as_ref().map(|cause| cause.rule_name.as_str()),
    "trigger": Text = execution.cause.as_ref().map(|cause| cause.trigger_name.as_str()),
    "trigger_type": Text = execution.cause.as_ref().map(|cause| cause.trigger_type_name.as_str()),
    "trigger_instance": Text = execution.cause.as_ref().map(|cause| cause.trigger_instance_id),
    "trace": Text = trace::named(execution.trace_context()),
    "held_trace": Text = execution.stops_tasks().then(|| execution.trace_id()),
    "claimed": Int = (execution.status == Status::Running && execution.claim.is_some()).then_some(true),
    "postponed": Int = (execution.status == Status::Delayed && execution.wait.is_none()).then_some(true),
    "signal": Text = execution.awaited_signal().map(|addresses| addresses.any_run),
    "run_signal": Text = execution.awaited_signal().map(|addresses| addresses.own_run),
    "trace_start": Int = execution.is_trace_root().then_some(execution.start_timestamp),
    "trace_tag": Text = trace::own_tag(execution.trace_context()),
    "host": List = execution.hosts.as_deref().map(hosts::Hosts::keys),
}, [
    index(&["start_timestamp"]).constant(),
    // Lists and counts check their other conditions in the index, without reading documents. Most of them ask for
    // executions without a parent.
    index(&["elapsed"]).covering(&["parent", "status", "start_timestamp", "action", "user"]),
    // Where several indexes fit a query, SQLite uses that with the fewest fields, and the last one of those. They are in
    // the order of how many executions share a value: most share a status, fewer an action or a user, and still fewer
    // those that follow.
    index(&["status", "start_timestamp"]).covering(&["parent", "action", "user", "elapsed"]),
    index(&["action", "start_timestamp"]).covering(&["parent", "status", "user", "elapsed"]),
    index(&["user", "start_timestamp"]).covering(&["parent", "status", "elapsed"]),
    unique(&["liveaction"]).constant(),
    index_including_missing(&["parent", "start_timestamp"]).covering(&["status", "elapsed"]),
    index(&["check_at"]).sparse(),
    index(&["postrun"]).sparse(),
    index(&["rule", "start_timestamp"]).covering(&["parent", "status", "elapsed"]),
    index(&["root_action", "start_timestamp"]).covering(&["parent", "user"]).constant().sparse(),
    index(&["nested_run", "start_timestamp"]).covering(&["parent", "user", "root_action"]).constant().sparse(),
    index(&["trigger_instance"]).constant().sparse(),
    index(&["workflow_execution"]).constant().sparse(),
    // A task may have thousands of items.
    index(&["task_execution", "start_timestamp"]).covering(&["status"]).sparse(),
    index(&["trace"]).constant().sparse(),
    index(&["held_trace"]).sparse(),
    index(&["claimed"]).sparse(),
    index(&["postponed"]).sparse(),
    index(&["signal", "start_timestamp"]).sparse(),
    index(&["run_signal", "start_timestamp"]).sparse(),
    index(&["trace_start"]).constant().sparse(),
    index(&["trace_tag"]).constant().sparse(),
    index(&["host", "start_timestamp"]).sparse(),
    index_of_values(&["runner"]),
    index_of_values(&["trigger"]).sparse(),
    index_of_values(&["trigger_type"]).sparse(),
]);

named_enum! {
    /// Stream that a chunk of output came from.
    pub enum OutputType {
        Stdout = "stdout",
        Stderr = "stderr",
        Output = "output",
    }
}

#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutputChunk {
    pub id: Id,
    pub execution_id: Id,
    pub action_ref: String,
    pub runner_ref: String,
    pub timestamp: Timestamp,
    pub output_type: OutputType,
    pub data: String,
    /// Position of the chunk within its attempt, from 0.
    pub seq: u64,
    /// Number of line ends in earlier chunks of the attempt. Chunks of older versions lack it.
    pub lines_before: Option<u64>,
}

resource!(OutputChunk: "execution_outputs", |chunk| {
    execution_id: Text,
    "seq": Int = i64::try_from(chunk.seq).unwrap_or(i64::MAX),
    timestamp: Int,
    "output_type": Text = chunk.output_type.as_str(),
}, [
    // The output of many executions is merged by time, again for each page.
    index(&["execution_id", "seq"]).covering(&["timestamp", "output_type"]),
    index(&["timestamp"]),
]);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn older_workflow_revision_is_ignored() {
        let mut known = WorkflowRevisions::default();
        assert!(known.accept_own(3) && known.accept_own(3) && known.accept_own(5));
        assert!(!known.accept_own(4), "a late one");
        assert!(known.accept_parent(1), "the workflow above counts by itself");
        assert!(known.accept_own(0) && !known.accept_own(4), "versions before name none");
    }
}
