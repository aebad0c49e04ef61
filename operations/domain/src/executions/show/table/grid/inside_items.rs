//! Places the work for an item. An item has one row, or one for each of its hosts if it is a batch of them.

use std::collections::{BTreeMap, BTreeSet};

use api::executions::{CellState, TableCell};
use model::Status;

use super::super::rows::RowId;
use super::super::work::{Outcome, Work};
use super::attempts::{current, retries};
use super::steps::Step;
use super::{Grid, Mark, Scope};

impl<'a> Grid<'a> {
    /// Places a step of a workflow that runs for an item. Returns `true` if it has failed.
    pub(super) fn place_inner_step(&mut self, step: &Step<'a>, scope: Scope<'_, 'a>) -> bool {
        let mut slots = BTreeMap::<Option<usize>, Vec<&'a Work>>::new();
        for &work in &step.attempts {
            slots.entry(work.item_index()).or_default().push(work);
        }
        let mut has_failed = false;
        let mut named = BTreeSet::new();
        for attempts in slots.values() {
            let own = BTreeSet::from_iter(attempts.iter().flat_map(|work| self.rows_among(work, scope.rows)));
            let rows = if own.is_empty() { scope.rows.to_vec() } else { Vec::from_iter(own.iter().copied()) };
            has_failed |= self.place_attempts(step, attempts, Scope { rows: &rows, ..scope });
            named.extend(own);
        }
        let missing = match &step.error {
            Some(error) if !has_failed => Some(error.clone()),
            _ if step.attempts.is_empty() => step.absence.clone(),
            _ if named.is_empty() => self.rest_of_loop(step).filter(|_| !has_failed),
            _ if step.is_passed && !has_failed => Some(CellState::Skipped.into()),
            _ => Some(CellState::NotStarted.into()),
        };
        if let Some(mark) = missing {
            let others =
                Vec::from_iter(scope.rows.iter().copied().filter(|row| !named.contains(row) || mark.is_failure()));
            self.put_all(step.column, &others, &mark);
        }
        has_failed || step.error.is_some()
    }

    /// Returns a mark for the items that an inner loop may have left. Their number isn't read.
    fn rest_of_loop(&self, step: &Step<'a>) -> Option<Mark> {
        let run = step.workflow.filter(|_| step.is_loop() && !step.is_passed)?;
        match run.status {
            Status::Succeeded | Status::Failed => None,
            status if status.is_completed() => {
                let outcome = Outcome::with_cause(CellState::Unknown, "The workflow may have ended during this loop.");
                Some(self.mark(run, &outcome, 0))
            }
            _ => Some(CellState::Waiting.into()),
        }
    }

    /// Returns the rows of a batch that an execution names.
    fn rows_among(&self, work: &Work, rows: &[RowId]) -> Vec<RowId> {
        if rows.len() < 2 {
            return Vec::new();
        }
        let of_item = work.item.as_ref().and_then(|item| self.rows.hosts_of(item)).unwrap_or_default();
        let hosts = of_item.iter().chain(work.hosts.iter().map(|(host, _)| host));
        hosts.filter_map(|host| self.rows.find_host(host)).filter(|row| rows.contains(row)).collect()
    }

    /// Places the attempts of a step for one item. Returns `true` if it has failed.
    pub(super) fn place_attempts(&mut self, step: &Step<'a>, attempts: &[&'a Work], scope: Scope<'_, 'a>) -> bool {
        let mut has_failed = false;
        for latest in current(attempts) {
            has_failed |= latest.outcome.is_failure();
            let mut mark = self.mark(latest, &latest.outcome, retries(attempts, latest) + step.discarded);
            mark.cell.is_allowed = scope.is_allowed && mark.is_failure();
            if self.has_steps(latest) {
                self.place_item_workflow(step, attempts, latest, mark, scope);
                continue;
            }
            self.columns[step.column].has_own_work = true;
            // The earlier attempts of a batch have the hosts that a re-run has left out.
            let hosts = self.by_host(if scope.rows.len() > 1 { attempts } else { std::slice::from_ref(&latest) });
            if hosts.is_empty() {
                mark.is_unreached = false;
                self.put_all(step.column, scope.rows, &mark);
            }
            for (host, mut own) in hosts {
                own.cell.is_allowed = scope.is_allowed && own.is_failure();
                if let [_] = scope.rows {
                    own.cell.retries = mark.cell.retries;
                    own.is_touched |= mark.cell.retries > 0;
                }
                match self.rows.find_host(host).filter(|row| scope.rows.contains(row)) {
                    Some(row) => self.put(step.column, Some(row), &own),
                    None => {
                        own.is_unreached = false;
                        own.cell.cause = own.cell.cause.map(|cause| format!("{}: {cause}", host.label()));
                        self.put_all(step.column, scope.rows, &own);
                    }
                }
            }
        }
        // A command may lack a host of its batch, for example one in maintenance.
        for row in scope.rows.iter().filter(|_| !attempts.iter().any(|work| work.is_workflow)) {
            self.marks.entry((step.column, Some(*row))).or_insert_with(|| CellState::NotStarted.into());
        }
        has_failed
    }

    /// Places a workflow that runs for an item. The mark in its own column has what its steps don't show.
    fn place_item_workflow(
        &mut self,
        step: &Step<'a>,
        attempts: &[&'a Work],
        latest: &'a Work,
        mut mark: Mark,
        scope: Scope<'_, 'a>,
    ) {
        let mut runs = vec![latest];
        let mut discarded = Vec::new();
        for &earlier in attempts.iter().rev().filter(|work| work.id != latest.id) {
            if runs[0].continues == Some(earlier.id) {
                runs.insert(0, earlier);
            } else {
                discarded.push(earlier);
            }
        }
        let outline = self.outline_of(latest, step.nested());
        let inner = Scope { group: Some(step.column), discarded: &discarded, ..scope };
        let has_failed_step = self.place_workflow(&runs, outline, inner);
        let is_unexplained = latest.status.is_failed() && !has_failed_step;
        if latest.status != Status::Succeeded && !is_unexplained {
            if outline.is_some() && (has_failed_step || scope.rows.len() > 1) {
                return;
            }
            let has_begun = latest.status.is_completed() || self.tasks(latest).next().is_some();
            let state = if has_begun { CellState::NotStarted } else { CellState::Waiting };
            let TableCell { execution, retries, .. } = mark.cell;
            mark.cell = TableCell { execution, retries, ..TableCell::new(state) };
            mark.is_touched = retries > 0;
        }
        self.put_all(step.column, scope.rows, &mark);
    }
}
