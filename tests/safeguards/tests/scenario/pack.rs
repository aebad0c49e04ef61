//! The generated content of the packs `ops` and `db`.

use std::collections::{BTreeMap, BTreeSet};

use model::execution::remote_work::{COPY_RUNNER, REBOOT_RUNNER};
use serde::{Deserialize, Serialize};

/// A workflow calls only later ones.
pub const WORKFLOWS: [&str; 3] = ["ops.outer", "ops.middle", "ops.inner"];
/// The nested list that can be the task `a` of the outermost workflow. The model takes it for a workflow with this ref.
pub const LIST: &str = "ops.outer/a";
/// A stand-in action.
pub const WORK: &str = "ops.work";
/// Its name after a renaming. The model knows it by its first name.
pub const RENAMED_WORK: &str = "ops.toil";
/// The pattern of a company-wide window.
pub const ALL_OF_OPS: &str = "ops.*";
/// Lists the choices of hosts. The model ignores its executions.
pub const LIST_HOSTS: &str = "site.hosts";
/// An action without a team, which both teams use.
pub const PING: &str = "site.ping";
pub const HOSTS_KEY: &str = "ops.hosts";
/// The action of the rules for failures. Its executions count as alarms, not as work.
pub const ALARM: &str = "core.noop";
/// The runner type of the stand-in actions.
pub const RUNNER: &str = "local-shell-cmd";
pub const REMOTE_RUNNER: &str = "remote-shell-cmd";
/// The runner types of stand-ins that act on hosts.
pub const HOST_RUNNERS: [&str; 3] = [REMOTE_RUNNER, REBOOT_RUNNER, COPY_RUNNER];
/// The only registered host that is in both groups.
pub const SHARED_HOST: &str = "shared";
/// The start of the parameter `machine`.
pub const MACHINE: &str = "rack";
/// An edit puts this before a machine. Like the user in `deploy@web2`, it leaves the machine the same.
pub const LOGIN: &str = "deploy@";
pub const POOL: &str = "edge";
/// Name of the file that stands for the code of a pack's actions.
pub const SCRIPT: &str = "script.txt";
/// A workflow of another team.
pub const RESTORE: &str = "db.restore";
/// A stand-in action of another team.
pub const WIPE: &str = "db.wipe";
pub const APPROVE: &str = "core.approve";
pub const ASK: &str = "core.ask";
pub const WAIT: &str = "core.wait";
pub const SIGNAL: &str = "core.signal";
/// Name of the signal that all waits share.
pub const SIGNAL_NAME: &str = "go";
pub const CALLBACK_NAME: &str = "back";
/// Route of the approvals that policies ask for.
pub const POLICY_ROUTE: &str = "policy";
pub const RULE: &str = "ops.alerts";
/// Two rules that share a timer, which is never due. Each passes its own ref as the target. Steps run only the first.
pub const JOB: &str = "ops.nightly";
pub const OTHER_JOB: &str = "ops.bystander";
pub const JOB_HOST: &str = "web0";

