//! The record of what a node has done, in order. It outlives restarts.

use std::fmt;

use domain::ExecutionObserver;
use model::{Execution, Id, Status, Timestamp, TriggerInstance};
use parking_lot::Mutex;

#[derive(Debug)]
pub enum Entry {
    /// A new execution or status was stored.
    Stored(Box<Execution>),
    /// A stand-in action took effect, with these final parameters.
    Ran { id: Id, target: String, version: u64, principal: String },
}

#[derive(Debug, Default)]
pub struct Journal(Mutex<Vec<(Timestamp, Entry)>>);

impl Journal {
    pub fn push(&self, at: Timestamp, entry: Entry) {
        self.0.lock().push((at, entry));
    }

    pub fn take(&self) -> Vec<(Timestamp, Entry)> {
        std::mem::take(&mut self.0.lock())
    }

    fn push_stored(&self, execution: &Execution) {
        let at = execution.log.last().map_or(execution.start_timestamp, |change| change.timestamp);
        self.push(at, Entry::Stored(Box::new(execution.clone())));
    }
}

impl ExecutionObserver for Journal {
    fn on_requested(&self, execution: &Execution) {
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
            Self::Stored(execution) if execution.status == Status::Failed => {
                write!(f, "failed {:.240}", serde_json::to_string(&execution.result).unwrap_or_default())
            }
            Self::Stored(execution) => write!(f, "{}", execution.status),
            Self::Ran { target, version, .. } => write!(f, "version {version} acts on {target}"),
        }
    }
}
