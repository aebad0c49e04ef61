//! Pauses, resumes, cancels and re-runs a workflow.

use std::collections::BTreeSet;

use model::{Id, Timestamp};
use serde_json::json;

use super::OrquestaInstance;
use crate::engine::message::Rerun;
use crate::engine::{ControlOperation, MessageBody, WorkflowInstance};
use crate::orquesta::{ConductError, Env, ErrorEntry, Status};

impl OrquestaInstance {
    pub(super) fn take_rerun(&mut self, execution: Id, rerun: Rerun, env: Env<'_>) {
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

    /// Stops the executions of the tasks whose time is up at `due`.
    pub(super) fn take_timer(&mut self, due: Timestamp, env: Env<'_>) {
        if self.is_finished() {
            return;
        }
        // The node that has sent the timer may be ahead of this one.
        self.conductor.discount_outage(due);
        let expired = self.conductor.expire(due, env);
        let overdue = self.running.iter().filter(|(_, run)| expired.includes(&run.task, run.route));
        self.effects.cancel_for_timeout(overdue.map(|(id, _)| *id).collect());
    }

    /// Applies a request to pause, resume or cancel. It starts no task, and evaluates no expression.
    pub(super) fn take_control_request(&mut self, body: &MessageBody, env: Env<'_>) {
        let MessageBody::Control { operation, is_explicit, is_forced, is_timeout, is_by_policy } = *body else {
            return;
        };
        if operation == ControlOperation::Pause && !is_explicit && self.status().is_held() {
            return;
        }
        if is_timeout {
            self.conductor.record_timeout_cancellation();
        }
        if is_by_policy {
            self.conductor.record_halt_by_policy();
        }
        self.handle_control_request(operation, is_forced, env);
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
                self.conductor.stop_cleanup_clock();
                let _ = self.conductor.request_status(Status::Paused);
                self.effects.repeat_report();
            }
            ControlOperation::Resume => {
                self.conductor.start_cleanup_clock(env.now);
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

    /// Cancels waits, which can't lead to anything any more. Before a cleanup, all main tasks are canceled, so that only
    /// running actions delay it. Tasks that start together with the command `fail` are left alone.
    pub(super) fn cancel_after_failure(&mut self) {
        let is_before_cleanup = self.conductor.is_cleanup_pending() && self.conductor.section().is_none();
        let new: BTreeSet<Id> = self.effects.orders().iter().map(|order| order.id).collect();
        let needless = self
            .running
            .iter()
            .filter(|(id, run)| self.is_wait(&run.task) || (is_before_cleanup && !new.contains(*id)));
        let needless: Vec<Id> = needless.map(|(id, _)| *id).collect();
        self.effects.forward(ControlOperation::Cancel, needless);
    }

    /// Cancels pending inquiries, because their responses are no longer needed.
    pub(super) fn cancel_pending_inquiries(&mut self) {
        let pending = self.running.iter().filter(|(_, running)| running.waits == Some(Status::Pending));
        self.effects.forward(ControlOperation::Cancel, pending.map(|(id, _)| *id));
    }
}
