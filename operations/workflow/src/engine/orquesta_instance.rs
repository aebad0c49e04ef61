//! Orquesta workflow in the engine: its conductor, its active executions, and the effects of messages. Does no I/O.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::resource::Object;
use model::{Id, Json, JsonMap, Timestamp};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use workflow_state::WorkflowChanges;

use super::message::{NestedRerun, Obstacle, Rerun};
use super::{
    ChildExecutionRequest, ControlOperation, Effect, Effects, MessageBody, Result, Timer, WorkflowInstance,
    orquesta_rows,
};
use crate::orquesta::{
    ActionRequest, ConductError, Conductor, Document, Env, ErrorEntry, Identity, Program, Status, TaskEvent,
    TaskRequest,
};

/// Maximum number of scheduling rounds in one step. Stops cycles of tasks that run no action.
const MAX_ROUNDS: usize = 20_000;
const WAIT_ACTION: &str = "core.wait";

#[derive(Debug)]
pub struct OrquestaInstance {
    pub conductor: Conductor,
    pub running: BTreeMap<Id, ActiveExecution>,
    /// Child workflows that are re-run from some of their tasks and aren't launched yet.
    pub nested_reruns: Vec<NestedRerun>,
    /// Set from a request to pause until one to resume. Without it, a pause lasts only while executions wait.
    pub(super) is_pause_requested: bool,
    pub(super) effects: Effects,
    pub(super) touched: BTreeSet<Id>,
    /// Definition of a new workflow.
    pub(super) unstored_definition: Option<Document>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ActiveExecution {
    pub task: String,
    pub route: u32,
    pub item: Option<u32>,
    /// Last reported status, if it is `paused` or `pending`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits: Option<Status>,
    /// Set for an item that was waiting when another one ended the task. It no longer affects the task.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_late: bool,
}

/// Orquesta workflow to start.
#[derive(Debug, Clone)]
pub struct Begin {
    /// Derived from the execution.
    pub id: Id,
    /// Action execution that represents the workflow.
    pub execution: Id,
    /// Definition, which must have passed inspection.
    pub document: Document,
    /// Context for expressions in addition to the inputs: `st2` and `parent`.
    pub context: Object,
    pub inputs: Object,
    /// Inputs and variables of `context` that may contain text from outside.
    pub untrusted: BTreeSet<String>,
}

impl OrquestaInstance {
    pub fn new(execution: Id, conductor: Conductor) -> Self {
        Self {
            conductor,
            running: BTreeMap::new(),
            nested_reruns: Vec::new(),
            is_pause_requested: false,
            effects: Effects::new(execution),
            touched: BTreeSet::new(),
            unstored_definition: None,
        }
    }

    pub fn start(begin: &Begin, program: Arc<Program>, env: Env<'_>) -> Self {
        let identity = Identity { id: begin.id, created: env.now };
        let conductor =
            Conductor::create(program, identity, begin.context.clone(), &begin.inputs, begin.untrusted.clone(), env);
        let mut instance = Self::new(begin.execution, conductor);
        instance.unstored_definition = Some(begin.document.clone());
        if !instance.conductor.status().is_completed() {
            // A new workflow can always be started.
            let _ = instance.conductor.request_status(Status::Running);
        }
        instance.proceed(env);
        instance
    }

    /// Fails the workflow because one of its executions can't be requested.
    fn take_refusal(&mut self, source: Id, reason: &str, now: Timestamp) {
        let Some(ActiveExecution { task, route, item, .. }) = self.record_status(source, Status::Failed) else {
            return;
        };
        self.effects
            .note("refused", json!({"id": source, "task": task, "route": route, "item": item, "reason": reason}));
        self.conductor.fail_with(ErrorEntry::new(reason).of_task(&task.as_str().into(), Some(route)));
        self.conductor.fail_execution(&task, route, item, now);
        self.mark_late_items(&task, route);
    }

    fn take_rerun(&mut self, execution: Id, rerun: Rerun, env: Env<'_>) {
        // Between two sections, the conductor's status is a completed one.
        let is_active = self.conductor.is_cleanup_pending();
        let outcome =
            if is_active { Err(ConductError::NotRerunnable) } else { self.conductor.rerun(rerun.tasks.as_deref()) };
        match outcome {
            Ok(()) => {
                self.effects.continue_for(execution);
                self.is_pause_requested = false;
                self.nested_reruns = rerun.below;
                self.conductor.amend_context(rerun.context);
                if self.conductor.is_idle() {
                    self.conductor.fail_with(ErrorEntry::new("There is nothing to run again."));
                }
            }
            Err(error) => {
                let result = json!({"output": null, "errors": [{"message": error.to_string()}]});
                self.effects.reject_rerun(execution, result, env.now);
            }
        }
        self.effects.note("rerun", json!({ "execution": execution }));
    }

