//! The record of what a node has done, in order. It outlives restarts.

use std::fmt;

use domain::ExecutionObserver;
use model::{Execution, Id, Status, Timestamp, TriggerInstance};
use parking_lot::Mutex;
use serde::Deserialize;

use crate::scenario::{ALARM, LIST_HOSTS, SECRET_STEP, User};

/// The things that a stand-in action was given.
#[derive(Debug, Clone, Default, Deserialize)]
#[serde(default)]
pub struct Input {
    pub target: String,
    pub machine: String,
    pub note: String,
    pub version: u64,
    /// The setting of its own pack.
    pub region: String,
    /// The setting that its workflow has read with `config()`.
    pub callers_region: Option<String>,
    pub callback: Option<String>,
    /// The content of its file.
    pub report: Option<String>,
    /// The content of its pack's script.
    pub script: String,
    /// The user of its token.
    pub principal: User,
    /// The addresses of the registered hosts that it ran on, by name.
    #[serde(skip)]
    pub hosts: std::collections::BTreeMap<String, String>,
}

#[derive(Debug)]
pub enum Entry {
    /// A new execution or status was stored.
    Stored(Box<Execution>),
    /// A stand-in action took effect.
    Ran { id: Id, input: Box<Input> },
}

#[derive(Debug, Default)]
pub struct Journal {
    entries: Mutex<Vec<(Timestamp, Entry)>>,
    /// The executions that the rules for failures have requested.
    alarms: Mutex<Vec<Execution>>,
    /// The state on the hosts: the durable executions that have started, with the status of those that have ended.
    pub scripts: Mutex<std::collections::HashMap<Id, Option<Status>>>,
}

impl Journal {
    pub fn push(&self, at: Timestamp, entry: Entry) {
        self.entries.lock().push((at, entry));
    }

    pub fn take(&self) -> Vec<(Timestamp, Entry)> {
        std::mem::take(&mut self.entries.lock())
    }

    /// Returns `true` if the rule that runs for `owner` has reported the failure of an execution.
    pub fn has_alarm(&self, owner: User, failed: Id) -> bool {
        self.alarms.lock().iter().any(|alarm| {
            alarm.user() == Some(&owner.to_string())
                && alarm.parameters.member("failed").is_some_and(|id| *id == failed.to_string())
        })
    }

    fn push_stored(&self, execution: &Execution) {
        if [ALARM, LIST_HOSTS].contains(&execution.action.as_str()) || execution.action.ends_with(SECRET_STEP) {
            return;
        }
        let at = execution.log.last().map_or(execution.start_timestamp, |change| change.timestamp);
        self.push(at, Entry::Stored(Box::new(execution.clone())));
    }
}

impl ExecutionObserver for Journal {
    fn on_requested(&self, execution: &Execution) {
        if execution.action == ALARM {
            self.alarms.lock().push(execution.clone());
        }
        self.push_stored(execution);
    }

    fn on_status_change(&self, execution: &Execution, _was: Status) {
        self.push_stored(execution);
    }

    fn on_processed(&self, _instance: &TriggerInstance, _now: Timestamp) {}
}

impl fmt::Display for Entry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Stored(execution) if matches!(execution.status, Status::Failed | Status::Canceled) => {
                write!(f, "{} {:.320}", execution.status, serde_json::to_string(&execution.result).unwrap_or_default())
            }
            Self::Stored(execution) => write!(f, "{}", execution.status),
            Self::Ran { input, .. } => {
                write!(f, "version {} of {} acts on {} in {}", input.version, input.script, input.target, input.region)
            }
        }
    }
}
