//! Joins the outline of a workflow with its executions.

use std::collections::{BTreeMap, HashMap, HashSet};

use api::executions::CellState;
use model::Status;
use model::execution::failure::is_loss_of_history;
use model::execution::outline::{CleanupKind, InstanceOutline, Outline, StepBody, StepOutline};
use model::runner::Capabilities;

use super::super::columns::ColumnId;
use super::super::items::Item;
use super::super::work::{Work, can_change};
use super::{Grid, Mark, Scope};

/// One step of one workflow.
pub(super) struct Step<'a> {
    pub column: ColumnId,
    pub outline: Option<&'a StepOutline>,
    /// The latest execution of its workflow.
    pub workflow: Option<&'a Work>,
    /// Its executions, oldest first.
    pub attempts: Vec<&'a Work>,
    /// Number of its executions that no longer count.
    pub discarded: u32,
    /// Its failure that no execution shows.
    pub error: Option<Mark>,
    /// The mark of a row for which it has no execution. A cleanup that isn't due has none.
    pub absence: Option<Mark>,
    /// Set if the workflow has got past it.
    pub is_passed: bool,
}

impl<'a> Step<'a> {
    const fn new(column: ColumnId, outline: Option<&'a StepOutline>, workflow: Option<&'a Work>) -> Self {
        Self {
            column,
            outline,
            workflow,
            attempts: Vec::new(),
            discarded: 0,
            error: None,
            absence: None,
            is_passed: false,
        }
    }

    pub fn allows_failure(&self) -> bool {
        self.outline.is_some_and(|step| step.allows_failure)
    }

    pub fn is_loop(&self) -> bool {
        self.outline.is_some_and(|step| step.is_loop) || self.attempts.iter().any(|work| work.item_index().is_some())
    }

    pub fn nested(&self) -> Option<&'a Outline> {
        if let StepBody::Nested(nested) = &self.outline?.body { Some(nested) } else { None }
    }

    fn has_failed(&self) -> bool {
        let latest = BTreeMap::from_iter(self.attempts.iter().map(|work| (work.item_index(), work)));
        latest.values().any(|work| work.outcome.is_failure())
    }

    const fn is_reached(&self) -> bool {
        !self.attempts.is_empty() || self.error.is_some()
    }
}

impl<'a> Grid<'a> {
    /// Returns the steps of the outline, and then those that only executions show.
    pub(super) fn steps(
        &mut self,
        runs: &[&'a Work],
        outline: Option<&'a Outline>,
        scope: Scope<'_, 'a>,
    ) -> Vec<Step<'a>> {
        let workflow = runs.last().copied();
        let mut steps = Vec::new();
        let mut by_name = HashMap::new();
        for step in outline.into_iter().flat_map(|outline| &outline.steps) {
            if let Some(column) = self.add_column(scope.group, step) {
                by_name.insert(step.name.as_str(), steps.len());
                steps.push(Step::new(column, Some(step), workflow));
            }
        }
        for task in Vec::from_iter(runs.iter().flat_map(|run| self.tasks(run))) {
            let Some(place) = &task.task else { continue };
            let at = *by_name.entry(&place.name).or_insert_with(|| {
                let column = self.columns.add(scope.group, &place.name, place.cleanup);
                self.columns[column].can_change |= task.can_change;
                steps.push(Step::new(column, None, workflow));
                steps.len() - 1
            });
            *self.columns[steps[at].column].only_reads.get_or_insert(true) &= task.only_reads;
            steps[at].attempts.push(task);
        }
        for task in scope.discarded.iter().flat_map(|run| self.tasks(run)).filter(|task| task.started.is_some()) {
            if let Some(at) = task.task.as_ref().and_then(|place| by_name.get(place.name.as_str())) {
                steps[*at].discarded += u32::from(task.item_index().is_none());
            }
        }
        if let Some(run) = workflow {
            for (name, cause) in &run.step_errors {
                let Some(at) = by_name.get(name.as_str()) else { continue };
                let state = if is_loss_of_history(cause) { CellState::Unknown } else { CellState::Failed };
                let mut error = Mark { at: run.ended, ..Mark::with_cause(state, cause) };
                error.cell.execution = Some(run.id);
                steps[*at].error.get_or_insert(error);
            }
        }
        for step in &steps {
            self.explain_timeouts(step);
        }
        explain_absences(&mut steps, outline.is_some_and(|outline| outline.is_sequence), runs);
        steps
    }