    /// Records the status of an execution. Returns its previous state, or `None` if it isn't active.
    fn record_status(&mut self, source: Id, status: Status) -> Option<ActiveExecution> {
        let running = self.running.get(&source).cloned()?;
        if status.is_completed() {
            self.running.remove(&source);
        } else if let Some(execution) = self.running.get_mut(&source) {
            execution.waits = Some(status).filter(|status| matches!(status, Status::Paused | Status::Pending));
        }
        self.touched.insert(source);
        Some(running)
    }

    /// Records why an execution hasn't done its work, before its final status is applied.
    fn take_obstacle(&mut self, source: Id, obstacle: Obstacle, result: Option<&Json>) {
        let Some(ActiveExecution { task, route, item, is_late, .. }) = self.running.get(&source) else { return };
        if let Some(item) = item.filter(|_| obstacle != Obstacle::NotApprovedAfterStart) {
            self.conductor.record_unstarted_item(task, *route, item);
        }
        if obstacle == Obstacle::NotStarted {
            // The result of an execution that a policy has canceled.
            let result = result.and_then(Json::as_parsed).unwrap_or(&Value::Null);
            if let (Some(policy), Some(message)) = (result.get("policy"), result["message"].as_str()) {
                let entry = ErrorEntry::new(message).of_task(&task.as_str().into(), Some(*route));
                self.conductor.log(ErrorEntry { data: Some(json!({ "policy": policy })), ..entry });
            }
        } else if !is_late {
            self.conductor.end_tolerance(task, *route);
        }
    }

    fn take_status(&mut self, source: Id, status: Status, result: Option<Json>, env: Env<'_>) {
        let Some(running) = self.record_status(source, status) else { return };
        self.effects.note(
            "execution",
            json!({"id": source, "task": running.task, "route": running.route, "item": running.item, "status": status}),
        );
        let ActiveExecution { task, route, item, waits, is_late } = running;
        if is_late {
            if let Some(item) = item.filter(|_| status.is_completed()) {
                self.conductor.record_late_item(&task, route, item, status, result.unwrap_or_default());
            } else if status == Status::Pending {
                self.effects.forward(ControlOperation::Cancel, [source]);
            }
            return;
        }
        self.conductor.wake(&task, route);
        let has_resumed = status == Status::Running || (waits.is_some() && status.is_completed());
        if has_resumed && !self.is_pause_requested && self.conductor.status() == Status::Pausing {
            // A workflow that was paused with its child continues with it.
            let is_answer = item.is_none() && waits == Some(Status::Pending);
            let _ = self.conductor.request_status(if is_answer { Status::Resuming } else { Status::Running });
        }
        self.event(&task, route, TaskEvent::new(item, status, result), env);
        if item.is_some() {
            self.mark_late_items(&task, route);
        }
    }

    /// Marks the remaining items of a task if it has ended, and cancels those that are inquiries.
    fn mark_late_items(&mut self, task: &str, route: u32) {
        let status = self.conductor.find_task(task, route).map(|(_, task)| task.status);
        if !status.is_some_and(|status| status.is_completed() || status == Status::Retrying) {
            return;
        }
        let mut inquiries = Vec::new();
        for (id, execution) in self.running.iter_mut().filter(|(_, run)| run.task == task && run.route == route) {
            execution.is_late = true;
            self.touched.insert(*id);
            inquiries.extend((execution.waits == Some(Status::Pending)).then_some(*id));
        }
        self.effects.forward(ControlOperation::Cancel, inquiries);
    }

    /// Returns `true` if items of an earlier run of a task haven't ended. They still count towards its concurrency.
    fn has_late_items(&self, request: &TaskRequest) -> bool {
        let is_late = |run: &ActiveExecution| run.is_late && *run.task == *request.id && run.route == request.route;
        request.actions.first().is_some_and(|action| action.item == Some(0)) && self.running.values().any(is_late)
    }

