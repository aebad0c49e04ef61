//! Applies the statuses of a workflow's executions.

use model::execution::remote_work::hosts_in;
use model::{Id, Json, Timestamp};
use serde_json::{Value, json};

use super::{ActiveExecution, OrquestaInstance};
use crate::engine::ControlOperation;
use crate::engine::message::Obstacle;
use crate::orquesta::{Env, ErrorEntry, Status, TaskEvent};

impl OrquestaInstance {
    /// Fails the workflow because one of its executions can't be requested.
    pub(super) fn take_refusal(&mut self, source: Id, reason: &str, now: Timestamp) {
        let Some(ActiveExecution { task, route, item, .. }) = self.record_status(source, Status::Failed) else {
            return;
        };
        self.effects
            .note("refused", json!({"id": source, "task": task, "route": route, "item": item, "reason": reason}));
        self.conductor.fail_with(ErrorEntry::new(reason).of_task(&task.as_str().into(), Some(route)));
        self.conductor.fail_execution(&task, route, item, now);
        self.mark_late_items(&task, route);
    }

    /// Records the status of an execution. Returns its previous state, or `None` if it isn't active.
    pub(super) fn record_status(&mut self, source: Id, status: Status) -> Option<ActiveExecution> {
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
    pub(super) fn take_obstacle(&mut self, source: Id, obstacle: Obstacle, result: Option<&Json>) {
        let Some(ActiveExecution { task, route, item, is_late, .. }) = self.running.get(&source) else { return };
        if let Some(item) = item.filter(|_| obstacle != Obstacle::NotApprovedAfterStart) {
            self.conductor.record_unstarted_item(task, *route, item);
        }
        if obstacle == Obstacle::NotStarted {
            // The result of an execution that a policy has canceled.
            let result = result.and_then(Json::as_parsed).unwrap_or(&Value::Null);
            if let (Some(policy), Some(message)) = (result["policy"].as_str(), result["message"].as_str()) {
                self.conductor.record_policy_cancellation(task, *route, policy, message);
            }
        } else if !is_late {
            self.conductor.end_tolerance(task, *route);
        }
    }

    pub(super) fn take_status(&mut self, source: Id, status: Status, result: Option<Json>, env: Env<'_>) {
        let Some(running) = self.record_status(source, status) else { return };
        self.effects.note(
            "execution",
            json!({"id": source, "task": running.task, "route": running.route, "item": running.item, "status": status}),
        );
        if let Some(result) = result.as_ref().filter(|_| status.is_completed()) {
            self.conductor.record_unconfirmed_hosts(hosts_in(result, status == Status::Succeeded));
        }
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

    /// Passes an event of a task to the conductor. An error fails the workflow.
    pub(super) fn event(&mut self, task: &str, route: u32, event: TaskEvent, env: Env<'_>) {
        if let Err(error) = self.conductor.task_event(task, route, event, env) {
            self.conductor.fail_after_event(&task.into(), route, &error);
        }
    }
}
