//! The facts and decisions of a re-run that only [lists of steps](crate::steps) have.

use std::collections::BTreeSet;
use std::sync::Arc;

use expr::workflow::each_text;
use model::Id;

use super::TaskRerun;
use crate::orquesta::{CleanupSection, Conductor, StagedTask, Status};

/// A step that has an instance which wasn't skipped.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReachedStep {
    pub name: String,
    /// Ref of its action, or the text that stands for a script or a nested list.
    pub action: String,
    pub has_items: bool,
    /// Set if it has succeeded, or one of its items has.
    pub has_success: bool,
    /// The steps whose `succeeded` its `for_each` reads.
    pub loops_over: BTreeSet<String>,
}

impl Conductor {
    /// Returns the names of the steps in a list, in order; none for other workflows. `None` selects the main list.
    pub fn step_names(&self, section: Option<CleanupSection>) -> Vec<&str> {
        let graph = &self.program.graph;
        let first = section.map_or_else(|| graph.starts(), |section| graph.cleanup_starts(section)).first();
        let first = first.filter(|_| self.is_steps()).map(|id| graph.get(*id));
        let nodes = std::iter::successors(first, |node| node.edges.first().map(|edge| graph.get(edge.target)));
        nodes.map(|node| &*node.name).collect()
    }

    /// Returns the steps of a list that have run, in order. For a cleanup, only its latest run counts.
    pub fn reached_steps(&self, section: Option<CleanupSection>) -> Vec<ReachedStep> {
        let begun = self.state.cleanup.sections.iter().find(|run| Some(run.section) == section);
        if section.is_some() && begun.is_none() {
            return Vec::new();
        }
        let instances = self.state.tasks.get(begun.map_or(0, |run| run.first_task as usize)..).unwrap_or_default();
        let reached = |name: &str| {
            let task = self.program.definition.tasks.get(name)?;
            let own = Vec::from_iter(instances.iter().filter(|run| *run.id == *name && !run.is_skipped));
            let latest = own.last()?;
            let mut loops_over = BTreeSet::new();
            if let Some(list) = &task.step.as_ref()?.for_each {
                each_text(list, &mut |text| {
                    let paths = expr::member_paths(text, "steps").unwrap_or_default();
                    let successes = paths.into_iter().filter(|path| path.get(1).is_some_and(|key| key == "succeeded"));
                    loops_over.extend(successes.filter_map(|path| path.into_iter().next()));
                });
            }
            Some(ReachedStep {
                name: name.to_owned(),
                action: task.action.clone().unwrap_or_default(),
                has_items: task.with.is_some(),
                has_success: latest.items.iter().flatten().chain([&latest.status]).any(|end| *end == Status::Succeeded),
                loops_over,
            })
        };
        self.step_names(section).into_iter().filter_map(reached).collect()
    }

    /// Returns the steps whose turn had come, but that didn't start, for example because their hosts couldn't be selected.
    pub fn unstarted_steps(&self) -> impl Iterator<Item = &StagedTask> {
        self.state.staged.values().filter(|staged| {
            self.is_steps()
                && staged.is_schedulable()
                && self.find_task(&staged.id, staged.route).is_none_or(|(_, instance)| instance.is_superseded)
        })
    }

    /// Returns the ids of the [discarded](crate::orquesta::TaskState::is_discarded) instances.
    pub fn discarded_instances(&self) -> BTreeSet<Id> {
        let discarded = (0..).zip(&self.state.tasks).filter(|(_, instance)| instance.is_discarded);
        discarded.map(|(seq, _)| self.identity().task_execution(seq)).collect()
    }

    /// Prepares the unstarted steps that a re-run names. They are still staged, so they run without being chosen.
    pub(super) fn reopen_unstarted_steps(&mut self, requests: &[TaskRerun]) {
        for request in requests {
            let Some(step) = self.unstarted_steps().find(|step| *step.id == *request.task) else { continue };
            let name = step.id.clone();
            let number = self.program.graph.node_of(&name).and_then(|node| self.index.staged((node, step.route)));
            self.forget_errors(&name);
            if let Some(number) = number.filter(|_| request.reset_items)
                && let Some(items) = self.state.staged.get_mut(&number).and_then(|staged| staged.items.as_mut())
            {
                for item in (0_u32..).take(items.len()) {
                    items.set(item as usize, Status::Unset);
                    self.index.unstored.items.insert((number, item));
                }
            }
        }
    }

    /// Discards all instances of the steps that a re-run starts anew. Otherwise, an item that this re-run doesn't reach
    /// could later continue in the middle of its former run.
    pub(super) fn discard_steps(&mut self, requests: &[TaskRerun], followers: &BTreeSet<u32>) {
        if !self.is_steps() {
            return;
        }
        let reset = requests.iter().filter(|request| request.reset_items && request.items.is_empty());
        let mut names = BTreeSet::from_iter(reset.map(|request| Arc::<str>::from(request.task.as_str())));
        names.extend(followers.iter().map(|seq| self.state.tasks[*seq as usize].id.clone()));
        for (seq, instance) in (0..).zip(&mut self.state.tasks) {
            if names.contains(&instance.id) && !std::mem::replace(&mut instance.is_discarded, true) {
                self.index.unstored.tasks.insert(seq);
            }
        }
    }
}
