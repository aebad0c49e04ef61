//! The table of an execution: its hosts or other items by its steps.

use std::collections::BTreeMap;

pub use model::execution::outline::CleanupKind;
use model::{Id, Status, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

/// Selection of a table's rows.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct TableQuery {
    /// Number of rows: 100 by default, at most 1,000.
    pub limit: Option<i64>,
    /// Number of rows to skip.
    pub offset: Option<i64>,
    /// Only rows with this state.
    pub state: Option<RowState>,
    /// Only rows whose name contains this text, in any case.
    pub q: Option<String>,
}

/// The state of each host or other item after an execution and the executions that it continues.
#[skip_serializing_none]
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ExecutionTable {
    /// The steps in order. A nested list or a child workflow has a column for each of its steps.
    pub columns: Vec<TableColumn>,
    /// A page of the rows, in the order of their states, with failures first. Empty if there are no items or hosts.
    pub rows: Vec<TableRow>,
    /// Number of rows that the query selects, on all pages.
    pub total: u64,
    /// Number of all rows by state, whatever the query. It has only the states that occur.
    #[schemars(with = "BTreeMap<String, u64>")]
    pub counts: BTreeMap<RowState, u64>,
    /// The outcomes of all failed rows, whatever the query.
    #[serde(default)]
    pub failures: FailureCounts,
    /// `true` if there are rows, and all of them are hosts.
    pub has_only_hosts: bool,
    /// The execution of which this one is a re-run.
    pub rerun_of: Option<RerunLink>,
    /// The re-runs of this execution and of its re-runs, oldest first. The table doesn't include their work.
    pub reruns: Vec<RerunLink>,
    /// A sentence for each thing that the table leaves out. Usually empty.
    pub omissions: Vec<String>,
}

/// Numbers of failed rows. Each row counts at most once.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FailureCounts {
    pub rolled_back: u64,
    pub rollback_failed: u64,
    /// The rows with `failed_cleanup`, unless their rollback has failed too.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub cleanup_failed: u64,
    /// The rows with `is_unreached`, whatever their rollback.
    pub unreached: u64,
}

/// A step, or a task of another kind of workflow.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TableColumn {
    /// Unique in the table. It is spelled as in a re-run, such as `patch.install`.
    pub path: String,
    /// The last part of the path.
    pub name: String,
    /// Path of the nested list or child workflow that has the step.
    pub group: Option<String>,
    /// Set for a step of a cleanup, and for a task to which only failures lead.
    pub cleanup: Option<CleanupKind>,
    /// Name of the cleanup step whose nested list or child workflow has this step.
    pub cleanup_step: Option<String>,
    /// Set for a step of `on_failure` that may change something.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_rollback: bool,
    /// Set if the step runs once for all rows, as an approval does, or if it has failed before it got to its rows.
    pub once: Option<TableCell>,
    /// Number of its cells in all rows, by state.
    #[schemars(with = "BTreeMap<String, u64>")]
    pub counts: BTreeMap<CellState, u64>,
}

/// A host or another item.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TableRow {
    /// Unique in the table. An item that is unknown, or may be secret, is named by its place, such as `patch[3]`.
    pub name: String,
    pub is_host: bool,
    pub state: RowState,
    /// Path of the step that explains the state: the first that has failed, is unknown, is under way or hasn't run.
    pub step: Option<String>,
    /// The reason why the row has failed, is unknown, or was left out of its group.
    pub cause: Option<String>,
    /// The state of the steps of `on_failure` for this row, taken together. Absent if none has started for it, or if a
    /// re-run has repeated its steps since. It is `unknown` instead of `succeeded` if the row has a `failed_cleanup`, or
    /// a step with an unknown outcome.
    pub rollback: Option<CellState>,
    /// Name of the first cleanup step outside the rollback that has failed for it, such as a step of `finally`.
    pub failed_cleanup: Option<String>,
    /// Set for a failed host to which no step could connect, if no other step can have changed anything for it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_unreached: bool,
    /// One for each column. Null where the step doesn't apply to this row.
    pub cells: Vec<Option<TableCell>>,
}