    /// Passes an event of a task to the conductor. An error fails the workflow.
    fn event(&mut self, task: &str, route: u32, event: TaskEvent, env: Env<'_>) {
        if let Err(error) = self.conductor.task_event(task, route, event, env) {
            self.conductor.fail_with(ErrorEntry::new(error.to_string()).of_task(&task.into(), Some(route)));
        }
    }

    /// Stops the executions of the tasks whose time is up at `due`.
    fn take_timer(&mut self, due: Timestamp, env: Env<'_>) {
        if self.is_finished() {
            return;
        }
        let expired = self.conductor.expire(due, env);
        let overdue = self.running.iter().filter(|(_, run)| expired.includes(&run.task, run.route));
        self.effects.cancel_for_timeout(overdue.map(|(id, _)| *id).collect());
    }

    fn handle_control_request(&mut self, mut operation: ControlOperation, is_forced: bool, env: Env<'_>) {
        self.effects.note("wish", json!({ "wish": operation }));
        if operation == ControlOperation::Cancel && self.conductor.is_cleanup_pending() {
            let was_paused = std::mem::take(&mut self.is_pause_requested);
            self.conductor.record_cancellation(is_forced);
            if self.conductor.section().is_some() && !is_forced {
                // The cleanup continues. Nobody could resume it from now on, so a pause ends.
                if !was_paused {
                    return;
                }
                operation = ControlOperation::Resume;
            }
        }
        match operation {
            // A completed workflow keeps its status, but its active executions are still canceled.
            ControlOperation::Cancel => drop(self.conductor.request_status(Status::Canceled)),
            _ if self.is_canceled() || self.is_finished() => return,
            ControlOperation::Pause if self.conductor.state().cleanup.is_canceled => return,
            ControlOperation::Pause => {
                self.is_pause_requested = true;
                let _ = self.conductor.request_status(Status::Paused);
                self.effects.repeat_report();
            }
            ControlOperation::Resume => {
                // Paused executions continue too. Those that still wait for an inquiry report that again.
                let paused = self.running.iter().filter(|(_, running)| running.waits == Some(Status::Paused));
                for id in paused.map(|(id, _)| *id).collect::<Vec<_>>() {
                    self.take_status(id, Status::Running, None, env);
                }
                self.is_pause_requested = false;
                self.effects.repeat_report();
            }
        }
        self.effects.forward(operation, self.running.keys().copied());
    }

    fn is_canceled(&self) -> bool {
        matches!(self.conductor.status(), Status::Canceling | Status::Canceled)
    }

    /// Ends a pause that has no reason any more. Items that wait don't keep other items from taking free slots.
    fn end_needless_pause(&mut self, env: Env<'_>) {
        if self.is_pause_requested || !self.conductor.status().is_held() {
            return;
        }
        let mut waiting =
            self.running.values().filter(|running| running.waits.is_some() && !running.is_late).peekable();
        if waiting.peek().is_none()
            || (self.conductor.has_free_slot(env) && waiting.all(|running| running.item.is_some()))
        {
            self.conductor.end_pause();
        }
    }

    /// Ends a transitional status for which no further event will come.
    fn settle(&mut self) {
        let is_busy = self.running.values().any(|running| running.waits.is_none());
        let status = match self.conductor.status() {
            Status::Canceling if !is_busy => Status::Canceled,
            Status::Running | Status::Resuming if !is_busy && !self.running.is_empty() => Status::Paused,
            Status::Pausing if !is_busy => Status::Paused,
            Status::Resuming => Status::Running,
            _ => return,
        };
        let _ = self.conductor.request_status(status);
    }

    /// Starts what can start, sets the timers for it, and reports a changed status.
    fn proceed(&mut self, env: Env<'_>) {
        loop {
            self.schedule(env);
            if !self.running.is_empty() {
                break;
            }
            self.conductor.check_output(env);
            if !self.advance_cleanup(env.now) {
                break;
            }
        }
        for due in self.conductor.take_new_deadlines() {
            self.effects.push(Effect::Timer(Timer::for_deadline(due)));
        }
        self.report(env);
    }

    /// Begins the next section of the cleanup, if one is due. No execution may be active.
    fn advance_cleanup(&mut self, now: Timestamp) -> bool {
        let is_canceled = self.conductor.section().is_none() && self.is_canceled();
        if !self.conductor.advance_cleanup() {
            return false;
        }
        self.effects.note("cleanup", json!({ "section": self.conductor.section() }));
        if is_canceled {
            // The cancellation may have come from a task, and not from the workflow's execution.
            self.is_pause_requested = false;
            self.conductor.record_cancellation(false);
            self.effects.report(Status::Canceling, None, now);
        } else if self.is_pause_requested {
            let _ = self.conductor.request_status(Status::Paused);
            self.effects.repeat_report();
        }
        true
    }

