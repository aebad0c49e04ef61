//! The history of the workload `fleet`: what clients asked for, what Squall says, and what the hosts have recorded.

use std::collections::BTreeMap;

use api::executions::{CellState, RowState};
use serde::{Deserialize, Serialize};

use crate::checker::executions::RequestedExecutions;
use crate::ledger::Entry;

/// Events that a script records: its start, and its end with the exit code 0 or with another one.
pub const STARTED: &str = "start";
pub const SUCCEEDED: &str = "succeed";
pub const FAILED: &str = "fail";
/// Events that the nemesis `reboot-host` records, before it stops a host and after the host is back.
pub const HOST_DOWN: &str = "down";
pub const HOST_UP: &str = "up";

/// Sizes of the batches in which a rollout changes its hosts. Together they are the most hosts that it has.
pub const BATCHES: [usize; 2] = [1, 2];

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct FleetRecord {
    /// The requests, by the key of their rollout.
    pub requested: RequestedExecutions,
    pub rollouts: Vec<Rollout>,
    /// The ledger of each host, by its name. The subject of a script's entries is `KEY/STEP`.
    pub ledgers: BTreeMap<String, Vec<Entry>>,
}

/// A rollout that a client has requested. Its times are those of the ledgers.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Rollout {
    pub key: String,
    pub hosts: Vec<String>,
    /// The host on which the step `check` fails on purpose.
    pub fails_on: Option<String>,
    /// Number of lines that each script prints on each stream.
    pub lines: u32,
    pub requested: i64,
    /// Set once a node has accepted the request.
    pub id: Option<String>,
    /// Time at which the client first sent its approval. `None` if it has rejected the rollout, or hasn't decided.
    pub approved: Option<i64>,
    /// Time at which the client first sent its rejection.
    pub rejected: Option<i64>,
    /// Time by which the rollout had completed, if the client has seen that.
    pub completed: Option<i64>,
    /// The rows of its table by host, once it has completed.
    pub table: Option<BTreeMap<String, Row>>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Row {
    pub state: RowState,
    pub cells: BTreeMap<Step, Cell>,
}

/// The report of Squall about one script.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Cell {
    pub state: CellState,
    pub cause: Option<String>,
    pub execution: Option<ScriptExecution>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct ScriptExecution {
    pub id: String,
    pub status: String,
    pub result: Output,
    pub log: Output,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Output {
    pub stdout: String,
    pub stderr: String,
}

/// The steps that run a script on a host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Step {
    Install,
    Check,
    RollBack,
}

impl Step {
    pub const ALL: [Self; 3] = [Self::Install, Self::Check, Self::RollBack];

    pub const fn name(self) -> &'static str {
        match self {
            Self::Install => "install",
            Self::Check => "check",
            Self::RollBack => "roll_back",
        }
    }
}

impl Rollout {
    /// Returns the subject under which a script records its events.
    pub fn subject(&self, step: Step) -> String {
        format!("{}/{}", self.key, step.name())
    }

    /// Returns all that a script prints.
    pub fn output(&self, step: Step) -> Output {
        let subject = self.subject(step);
        let stream =
            |word: &str| String::from_iter((1..=self.lines).map(|line| format!("{word} {line} → {subject}\n")));
        Output { stdout: stream("out"), stderr: stream("err") }
    }
}
