//! The model's record of one execution.

use std::fmt;
use std::ops::Deref;
use std::time::Duration;

use model::{Execution, Id, Status, Timestamp};
use serde_json::Value;

use crate::node::Input;
use crate::scenario::{APPROVE, JOB, LIST, POLICY_ROUTE, Pack, User};

pub struct Work {
    /// As of its latest status.
    pub stored: Execution,
    /// The first name of its action, which hides the stored one.
    pub action: String,
    /// Position of the setup under which it was requested.
    pub setup: usize,
    /// Likewise for its start.
    pub start_setup: Option<usize>,
    /// Position in the order of requests.
    pub index: usize,
    /// The same in each replay, unlike the id: `#2/b[1]` is the second item of a task of the third top-level execution.
    pub label: String,
    pub requester: User,
    /// The parameter `target`; once a stand-in action has run, the value that it got.
    pub target: String,
    /// Version of `ops.work` at the time of the request; once a stand-in action has run, its own.
    pub version: u64,
    /// The user who had written this workflow through the API when it was requested.
    pub author: Option<User>,
    /// For an inquiry: what the API showed before the response.
    pub shown: String,
    /// For a stand-in action that has run.
    pub input: Option<Box<Input>>,
    /// For a workflow: the data of the callbacks that it has accepted, and their times.
    pub callbacks: Vec<(String, Timestamp)>,
    /// For a workflow: the time since its cleanup began, without pauses and downtime.
    pub cleanup_time: Option<Duration>,
    /// For a workflow: its state was deleted.
    pub is_lost: bool,
    pub may_be_purged: bool,
    pub has_started: bool,
    pub times_run: u32,
    /// A user has paused it.
    pub is_paused: bool,
    /// A user has canceled it.
    pub is_canceled: bool,
    /// The users who have forced its cancellation.
    pub forced_by: Vec<User>,
    /// A user has asked to pause it at some time, with or without effect.
    pub may_be_paused: bool,
    /// A bulk cancellation has selected it.
    pub may_be_canceled: bool,
    /// An administrator has exempted it, and its tasks, from windows.
    pub overrides_window: bool,
    /// It has changed since users last read it.
    pub is_unread: bool,
}

impl Deref for Work {
    type Target = Execution;

    fn deref(&self) -> &Execution {
        &self.stored
    }
}

impl Work {
    pub fn parameter(&self, name: &str) -> &str {
        // A nested list has the parameters of its workflow below one name.
        let all = self.parameters.as_parsed().map(|all| if self.action == LIST { &all["parameters"] } else { all });
        all.and_then(|all| all.get(name)).and_then(Value::as_str).unwrap_or_default()
    }

    pub fn pack(&self) -> Option<Pack> {
        Pack::of(&self.action)
    }

    pub fn host(&self) -> &str {
        self.parameter("host")
    }

    /// Returns the path of the callback URL that a stand-in action has received.
    pub fn callback_path(&self) -> Option<&str> {
        let url = self.input.as_ref()?.callback.as_ref()?;
        Some(&url[url.find("/callbacks/")?..])
    }

    pub fn requested_at(&self) -> Timestamp {
        self.log.first().map_or(self.start_timestamp, |change| change.timestamp)
    }

    pub fn is_unfinished(&self) -> bool {
        !self.status.is_completed()
    }

    /// Returns `true` for an approval that a policy, a re-run or a change has put in front of its parent.
    pub fn is_added_approval(&self) -> bool {
        self.action == APPROVE && self.task().is_none()
    }

    pub fn is_policy_approval(&self) -> bool {
        self.parameter("route") == POLICY_ROUTE
    }

    pub fn is_question(&self) -> bool {
        self.status == Status::Pending && !self.action_is_workflow
    }

    /// Returns the name of its task, and the number of its item.
    pub fn task(&self) -> Option<(&str, Option<u64>)> {
        let server = &self.context.server;
        if let Some(task) = server.chain.get() {
            return Some((task.name.as_deref()?, None));
        }
        let link = server.orquesta.as_deref().or(server.mistral.as_deref())?;
        Some((link.task_name.as_deref()?, link.item_id.get().copied()))
    }

    pub fn task_name(&self) -> Option<&str> {
        self.task().map(|(name, _)| name)
    }

    /// Returns the execution that this re-run from tasks continues.
    pub fn continues(&self) -> Option<Id> {
        let link = self.context.server.rerun.get()?;
        link.tasks.get().filter(|tasks| !tasks.is_empty()).and(link.original.get().copied())
    }

    /// Returns the liveaction that this retry by a policy repeats.
    pub fn retried(&self) -> Option<Id> {
        self.context.server.policies.get()?.retry.get()?.retried_liveaction_id.get().copied()
    }

    /// Returns the number of a policy's retry; 0 for other executions.
    pub fn retry_count(&self) -> u64 {
        let policies = self.context.server.policies.get();
        policies.and_then(|policies| policies.retry.get()?.retry_count.get().copied()).unwrap_or(0)
    }

    /// Returns `true` if the rule requested it, or it is a policy's retry of such an execution.
    pub fn belongs_to_rule(&self) -> bool {
        self.is_automatic() && self.target != JOB
    }

    /// Likewise for the scheduled job.
    pub fn belongs_to_job(&self) -> bool {
        self.is_automatic() && self.target == JOB
    }

    fn is_automatic(&self) -> bool {
        self.parent.is_none() && matches!(self.requester, User::System | User::OpsTeam)
    }

    pub fn is_firing(&self) -> bool {
        self.belongs_to_rule() && self.retry_count() == 0
    }
}

impl fmt::Display for Work {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.label, self.stored.action)
    }
}