    /// Adds the column of a step, and those of its nested list. A task without an action gets none.
    fn add_column(&mut self, group: Option<ColumnId>, step: &StepOutline) -> Option<ColumnId> {
        if step.body == StepBody::Nothing {
            self.columns.add_passage(group, &step.name, &step.next);
            return None;
        }
        let known = self.columns.len();
        let column = self.columns.add(group, &step.name, step.cleanup);
        self.columns[column].can_change |= match &step.body {
            StepBody::Action(action) => can_change(Capabilities::of_action(action, "").effect),
            _ => true,
        };
        if column >= known {
            self.columns[column].next.clone_from(&step.next);
            if let StepBody::Nested(nested) = &step.body {
                for inner in &nested.steps {
                    self.add_column(Some(column), inner);
                }
            }
        }
        Some(column)
    }

    /// Returns the instances of a step that had begun by the end of the run.
    pub(super) fn instances(&self, step: &Step<'a>) -> Vec<&'a InstanceOutline> {
        let end = self.facts.runs.last().and_then(|run| run.ended).filter(|_| !self.is_current(step));
        let all = step.outline.into_iter().flat_map(|step| &step.instances);
        all.filter(|instance| end.is_none_or(|end| instance.started <= end)).collect()
    }

    /// Returns `true` unless a re-run has continued the step's workflow, and so changed its outline.
    pub(super) fn is_current(&self, step: &Step<'a>) -> bool {
        let outline = |run: &Work| self.facts.outlines.get(&run.id).map(|masked| &masked.outline);
        step.workflow.is_some_and(|run| outline(run).is_some_and(|outline| outline.execution == Some(run.id)))
    }

    /// Returns the items that a step will have, unless some of their groups are unknown.
    pub(super) fn forecast(&self, step: &Step<'a>) -> Option<Vec<Item>> {
        let outline = step.outline?;
        let mask = &self.facts.outlines.get(&step.workflow?.id)?.mask;
        let items =
            Vec::from_iter(outline.forecast.as_ref()?.iter().map(|item| mask.item(item, outline.has_constant_items)));
        let is_known = |item: &Item| item.hosts.as_ref().is_none_or(|list| self.rows.knows_groups_in(list));
        items.iter().all(is_known).then_some(items)
    }
}

/// Decides for each step whether a missing execution means that it was skipped, or that it hasn't started.
fn explain_absences(steps: &mut [Step<'_>], is_sequence: bool, runs: &[&Work]) {
    // A graph can succeed by a failure branch, without the tasks that the failure has prevented.
    let has_succeeded = runs.last().is_some_and(|run| run.status == Status::Succeeded)
        && (is_sequence || !steps.iter().any(Step::has_failed));
    let has_all_runs = runs.first().is_none_or(|first| first.continues.is_none());
    let mut last_reached = BTreeMap::new();
    let mut reached = HashSet::new();
    for (at, step) in steps.iter().enumerate().filter(|(_, step)| step.is_reached()) {
        last_reached.extend(step.outline.map(|outline| (outline.cleanup, at)));
        reached.extend(step.outline.map(|outline| &outline.name));
    }
    for (at, step) in steps.iter_mut().enumerate() {
        let Some(outline) = step.outline else {
            step.is_passed = has_succeeded;
            continue;
        };
        let last = last_reached.get(&outline.cleanup).filter(|_| is_sequence);
        step.is_passed = (has_succeeded && outline.cleanup != Some(CleanupKind::OnFailure))
            || last.is_some_and(|last| *last > at)
            || (step.is_reached() && outline.next.iter().any(|next| reached.contains(next)));
        step.absence = match outline.cleanup {
            _ if step.is_passed && outline.can_be_skipped && has_all_runs => Some(CellState::Skipped.into()),
            _ if step.is_passed => Some(Mark::deleted()),
            None => Some(CellState::NotStarted.into()),
            Some(_) => last.map(|_| CellState::NotStarted.into()),
        };
    }
}
