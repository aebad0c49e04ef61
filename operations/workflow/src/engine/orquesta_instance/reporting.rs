//! Reports a workflow's status and result to its execution.

use std::collections::HashMap;

use model::execution::remote_work::HOSTS_FIELD;
use model::{Json, JsonMap, Timestamp};
use serde_json::json;

use super::OrquestaInstance;
use crate::orquesta::{Env, ErrorEntry, Status};

impl OrquestaInstance {
    /// Reports a changed status to the workflow's execution. A completed status is reported after the last child
    /// execution has completed.
    pub(super) fn report(&mut self, env: Env<'_>) {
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
    pub(super) fn report_remaining(&mut self, now: Timestamp) {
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

    /// Returns the status that the execution shows for one that isn't final. A canceled cleanup task ends only its section.
    fn shown_status(&self, status: Status) -> Status {
        match status {
            _ if self.conductor.state().cleanup.is_canceled => Status::Canceling,
            Status::Canceling if self.conductor.section().is_some() => Status::Running,
            _ => status,
        }
    }

    fn result(&self) -> Json {
        let output = self.conductor.state().output.clone().map(Json::from).unwrap_or_default();
        let mut result = Json::from(JsonMap::from([("output".to_owned(), output)]));
        let hosts = &self.conductor.state().cleanup.may_still_run_on;
        // The runner's schema allows no further member in the result of a success.
        if !hosts.is_empty() && (self.conductor.has_failure() || self.is_canceled()) {
            result.insert(HOSTS_FIELD, json!(hosts));
        }
        if self.conductor.has_failure() {
            result.insert("errors", self.errors());
        } else if self.is_canceled() {
            let names_policy = |error: &&ErrorEntry| error.data.as_ref().is_some_and(|data| data["policy"].is_string());
            if let Some(reason) = self.conductor.state().errors.iter().find(names_policy) {
                result.insert("errors", json!([reason]));
            }
        }
        result
    }

    /// Returns the error log. The failed attempts of a task that has succeeded in the end are marked as `recovered`.
    fn errors(&self) -> Json {
        let (state, mut has_succeeded) = (self.conductor.state(), HashMap::new());
        for task in state.tasks.iter().filter(|task| task.retry.is_some() && !task.is_superseded) {
            let has_failed_items = task.items.iter().flatten().any(|status| status.is_abended());
            *has_succeeded.entry(&task.id).or_insert(true) &= task.status == Status::Succeeded && !has_failed_items;
        }
        let show = |error: &ErrorEntry| {
            let mut shown = error.to_json();
            let is_allowed = error.task_id.as_ref().is_some_and(|task| {
                self.conductor.step(task).is_some()
                    && self.conductor.find_task(task, 0).is_some_and(|(_, task)| task.next.values().any(|fired| *fired))
            });
            // Errors of expressions have no result.
            if error.result.is_some() && error.task_id.as_ref().and_then(|task| has_succeeded.get(task)) == Some(&true)
                || is_allowed
                || self.conductor.is_allowed_cleanup_error(error)
            {
                shown.insert("recovered", json!(true));
            }
            shown
        };
        state.errors.iter().map(show).collect()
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