    /// Returns the status that the execution shows for one that isn't final. A canceled cleanup task ends only its section.
    fn shown_status(&self, status: Status) -> Status {
        match status {
            _ if self.conductor.state().cleanup.is_canceled => Status::Canceling,
            Status::Canceling if self.conductor.section().is_some() => Status::Running,
            _ => status,
        }
    }

    /// Schedules tasks until none is ready.
    fn schedule(&mut self, env: Env<'_>) {
        for round in 0.. {
            self.end_needless_pause(env);
            let mut requests = self.conductor.next_tasks(env);
            requests.retain(|request| !self.has_late_items(request));
            if requests.is_empty() {
                break;
            }
            if round == MAX_ROUNDS {
                let text = format!(
                    "more than {MAX_ROUNDS} rounds of tasks that run nothing follow each other: check what ends the loop"
                );
                self.conductor.fail_with(ErrorEntry::new(text));
                break;
            }
            let mut at_once = Vec::new();
            for request in requests {
                let nothing_runs = request.actions.iter().all(|action| action.action.is_null());
                if request.items_count.is_none() || nothing_runs {
                    self.event(&request.id, request.route, TaskEvent::new(None, Status::Running, None), env);
                }
                if nothing_runs {
                    let result = request.items_count.map(|_| Json::from(json!([])));
                    at_once.push((request.id, request.route, result));
                } else {
                    self.launch(request, env);
                }
            }
            for (task, route, result) in at_once {
                self.event(&task, route, TaskEvent::new(None, Status::Succeeded, result), env);
            }
        }
        self.settle();
    }

    fn launch(&mut self, request: TaskRequest, env: Env<'_>) {
        let TaskRequest { id: task, route, actions, delay, concurrency, .. } = request;
        let written = self.conductor.program().definition.tasks.get(&*task).and_then(|task| task.input.as_object());
        let empty_literals = ChildExecutionRequest::empty_literals_of(written);
        for ActionRequest { action, input, untrusted, fragments, item, pool } in actions {
            if !untrusted.is_empty() {
                // An action may return what it was given.
                self.conductor.distrust_task(&task);
            }
            if item.is_some() {
                self.event(&task, route, TaskEvent::new(item, Status::Running, None), env);
            }
            let seq = self.conductor.find_task(&task, route).map_or(0, |(seq, _)| seq);
            let id = self.identity().derive("workflow-execution", &[self.effects.launches]);
            self.effects.launches += 1;
            // With a concurrency limit, only items with an index below the limit are delayed.
            let waits = item.is_none_or(|item| concurrency.is_none_or(|limit| i64::from(item) < limit));
            let is_this = |below: &NestedRerun| *below.task == *task && below.route == route && below.item == item;
            let again = self.nested_reruns.iter().position(is_this);
            let order = ChildExecutionRequest {
                id,
                parent: self.effects.execution,
                task_execution: self.identity().task_execution(seq),
                task: task.to_string(),
                route,
                item,
                action: action.as_str().map_or_else(|| action.to_string(), str::to_owned),
                input,
                untrusted,
                fragments,
                empty_literals: empty_literals.clone(),
                delay: delay
                    .filter(|_| waits)
                    .and_then(|seconds| u64::try_from(seconds).ok())
                    .map(|seconds| seconds * 1000),
                at: env.now,
                pool: pool.map(Into::into),
                chain: None,
                again: again.map(|at| self.nested_reruns.swap_remove(at).link),
                mistral: None,
                cleanup: self.conductor.section(),
            };
            self.running
                .insert(id, ActiveExecution { task: task.to_string(), route, item, waits: None, is_late: false });
            self.touched.insert(id);
            self.effects
                .note("launch", json!({"id": id, "task": task, "route": route, "item": item, "action": order.action}));
            self.effects.push(Effect::Launch(order));
        }
    }

