//! Decides which cells of a row still count, and what they say about the row as a whole.

use std::collections::HashSet;

use api::executions::{CellState, RowState, TableRow};
use model::execution::outline::CleanupKind;
use model::{Status, Timestamp};

use super::columns::{ColumnId, Columns};
use super::grid::{Grid, Mark};
use super::rows::RowId;

/// The marks of one row, by column.
type Marks = Vec<Option<Mark>>;

pub(super) struct Judge<'a> {
    grid: &'a Grid<'a>,
    columns: &'a Columns,
    order: Vec<ColumnId>,
    /// The status and the start of the execution whose table it is.
    status: Status,
    began: Timestamp,
    /// The steps of `on_failure` that may have undone any row, each with the time of its request.
    blind_rollbacks: Vec<(ColumnId, Timestamp)>,
}

/// The state of a row, with the column and the text that explain it.
struct Verdict(RowState, Option<ColumnId>, Option<String>);

impl<'a> Judge<'a> {
    pub fn new(grid: &'a Grid<'a>) -> Self {
        let own = grid.facts.runs.last();
        let mut judge = Self {
            grid,
            columns: &grid.columns,
            order: grid.columns.in_order(),
            status: own.map_or(Status::Requested, |own| own.status),
            began: own.map(|own| own.requested).unwrap_or_default(),
            blind_rollbacks: Vec::new(),
        };
        judge.blind_rollbacks = judge.find_blind_rollbacks();
        judge
    }

    /// Returns the columns that the table has, in order.
    pub fn shown_columns(&self) -> impl Iterator<Item = ColumnId> {
        self.order.iter().copied().filter(|column| self.columns[*column].is_shown())
    }

    fn is_rollback(&self, column: ColumnId) -> bool {
        let column = &self.columns[column];
        column.can_undo() && column.is_shown()
    }

    /// Returns the rollback steps that may have undone any row, because they didn't run for specific rows.
    ///
    /// Such a step is left out if the same run also has a rollback for specific rows, which shows what was undone.
    /// However, the rollback of a nested list doesn't account for a rollback step outside that list.
    fn find_blind_rollbacks(&self) -> Vec<(ColumnId, Timestamp)> {
        let Grid { facts, marks, .. } = self.grid;
        let main = marks.keys().filter(|(column, _)| self.columns[*column].cleanup.is_none());
        let main_rows = HashSet::<RowId>::from_iter(main.filter_map(|(_, row)| *row));
        let run_at = |at: Timestamp| facts.runs.partition_point(|run| run.requested <= at);
        let mut blind = Vec::new();
        let mut aimed = HashSet::new();
        for ((column, row), mark) in marks.iter().filter(|((column, _), _)| self.is_rollback(*column)) {
            let Some(at) = mark.at else { continue };
            if row.is_some_and(|row| main_rows.contains(&row)) {
                aimed.insert((run_at(at), self.columns.cleaned_group(*column)));
            } else if mark.is_touched && facts.kept_at.is_none_or(|kept| kept < at) {
                blind.push((*column, at));
            }
        }
        blind.retain(|(column, at)| {
            !aimed.iter().any(|(run, group)| *run == run_at(*at) && self.columns.is_within(*column, *group))
        });
        blind.sort_unstable();
        blind.dedup();
        blind
    }

    pub fn row(&self, row: RowId) -> TableRow {
        let mut marks = self.placed(row);
        self.drop_outdated_steps(&mut marks);
        self.drop_outdated_cleanups(&mut marks);
        self.move_into_steps(&mut marks);
        let rollback = self.rollback(&marks);
        let Verdict(state, step, cause) = self.verdict(row, &marks, rollback);
        let failed_cleanup = self.failed_cleanup(&marks);
        // After a failed cleanup or an unknown step, even a successful rollback doesn't prove that the row is restored.
        let is_in_doubt = failed_cleanup.is_some() || self.has_unknown_step(&marks);
        let rollback =
            rollback.map(|own| if own == CellState::Succeeded && is_in_doubt { CellState::Unknown } else { own });
        let own = &self.grid.rows.all[row];
        let skip = own.cleanup_skip_reason.as_ref().map(|reason| format!("The cleanup skipped it. It is {reason}."));
        let cause = cause.or(skip);
        TableRow {
            name: own.name.clone(),
            is_host: own.is_host,
            state,
            step: step.map(|column| self.columns[column].path.clone()),
            cause,
            rollback,
            failed_cleanup,
            is_unreached: state == RowState::Failed && self.is_unreached(row),
            cells: self.shown_columns().map(|column| marks[column].take().map(|mark| mark.cell)).collect(),
        }
    }

