//! Re-runs of completed workflows from some of their tasks.

mod steps;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

pub use self::steps::ReachedStep;
use super::base::{ConductError, Conductor, Result};
use super::index::TaskRoute;
use crate::orquesta::{ErrorEntry, Items, RetryState, StagedTask, Status, TaskState};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct TaskRerun {
    pub task: String,
    pub route: u32,
    /// Runs all items again, not only the failed ones.
    pub reset_items: bool,
    /// If there are any, only these items run again, and the others keep their outcomes.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub items: BTreeSet<u32>,
}

impl Conductor {
    /// Re-runs the given tasks, or by default all failed tasks that ended the workflow. Canceled tasks run again too.
    /// If one of these tasks follows another, it runs only if the earlier one leads to it again. The workflow's status
    /// becomes `resuming`. Fails if the workflow hasn't completed, or if it hasn't reached a task.
    ///
    /// If the tasks are in several sections, only those in the first section count. Later sections of the cleanup run
    /// anew.
    pub fn rerun(&mut self, requests: Option<&[TaskRerun]>) -> Result<()> {
        if !self.state.status.is_completed() {
            return Err(ConductError::NotRerunnable);
        }
        let requests = requests.filter(|requests| !requests.is_empty());
        let requested = requests.map(|requests| self.requested(requests)).transpose()?;
        let section = requests.into_iter().flatten().map(|request| self.section_of(&request.task)).min().flatten();
        self.reopen(section);
        self.reset_deadlines();
        self.reopen_unstarted_steps(requests.unwrap_or_default());
        let mut chosen = requested.unwrap_or_else(|| self.abended());
        chosen.retain(|seq, _| self.section_of(&self.state.tasks[*seq as usize].id) == section);
        for seq in self.index.instances() {
            let task = &self.state.tasks[seq as usize];
            let has_timed_out = task.has_timed_out && task.status.is_abended() && task.next.is_empty();
            if (task.status == Status::Canceled || has_timed_out) && !task.is_superseded {
                chosen.entry(seq).or_insert(false);
            }
        }
        let followers = self.followers(&chosen);
        for seq in chosen.keys() {
            let task = &self.state.tasks[*seq as usize];
            let mut named =
                requests.into_iter().flatten().filter(|request| *request.task == *task.id && !request.items.is_empty());
            let still_fails = named.any(|request| {
                (0..)
                    .zip(task.items.iter().flatten())
                    .any(|(item, status)| status.is_abended() && !request.items.contains(&item))
            });
            let id = task.id.clone();
            self.forget_errors(&id);
            if still_fails {
                self.log(
                    ErrorEntry::new(format!("Task {id} has other failed items, which weren't re-run."))
                        .of_task(&id, None),
                );
            }
        }
        chosen.retain(|seq, _| !followers.contains(seq));
        self.discard_steps(requests.unwrap_or_default(), &followers);
        self.supersede(&followers.iter().chain(chosen.keys()).copied().collect());
        let mut by_name: Vec<u32> = chosen.keys().copied().collect();
        by_name.sort_by_key(|seq| {
            let task = &self.state.tasks[*seq as usize];
            (task.id.clone(), task.route)
        });
        for seq in by_name {
            let task = &self.state.tasks[seq as usize];
            let request =
                requests.into_iter().flatten().find(|request| *request.task == *task.id && request.route == task.route);
            self.again(seq, chosen[&seq], request.map(|request| request.items.clone()).unwrap_or_default());
        }
        // Engine commands such as `fail` log their errors again if they run again.
        for command in self.commands() {
            self.forget_errors(&command);
        }
        // Tasks can run after instances that directly follow the chosen ones, or have a transition that has fired. Like
        // in the reference engine, others stay terminal.
        for seq in (0..).take(self.state.tasks.len()) {
            let task = &self.state.tasks[seq as usize];
            let follows = task.prev.values().any(|before| chosen.contains_key(before));
            if follows || task.next.values().any(|fired| *fired) {
                self.set_term(seq, false);
            }
        }
        self.state.reruns.push(chosen.keys().copied().collect());
        self.state.output = None;
        self.state.status = Status::Resuming;
        Ok(())
    }

    /// Returns the terminal task instances that failed, timed out or were abandoned.
    fn abended(&self) -> BTreeMap<u32, bool> {
        let seqs = self.index.instances();
        seqs.filter(|seq| {
            let task = &self.state.tasks[*seq as usize];
            task.term && !task.is_superseded && task.status.is_abended() && self.command_of(*seq).is_none()
        })
        .map(|seq| (seq, false))
        .collect()
    }

    fn command_of(&self, seq: u32) -> Option<super::super::machines::task::Command> {
        let node = self.program.graph.node_of(&self.state.tasks[seq as usize].id)?;
        self.program.graph.get(node).command
    }