/// Length of all delays and windows.
pub const DELAY_SECONDS: u64 = 4;
/// Time to live of an approval that expires, and of a wait for a signal.
pub const TTL_SECONDS: u32 = 15;
/// A short `cleanup_timeout`.
pub const CLEANUP_SECONDS: u64 = 45;

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Choices {
    Key,
    Action,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Workflow {
    pub language: Language,
    /// Orquesta only, in seconds.
    pub timeout: Option<u64>,
    /// Its `cleanup_timeout` is [`CLEANUP_SECONDS`] instead of an hour.
    pub short_cleanup: bool,
    /// If set, a workflow that is written as steps begins with [`SECRET_STEP`], and passes that step's output to its
    /// actions.
    pub secret_script: bool,
    /// By name.
    pub tasks: BTreeMap<String, Task>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Language {
    #[default]
    Orquesta,
    Mistral,
    /// Runs the tasks in the order of their names, and ignores all their fields but `does`.
    Chain,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Task {
    pub does: Job,
    /// The tasks that it joins. Names that the workflow lacks are ignored.
    pub after: Vec<String>,
    /// It follows their failure instead of their success.
    pub on_failure: bool,
    pub items: Option<usize>,
    pub concurrency: Option<usize>,
    pub delayed: bool,
    pub retried: bool,
    /// This field and the following ones are only for Orquesta.
    pub cleanup: Option<Cleanup>,
    /// In seconds.
    pub timeout: Option<u64>,
    pub batch: Option<usize>,
    pub max_failures: usize,
    /// Its `retry` has an `until` that never holds.
    pub polls: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cleanup {
    OnFailure,
    Finally,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Job {
    Work(Behavior),
    Wipe(Behavior),
    Approve(Approval),
    Ask,
    Ping,
    Sleep,
    AwaitSignal,
    /// Only in Orquesta, where the stand-in actions of the same workflow then get the URL.
    AwaitCallback,
    Call(String),
}

impl Default for Job {
    fn default() -> Self {
        Self::Work(Behavior::Succeed)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Behavior {
    Succeed,
    Fail,
    /// Runs until a step finishes it.
    Hold,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Approval {
    pub deciders: Deciders,
    pub expires: bool,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Deciders {
    #[default]
    Anyone,
    ApproverByName,
    ApproverByRole,
    NotRequester,
    /// `users` is an expression that yields an empty list.
    Nobody,
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Policy {
    pub action: String,
    pub effect: Effect,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Effect {
    DelayAbove(usize),
    CancelAbove(usize),
    OnePerHost,
    /// An Orquesta workflow locks the group of registered hosts that has the name of its `host`.
    LocksHosts,
    Retries(u64),
    /// Its window is closed during this minute of the scenario, counted from 0.
    DelayInMinute(u64),
    CancelInMinute(u64),
    /// The approver has to approve each execution.
    NeedsApproval,
}

/// A rule for each alert in a webhook's notification, with the alert's host as its key.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Rule {
    pub action: String,
    pub while_running: Option<WhileRunning>,
    pub throttle: Option<Throttle>,
    pub cancel_when: Option<CancelWhen>,
    /// The pack also has [`JOB`] and [`OTHER_JOB`], with the same action.
    #[serde(default)]
    pub jobs: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WhileRunning {
    Skip,
    Queue,
    Replace,
}

#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Throttle {
    OnceWithin,
    OnceAfter,
}

/// The field by which the rule recognizes a resolved alert.
#[derive(Debug, Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CancelWhen {
    Status,
    /// Firing alerts lack this field.
    Resolution,
}

impl Task {
    pub fn action(&self) -> &str {
        match &self.does {
            Job::Work(_) => WORK,
            Job::Wipe(_) => WIPE,
            Job::Approve(_) => APPROVE,
            Job::Ask => ASK,
            Job::Ping => PING,
            Job::Sleep | Job::AwaitSignal | Job::AwaitCallback => WAIT,
            Job::Call(workflow) => workflow,
        }
    }
}

impl Policy {
    pub fn covers(&self, action: &str) -> bool {
        self.action.strip_suffix('*').map_or(self.action == action, |prefix| action.starts_with(prefix))
    }
}

impl Workflow {
    /// Returns `true` if it has a main task, and no transition leaves its section.
    pub fn is_valid(&self) -> bool {
        let stays = |task: &Task| self.predecessors(task).all(|name| self.tasks[name].cleanup == task.cleanup);
        self.tasks.values().any(|task| task.cleanup.is_none()) && self.tasks.values().all(stays)
    }

    /// Returns the tasks that must have succeeded before this one runs.
    pub fn prerequisites(&self, name: &str) -> BTreeSet<&str> {
        if self.language == Language::Chain {
            return self.tasks.keys().map(String::as_str).filter(|other| *other < name).collect();
        }
        let Some(task) = self.tasks.get(name) else { return BTreeSet::new() };
        let direct = self.predecessors(task).filter(|_| !task.on_failure);
        direct.chain(self.predecessors(task).flat_map(|earlier| self.prerequisites(earlier))).collect()
    }

    pub fn predecessors<'a>(&'a self, task: &'a Task) -> impl Iterator<Item = &'a str> {
        task.after.iter().map(String::as_str).filter(|name| self.tasks.contains_key(*name))
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum HostRunner {
    #[default]
    Command,
    Reboot,
    /// The group is the copy's `source_host`, so every check of hosts applies to that parameter.
    Copy,
}

impl HostRunner {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Command => REMOTE_RUNNER,
            Self::Reboot => REBOOT_RUNNER,
            Self::Copy => COPY_RUNNER,
        }
    }
}
