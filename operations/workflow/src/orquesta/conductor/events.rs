//! Events of tasks and items.

use model::{Json, Timestamp};
use serde_json::Value;

use super::super::machines::task::{self, Command, OtherItems};
use super::super::machines::workflow::{self, TasksSummary};
use super::base::{ConductError, Conductor, Env, Result};
use super::index::{self, TaskRoute};
use crate::orquesta::{ErrorEntry, NodeId, Status, TaskState};

/// `seq` of the instance that an event was about, and the engine commands that follow from it.
type Outcome = (u32, Vec<(TaskRoute, Command)>);

const FAILED: &str = "Execution failed. See result for details.";
/// Orquesta records no error for an execution that was abandoned or timed out, so its workflows fail without a reason.
const ABANDONED: &str = "Execution was abandoned, so its outcome is unknown. See result for details.";
const TIMED_OUT: &str = "Execution timed out. See result for details.";

#[derive(Debug, Clone, PartialEq)]
pub enum TaskEvent {
    /// Status of the task's action, with the result once it has completed.
    Action { status: Status, result: Option<Json> },
    /// Status of one of the task's items.
    Item {
        item: u32,
        status: Status,
        result: Option<Json>,
        /// Results of all items, if the caller stores them. Otherwise the conductor uses its own.
        accumulated: Option<Value>,
    },
    /// Engine command, which runs as a task of its own, or a retry of the task.
    Command(Command),
}

impl TaskEvent {
    /// Creates the event for the status of a task's action, or of one of its items.
    pub const fn new(item: Option<u32>, status: Status, result: Option<Json>) -> Self {
        match item {
            Some(item) => Self::Item { item, status, result, accumulated: None },
            None => Self::Action { status, result },
        }
    }
}

impl Conductor {
    /// Applies an event to a task and returns the new status of its instance. Late events of completed instances change
    /// nothing. Fails if the task is unknown or not staged, or if an expression of its `retry` fails. The caller must
    /// then fail the workflow.
    pub fn task_event(&mut self, task: &str, route: u32, event: TaskEvent, env: Env<'_>) -> Result<Status> {
        let node = self.program.graph.node_of(task).ok_or_else(|| ConductError::UnknownTask(task.to_owned()))?;
        let (seq, commands) = self.one_event((node, route), event, env)?;
        // Engine commands are processed as events of their own. They have no transitions, so nothing follows from them.
        for (place, command) in commands {
            // A paused workflow ignores the events of tasks, and would succeed once it is resumed.
            if command == Command::Fail && self.state.status == Status::Paused {
                self.state.status = Status::Pausing;
            }
            self.one_event(place, TaskEvent::Command(command), env)?;
        }
        if self.state.status.is_completed() {
            self.set_term(seq, true);
        }
        Ok(self.state.tasks[seq as usize].status)
    }

    /// Fails an execution of a task without a result and without evaluating transitions. This is for workflows that
    /// fail because the effects of a message can't be stored. The task can be re-run.
    pub fn fail_execution(&mut self, task: &str, route: u32, item: Option<u32>, now: Timestamp) {
        let Some(node) = self.program.graph.node_of(task) else { return };
        let place = (node, route);
        let Some(seq) = self.index.latest(place) else { return };
        let from = self.state.tasks[seq as usize].status;
        if from.is_completed() {
            return;
        }
        let status = Status::Failed;
        let event = match item {
            Some(item) => TaskEvent::Item { item, status, result: None, accumulated: Some(Value::Null) },
            None => TaskEvent::Action { status, result: None },
        };
        if self.note_staged(place, &event) != Some(OtherItems::Active) {
            self.state.tasks[seq as usize].status = status;
            self.index.on_status_change(seq, from, status);
            self.complete(place, seq, event, now);
            self.set_term(seq, true);
        }
    }