    /// Reports a changed status to the workflow's execution. A completed status is reported after the last child
    /// execution has completed.
    fn report(&mut self, env: Env<'_>) {
        if self.conductor.status().is_completed() {
            if !self.running.is_empty() {
                self.report_remaining(env.now);
                return self.cancel_pending_inquiries();
            }
            if self.conductor.has_begun() {
                self.conductor.render_output(env);
            }
        }
        // An error in the output may have failed the workflow.
        let status = self.conductor.status();
        let result = if status.is_completed() { Some(self.result()) } else { self.interim_result() };
        let status = if status.is_completed() { status } else { self.shown_status(status) };
        self.effects.report(status, result, env.now);
    }

    /// Reports whether the executions that remain of a completed workflow are paused, so that they can be resumed.
    fn report_remaining(&mut self, now: Timestamp) {
        let all_are = |status| self.running.values().all(|running| running.waits == Some(status));
        let status = if self.is_canceled() {
            Status::Canceling
        } else if all_are(Status::Pending) {
            return;
        } else if all_are(Status::Paused) {
            Status::Paused
        } else if self.is_pause_requested {
            Status::Pausing
        } else {
            Status::Running
        };
        self.effects.report(self.shown_status(status), None, now);
    }

    /// Cancels waits, which can't lead to anything any more. Before a cleanup, all main tasks are canceled, so that only
    /// running actions delay it. Tasks that start together with the command `fail` are left alone.
    fn cancel_after_failure(&mut self) {
        let is_before_cleanup = self.conductor.is_cleanup_pending() && self.conductor.section().is_none();
        let new: BTreeSet<Id> = self.effects.orders().iter().map(|order| order.id).collect();
        let needless = self
            .running
            .iter()
            .filter(|(id, run)| self.is_wait(&run.task) || (is_before_cleanup && !new.contains(*id)));
        let needless: Vec<Id> = needless.map(|(id, _)| *id).collect();
        self.effects.forward(ControlOperation::Cancel, needless);
    }

    fn is_wait(&self, task: &str) -> bool {
        self.conductor
            .program()
            .definition
            .tasks
            .get(task)
            .is_some_and(|task| task.action.as_deref() == Some(WAIT_ACTION))
    }

    /// Cancels pending inquiries, because their responses are no longer needed.
    fn cancel_pending_inquiries(&mut self) {
        let pending = self.running.iter().filter(|(_, running)| running.waits == Some(Status::Pending));
        self.effects.forward(ControlOperation::Cancel, pending.map(|(id, _)| *id));
    }

    fn result(&self) -> Json {
        let output = self.conductor.state().output.clone().map(Json::from).unwrap_or_default();
        let mut result = Json::from(JsonMap::from([("output".to_owned(), output)]));
        if self.conductor.has_failure() {
            result.insert("errors", self.conductor.state().errors.iter().map(ErrorEntry::to_json).collect::<Json>());
        } else if self.is_canceled() {
            let names_policy = |error: &&ErrorEntry| error.data.as_ref().is_some_and(|data| data["policy"].is_string());
            if let Some(reason) = self.conductor.state().errors.iter().find(names_policy) {
                result.insert("errors", json!([reason]));
            }
        }
        result
    }

    /// Returns the result that shows a failure or timeout while a pause keeps the workflow from ending with it.
    fn interim_result(&self) -> Option<Json> {
        let status = self.conductor.main_status();
        (self.is_pause_requested && status.is_abended()).then(|| {
            ErrorEntry::new(format!("The main tasks ended with the status {status}. A pause holds the cleanup."))
                .as_result()
        })
    }
}

impl WorkflowInstance for OrquestaInstance {
    fn identity(&self) -> Identity {
        self.conductor.identity()
    }

    fn status(&self) -> Status {
        self.conductor.status()
    }

    fn is_dormant(&self) -> bool {
        self.running.len() == 1 && self.running.values().all(|run| self.is_wait(&run.task))
    }

    fn is_finished(&self) -> bool {
        self.conductor.status().is_completed() && self.running.is_empty() && !self.conductor.is_cleanup_pending()
    }

    fn awaited(&self) -> Vec<Id> {
        self.running.keys().copied().collect()
    }

    fn context(&self) -> Object {
        let contexts = self.conductor.state().contexts.values();
        let st2 = contexts.first().and_then(|initial| initial.get("st2"));
        let mut st2 = st2.and_then(|st2| st2.bounded_value().ok()?.as_object().cloned()).unwrap_or_default();
        // The workflow's `input` and `vars` can overwrite the variable, and the execution decides its rights.
        st2.insert("action_execution_id".to_owned(), json!(self.effects.execution));
        Object::from_iter([("st2".to_owned(), st2.into())])
    }

