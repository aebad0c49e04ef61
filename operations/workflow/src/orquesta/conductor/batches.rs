//! Batches of items, and the number of items that may fail.

use super::super::machines::task::{Event, OtherItems};
use super::base::Conductor;
use super::index::TaskRoute;
use crate::orquesta::spec::quantities::Batches;
use crate::orquesta::{Items, StagedTask, Status};

/// Returns the number of items that may start without beginning a batch before the previous one has completed.
pub(super) fn startable_items(batches: &Batches, items: &mut Items, limit: usize) -> usize {
    let Some(next) = items.pending_items(1).first().copied() else { return 0 };
    let (batch, statuses) = (batches.containing(next, items.len()), items.statuses());
    // All items that run or wait are in one batch.
    let is_open = !items.tally().any(Status::takes_slot)
        || statuses[batch.start..next].iter().rev().any(|status| status.takes_slot());
    if !is_open {
        return 0;
    }
    statuses[next..batch.end].iter().filter(|status| **status == Status::Unset).take(limit).count()
}

pub(super) fn has_too_many_failures(staged: &StagedTask) -> bool {
    let failures = staged.items.as_ref().map_or(0, |items| items.tally().count_where(Status::is_abended));
    staged.max_failures.is_some_and(|limit| failures as usize > limit)
}

impl Conductor {
    /// Lets the failure that is reported next stop a task, whatever its `max_failures`. A retry or re-run has the limit again.
    pub fn end_tolerance(&mut self, task: &str, route: u32) {
        if let Some(number) = self.program.graph.node_of(task).and_then(|node| self.index.staged((node, route)))
            && let Some(limit) = self.state.staged.get_mut(&number).and_then(|staged| staged.max_failures.as_mut())
        {
            *limit = 0;
            self.index.unstored.staged.insert(number);
        }
    }

    /// Returns the event that the recorded status of an item is for its task. With a limit on failures, or after a timeout,
    /// no single item decides: the task ends when none runs or waits, and none may start.
    pub(super) fn item_event(&self, place: TaskRoute, status: Status, others: Option<OtherItems>) -> Event {
        let staged = self.index.staged(place).and_then(|number| self.state.staged.get(&number));
        let has_timed_out = self.has_timed_out(place);
        if status == Status::Succeeded
            && others == Some(OtherItems::Failed)
            && !has_timed_out
            && staged.is_some_and(|staged| !staged.named_items.is_empty())
        {
            return Event::Action(status, Some(OtherItems::Incomplete));
        }
        let staged = staged.filter(|staged| others.is_some() && (staged.max_failures.is_some() || has_timed_out));
        let Some((staged, items)) = staged.and_then(|staged| Some((staged, staged.items.as_ref()?))) else {
            return Event::Action(status, others);
        };
        let others = match others {
            Some(others @ (OtherItems::Active | OtherItems::Paused | OtherItems::Canceled)) => others,
            _ if !status.is_completed() => OtherItems::Incomplete,
            _ if has_timed_out || has_too_many_failures(staged) => OtherItems::Failed,
            _ if items.tally().count(Status::Unset) > 0 => OtherItems::Incomplete,
            _ if self.has_item_with_failed_cleanup(&staged.id, items) => OtherItems::Failed,
            _ => OtherItems::Completed,
        };
        Event::Action(if status.is_abended() { Status::Succeeded } else { status }, Some(others))
    }
}
