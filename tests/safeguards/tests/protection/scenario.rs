//! The workflows of two teams, and what happens to them. The default of each field is its simplest value.

use std::collections::BTreeMap;
use std::fmt;
use std::path::Path;

use anyhow::{Result, anyhow};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::scenario::{Behavior, User, prune};

/// The hosts `p1` and `p2` begin in the group `prod`. `s1` and `s2` are in `staging`. All are in `all`.
pub const HOSTS: [&str; 4] = ["p1", "p2", "s1", "s2"];
/// Each host's address is its name with this suffix.
pub const DOMAIN: &str = ".invalid";
/// The stand-in actions. The first is the default.
pub const TOUCH: &str = "ops.touch";
pub const HEALTH: &str = "ops.health";
/// It has a retry policy.
pub const FLAKY: &str = "ops.flaky";
pub const OFFERED_TOUCH: &str = "db.touch";
pub const STAND_INS: [&str; 4] = [TOUCH, HEALTH, FLAKY, OFFERED_TOUCH];
/// The workflows. Each calls only later ones.
pub const OUTER: &str = "ops.outer";
pub const INNER: &str = "ops.inner";
pub const OFFERED: &str = "db.offered";

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Scenario {
    /// The workflows, keyed by ref.
    pub workflows: BTreeMap<String, Workflow>,
    pub steps: Vec<Step>,
    /// Set only in scenarios from files, not in generated ones.
    pub expected: Option<Expected>,
}

/// The outcome that is required after the last step.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Expected {
    /// The hosts of each question, with spaces between them.
    pub questions: Vec<String>,
    /// The host of each login, sorted, with spaces between them.
    pub logins: String,
}

/// Its parameters are `hosts`, with `format: host`, and `text`.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Workflow {
    pub steps: Vec<Task>,
    pub on_failure: Vec<Task>,
    pub finally: Vec<Task>,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Task {
    pub action: Option<String>,
    pub hosts: Source,
    /// It runs once for each host, in batches of this size.
    pub batch: Option<usize>,
    pub behavior: Option<Behavior>,
    pub retried: bool,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    #[default]
    Parameter,
    /// The parameter `text` has the list in capitals, so no request shows that it names hosts.
    Computed,
    Fixed(String),
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PolicyName {
    /// An approval for `group:prod`.
    #[default]
    Group,
    /// An approval for `host:p2`.
    Host,
    /// A window for `group:prod` that is closed.
    Window,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Protection {
    pub policy: PolicyName,
    pub exempt: Vec<String>,
    pub disabled: bool,
}

/// One step of a scenario. A field `pick` is an index into the executions to which the step applies. It counts
/// backwards from the latest one, and wraps around.
#[serde_with::apply(usize => #[serde(default)], bool => #[serde(default)], String => #[serde(default)])]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", deny_unknown_fields)]
pub enum Step {
    Run {
        action: String,
        hosts: String,
        /// The list for computed hosts; by default `hosts`.
        computed: Option<String>,
        behavior: Option<Behavior>,
        draft: bool,
    },
    Rerun {
        pick: usize,
        /// The position of the step from which it continues.
        from: Option<usize>,
        failed_only: bool,
        /// Other hosts for that step.
        edit: Option<String>,
    },
    Decide {
        pick: usize,
        reject: bool,
        /// A user whom the policy doesn't name tries it.
        by_stranger: bool,
    },
    Finish {
        pick: usize,
        fail: bool,
    },
    /// Approves and finishes everything, until nothing waits for that.
    Drain,
    Cancel {
        pick: usize,
    },
    /// Creates or changes a policy.
    Protect(Protection),
    Unprotect(PolicyName),
    /// The host joins `prod`, or leaves it.
    Regroup(String),
    Wait(u64),
    /// Kills the node while it is idle, and starts it again.
    Restart,
    /// Kills the node while it is processing the next step, and starts it again.
    Crash {
        after_writes: usize,
    },
}

impl Task {
    pub fn action(&self) -> &str {
        self.action.as_deref().unwrap_or(TOUCH)
    }
}

impl Workflow {
    /// Returns each list of steps, with its key in the file and the prefix of its steps' names.
    pub fn lists(&self) -> [(&'static str, &'static str, &[Task]); 3] {
        [("steps", "main", &self.steps), ("on_failure", "undo", &self.on_failure), ("finally", "last", &self.finally)]
    }

    pub fn task(&self, name: &str) -> Option<&Task> {
        self.lists()
            .into_iter()
            .find_map(|(_, start, tasks)| tasks.get(name.strip_prefix(start)?.parse::<usize>().ok()?))
    }
}

impl PolicyName {
    pub const ALL: [Self; 3] = [Self::Group, Self::Host, Self::Window];

    pub fn name(self) -> &'static str {
        match self {
            Self::Group => "group",
            Self::Host => "host",
            Self::Window => "window",
        }
    }

    pub fn approver(self) -> User {
        if self == Self::Group { User::Approver } else { User::Admin }
    }
}

impl Scenario {
    pub fn read(file: &Path) -> Result<Self> {
        let value = pycompat::yaml::load(&std::fs::read_to_string(file)?).map_err(|error| anyhow!("{error}"))?;
        Ok(serde_json::from_value(value)?)
    }

    pub fn has_action(&self, action: &str) -> bool {
        STAND_INS.contains(&action) || self.workflows.contains_key(action)
    }

    /// Returns a scenario that still `fails`, without the parts that it doesn't need for that.
    pub fn shrunk(mut self, mut fails: impl FnMut(&Self) -> bool) -> Self {
        prune(json!(self), |value| {
            let Ok(candidate) = Self::deserialize(value) else { return false };
            let is_kept = candidate == self || (candidate.is_valid() && fails(&candidate));
            if is_kept {
                self = candidate;
            }
            is_kept
        });
        self
    }

    fn is_valid(&self) -> bool {
        self.workflows.values().all(|workflow| {
            let mut tasks = workflow.lists().into_iter().flat_map(|(_, _, tasks)| tasks);
            !workflow.steps.is_empty() && tasks.all(|task| self.has_action(task.action()))
        })
    }
}

/// Writes JSON, which is also YAML, without the fields that have their defaults.
impl fmt::Display for Scenario {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let is_same = |value: &Value| Self::deserialize(value).is_ok_and(|read| read == *self);
        write!(f, "{}", prune(json!(self), is_same))
    }
}
