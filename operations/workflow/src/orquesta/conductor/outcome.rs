//! The value of `outcome()`.

use std::collections::BTreeMap;

use serde::Serialize;
use serde_json::Value;

use super::base::Conductor;
use crate::orquesta::{ErrorEntry, Items, Status};

#[derive(Debug, Serialize)]
pub(super) struct Outcome<'a> {
    status: Status,
    errors: &'a [ErrorEntry],
    /// Has every task of the definition, so that expressions need no guards.
    tasks: BTreeMap<&'a str, TaskOutcome<'a>>,
}

/// The status of a task's latest instance, and the items of all its instances.
#[derive(Debug, Default, Serialize)]
struct TaskOutcome<'a> {
    status: Option<Status>,
    succeeded: Vec<&'a Value>,
    /// Includes canceled items, which may have done a part of their work.
    failed: Vec<&'a Value>,
    not_started: Vec<&'a Value>,
}

impl<'a> TaskOutcome<'a> {
    fn add_items(&mut self, values: Option<&'a [Value]>, statuses: Option<&[Status]>) {
        for (item, value) in values.into_iter().flatten().enumerate() {
            match statuses.and_then(|statuses| statuses.get(item)) {
                Some(Status::Succeeded) => self.succeeded.push(value),
                Some(Status::Unset) | None => self.not_started.push(value),
                Some(_) => self.failed.push(value),
            }
        }
    }
}

impl<'a> Outcome<'a> {
    /// Returns `None` until the main tasks have completed.
    pub fn new(conductor: &'a Conductor) -> Option<Self> {
        let status = Some(conductor.main_status()).filter(|status| status.is_completed())?;
        let (state, names) = (conductor.state(), conductor.program().definition.tasks.keys());
        let mut tasks: BTreeMap<_, _> = names.map(|name| (name.as_str(), TaskOutcome::default())).collect();
        for instance in state.tasks.iter().filter(|instance| !instance.is_superseded) {
            let Some(task) = tasks.get_mut(&*instance.id) else { continue };
            task.status = Some(instance.status).filter(|status| *status != Status::Unset);
            task.add_items(instance.item_values.as_deref(), instance.items.as_deref());
        }
        for staged in state.staged.values().filter(|staged| !staged.completed) {
            let Some(task) = tasks.get_mut(&*staged.id) else { continue };
            task.add_items(staged.item_values.as_deref(), staged.items.as_ref().map(Items::statuses));
        }
        // The log also has failures that were handled.
        let errors = if status == Status::Succeeded { &[] } else { state.errors.as_slice() };
        Some(Self { status, errors, tasks })
    }
}
