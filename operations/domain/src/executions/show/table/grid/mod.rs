//! Puts the executions of a run into cells.
//!
//! The outermost loop decides about the row: all work below an item belongs to that item. Outside of loops, a command
//! belongs to its hosts, and any other step runs once for all.

mod attempts;
mod inside_items;
mod loops;
mod outside_loops;
mod steps;
mod timeouts;

use std::collections::HashMap;

use api::executions::{CellState, TableCell};
use model::execution::outline::Outline;
use model::{Id, Status, Timestamp};

use self::outside_loops::SingleHost;
use super::columns::{ColumnId, Columns};
use super::facts::Facts;
use super::rows::{RowId, Rows};
use super::work::{Outcome, Work};

/// Maximum number of rows times columns.
pub(super) const MAX_CELLS: usize = 250_000;

/// A cell, with what only the state of its row depends on.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Mark {
    pub cell: TableCell,
    /// The time at which its attempt was requested.
    pub at: Option<Timestamp>,
    /// Set if this attempt or an earlier one has started.
    pub is_touched: bool,
    /// Set if this attempt couldn't connect to the row's host.
    pub is_unreached: bool,
}

impl From<CellState> for Mark {
    fn from(state: CellState) -> Self {
        Self { cell: TableCell::new(state), at: None, is_touched: false, is_unreached: false }
    }
}

impl Mark {
    fn with_cause(state: CellState, cause: &str) -> Self {
        Self { cell: TableCell { cause: Some(cause.to_owned()), ..TableCell::new(state) }, ..state.into() }
    }

    fn deleted() -> Self {
        Self::with_cause(CellState::Unknown, "Its execution has been deleted.")
    }

    pub const fn is_failure(&self) -> bool {
        matches!(self.cell.state, CellState::Failed | CellState::Unknown)
    }
}

pub(super) struct Grid<'a> {
    pub facts: &'a Facts,
    pub columns: Columns,
    pub rows: Rows<'a>,
    /// Those of steps that run once have no row.
    pub marks: HashMap<(ColumnId, Option<RowId>), Mark>,
    /// Set if an unfinished workflow may have steps that aren't known.
    pub lacks_steps: bool,
    single_hosts: Vec<SingleHost>,
    /// The causes of the executions that a known timeout has stopped.
    timeouts: HashMap<Id, String>,
}

/// The surroundings of a workflow's steps.
#[derive(Clone, Copy, Default)]
struct Scope<'s, 'a> {
    group: Option<ColumnId>,
    /// The rows of the item for which it runs; none outside of loops.
    rows: &'s [RowId],
    /// Set if a step around it may fail for this item.
    is_allowed: bool,
    /// Earlier executions of the workflow for this item, whose work no longer counts.
    discarded: &'s [&'a Work],
}

impl<'a> Grid<'a> {
    pub fn new(facts: &'a Facts) -> Self {
        let mut grid = Self {
            facts,
            columns: Columns::default(),
            rows: Rows::new(facts),
            marks: HashMap::new(),
            lacks_steps: false,
            single_hosts: Vec::new(),
            timeouts: HashMap::new(),
        };
        let runs = Vec::from_iter(facts.runs.iter().map(|run| &**run));
        let Some(own) = runs.last() else { return grid };
        if own.is_workflow {
            grid.place_workflow(&runs, grid.outline_of(own, None), Scope::default());
        } else {
            let column = grid.columns.add(None, &own.action, None);
            grid.place_action(column, &runs, false);
        }
        if grid.columns.len() == 0 && own.outcome.state != CellState::Succeeded && grid.tasks(own).next().is_none() {
            // The workflow hasn't begun.
            for (host, _) in own.hosts.iter().filter(|_| facts.tasks.contains_key(&own.id)) {
                grid.rows.add_host(host);
            }
        }
        grid.place_single_hosts();
        grid.place_skipped_hosts(own);
        grid.rows.make_names_unique();
        // The workflow may continue after a failed step of a rollback, but the row isn't rolled back.
        for ((column, _), mark) in &mut grid.marks {
            mark.cell.is_allowed &= !grid.columns[*column].can_undo();
        }
        grid
    }