    /// Returns the requested instances.
    fn requested(&self, requests: &[TaskRerun]) -> Result<BTreeMap<u32, bool>> {
        let mut chosen = BTreeMap::new();
        let mut unknown = Vec::new();
        for request in requests {
            let has_begun = |section| self.state.cleanup.sections.iter().any(|run| run.section == section);
            let is_reopenable = self.section_of(&request.task).is_none_or(has_begun);
            let node = self.program.graph.node_of(&request.task).filter(|_| is_reopenable);
            match node.and_then(|node| self.index.latest((node, request.route))) {
                Some(seq) => {
                    let count = self.state.tasks[seq as usize].items.as_ref().map_or(0, Vec::len);
                    let absent = request.items.iter().filter(|item| **item as usize >= count);
                    unknown.extend(absent.map(|item| format!("{}[{item}]", request.task)));
                    chosen.insert(seq, request.reset_items && request.items.is_empty());
                }
                None if request.items.is_empty() && self.unstarted_steps().any(|step| *step.id == *request.task) => {}
                None => unknown.push(format!("{}|{}", request.task, request.route)),
            }
        }
        if !unknown.is_empty() {
            return Err(ConductError::RerunRequest(unknown.join(", ")));
        }
        // After an earlier re-run, a task may be staged again already, or have run again in another route.
        let task = |seq: &u32| &self.state.tasks[*seq as usize];
        let mut current: BTreeSet<&str> =
            chosen.keys().map(task).filter(|task| !task.is_superseded).map(|task| &*task.id).collect();
        current.extend(self.staged_names());
        chosen.retain(|seq, _| !task(seq).is_superseded || !current.contains(&*task(seq).id));
        Ok(chosen)
    }

    /// Returns the tasks that continue with any re-run.
    fn staged_names(&self) -> impl Iterator<Item = &str> {
        self.state.staged.values().filter(|staged| !staged.completed).map(|staged| &*staged.id)
    }

    /// Returns the instances that follow the chosen ones, directly or not.
    fn followers(&self, chosen: &BTreeMap<u32, bool>) -> BTreeSet<u32> {
        let tasks = &self.state.tasks;
        let mut followers = BTreeSet::new();
        let mut sources: BTreeSet<u32> = chosen.keys().copied().collect();
        let mut names: BTreeSet<&str> = chosen.keys().map(|seq| &*tasks[*seq as usize].id).collect();
        names.extend(self.staged_names());
        for (seq, task) in (0..).zip(tasks) {
            // What an earlier re-run has superseded follows former instances of the tasks that are to run.
            let is_former =
                |before: &TaskState| task.is_superseded && before.is_superseded && names.contains(&*before.id);
            let leads_here = |before: &u32| {
                let source = &tasks[*before as usize];
                (sources.contains(before) && (task.is_superseded || !source.is_superseded)) || is_former(source)
            };
            if task.prev.values().any(leads_here) {
                followers.insert(seq);
                sources.insert(seq);
            }
        }
        followers
    }

    /// Withdraws what instances have led to: tasks that are staged, and their share in joins.
    pub(super) fn supersede(&mut self, seqs: &BTreeSet<u32>) {
        let program = self.program.clone();
        for &seq in seqs {
            let task = &mut self.state.tasks[seq as usize];
            let Some(node) = program.graph.node_of(&task.id) else { continue };
            if self.index.latest((node, task.route)) == Some(seq) {
                self.index.discount(&program.graph, (node, task.route), seq, task);
            }
            task.is_superseded = true;
            if !task.status.is_completed() {
                task.status = Status::Canceled;
            }
            self.index.unstored.tasks.insert(seq);
        }
        let affected = self.state.staged.values().filter(|staged| staged.prev.values().any(|seq| seqs.contains(seq)));
        let affected: Vec<_> =
            affected.map(|staged| (staged.id.clone(), staged.route, staged.ctx_in, staged.prev.clone())).collect();
        for (id, route, ctx_in, mut prev) in affected {
            let Some(node) = program.graph.node_of(&id) else { continue };
            self.unstage((node, route));
            prev.retain(|_, seq| !seqs.contains(seq));
            if !prev.is_empty() {
                let is_ready = program.graph.get(node).barrier.is_none()
                    || self.index.fired((node, route)) >= program.graph.requirement(node);
                self.stage((node, route), ctx_in, prev, is_ready);
            }
        }
    }

    /// Returns the sources of a superseded join that the re-run doesn't repeat. They still count for its next run.
    pub(super) fn remaining_sources(&self, place: TaskRoute) -> BTreeMap<Arc<str>, u32> {
        let task = |seq: u32| &self.state.tasks[seq as usize];
        let is_join = self.program.graph.get(place.0).barrier.is_some();
        let former = self.index.latest(place).map(task).filter(|former| is_join && former.is_superseded);
        let mut sources = former.map(|former| former.prev.clone()).unwrap_or_default();
        sources.retain(|_, seq| !task(*seq).is_superseded);
        sources
    }