    /// Processes one event. Returns the engine commands that follow from it, in order.
    fn one_event(&mut self, place: TaskRoute, mut event: TaskEvent, env: Env<'_>) -> Result<Outcome> {
        let seq = match self.instance_for(place, &event, env)? {
            Some(seq) => seq,
            None => return Ok((self.index.latest(place).unwrap_or_default(), Vec::new())),
        };
        self.set_task_deadline(place, seq);
        let has_timed_out = self.state.tasks[seq as usize].has_timed_out;
        if let TaskEvent::Action { status, .. } | TaskEvent::Item { status, .. } = &mut event
            && has_timed_out
            && *status == Status::Canceled
        {
            // The timeout has canceled the execution, and must not cancel the workflow with it.
            *status = Status::Timeout;
        }
        if let TaskEvent::Item { status, result, .. } = &event {
            self.stop_after_failed_cleanup(place, *status, result.as_ref());
        }
        let others = self.note_staged(place, &event);
        let failure = match &event {
            TaskEvent::Action { status, result } | TaskEvent::Item { status, result, .. } => match status {
                Status::Failed => Some((FAILED, result.clone())),
                Status::Timeout => Some((TIMED_OUT, result.clone())),
                Status::Abandoned => Some((ABANDONED, result.clone())),
                _ => None,
            },
            TaskEvent::Command(command) => (*command == Command::Fail).then_some((FAILED, None)),
        };
        if let Some((message, result)) = failure {
            let mut entry = ErrorEntry::new(message).of_task(&self.state.tasks[seq as usize].id, None);
            entry.result = result.filter(|result| !result.is_null());
            self.log(entry);
        }
        let (from, to) = self.move_task(
            seq,
            match event {
                TaskEvent::Action { status, .. } => task::Event::Action(status, None),
                TaskEvent::Item { status, .. } => self.item_event(place, status, others),
                TaskEvent::Command(command) => task::Event::Command(command),
            },
        );
        if to == Status::Retrying {
            self.run_again(place, seq);
        }
        if to.is_completed() {
            self.complete(place, seq, event, env.now);
            let is_met =
                self.meets_until(place, seq, env).inspect_err(|_| self.set_task_status(seq, Status::Failed))?;
            if self.state.status.is_active() && !has_timed_out && self.wants_retry(seq, is_met, env)? {
                self.update_retry_delay(place, seq, env).inspect_err(|_| self.set_task_status(seq, Status::Failed))?;
                return self.one_event(place, TaskEvent::Command(Command::Retry), env);
            }
            if is_met == Some(false) {
                self.fail_polling(seq);
            }
        }
        let mut commands = Vec::new();
        // A re-run repeats what the workflow's timeout has stopped, so no failure branch may be staged for it.
        let is_stopped = self.state.status == Status::Timeout && self.state.tasks[seq as usize].status.is_abended();
        if to.is_completed() && from != to && !is_stopped {
            commands = self.follow_transitions(place, seq, env);
        }
        self.tell_workflow(place, seq);
        if self.state.status.is_completed() {
            self.set_term(seq, true);
        }
        Ok((seq, commands))
    }

    /// Returns the instance that an event is about, and creates it if the event starts one. Returns `None` for late
    /// events.
    fn instance_for(&mut self, place: TaskRoute, event: &TaskEvent, env: Env<'_>) -> Result<Option<u32>> {
        let known = self.index.latest(place);
        let staged = self.index.staged(place).filter(|number| !self.state.staged[number].completed);
        if let Some(seq) = known {
            let status = self.state.tasks[seq as usize].status;
            let begins = match event {
                TaskEvent::Command(command) => *command != Command::Retry,
                TaskEvent::Action { status: to, .. } | TaskEvent::Item { status: to, .. } => {
                    status.is_completed() && to.is_starting()
                }
            };
            if !begins {
                let late = status.is_completed() && !matches!(event, TaskEvent::Command(_));
                return Ok((!late).then_some(seq));
            }
            if staged.is_none() {
                return Ok(None);
            }
        }
        let name = self.program.graph.get(place.0).name.clone();
        let Some(number) = staged else { return Err(ConductError::NotStaged(name.to_string())) };
        let (ctx_in, prev, is_skipped) = {
            let staged = &self.state.staged[&number];
            (staged.ctx_in, staged.prev.clone(), staged.is_skipped)
        };
        let retry = if is_skipped { None } else { self.retry_of(place, ctx_in, env)? };
        let seq = u32::try_from(self.state.tasks.len()).unwrap_or(u32::MAX);
        let (route, started) = (place.1, Some(env.now));
        self.state.tasks.push(TaskState {
            id: name,
            route,
            ctx_in,
            prev,
            retry,
            started,
            is_skipped,
            ..TaskState::default()
        });
        self.index.begin(&self.program.graph, place, seq, &self.state.tasks);
        Ok(Some(seq))
    }

    /// Records an event in the staged task: sets the status of an item, or removes a task without items. Returns the
    /// state of the other items if the effect of the event depends on it.
    fn note_staged(&mut self, place: TaskRoute, event: &TaskEvent) -> Option<OtherItems> {
        let number = self.index.staged(place);
        let items = number.and_then(|number| self.state.staged.get_mut(&number)?.items.as_mut());
        let TaskEvent::Item { item, status, result, .. } = event else {
            if items.is_none() && *event != TaskEvent::Command(Command::Retry) {
                self.unstage(place);
            }
            return None;
        };
        let (Some(number), Some(items)) = (number, items) else {
            return task::regards_others(*status).then_some(OtherItems::Completed);
        };
        let item_index = *item as usize;
        items.set(item_index, *status);
        if let Some(result) = result
            && (status.is_completed() || !result.is_null())
        {
            items.set_result(item_index, result.clone());
        }
        let others = task::regards_others(*status).then(|| index::others(items, Some(item_index)));
        self.index.unstored.items.insert((number, *item));
        if self.state.staged.get_mut(&number).is_some_and(|staged| staged.named_items.remove(item)) {
            self.index.unstored.staged.insert(number);
        }
        others
    }