    pub fn is_too_large(&self) -> bool {
        self.rows.all.len().max(1) * self.columns.len() > MAX_CELLS
    }

    fn tasks(&self, workflow: &Work) -> impl Iterator<Item = &'a Work> + use<'a> {
        self.facts.tasks.get(&workflow.id).into_iter().flatten().map(|task| &**task)
    }

    /// Returns `true` for a workflow whose tasks were read.
    fn has_steps(&self, work: &Work) -> bool {
        work.is_workflow && self.facts.tasks.contains_key(&work.id)
    }

    fn outline_of(&self, workflow: &Work, nested: Option<&'a Outline>) -> Option<&'a Outline> {
        let facts = self.facts;
        let own = facts.outlines.get(&workflow.id).map(|masked| &masked.outline);
        own.or(nested).or_else(|| facts.definitions.get(&workflow.action))
    }

    /// Places the steps of a workflow, given its executions. Returns `true` if one has failed that may not.
    fn place_workflow(&mut self, runs: &[&'a Work], outline: Option<&'a Outline>, scope: Scope<'_, 'a>) -> bool {
        let has_begun = runs.iter().any(|run| self.tasks(run).next().is_some());
        let is_unfinished = runs.last().is_some_and(|run| run.status != Status::Succeeded);
        self.lacks_steps |= scope.rows.is_empty() && outline.is_none() && has_begun && is_unfinished;
        let mut has_failure = false;
        for step in self.steps(runs, outline, scope) {
            if self.is_too_large() {
                break;
            }
            let is_allowed = step.allows_failure();
            let has_failed = match scope.rows {
                [] => self.place_outer_step(&step),
                _ => self.place_inner_step(&step, Scope { is_allowed: scope.is_allowed || is_allowed, ..scope }),
            };
            has_failure |= has_failed && !is_allowed;
        }
        has_failure
    }

    fn place_skipped_hosts(&mut self, own: &'a Work) {
        let mut open = vec![own];
        while let Some(work) = open.pop() {
            for (host, reason) in &work.skipped_hosts {
                let row = self.rows.add_host(host);
                self.rows.all[row].skip_reason.get_or_insert_with(|| reason.clone());
            }
            for (host, reason) in &work.skipped_by_cleanup {
                let row = self.rows.add_host(host);
                self.rows.all[row].cleanup_skip_reason.get_or_insert_with(|| reason.clone());
            }
            open.extend(self.tasks(work));
        }
    }

    /// Returns the mark for an outcome of an execution: its own, or that of one of its hosts.
    fn mark(&self, work: &Work, outcome: &Outcome, retries: u32) -> Mark {
        let is_earlier = self.facts.runs.last().is_some_and(|own| work.requested < own.requested);
        let mut cell = TableCell { retries, is_earlier, ..work.cell(outcome) };
        cell.cause = cell.cause.map(|cause| self.with_timeout(work, cause));
        if self.facts.hidden.contains(&work.id) {
            cell.cause = None;
            cell.execution = None;
        }
        let has_started = work.started.is_some() && !matches!(cell.state, CellState::NotStarted | CellState::Waiting);
        Mark {
            cell,
            at: Some(work.requested),
            is_touched: has_started || retries > 0,
            is_unreached: outcome.is_unreached,
        }
    }

    /// Of two marks for one cell, keeps the one that says more against a success.
    fn put(&mut self, column: ColumnId, row: Option<RowId>, mark: &Mark) {
        let known = self.marks.entry((column, row)).or_insert_with(|| mark.clone());
        if mark.cell.state < known.cell.state {
            known.cell.clone_from(&mark.cell);
        }
        known.at = known.at.into_iter().chain(mark.at).min();
        known.is_touched |= mark.is_touched;
        known.is_unreached &= mark.is_unreached;
    }

    fn put_all(&mut self, column: ColumnId, rows: &[RowId], mark: &Mark) {
        for row in rows {
            self.put(column, Some(*row), mark);
        }
    }
}