    fn has_untrusted_result(&self) -> bool {
        let state = self.conductor.state();
        let mut outputs = state.output.iter().flat_map(JsonMap::keys);
        // Errors quote results and values.
        self.conductor.has_failure() && !state.untrusted.is_empty()
            || outputs.any(|name| state.untrusted.variables.contains(name))
    }

    fn effects(&mut self) -> &mut Effects {
        &mut self.effects
    }

    fn handle_message(&mut self, source: Id, body: MessageBody, env: Env<'_>) {
        let had_failed = self.status() == Status::Failed;
        let (was_canceled, is_control_request) = (self.is_canceled(), matches!(body, MessageBody::Control { .. }));
        match &body {
            MessageBody::Status { obstacle: Some(obstacle), result, .. } => {
                self.take_obstacle(source, *obstacle, result.as_ref());
            }
            MessageBody::Refused { .. } => self.take_obstacle(source, Obstacle::NotStarted, None),
            _ => {}
        }
        match body {
            MessageBody::Status { status, result, .. } => self.take_status(source, status, result, env),
            // No executions are launched for a workflow that is being canceled, so this one counts as canceled, not
            // failed.
            MessageBody::Refused { .. } if self.conductor.status() == Status::Canceling => {
                self.take_status(source, Status::Canceled, None, env);
            }
            MessageBody::Refused { reason, .. } => self.take_refusal(source, &reason, env.now),
            MessageBody::Control { operation: ControlOperation::Pause, is_explicit: false, .. }
                if self.status().is_held() => {}
            MessageBody::Control { operation, is_forced, .. } => self.handle_control_request(operation, is_forced, env),
            MessageBody::Held => {
                if self.is_pause_requested && self.running.get(&source).is_some_and(|running| running.waits.is_none()) {
                    self.take_status(source, Status::Paused, None, env);
                }
            }
            MessageBody::Rerun { execution, rerun } => self.take_rerun(execution, rerun, env),
            MessageBody::UntrustedResult => {
                if let Some(running) = self.running.get(&source) {
                    self.conductor.distrust_task(&running.task);
                }
            }
            MessageBody::Timer { number, .. } => self.take_timer(Timer::deadline(number), env),
        }
        self.proceed(env);
        if !had_failed && self.status() == Status::Failed {
            self.cancel_after_failure();
        }
        if !was_canceled && !is_control_request && self.is_canceled() {
            // The cancellation of one execution cancels the whole workflow. The other executions are canceled after the
            // status was reported, so that those that don't exist yet are stopped by that status.
            self.effects.forward(ControlOperation::Cancel, self.running.keys().copied());
        }
    }

    fn fail(&mut self, source: Id, body: &MessageBody, reason: &str, now: Timestamp) {
        self.effects.note("failure", json!({"source": source, "reason": reason}));
        let mut entry = ErrorEntry::new(reason);
        let status = match body {
            // The workflow stays completed.
            MessageBody::Rerun { execution, .. } => {
                return self.effects.reject_rerun(*execution, entry.as_result(), now);
            }
            MessageBody::Status { status, .. } => Some(*status),
            MessageBody::Refused { .. } => Some(Status::Failed),
            MessageBody::Control { .. }
            | MessageBody::Timer { .. }
            | MessageBody::UntrustedResult
            | MessageBody::Held => None,
        };
        let active = status.and_then(|status| self.record_status(source, status));
        if let Some(ActiveExecution { task, route, .. }) = &active {
            entry = entry.of_task(&task.as_str().into(), Some(*route));
        }
        let result = entry.as_result();
        self.conductor.fail_with(entry);
        if let Some(ActiveExecution { task, route, item, .. }) = active
            && !self.running.contains_key(&source)
        {
            self.conductor.fail_execution(&task, route, item, now);
        }
        if !self.running.is_empty() {
            return self.cancel_pending_inquiries();
        }
        // The cleanup gets a step of its own. If that fails too, each further attempt is a section closer to the end.
        if matches!(body, MessageBody::Timer { .. }) {
            self.advance_cleanup(now);
        }
        if self.conductor.is_cleanup_pending() {
            self.effects.push(Effect::Timer(Timer::for_deadline(now)));
        } else {
            self.effects.report(self.conductor.status(), Some(result), now);
        }
    }

    fn write(&mut self, rows: &mut WorkflowChanges, _: u64) -> Result<String> {
        orquesta_rows::write(self, rows)
    }
}
