//! Timeouts of tasks, of the workflow and of its cleanup. The caller sets a timer for each new deadline, and cancels the
//! executions whose time is up. A task fails only when these have ended, so nothing that follows runs beside them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use expr::workflow::{CurrentTask, EvalError};
use model::Timestamp;

use super::base::{Conductor, Env};
use super::data::quantity;
use super::index::TaskRoute;
use super::{TaskEvent, TaskRequest};
use crate::orquesta::spec::quantities;
use crate::orquesta::{ErrorEntry, Status, TaskState};

const DEFAULT_CLEANUP_TIMEOUT: Duration = Duration::from_secs(3_600);
/// Number of checkpoints within a cleanup's timeout. An outage uses up only the time until the next one.
const CHECKPOINTS: u32 = 10;
/// A checkpoint that is reached within this time shows no outage.
const CHECKPOINT_GRACE_PERIOD: Duration = Duration::from_secs(1);

const WORKFLOW_TIMED_OUT: &str = "The workflow didn't complete within its timeout.";
const CLEANUP_TIMED_OUT: &str = "The cleanup didn't complete within cleanup_timeout.";
const TASK_TIMED_OUT: &str = "The task didn't complete within its timeout.";

/// The work whose executions have to be canceled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Expired {
    Workflow,
    /// Names and routes.
    Tasks(Vec<(Arc<str>, u32)>),
}

impl Expired {
    pub fn includes(&self, task: &str, route: u32) -> bool {
        match self {
            Self::Workflow => true,
            Self::Tasks(tasks) => tasks.iter().any(|(name, at)| **name == *task && *at == route),
        }
    }
}

impl Conductor {
    /// Returns the deadlines and checkpoints that were set since the last call.
    pub fn take_new_deadlines(&mut self) -> BTreeSet<Timestamp> {
        std::mem::take(&mut self.index.new_deadlines)
    }

    /// Returns the earliest time at which [`Self::expire`] has an effect.
    pub fn next_deadline(&self) -> Option<Timestamp> {
        self.open_instances().filter_map(|(_, task)| task.deadline).chain(self.state.deadline).min()
    }

    /// Applies the deadlines up to `due`.
    pub fn expire(&mut self, due: Timestamp, env: Env<'_>) -> Expired {
        let is_workflow = self.state.deadline.take_if(|deadline| *deadline <= due).is_some();
        if is_workflow {
            self.log(ErrorEntry::new(if self.section().is_some() { CLEANUP_TIMED_OUT } else { WORKFLOW_TIMED_OUT }));
            if !self.state.status.is_completed() && self.state.status != Status::Canceling {
                self.state.status = Status::Timeout;
            }
        }
        let overdue =
            self.open_instances().filter(|(_, task)| is_workflow || task.deadline.is_some_and(|at| at <= due));
        let overdue: Vec<_> = overdue.map(|(seq, task)| (seq, task.id.clone(), task.route)).collect();
        let mut tasks = Vec::new();
        for (seq, task, route) in overdue {
            self.state.tasks[seq as usize].has_timed_out = true;
            self.index.unstored.tasks.insert(seq);
            if !is_workflow {
                self.log(ErrorEntry::new(TASK_TIMED_OUT).of_task(&task, Some(route)));
            }
            self.fail_if_idle(seq, &task, route, env);
            tasks.push((task, route));
        }
        if is_workflow { Expired::Workflow } else { Expired::Tasks(tasks) }
    }

    /// Fails a task that is between two attempts or items, and so has no execution whose end would do that.
    fn fail_if_idle(&mut self, seq: u32, task: &Arc<str>, route: u32, env: Env<'_>) {
        let result = match self.items_of_instance(seq) {
            Some((_, items)) if !items.tally().any(Status::takes_slot) => Some(items.accumulated()),
            None if self.state.tasks[seq as usize].status == Status::Retrying => None,
            _ => return,
        };
        self.wake(task, route);
        self.set_task_status(seq, Status::Running);
        if let Err(error) = self.task_event(task, route, TaskEvent::new(None, Status::Timeout, result), env) {
            self.fail_after_event(task, route, &error);
        }
    }

    /// Returns the instances that have started, and have neither completed nor timed out.
    fn open_instances(&self) -> impl Iterator<Item = (u32, &TaskState)> {
        let instances = self.index.instances().map(|seq| (seq, &self.state.tasks[seq as usize]));
        instances.filter(|(_, task)| task.status != Status::Unset && !task.status.is_completed() && !task.has_timed_out)
    }

    /// Returns `true` if a task has timed out, and waits for the end of its executions.
    pub(super) fn has_timed_out(&self, place: TaskRoute) -> bool {
        let instance = self.index.latest(place).map(|seq| &self.state.tasks[seq as usize]);
        instance.is_some_and(|task| task.has_timed_out && !task.status.is_completed())
    }

