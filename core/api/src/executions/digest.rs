//! An execution's table in brief, for alerts and assistants. It only groups and shortens the rows.

use serde::Serialize;
use serde_with::skip_serializing_none;

use super::{CellState, ExecutionTable, FailureCounts, RowState, TableColumn, TableQuery, TableRow};

/// Number of items in a group that has a line for each, and in one that has only names.
const MAX_EXPLAINED_ITEMS: usize = 20;
const MAX_NAMED_ITEMS: usize = 50;
const MAX_FAILED_STEPS: usize = 5;
/// The largest page of a table.
const MAX_ROWS: i64 = 1_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ItemDigest {
    pub total: u64,
    pub has_only_hosts: bool,
    /// `true` if the workflow has steps in `on_failure` that run for its items.
    pub has_rollback: bool,
    /// The steps of `on_failure` that have run for any item. Squall doesn't know what they do.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rollback_steps: Vec<String>,
    pub failures: FailureCounts,
    /// One for each state that occurs, with failures first.
    pub groups: Vec<ItemGroup>,
    /// The failed steps that run once for all items.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub failed_steps: Vec<FailedStep>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub omissions: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ItemGroup {
    pub state: RowState,
    pub count: u64,
    /// The first ones.
    pub items: Vec<DigestItem>,
}

#[skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DigestItem {
    pub name: String,
    /// Absent if the execution has only one step.
    pub step: Option<String>,
    pub cause: Option<String>,
    pub rollback: Option<CellState>,
    /// Absent if it is the same as `cause`.
    pub rollback_cause: Option<String>,
    /// The steps that have run for it, if its rollback has succeeded.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub rollback_steps: Vec<String>,
    /// The cleanup step outside the rollback that has failed for it.
    pub failed_cleanup: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_unreached: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct FailedStep {
    pub step: String,
    pub cause: String,
}

impl ItemDigest {
    /// Returns the query for the page from which a digest is made.
    pub fn query() -> TableQuery {
        TableQuery { limit: Some(MAX_ROWS), ..TableQuery::default() }
    }

    pub fn new(table: &ExecutionTable) -> Self {
        let group = |(&state, &count): (&RowState, &u64)| {
            let limit = if state.needs_explanation() { MAX_EXPLAINED_ITEMS } else { MAX_NAMED_ITEMS };
            let rows = table.rows.iter().filter(|row| row.state == state).take(limit);
            ItemGroup { state, count, items: rows.map(|row| DigestItem::new(table, row)).collect() }
        };
        let failed_steps = table.columns.iter().filter_map(|column| {
            let cell = column.once.as_ref().filter(|cell| cell.state == CellState::Failed && !cell.is_allowed)?;
            Some(FailedStep { step: column.path.clone(), cause: cell.cause.clone()? })
        });
        let rollbacks = || table.columns.iter().filter(|column| column.is_rollback);
        let has_run = |column: &&TableColumn| {
            column.counts.contains_key(&CellState::Succeeded) || column.counts.contains_key(&CellState::Failed)
        };
        Self {
            total: table.counts.values().sum(),
            has_only_hosts: table.has_only_hosts,
            has_rollback: rollbacks().any(|column| column.once.is_none()),
            rollback_steps: rollbacks().filter(has_run).map(|column| column.path.clone()).collect(),
            failures: table.failures,
            groups: table.counts.iter().map(group).collect(),
            failed_steps: failed_steps.take(MAX_FAILED_STEPS).collect(),
            omissions: table.omissions.clone(),
        }
    }

    pub const fn is_empty(&self) -> bool {
        self.groups.is_empty() && self.failed_steps.is_empty() && self.omissions.is_empty()
    }

    /// Returns the plural for its items.
    pub const fn noun(&self) -> &'static str {
        if self.has_only_hosts { "hosts" } else { "items" }
    }

    /// Returns a text such as `Of 5 hosts: 2 failed, 3 not started.`, or `None` unless there are several items.
    pub fn tally(&self) -> Option<String> {
        let count = |group: &ItemGroup| {
            let remark = self.failure_remark().filter(|_| group.state == RowState::Failed);
            format!("{} {}{}", group.count, group.state.label(), remark.unwrap_or_default())
        };
        let counts = Vec::from_iter(self.groups.iter().map(count)).join(", ");
        let steps = match &self.rollback_steps[..] {
            [] => String::new(),
            steps => format!(" The rollback ran these steps of on_failure: {}.", steps.join(", ")),
        };
        (self.total > 1).then(|| format!("Of {} {}: {counts}.{steps}", self.total, self.noun()))
    }

    fn failure_remark(&self) -> Option<String> {
        let FailureCounts { rolled_back, rollback_failed, cleanup_failed, unreached } = self.failures;
        let all = [
            (rolled_back, "rolled back"),
            (rollback_failed, "with a failed rollback"),
            (cleanup_failed, "with a failed cleanup"),
            (unreached, "never reached"),
        ];
        let present = all.into_iter().filter(|(count, _)| *count > 0);
        let parts = Vec::from_iter(present.map(|(count, words)| format!("{count} {words}")));
        (!parts.is_empty()).then(|| format!(" (of these, {})", parts.join(", ")))
    }
}

impl DigestItem {
    fn new(table: &ExecutionTable, row: &TableRow) -> Self {
        let rollbacks = table.columns.iter().zip(&row.cells).filter(|(column, _)| column.is_rollback);
        let cells = rollbacks.filter_map(|(column, cell)| Some((column, cell.as_ref()?)));
        let deciding = Vec::from_iter(cells.filter(|(_, cell)| Some(cell.state) == row.rollback));
        let rollback_cause = deciding.iter().find_map(|(_, cell)| cell.cause.clone());
        let succeeded = deciding.iter().filter(|(_, cell)| cell.state == CellState::Succeeded);
        Self {
            name: row.name.clone(),
            step: row.step.clone().filter(|_| table.columns.len() > 1),
            cause: row.cause.clone(),
            rollback: row.rollback,
            rollback_cause: rollback_cause.filter(|cause| Some(cause) != row.cause.as_ref()),
            rollback_steps: succeeded.map(|(column, _)| column.path.clone()).collect(),
            failed_cleanup: row.failed_cleanup.clone(),
            is_unreached: row.is_unreached,
        }
    }
}

impl RowState {
    /// Returns `true` if the state says too little without the row's step and cause.
    pub const fn needs_explanation(self) -> bool {
        matches!(self, Self::Failed | Self::Unknown | Self::Running | Self::Waiting | Self::Incomplete)
    }
}