    /// Stores the result of a completed instance and removes the staged task. A failed with-items task stays staged for
    /// a re-run.
    fn complete(&mut self, place: TaskRoute, seq: u32, event: TaskEvent, now: Timestamp) {
        let number = self.index.staged(place);
        let staged = number.and_then(|number| self.state.staged.get(&number));
        let items = staged.and_then(|staged| staged.items.as_ref());
        let items = items.filter(|_| !matches!(event, TaskEvent::Command(_)));
        let no_results = || Some(Json::from(Value::Array(Vec::new())));
        let result = match event {
            TaskEvent::Item { accumulated: Some(Value::Null), .. } => no_results(),
            TaskEvent::Item { accumulated: Some(results), .. } => Some(results.into()),
            TaskEvent::Item { accumulated: None, .. } => {
                Some(items.map_or_else(Json::default, |items| crate::orquesta::Context::compact(items.accumulated())))
            }
            // A with-items task gets this event if it has nothing to run, for example because its list is empty.
            TaskEvent::Action { result: None, .. } if items.is_some() => no_results(),
            TaskEvent::Action { result, .. } => result,
            TaskEvent::Command(_) => None,
        };
        let statuses = items.map(|items| items.statuses().to_vec());
        let item_values = staged.and_then(|staged| staged.item_values.clone());
        let instance = &mut self.state.tasks[seq as usize];
        instance.result = result;
        instance.item_values = item_values;
        instance.items = statuses;
        instance.ended = Some(now);
        self.index.unstored.tasks.insert(seq);
        if instance.status.is_abended()
            && let Some(number) = number
            && let Some(staged) = self.state.staged.get_mut(&number)
            && staged.items.is_some()
        {
            staged.completed = true;
            self.index.stage(place, number);
        } else {
            self.unstage(place);
        }
    }

    /// Applies the status of a task instance to the workflow.
    fn tell_workflow(&mut self, place: TaskRoute, seq: u32) {
        let instance = &self.state.tasks[seq as usize];
        let status = self.effective_status(instance);
        let remediated = status.is_abended() && self.is_remediated(place.0, instance);
        let standing = if self.index.has_cancelled() {
            TasksSummary::Canceled
        } else if self.index.has_held() {
            TasksSummary::Paused
        } else if self.has_ready() || self.leads_on(place, instance) {
            TasksSummary::Incomplete
        } else {
            TasksSummary::Completed
        };
        let event = workflow::Event::Task { status, remediated, active: self.index.has_active(), standing };
        let from = self.state.status;
        let Some(to) = workflow::next(from, event) else { return };
        self.state.status = to;
        if to.is_completed() && !from.is_completed() {
            self.find_unreachable_joins();
        }
    }

    /// Returns `true` if a task can run after an instance. Joins that wait for more sources don't count: if these can
    /// still arrive, other tasks are active or ready, which is checked separately.
    fn leads_on(&self, place: TaskRoute, instance: &TaskState) -> bool {
        let graph = &self.program.graph;
        graph.get(place.0).edges.iter().any(|edge| {
            instance.next.get(&edge.id) == Some(&true)
                && (graph.get(edge.target).barrier.is_none()
                    || self.index.fired((edge.target, place.1)) >= graph.requirement(edge.target))
        })
    }

    /// Returns `true` if a failure is handled, because a transition to anything but `continue` has fired.
    fn is_remediated(&self, node: NodeId, instance: &TaskState) -> bool {
        let graph = &self.program.graph;
        graph.get(node).edges.iter().any(|edge| {
            instance.next.get(&edge.id) == Some(&true) && graph.get(edge.target).command != Some(Command::Continue)
        })
    }

    /// Fails the workflow if joins are still waiting when it completes, because they can't be reached any more.
    pub(super) fn find_unreachable_joins(&mut self) {
        let waiting = self.state.current_staged().map(|(_, staged)| staged).filter(|staged| !staged.ready);
        for (id, route) in waiting.map(|staged| (staged.id.clone(), staged.route)).collect::<Vec<_>>() {
            let message = format!(
                "UnreachableJoinError: The join task|route \"{id}|{route}\" is partially satisfied but unreachable."
            );
            self.log(ErrorEntry::new(message).of_task(&id, Some(route)));
            self.fail();
        }
    }

    pub(super) fn set_term(&mut self, seq: u32, term: bool) {
        let instance = &mut self.state.tasks[seq as usize];
        if instance.term != term {
            instance.term = term;
            self.index.unstored.tasks.insert(seq);
        }
    }
}