/// The state of a row as a whole. Rows are sorted in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum RowState {
    /// A step or a cleanup has failed for it. `rollback` says whether it was rolled back.
    Failed,
    /// Squall doesn't know how a step has ended for it, or whether a cleanup has undone it.
    Unknown,
    Running,
    /// It has begun, and waits for its next step.
    Waiting,
    /// Some of its steps have run, and the execution has ended before the others.
    Incomplete,
    /// No step has failed for it, but `on_failure` has run for it since.
    RolledBack,
    /// All its steps have succeeded, were skipped or were allowed to fail, and nothing has rolled it back.
    Succeeded,
    /// All its steps were skipped, or its group has left it out.
    Skipped,
    /// It is untouched.
    NotStarted,
}

/// The latest attempt of a step for a row.
#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct TableCell {
    pub state: CellState,
    /// The reason why it has failed or is unknown.
    pub cause: Option<String>,
    /// The execution whose log shows it. The hosts of one command or playbook share the execution and its times.
    pub execution: Option<Id>,
    pub start_timestamp: Option<Timestamp>,
    /// Set once it has ended.
    pub elapsed_seconds: Option<f64>,
    /// Number of earlier attempts, including those before a re-run.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub retries: u32,
    /// Set for a failure that the workflow allows. It doesn't decide the row's state. A rollback never has it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_allowed: bool,
    /// Set if it is from an execution that this one continues.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_earlier: bool,
}

/// The state of a cell. Of several attempts that share a cell, the first in this order is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum CellState {
    /// It has failed, timed out, was refused, or was canceled after its start.
    Failed,
    /// It may have run, and Squall doesn't know how it has ended.
    Unknown,
    Running,
    /// It was requested, and waits for a runner, a delay, a lock or a person.
    Waiting,
    NotStarted,
    Succeeded,
    Skipped,
}

/// An execution that is linked to another by a re-run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ExecutionRerunLink")]
pub struct RerunLink {
    pub id: Id,
    pub status: Status,
    pub start_timestamp: Timestamp,
}

impl FailureCounts {
    pub fn add(&mut self, row: &TableRow) {
        match row.rollback {
            _ if row.state != RowState::Failed => {}
            _ if row.is_unreached => self.unreached += 1,
            Some(CellState::Failed) => self.rollback_failed += 1,
            _ if row.failed_cleanup.is_some() => self.cleanup_failed += 1,
            Some(CellState::Succeeded) => self.rolled_back += 1,
            _ => {}
        }
    }
}

impl TableRow {
    /// Returns the words that follow its state, as in `failed, rolled back`.
    pub fn remark(&self) -> Option<&'static str> {
        if self.is_unreached {
            return Some("never reached");
        }
        if self.failed_cleanup.is_some() && self.rollback != Some(CellState::Failed) {
            return Some("cleanup failed");
        }
        Some(match self.rollback.filter(|_| self.state != RowState::RolledBack)? {
            CellState::Succeeded => "rolled back",
            CellState::Failed => "rollback failed",
            CellState::Unknown => "rollback unknown",
            CellState::Running => "rolling back",
            CellState::Waiting => "rollback waiting",
            CellState::NotStarted => "rollback unfinished",
            CellState::Skipped => "not rolled back",
        })
    }
}

impl RowState {
    /// Returns the state as people read it.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::Unknown => "unknown",
            Self::Running => "running",
            Self::Waiting => "waiting",
            Self::Incomplete => "incomplete",
            Self::RolledBack => "rolled back",
            Self::Succeeded => "succeeded",
            Self::Skipped => "skipped",
            Self::NotStarted => "not started",
        }
    }
}

impl CellState {
    /// Returns the state as people read it.
    pub const fn label(self) -> &'static str {
        match self {
            Self::Failed => "failed",
            Self::Unknown => "unknown",
            Self::Running => "running",
            Self::Waiting => "waiting",
            Self::NotStarted => "not started",
            Self::Succeeded => "succeeded",
            Self::Skipped => "skipped",
        }
    }
}

impl TableCell {
    pub const fn new(state: CellState) -> Self {
        Self {
            state,
            cause: None,
            execution: None,
            start_timestamp: None,
            elapsed_seconds: None,
            retries: 0,
            is_allowed: false,
            is_earlier: false,
        }
    }
}

fn is_zero<T: Default + PartialEq>(count: &T) -> bool {
    *count == T::default()
}