    /// Returns `true` only if it is certain that no step has changed anything for a host, because none could connect.
    fn is_unreached(&self, row: RowId) -> bool {
        let own = self.order.iter().filter_map(|&column| Some((column, self.grid.marks.get(&(column, Some(row)))?)));
        let own = Vec::from_iter(own);
        let has_no_effect = |(column, mark): &(ColumnId, &Mark)| {
            let is_idle = match mark.cell.state {
                CellState::Failed => mark.is_unreached,
                CellState::NotStarted | CellState::Skipped => !mark.is_touched,
                _ => false,
            };
            !self.columns[*column].can_change || (is_idle && mark.cell.retries == 0)
        };
        let is_complete = !self.grid.lacks_steps && self.grid.facts.omissions.is_empty();
        is_complete && own.iter().any(|(_, mark)| mark.is_unreached) && own.iter().all(has_no_effect)
    }

    /// Returns the row's own marks, and those that follow from the steps around them.
    fn placed(&self, row: RowId) -> Marks {
        let mut marks: Marks = vec![None; self.columns.len()];
        for &id in &self.order {
            let column = &self.columns[id];
            let inherited = || {
                let parent = column.parent.filter(|parent| self.columns[*parent].cleanup == column.cleanup)?;
                let around = marks[parent].as_ref().filter(|_| !self.grid.marks.contains_key(&(id, None)))?;
                let state = match around.cell.state {
                    CellState::Succeeded => return None,
                    CellState::Skipped => CellState::Skipped,
                    _ => CellState::NotStarted,
                };
                Some(Mark { at: around.at, ..state.into() })
            };
            let own = self.grid.marks.get(&(id, Some(row))).cloned();
            marks[id] = own.or_else(|| column.fallback.map(Mark::from)).or_else(inherited);
        }
        marks
    }

