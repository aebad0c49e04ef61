//! Starts the tasks and the sections of cleanup that are ready.

use model::{Json, Timestamp};
use serde_json::json;

use super::{ActiveExecution, OrquestaInstance};
use crate::engine::message::NestedRerun;
use crate::engine::{ChildExecutionRequest, Effect, Timer, WorkflowInstance};
use crate::orquesta::{ActionRequest, Env, ErrorEntry, Status, TaskEvent, TaskRequest};

/// Maximum number of scheduling rounds in one step. Stops cycles of tasks that run no action.
const MAX_ROUNDS: usize = 20_000;

impl OrquestaInstance {
    /// Starts what can start, sets the timers for it, and reports a changed status.
    pub(super) fn proceed(&mut self, env: Env<'_>) {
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
    pub(super) fn advance_cleanup(&mut self, now: Timestamp) -> bool {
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

    /// Schedules tasks until none is ready.
    fn schedule(&mut self, env: Env<'_>) {
        for round in 0.. {
            self.end_needless_pause(env);
            let mut requests = self.conductor.next_tasks(env);
            requests.retain(|request| !self.has_late_items(request));
            if self.conductor.is_overdue(env.now) {
                // The timer would kill an action that has only just started.
                requests.retain(|request| request.actions.iter().all(|action| action.action.is_null()));
            }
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

    /// Returns `true` if items of an earlier run of a task haven't ended. They still count towards its concurrency.
    fn has_late_items(&self, request: &TaskRequest) -> bool {
        let is_late = |run: &ActiveExecution| run.is_late && *run.task == *request.id && run.route == request.route;
        let first = request.actions.first().and_then(|action| action.item);
        first.is_some_and(|item| item == 0 || self.begins_retry(request)) && self.running.values().any(is_late)
    }

    fn begins_retry(&self, request: &TaskRequest) -> bool {
        self.conductor.find_task(&request.id, request.route).is_some_and(|(_, task)| task.status == Status::Retrying)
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

    fn launch(&mut self, request: TaskRequest, env: Env<'_>) {
        let begins_retry = self.begins_retry(&request);
        let TaskRequest { id: task, route, actions, delay, concurrency, .. } = request;
        let written = self.conductor.program().definition.tasks.get(&*task).and_then(|task| task.input.as_object());
        let empty_literals = ChildExecutionRequest::empty_literals_of(written);
        for ActionRequest { action, input, origins, fragments, item, pool } in actions {
            if !origins.untrusted.is_empty() {
                // An action may return what it was given.
                self.conductor.distrust_task(&task);
            }
            if item.is_some() {
                self.event(&task, route, TaskEvent::new(item, Status::Running, None), env);
            }
            let seq = self.conductor.find_task(&task, route).map_or(0, |(seq, _)| seq);
            let id = self.identity().derive("workflow-execution", &[self.effects.launches]);
            self.effects.launches += 1;
            // With a concurrency limit, only the first items of an attempt are delayed.
            let waits = begins_retry || item.is_none_or(|item| concurrency.is_none_or(|limit| i64::from(item) < limit));
            let is_this = |below: &NestedRerun| {
                *below.task == *task
                    && below.route == route
                    && below.item == item
                    && below.instance.is_none_or(|known| known == seq)
            };
            let again = self.nested_reruns.iter().position(is_this).map(|at| match &mut self.nested_reruns[at] {
                NestedRerun { link, instance, .. } if link.get("tasks").is_none() => {
                    *instance = Some(seq);
                    link.clone()
                }
                _ => self.nested_reruns.swap_remove(at).link,
            });
            let order = ChildExecutionRequest {
                id,
                parent: self.effects.execution,
                task_execution: self.identity().task_execution(seq),
                task: task.to_string(),
                route,
                item,
                action: action.as_str().map_or_else(|| action.to_string(), str::to_owned),
                input,
                untrusted: origins.untrusted,
                marks: Some(origins.marks),
                fragments,
                empty_literals: empty_literals.clone(),
                delay: delay
                    .filter(|_| waits)
                    .and_then(|seconds| u64::try_from(seconds).ok())
                    .map(|seconds| seconds.saturating_mul(1000)),
                at: env.now,
                pool: pool.map(Into::into),
                chain: None,
                again,
                mistral: None,
                cleanup: self.conductor.section(),
                settings: None,
                step: self.conductor.step_request(&task).map(Box::new),
            };
            self.running
                .insert(id, ActiveExecution { task: task.to_string(), route, item, waits: None, is_late: false });
            self.touched.insert(id);
            self.effects
                .note("launch", json!({"id": id, "task": task, "route": route, "item": item, "action": order.action}));
            self.effects.push(Effect::Launch(order));
        }
    }
}