    /// Stages a with-items task with these statuses. Items that are unset will run, and the others keep their results.
    pub(super) fn restore_items(&mut self, place: TaskRoute, task: &TaskState, statuses: &[Status]) {
        let number = self.stage(place, task.ctx_in, task.prev.clone(), true);
        let mut items = Items::new(statuses.len());
        for (item, status) in (0..).zip(statuses) {
            items.set(item as usize, *status);
            if *status != Status::Unset
                && let Some(result) = task.result.as_ref().and_then(|results| results.item(item as usize))
            {
                items.set_result(item as usize, result);
            }
            self.index.unstored.items.insert((number, item));
        }
        if let Some(staged) = self.state.staged.get_mut(&number) {
            staged.items = Some(items);
            staged.item_values.clone_from(&task.item_values);
        }
    }

    /// Stages an instance again. A with-items task that is still staged keeps its instance and items; other tasks get a
    /// new instance.
    fn again(&mut self, seq: u32, reset_items: bool, named: BTreeSet<u32>) {
        self.set_term(seq, false);
        let task = self.state.tasks[seq as usize].clone();
        let Some(node) = self.program.graph.node_of(&task.id) else { return };
        let place = (node, task.route);
        let has_failed_items = task.items.iter().flatten().any(|status| status.is_abended());
        if (!named.is_empty()
            || task.status == Status::Canceled
            || (task.status == Status::Succeeded && has_failed_items))
            && !reset_items
            && self.index.staged(place).is_none()
            && let Some(statuses) = &task.items
        {
            self.restore_items(place, &task, statuses);
        }
        let number = self.index.staged(place);
        if let Some(number) = number
            && let Some(staged) = self.state.staged.get_mut(&number)
            && let Some(items) = &mut staged.items
            && (!named.is_empty() || items.tally().any(|status| status != Status::Succeeded))
        {
            staged.completed = false;
            for item in 0..items.len() {
                let status = items.statuses()[item];
                // A canceled item would cancel the task again.
                let is_named =
                    status == Status::Canceled || u32::try_from(item).is_ok_and(|item| named.contains(&item));
                if is_named || (named.is_empty() && (reset_items || status != Status::Succeeded)) {
                    items.set(item, Status::Unset);
                    self.index.unstored.items.insert((number, u32::try_from(item).unwrap_or(u32::MAX)));
                }
            }
            staged.named_items = named;
            self.index.stage(place, number);
            return;
        }
        self.unstage(place);
        self.stage(place, task.ctx_in, task.prev.clone(), true);
        let fresh = u32::try_from(self.state.tasks.len()).unwrap_or(u32::MAX);
        let retry = task.retry.map(|retry| RetryState { tally: 0, ..retry });
        let TaskState { id, route, ctx_in, prev, .. } = task;
        self.state.tasks.push(TaskState { id, route, ctx_in, prev, retry, ..TaskState::default() });
        self.index.begin(&self.program.graph, place, fresh, &self.state.tasks);
    }

    /// Returns the names of engine commands that have run.
    fn commands(&self) -> BTreeSet<Arc<str>> {
        let seqs = self.index.instances().filter(|seq| self.command_of(*seq).is_some());
        seqs.map(|seq| self.state.tasks[seq as usize].id.clone()).collect()
    }

    fn forget_errors(&mut self, task: &Arc<str>) {
        let section = self.section();
        self.retain_errors(|error| error.task_id.as_ref() != Some(task) || error.cleanup != section);
    }

    pub(super) fn retain_errors(&mut self, keep: impl FnMut(&ErrorEntry) -> bool) {
        let before = self.state.errors.len();
        self.state.errors.retain(keep);
        if self.state.errors.len() != before {
            self.index.unstored.errors = 0;
            self.index.logged = self.state.errors.iter().map(ErrorEntry::fingerprint).collect();
        }
    }

    /// Returns the tasks that are ready to run, with their routes. A task whose list is known has the items that will run.
    pub fn upcoming(&self) -> Vec<(Arc<str>, u32, Option<Vec<u32>>)> {
        let pending = |staged: &StagedTask| {
            let items = staged.items.as_ref()?;
            let is_stopped = super::batches::has_too_many_failures(staged);
            let unset =
                (0..).zip(items.statuses()).filter(|(_, status)| **status == Status::Unset).map(|(item, _)| item);
            Some(unset.filter(|item| !is_stopped || staged.named_items.contains(item)).collect())
        };
        let ready = self.state.current_staged().map(|(_, staged)| staged).filter(|staged| staged.is_schedulable());
        ready.map(|staged| (staged.id.clone(), staged.route, pending(staged))).collect()
    }

    /// Returns `true` if a re-run has nothing to do.
    pub fn is_idle(&self) -> bool {
        self.state.status == Status::Resuming && self.is_finished()
    }
}