    /// Sets the deadline of the main tasks or of the current section, unless it is set.
    pub(super) fn set_workflow_deadline(&mut self, env: Env<'_>) -> Result<(), EvalError> {
        if self.state.deadline.is_some() {
            return Ok(());
        }
        if self.section().is_some() {
            self.start_cleanup_clock(env.now);
            return Ok(());
        }
        let (ctx, written) = (self.state.contexts.merged(0), self.program.definition.timeout.as_ref());
        let timeout = quantity("timeout", written, &self.scope(&ctx, None, env), quantities::timeout)?;
        self.state.deadline = timeout.map(|timeout| env.now.saturating_add(timeout));
        self.index.new_deadlines.extend(self.state.deadline);
        Ok(())
    }

    /// Returns `true` if the time of the main tasks is up, and their timer has yet to arrive.
    pub fn is_overdue(&self, now: Timestamp) -> bool {
        self.section().is_none()
            && self.state.status.is_schedulable()
            && self.state.deadline.is_some_and(|deadline| deadline <= now)
    }

    fn cleanup_timeout(&self) -> Duration {
        let written = self.program.definition.cleanup_timeout.as_ref();
        written.and_then(|timeout| quantities::timeout(timeout).ok()).unwrap_or(DEFAULT_CLEANUP_TIMEOUT)
    }

    /// Gives the current section its whole timeout, unless it has a deadline.
    pub fn start_cleanup_clock(&mut self, now: Timestamp) {
        if self.section().is_some() && self.state.deadline.is_none() && !self.is_steps() {
            self.set_cleanup_deadline(now.saturating_add(self.cleanup_timeout()), now);
        }
    }

    /// Gives the current section its whole timeout again. That sets new timers, so it happens only once per checkpoint.
    pub fn restart_cleanup_clock(&mut self, now: Timestamp) {
        let timeout = self.cleanup_timeout();
        let renewed = now.saturating_add(timeout);
        let is_due = self.state.deadline.is_some_and(|at| at.saturating_add(timeout / CHECKPOINTS) <= renewed);
        if self.section().is_some() && is_due {
            self.set_cleanup_deadline(renewed, now);
        }
    }

    /// Removes the deadline of the current section, for a pause.
    pub fn stop_cleanup_clock(&mut self) {
        if self.section().is_some() {
            (self.state.deadline, self.state.cleanup.checkpoint) = (None, None);
        }
    }

    /// Postpones the deadline of the current section by as much as its checkpoint is late. Must precede each event.
    pub fn discount_outage(&mut self, now: Timestamp) {
        let Some(checkpoint) = self.state.cleanup.checkpoint.take_if(|checkpoint| *checkpoint <= now) else { return };
        let Some(deadline) = self.state.deadline else { return };
        let outage = now.saturating_duration_since(checkpoint).saturating_sub(CHECKPOINT_GRACE_PERIOD);
        self.set_cleanup_deadline(deadline.saturating_add(outage), now);
    }

    fn set_cleanup_deadline(&mut self, deadline: Timestamp, now: Timestamp) {
        if self.state.deadline.replace(deadline) != Some(deadline) {
            self.index.new_deadlines.insert(deadline);
        }
        let next = now.saturating_add(self.cleanup_timeout() / CHECKPOINTS);
        self.state.cleanup.checkpoint = (next < deadline).then_some(next);
        self.index.new_deadlines.extend(self.state.cleanup.checkpoint);
    }

    /// Evaluates the timeout of a requested task, which counts from the end of its delay.
    pub(super) fn prepare_task_deadline(&mut self, request: &TaskRequest, env: Env<'_>) -> Result<(), EvalError> {
        let written = self.program.definition.tasks.get(&*request.id).and_then(|task| task.timeout.as_ref());
        let task = CurrentTask { id: &request.id, route: request.route, result: None };
        let timeout = quantity("timeout", written, &self.scope(&request.ctx, Some(task), env), quantities::timeout)?;
        if let Some(timeout) = timeout
            && let Some(node) = self.program.graph.node_of(&request.id)
        {
            let delay = Duration::from_secs(request.delay.and_then(|delay| delay.try_into().ok()).unwrap_or(0));
            self.index
                .task_deadlines
                .insert((node, request.route), env.now.saturating_add(delay).saturating_add(timeout));
        }
        Ok(())
    }

    /// Gives an instance the prepared deadline. Later attempts and items keep the first one.
    pub(super) fn set_task_deadline(&mut self, place: TaskRoute, seq: u32) {
        let instance = &mut self.state.tasks[seq as usize];
        if let Some(deadline) = self.index.task_deadlines.remove(&place).filter(|_| instance.deadline.is_none()) {
            instance.deadline = Some(deadline);
            self.index.new_deadlines.insert(deadline);
            self.index.unstored.tasks.insert(seq);
        }
    }

    /// Lets the timeouts count anew, for a re-run.
    pub(super) fn reset_deadlines(&mut self) {
        self.state.deadline = None;
        for seq in self.open_instances().map(|(seq, _)| seq).collect::<Vec<_>>() {
            if self.state.tasks[seq as usize].deadline.take().is_some() {
                self.index.unstored.tasks.insert(seq);
            }
        }
        let section = self.section();
        self.retain_errors(|error| {
            error.cleanup != section || ![WORKFLOW_TIMED_OUT, CLEANUP_TIMED_OUT].contains(&error.message.as_str())
        });
    }
}
