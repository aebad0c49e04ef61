//! Places the steps that run for no item.

use std::collections::HashSet;

use api::executions::CellState;
use model::Status;
use model::execution::outline::StepBody;

use super::super::columns::ColumnId;
use super::super::host::Host;
use super::super::work::Work;
use super::attempts::{current, retries};
use super::steps::Step;
use super::{Grid, Mark, Scope};

/// A step on one host. Only the other steps show whether that host is a row.
#[derive(Debug)]
pub(super) struct SingleHost {
    column: ColumnId,
    host: Host,
    /// Its mark as a step that runs once, whose cause names the host.
    once: Mark,
    own: Mark,
}

impl<'a> Grid<'a> {
    /// Returns `true` if the step has failed.
    pub(super) fn place_outer_step(&mut self, step: &Step<'a>) -> bool {
        let column = step.column;
        let is_skipped = self.instances(step).last().is_some_and(|instance| instance.is_skipped);
        let Some(latest) = step.attempts.last() else {
            if step.is_loop() && !is_skipped {
                return self.place_loop(step);
            }
            self.place_unstarted(step, is_skipped);
            return step.error.is_some();
        };
        if step.is_loop() {
            return self.place_loop(step);
        }
        let has_failed = if self.has_steps(latest) {
            self.place_child_workflow(step, latest)
        } else {
            self.place_action(column, &step.attempts, step.allows_failure())
        };
        if let Some(error) = step.error.as_ref().filter(|_| !has_failed) {
            self.overrule(column, error);
        }
        has_failed || step.error.is_some()
    }

    fn place_child_workflow(&mut self, step: &Step<'a>, latest: &'a Work) -> bool {
        let column = step.column;
        let outline = self.outline_of(latest, step.nested());
        let is_explained =
            self.place_workflow(&step.attempts, outline, Scope { group: Some(column), ..Scope::default() });
        let has_failed = latest.outcome.is_failure();
        // A failure that none of its steps shows needs a column of its own.
        self.columns[column].has_own_work |= has_failed && !is_explained;
        if outline.is_none() && latest.status != Status::Succeeded {
            self.columns[column].fallback = Some(CellState::NotStarted);
        }
        let mut mark = self.mark(latest, &latest.outcome, retries(&step.attempts, latest));
        mark.cell.is_allowed = has_failed && step.allows_failure();
        self.put(column, None, &mark);
        has_failed
    }

    /// Places a step that has no execution. For a loop, its items aren't known either.
    pub(super) fn place_unstarted(&mut self, step: &Step<'a>, is_skipped: bool) {
        let Some(outline) = step.outline else { return };
        let column = step.column;
        let absence = match &step.absence {
            _ if is_skipped => Some(CellState::Skipped.into()),
            Some(_) if step.is_passed && !outline.is_loop && !self.instances(step).is_empty() => Some(Mark::deleted()),
            absence => absence.clone(),
        };
        let Some(mark) = step.error.clone().or_else(|| absence.clone()) else { return };
        let state = absence.map_or(CellState::NotStarted, |absence| absence.cell.state);
        self.columns[column].has_own_work |= step.error.is_some();
        let is_local = match &outline.body {
            StepBody::Script { is_remote } => !is_remote,
            StepBody::Action(action) => self.facts.local_actions.contains(action) || !self.columns[column].can_change,
            StepBody::Nested(_) | StepBody::Nothing => false,
        };
        if !outline.is_loop && (is_local || is_skipped) {
            return self.put_once(column, &mark);
        }
        let forecast = self.forecast(step).filter(|_| !outline.is_loop);
        match forecast.and_then(|items| self.rows.hosts_in(items.first()?.hosts.as_ref()?)).as_deref() {
            Some([host]) => {
                self.single_hosts.push(SingleHost { column, host: host.clone(), once: mark.clone(), own: mark });
            }
            Some(hosts) => {
                let rows = Vec::from_iter(hosts.iter().map(|host| self.rows.add_host(host)));
                self.put_all(column, &rows, &state.into());
                if let Some(error) = &step.error {
                    self.put(column, None, error);
                }
            }
            None => {
                self.columns[column].fallback = Some(state);
                self.put(column, None, &mark);
            }
        }
    }

    /// Returns `true` if the action has failed.
    pub(super) fn place_action(&mut self, column: ColumnId, attempts: &[&'a Work], is_allowed: bool) -> bool {
        self.columns[column].has_own_work = true;
        let Some(latest) = current(attempts).into_iter().min_by_key(|work| work.outcome.state) else { return false };
        let mut once = self.mark(latest, &latest.outcome, retries(attempts, latest));
        once.cell.is_allowed = is_allowed && once.is_failure();
        match &self.by_host(attempts)[..] {
            [] => self.put(column, None, &once),
            [(host, own)] => {
                let mut own = own.clone();
                own.cell.is_allowed = is_allowed && own.is_failure();
                self.single_hosts.push(SingleHost { column, host: Host::clone(host), once, own });
            }
            hosts => {
                for (host, mark) in hosts {
                    let row = self.rows.add_host(host);
                    self.put(column, Some(row), mark);
                }
            }
        }
        latest.outcome.is_failure()
    }

    /// A step on one host belongs to that host if the run is about it. Otherwise, as for a load balancer, it runs once.
    pub(super) fn place_single_hosts(&mut self) {
        let has_rows = !self.rows.all.is_empty();
        let given = self.facts.runs.iter().flat_map(|run| &run.hosts).map(|(host, _)| host.name.as_str());
        let given = HashSet::<&str>::from_iter(given);
        for SingleHost { column, host, once, own } in std::mem::take(&mut self.single_hosts) {
            let is_wanted = self.columns[column].cleanup.is_none() && (!has_rows || given.contains(host.name.as_str()));
            match self.rows.find_host(&host).or_else(|| is_wanted.then(|| self.rows.add_host(&host))) {
                Some(row) => self.put(column, Some(row), &own),
                None => self.put_once(column, &once),
            }
        }
    }

    /// Marks a step that runs once, and the steps of its nested list.
    fn put_once(&mut self, column: ColumnId, mark: &Mark) {
        self.put(column, None, mark);
        for child in self.columns[column].children.clone() {
            self.put_once(child, mark);
        }
    }

    /// Gives its error to the cells of a step whose executions have succeeded, as when its polling has run out of attempts.
    pub(super) fn overrule(&mut self, column: ColumnId, error: &Mark) {
        let singles = self.single_hosts.iter_mut().filter(|single| single.column == column);
        let placed = self.marks.iter_mut().filter(|((own, _), _)| *own == column).map(|(_, mark)| mark);
        for mark in placed.chain(singles.flat_map(|single| [&mut single.once, &mut single.own])) {
            mark.cell.state = error.cell.state;
            mark.cell.cause.clone_from(&error.cell.cause);
        }
    }
}
