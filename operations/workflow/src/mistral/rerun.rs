//! Re-runs of failed workflows from their failed tasks.

use std::collections::BTreeSet;

use model::Id;
use serde_json::json;

use super::instance::number;
use super::{Caller, Control, Instance, Result, Stage, failure_result};
use crate::engine::WorkflowInstance as _;
use crate::engine::message::{Rerun, TaskRerun};
use crate::orquesta::{Env, Status};

impl Instance {
    /// Continues the workflow for a new execution. If that isn't possible, the new execution fails.
    pub(super) fn take_rerun(&mut self, execution: Id, rerun: Rerun, env: Env<'_>) {
        self.effects.note("rerun", json!({ "execution": execution }));
        match self.find_tasks(rerun.tasks.as_deref()) {
            Err(info) => {
                self.effects.reject_rerun(execution, failure_result(&info), env.now);
            }
            Ok(tasks) => {
                let followers = self.followers(&tasks.iter().map(|(seq, _)| *seq).collect());
                for (seq, reset_items) in tasks {
                    self.run_again(seq, reset_items, followers.contains(&seq));
                }
                self.reopen_canceled();
                self.repeat_canceled(&followers);
                self.effects.continue_for(execution);
                self.control = Control::Run;
                self.begin.context = rerun.context;
                self.unstored.begin = true;
                self.restore();
            }
        }
    }

    /// Returns the reason why the workflow can't continue from these tasks; `None` if it can.
    pub(crate) fn rerun_refusal(&self, tasks: &[String]) -> Option<String> {
        let again =
            |task: &String| TaskRerun { task: task.clone(), route: 0, reset_items: false, ..Default::default() };
        self.find_tasks(Some(&Vec::from_iter(tasks.iter().map(again)))).err()
    }

    /// Returns the failed tasks of a request, by default all of the main workflow, and whether all their items run
    /// again.
    fn find_tasks(&self, requests: Option<&[TaskRerun]>) -> Result<Vec<(u32, bool)>> {
        if self.status() != Status::Failed {
            return Err("Workflow execution is not in a rerunable state.".to_owned());
        }
        let has_failed = |seq: &u32| self.tasks[*seq as usize].status == Status::Failed;
        let Some(requests) = requests.filter(|requests| !requests.is_empty()) else {
            let failed = self.index.members(0).iter().copied().filter(has_failed);
            return Ok(failed.filter(|seq| !self.tasks[*seq as usize].is_handled).map(|seq| (seq, false)).collect());
        };
        let mut found = Vec::new();
        let mut unknown = Vec::new();
        for request in requests {
            let failed: Vec<u32> = self.instances(&request.task).into_iter().filter(has_failed).collect();
            if failed.is_empty() {
                unknown.push(request.task.as_str());
            }
            found.extend(failed.into_iter().map(|seq| (seq, request.reset_items)));
        }
        if unknown.is_empty() {
            return Ok(found);
        }
        let tasks = unknown.join(", ");
        Err(format!("Only tasks in error state can be rerun. Unable to identify rerunable tasks: {tasks}"))
    }

    /// Returns the latest instances with a name such as `task`, or `task.subtask` for the task of a workflow that
    /// `task` runs.
    fn instances(&self, name: &str) -> Vec<u32> {
        let mut invocations = vec![0];
        let mut instances = Vec::new();
        for name in name.split('.') {
            instances = invocations.iter().filter_map(|invocation| self.index.latest(*invocation, name)).collect();
            invocations = (0..)
                .zip(&self.invocations)
                .filter(|(_, invocation)| {
                    invocation.caller.is_some_and(|caller| {
                        instances.contains(&caller.task) && self.tasks[caller.task as usize].runs == caller.run
                    })
                })
                .map(|(number, _)| number)
                .collect();
        }
        instances
    }

    /// Returns the instances that follow any of the given ones, directly or not.
    fn followers(&self, chosen: &BTreeSet<u32>) -> BTreeSet<u32> {
        let mut followers = BTreeSet::new();
        // A join may be older than the tasks that have led to it, so one pass isn't enough.
        loop {
            let known = followers.len();
            for (seq, task) in (0..).zip(&self.tasks) {
                if task.prev.values().any(|before| chosen.contains(before) || followers.contains(before)) {
                    followers.insert(seq);
                }
            }
            if followers.len() == known {
                return followers;
            }
        }
    }