    fn each<'m>(&'m self, marks: &'m Marks) -> impl Iterator<Item = (ColumnId, &'m Mark)> {
        self.order.iter().filter_map(|column| Some((*column, marks[*column].as_ref()?)))
    }

    fn main<'m>(&'m self, marks: &'m Marks) -> impl Iterator<Item = (ColumnId, &'m Mark)> {
        self.each(marks).filter(|(column, _)| self.columns[*column].cleanup.is_none())
    }

    /// Once a step has run again, the earlier outcomes of the steps after it say nothing.
    fn drop_outdated_steps(&self, marks: &mut Marks) {
        let may_replace =
            |mark: &Mark| mark.cell.retries > 0 || (!mark.cell.is_earlier && self.grid.facts.runs.len() > 1);
        let repeated = self.main(marks).filter(|(_, mark)| mark.cell.execution.is_some() && may_replace(mark));
        let repeated = Vec::from_iter(repeated.filter(|(_, mark)| mark.cell.state != CellState::NotStarted));
        let is_outdated = |(column, old): &(ColumnId, &Mark)| {
            let replaces =
                |new: &Mark| (new.cell.retries > 0 || old.cell.is_earlier) && old.at.is_some() && old.at < new.at;
            old.cell.state != CellState::NotStarted
                && repeated.iter().any(|(before, new)| replaces(new) && self.columns.precedes(*before, *column))
        };
        let outdated =
            Vec::from_iter(self.main(marks).filter(is_outdated).map(|(column, mark)| (column, mark.is_touched)));
        let state = if self.status == Status::Succeeded { CellState::Skipped } else { CellState::NotStarted };
        for (column, is_touched) in outdated {
            marks[column] = Some(Mark { is_touched, ..state.into() });
        }
    }

    /// Returns the times of the steps that may have changed the row, among those that a cleanup is for.
    fn changes<'m>(&'m self, marks: &'m Marks, cleanup: ColumnId) -> impl Iterator<Item = Timestamp> {
        let group = self.columns.cleaned_group(cleanup);
        let is_change = move |(id, mark): &(ColumnId, &Mark)| {
            let column = &self.columns[*id];
            let has_run = mark.is_touched && mark.cell.state != CellState::Waiting;
            has_run && column.can_change && column.is_shown() && self.columns.is_within(*id, group)
        };
        self.main(marks).filter(is_change).filter_map(|(_, mark)| mark.at)
    }

    /// A cleanup no longer counts once all changes have been made again. A step of it that has no attempt counts only
    /// after one that has.
    fn drop_outdated_cleanups(&self, marks: &mut Marks) {
        let mut begun = HashSet::new();
        for &column in &self.order {
            let Some((kind, mark)) = self.columns[column].cleanup.zip(marks[column].as_ref()) else { continue };
            let section = (self.columns.cleaned_group(column), kind == CleanupKind::Finally);
            let counts = match mark.at {
                Some(at) => self.changes(marks, column).min().is_none_or(|first| first <= at),
                None => mark.is_failure() || begun.contains(&section),
            };
            if counts {
                begun.insert(section);
            } else {
                marks[column] = None;
            }
        }
    }

    /// A nested list or a child workflow has no cell, so the step at which it stands shows its failure or its wait.
    fn move_into_steps(&self, marks: &mut Marks) {
        for &group in self.order.iter().filter(|group| !self.columns[**group].is_shown()) {
            let Some(own) = marks[group].take_if(|own| own.is_failure() || own.cell.state == CellState::Waiting) else {
                continue;
            };
            let is_alike = |step: &ColumnId| self.columns[*step].cleanup == self.columns[group].cleanup;
            let steps = Vec::from_iter(self.columns[group].children.iter().copied().filter(is_alike));
            let is_open = |step: &&ColumnId| {
                let is_done = |mark: &Mark| mark.cell.state > CellState::NotStarted || mark.cell.is_allowed;
                marks[**step].as_ref().is_some_and(|mark| !is_done(mark))
            };
            let step = steps.iter().find(is_open).or(steps.last().filter(|_| own.is_failure())).copied();
            match step.map(|step| &mut marks[step]) {
                Some(Some(mark)) if mark.is_failure() && !mark.cell.is_allowed && own.is_failure() => {}
                Some(mark) => *mark = Some(own),
                None => marks[group] = Some(own),
            }
        }
    }

    fn rollback(&self, marks: &Marks) -> Option<CellState> {
        let states = self.each(marks).filter(|(column, _)| self.is_rollback(*column)).map(|(_, mark)| mark.cell.state);
        let states = Vec::from_iter(states);
        states.iter().find(|state| !matches!(state, CellState::NotStarted | CellState::Skipped))?;
        Some(match states.into_iter().min()? {
            CellState::NotStarted if self.status.is_completed() => CellState::Unknown,
            CellState::NotStarted => CellState::Waiting,
            state => state,
        })
    }

    /// Returns the name of the first cleanup step outside the rollback that has failed for a row.
    fn failed_cleanup(&self, marks: &Marks) -> Option<String> {
        let failed = self.each(marks).filter(|(_, mark)| mark.cell.state == CellState::Failed && !mark.cell.is_allowed);
        let mut others = failed.map(|(column, _)| column).filter(|column| !self.is_rollback(*column));
        others.find_map(|column| self.columns.cleanup_step(column)).map(|step| self.columns[step].name.clone())
    }

    fn has_unknown_step(&self, marks: &Marks) -> bool {
        self.each(marks).any(|(_, mark)| mark.cell.state == CellState::Unknown && !mark.cell.is_allowed)
    }

    fn verdict(&self, row: RowId, marks: &Marks, rollback: Option<CellState>) -> Verdict {
        let first = |state| self.each(marks).find(|(_, mark)| mark.cell.state == state && !mark.cell.is_allowed);
        for (of_cell, of_row) in [
            (CellState::Failed, RowState::Failed),
            (CellState::Unknown, RowState::Unknown),
            (CellState::Running, RowState::Running),
            (CellState::Waiting, RowState::Waiting),
        ] {
            if let Some((column, mark)) = first(of_cell) {
                return Verdict(of_row, Some(column), self.with_failed_finally(marks, column, mark));
            }
        }
        let unstarted = || self.each(marks).filter(|(_, mark)| mark.cell.state == CellState::NotStarted);
        let rest_of_rollback = unstarted().map(|(column, _)| column).find(|column| self.is_rollback(*column));
        match rollback {
            Some(CellState::Waiting) => return Verdict(RowState::Waiting, rest_of_rollback, None),
            Some(CellState::Unknown) => {
                let cause = "The rollback has ended before this step.".to_owned();
                return Verdict(RowState::Unknown, rest_of_rollback, Some(cause));
            }
            Some(CellState::Succeeded) => return Verdict(RowState::RolledBack, None, None),
            Some(_) => return Verdict(RowState::Unknown, None, Some("The rollback hasn't succeeded.".to_owned())),
            None => {}
        }
        let is_active = !self.status.is_completed();
        let is_due = |(column, mark): &(ColumnId, &Mark)| {
            self.columns[*column].cleanup != Some(CleanupKind::OnFailure) || (is_active && mark.at >= Some(self.began))
        };
        let next = unstarted().filter(is_due).map(|(column, _)| column).min_by_key(|it| !self.columns[*it].is_shown());
        let skip_reason = self.grid.rows.all[row].skip_reason.as_ref().map(|reason| format!("It is {reason}."));
        if !self.each(marks).any(|(_, mark)| mark.is_touched) {
            return match next {
                _ if skip_reason.is_some() => Verdict(RowState::Skipped, None, skip_reason),
                None if self.main(marks).next().is_some() => Verdict(RowState::Skipped, None, None),
                _ => Verdict(RowState::NotStarted, None, None),
            };
        }
        if next.is_some() {
            return Verdict(if is_active { RowState::Waiting } else { RowState::Incomplete }, next, None);
        }
        self.doubt(marks, skip_reason).unwrap_or(Verdict(RowState::Succeeded, None, None))
    }

    /// Returns the cause of a mark. If the row's own `finally` has failed afterwards, it says that too.
    fn with_failed_finally(&self, marks: &Marks, deciding: ColumnId, mark: &Mark) -> Option<String> {
        let cause = mark.cell.cause.clone()?;
        let is_own_finally = |column: ColumnId| {
            self.columns[column].cleanup == Some(CleanupKind::Finally) && self.columns.cleaned_group(column).is_some()
        };
        let mut failed = self.each(marks).filter(|(_, later)| later.is_failure() && !later.cell.is_allowed);
        Some(match failed.find(|(column, _)| is_own_finally(*column)).filter(|(column, _)| *column != deciding) {
            Some((column, later)) => {
                let reason = later.cell.cause.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
                let step = self.columns.cleanup_step(column).unwrap_or(column);
                format!("{cause}; then {} failed too{reason}", self.columns[step].name)
            }
            None => cause,
        })
    }

    /// Returns the reason why a row whose cells have all succeeded may not be done.
    fn doubt(&self, marks: &Marks, skip_reason: Option<String>) -> Option<Verdict> {
        let is_missed = |id: &ColumnId| {
            self.columns[*id].cleanup.is_none() && marks[*id].is_none() && !self.grid.marks.contains_key(&(*id, None))
        };
        if let Some(missed) = self.shown_columns().filter(|_| skip_reason.is_some()).find(is_missed) {
            return Some(Verdict(RowState::Incomplete, Some(missed), skip_reason));
        }
        if self.grid.lacks_steps {
            return Some(Verdict(RowState::Unknown, None, Some("The workflow's other steps aren't known.".to_owned())));
        }
        let undoes = |(column, at): &&(ColumnId, Timestamp)| self.changes(marks, *column).any(|change| change <= *at);
        let (column, _) = self.blind_rollbacks.iter().find(undoes)?;
        let cause = format!("Its steps had succeeded, but {} may have undone them.", self.columns[*column].path);
        Some(Verdict(RowState::Unknown, Some(*column), Some(cause)))
    }
}
