//! Runs the steps of a nested list for one item, with its cleanup.

use std::sync::Arc;

use model::execution::UntrustedData;
use model::resource::to_object;
use model::{Json, Object, Timestamp};
use serde_json::{Value, json};
use workflow::orquesta::{Conductor, Program, Status, TaskEvent};

use super::Driver;
use crate::Result;

/// The nested list whose steps the driver runs at present.
#[derive(Debug, Clone, Copy)]
pub(super) struct EnteredList {
    pub item: Option<u32>,
    /// The time at which the timeout of the parent step or the workflow stops the list's main steps.
    pub deadline: Option<Timestamp>,
}

impl Driver<'_> {
    /// Runs all steps of a list at once, ahead of the workflow's simulated clock. The workflow sees the list as running
    /// until its clock catches up.
    pub(super) fn run_list(
        &mut self,
        (task, route): (&Arc<str>, u32),
        item: Option<u32>,
        program: Arc<Program>,
        input: &Value,
    ) -> Result<()> {
        let start = self.env.now;
        let identity = self.rehearsal.conductor.identity();
        let untrusted = UntrustedData::default();
        let mut list = Conductor::create(program, identity, Object::new(), &to_object(input), untrusted, self.env);
        list.request_status(Status::Running).map_err(|error| error.to_string())?;

        self.entered = Some(EnteredList { item, deadline: self.rehearsal.conductor.next_deadline() });
        let around = std::mem::replace(&mut self.rehearsal.conductor, list);
        let running = std::mem::take(&mut self.running);
        self.run()?;
        let list = std::mem::replace(&mut self.rehearsal.conductor, around);
        self.running = running;
        self.entered = None;
        let end = std::mem::replace(&mut self.env.now, start);
        self.keys.set_time(start);

        let event = end_of(&list, item);
        budget::charge(size_of_val(&list)).map_err(|limit| limit.to_string())?;
        self.rehearsal.lists.push(list);
        if end > start {
            self.running.insert((0, end, self.next_number()), (task.clone(), route, event));
        } else {
            self.apply(task, route, event);
        }
        Ok(())
    }

    /// Returns the time at which a timeout around the entered list stops it. No timeout stops its cleanup.
    pub(super) fn outer_deadline(&self) -> Option<Timestamp> {
        self.entered?.deadline.filter(|_| self.rehearsal.conductor.section().is_none())
    }

    /// Cancels the main steps of the entered list for a timeout around it.
    pub(super) fn stop_list(&mut self) {
        self.entered = self.entered.map(|list| EnteredList { deadline: None, ..list });
        self.rehearsal.conductor.record_timeout_cancellation();
        // A list that has completed keeps its status.
        let _ = self.rehearsal.conductor.request_status(Status::Canceled);
        for (task, route, event) in std::mem::take(&mut self.running).into_values() {
            self.cancel(&task, route, &event);
        }
    }
}

/// Returns the event by which a nested list would report its status to the enclosing workflow.
fn end_of(list: &Conductor, item: Option<u32>) -> TaskEvent {
    if !list.status().is_completed() {
        return TaskEvent::new(item, Status::Paused, None);
    }
    let errors = list.state().errors.iter().filter(|error| !list.is_allowed_cleanup_error(error));
    let result = list.has_failure().then(|| Json::from(json!({"errors": Vec::from_iter(errors)})));
    TaskEvent::new(item, list.status(), Some(result.unwrap_or_default()))
}
