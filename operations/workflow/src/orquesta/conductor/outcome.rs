//! The value of `outcome()`.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;
use serde_json::Value;

use super::base::Conductor;
use crate::orquesta::{ErrorEntry, Items, Status, TaskState};

#[derive(Debug, Serialize)]
pub(super) struct Outcome<'a> {
    status: Status,
    errors: &'a [ErrorEntry],
    may_still_run_on: &'a BTreeSet<String>,
    /// Has every task of the definition, so that expressions need no guards.
    pub tasks: BTreeMap<&'a str, TaskOutcome<'a>>,
}

/// The status of a task's latest instance, and the items of all its instances.
#[derive(Debug, Default, Serialize)]
pub(super) struct TaskOutcome<'a> {
    status: Option<Status>,
    pub succeeded: Vec<&'a Value>,
    /// Includes items that were canceled after their start, and so may have done a part of their work.
    pub failed: Vec<&'a Value>,
    not_started: Vec<&'a Value>,
}

impl<'a> TaskOutcome<'a> {
    fn add_items(&mut self, values: Option<&'a [Value]>, statuses: Option<&[Status]>, task: Option<&TaskState>) {
        for (item, value) in (0_u32..).zip(values.into_iter().flatten()) {
            let status = statuses.and_then(|statuses| statuses.get(item as usize)).copied().unwrap_or(Status::Unset);
            let is_unstarted = status == Status::Unset || task.is_some_and(|task| task.unstarted_items.contains(&item));
            let was_attempted = task.is_some_and(|task| task.attempted_items.contains(&item));
            match status {
                Status::Succeeded => self.succeeded.push(value),
                _ if is_unstarted && !was_attempted => self.not_started.push(value),
                _ => self.failed.push(value),
            }
        }
    }
}

impl<'a> Outcome<'a> {
    /// Returns `None` until the main tasks have completed.
    pub fn new(conductor: &'a Conductor) -> Option<Self> {
        let status = Some(conductor.main_outcome()).filter(|status| status.is_completed())?;
        let (state, names) = (conductor.state(), conductor.program().definition.tasks.keys());
        let mut tasks: BTreeMap<_, _> = names.map(|name| (name.as_str(), TaskOutcome::default())).collect();
        for instance in state.tasks.iter().filter(|instance| !instance.is_superseded) {
            let Some(task) = tasks.get_mut(&*instance.id) else { continue };
            task.status = Some(instance.status).filter(|status| *status != Status::Unset);
            task.add_items(instance.item_values.as_deref(), instance.items.as_deref(), Some(instance));
        }
        for staged in state.staged.values().filter(|staged| !staged.completed) {
            let Some(task) = tasks.get_mut(&*staged.id) else { continue };
            let instance = conductor.find_task(&staged.id, staged.route).map(|(_, instance)| instance);
            let instance = instance.filter(|instance| !instance.status.is_completed());
            task.add_items(staged.item_values.as_deref(), staged.items.as_ref().map(Items::statuses), instance);
        }
        // The log also has failures that were handled.
        let errors = if status == Status::Succeeded { &[] } else { state.errors.as_slice() };
        Some(Self { status, errors, may_still_run_on: &state.cleanup.may_still_run_on, tasks })
    }
}

impl Conductor {
    /// Records hosts that haven't confirmed the end of a task's command.
    pub fn record_unconfirmed_hosts(&mut self, hosts: BTreeSet<String>) {
        self.state.cleanup.may_still_run_on.extend(hosts);
    }

    /// Records that an item ends without its action having begun. Must precede the event of its end.
    pub fn record_unstarted_item(&mut self, task: &str, route: u32, item: u32) {
        if let Some((seq, _)) = self.find_task(task, route).filter(|_| self.is_cleanup_pending()) {
            self.state.tasks[seq as usize].unstarted_items.insert(item);
            self.index.unstored.tasks.insert(seq);
        }
    }
}