    /// Prepares the tasks and items that were canceled to run again, such as the inquiries of a workflow that failed.
    fn repeat_canceled(&mut self, followers: &BTreeSet<u32>) {
        for seq in 0..number(self.tasks.len()) {
            let task = &self.tasks[seq as usize];
            if self.is_over(task.route) {
                continue;
            }
            if task.status == Status::Canceled {
                self.run_again(seq, false, followers.contains(&seq));
            } else if task.stage == Stage::Running {
                self.reset_items(seq, |status| status == Status::Canceled);
            }
        }
    }

    /// Prepares a task to run again, and reopens the workflows above it. One that follows another such task runs only
    /// if that leads to it again.
    fn run_again(&mut self, seq: u32, reset_items: bool, is_follower: bool) {
        let is_join = self.definition_of(seq).join.is_some();
        let task = &mut self.tasks[seq as usize];
        let invocation = task.route;
        let keeps_items = !reset_items && self.items.contains_key(&seq);
        if is_join && (is_follower || task.runs == 0) {
            task.reset(Stage::Waiting);
        } else if is_follower {
            (task.status, task.is_handled) = (Status::Failed, true);
        } else if keeps_items {
            // Items that aren't reset keep their results.
            task.reset(Stage::Running);
            task.runs += 1;
            self.reset_items(seq, |status| status != Status::Succeeded);
        } else {
            task.reset(Stage::Ready);
        }
        self.unstored.tasks.insert(seq);
        self.reopen(invocation);
    }

    fn reset_items(&mut self, seq: u32, which: impl Fn(Status) -> bool) {
        let Some(items) = self.items.get(&seq) else { return };
        let chosen = (0..).zip(items.statuses()).filter(|(_, status)| which(**status));
        for item in chosen.map(|(item, _)| item).collect::<Vec<u32>>() {
            self.set_item(seq, item, Status::Unset);
        }
    }

    fn reopen(&mut self, mut invocation: u32) {
        loop {
            if !self.is_over(invocation) {
                return;
            }
            let caller = self.reset_invocation(invocation);
            // Joins that could not be reached may be reached now.
            let definitions = &self.plans[invocation as usize].workflow.tasks;
            for seq in self.index.members(invocation) {
                let task = &mut self.tasks[*seq as usize];
                let is_join = definitions.get(&*task.id).is_some_and(|definition| definition.join.is_some());
                if is_join && task.stage == Stage::Done && task.status == Status::Failed && task.runs == 0 {
                    task.reset(Stage::Waiting);
                    self.unstored.tasks.insert(*seq);
                }
            }
            let Some(caller) = caller else { return };
            self.reset_caller(caller);
            invocation = self.tasks[caller.task as usize].route;
        }
    }

    /// Reopens the workflows that were canceled only because the one above them failed.
    fn reopen_canceled(&mut self) {
        // A workflow has a higher number than the one that runs it.
        for invocation in 0..number(self.invocations.len()) {
            let canceled = &self.invocations[invocation as usize];
            let Some(caller) = canceled.caller.filter(|_| canceled.status == Status::Canceled) else { continue };
            let task = &self.tasks[caller.task as usize];
            let has_waited = task.stage == Stage::Running || task.status == Status::Canceled;
            if has_waited && task.runs == caller.run && !self.is_over(task.route) {
                self.reset_invocation(invocation);
                self.reset_caller(caller);
            }
        }
    }

    /// Lets an invocation go on. Returns the run of a task that waits for it.
    fn reset_invocation(&mut self, invocation: u32) -> Option<Caller> {
        self.unstored.invocations.insert(invocation);
        let reopened = &mut self.invocations[invocation as usize];
        reopened.status = Status::Running;
        reopened.info = None;
        reopened.output.clear();
        reopened.caller
    }

    /// Lets a task wait again for the workflow that it runs.
    fn reset_caller(&mut self, caller: Caller) {
        let task = &mut self.tasks[caller.task as usize];
        if task.stage == Stage::Done {
            task.reset(Stage::Running);
            self.unstored.tasks.insert(caller.task);
        }
        if let Some(item) = caller.item {
            self.set_item(caller.task, item, Status::Running);
        }
    }
}
