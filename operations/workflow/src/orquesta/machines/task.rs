//! Status transitions of task instances.

use super::super::status::Status;
use Status::*;

/// State of a with-items task's items, except the one that an event is about. The first variant that applies is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OtherItems {
    /// At least one is active.
    Active,
    Paused,
    Canceled,
    Failed,
    Incomplete,
    Completed,
}

/// Engine command. `Retry` retries a task; the others run as tasks of their own.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Command {
    Continue,
    Noop,
    Fail,
    Retry,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    /// Status of the task's action or of one of its items. For an item, this includes the state of the other items if
    /// the effect depends on it.
    Action(Status, Option<OtherItems>),
    /// Request to pause or cancel the workflow.
    Workflow(Status, Option<OtherItems>),
    Command(Command),
}

/// Returns `true` if the effect of an item's status depends on the other items.
pub const fn regards_others(status: Status) -> bool {
    matches!(status, Resuming | Pending | Paused | Succeeded | Failed | Timeout | Abandoned | Canceled)
}

/// Returns the new status, or `None` if it doesn't change.
pub fn next(from: Status, event: Event) -> Option<Status> {
    match (from, event) {
        (Unset, Event::Command(Command::Continue | Command::Noop)) => Some(Succeeded),
        (Unset, Event::Command(Command::Fail)) => Some(Failed),
        (Succeeded | Failed, Event::Command(Command::Retry)) => Some(Retrying),
        (Unset, Event::Action(to @ (Requested | Scheduled | Delayed | Running | Pending), None)) => Some(to),
        (Requested | Scheduled | Delayed, Event::Action(to, None)) => started(from, to),
        (Running, Event::Action(status, others)) => running(status, others),
        (Pausing, Event::Action(status, others)) => pausing(status, others),
        (Canceling, Event::Action(status, others)) => canceling(status, others),
        (Pending, Event::Action(status, None)) => match status {
            Canceled | Succeeded => Some(status),
            Failed | Timeout | Abandoned => Some(Failed),
            _ => None,
        },
        (Paused, Event::Action(to @ (Running | Resuming | Canceling | Canceled), None))
        | (Resuming | Retrying, Event::Action(to @ (Running | Canceling | Canceled), None)) => Some(to),
        (Retrying, Event::Workflow(Canceling | Canceled, _)) => Some(Canceled),
        (Running, Event::Workflow(status, others)) => interrupted(status, others),
        _ => None,
    }
}

const fn started(from: Status, to: Status) -> Option<Status> {
    match (from, to) {
        (Requested, Scheduled) | (Requested | Scheduled, Delayed) => Some(to),
        (_, Running | Pending | Pausing | Paused | Canceling | Canceled | Failed | Timeout | Abandoned) => Some(to),
        _ => None,
    }
}

/// Returns the status after the last active item has ended: canceled or failed if other items were, else `by_itself`.
const fn settled(others: OtherItems, by_itself: Status) -> Status {
    match others {
        OtherItems::Canceled => Canceled,
        OtherItems::Failed => Failed,
        _ => by_itself,
    }
}

const fn running(status: Status, others: Option<OtherItems>) -> Option<Status> {
    match (status, others) {
        (Running, _) | (Succeeded, Some(OtherItems::Active | OtherItems::Incomplete)) => Some(Running),
        (Succeeded, Some(OtherItems::Paused)) => Some(Paused),
        (Succeeded | Pending | Paused, None) => Some(status),
        (Pausing, _) | (Pending | Paused, Some(OtherItems::Active)) => Some(Pausing),
        (Succeeded, Some(others)) => Some(settled(others, Succeeded)),
        (Pending | Paused, Some(others)) => Some(settled(others, Paused)),
        (Canceling, _) | (Canceled, Some(OtherItems::Active)) => Some(Canceling),
        (Failed | Timeout | Abandoned, Some(OtherItems::Active)) => None,
        (Canceled, _) | (Failed | Timeout | Abandoned, Some(OtherItems::Canceled)) => Some(Canceled),
        (Failed | Timeout | Abandoned, _) => Some(Failed),
        _ => None,
    }
}

const fn pausing(status: Status, others: Option<OtherItems>) -> Option<Status> {
    match (status, others) {
        (Canceling, _) => Some(Canceling),
        (_, Some(OtherItems::Active)) => None,
        (Succeeded, Some(OtherItems::Paused | OtherItems::Incomplete)) => Some(Paused),
        (Succeeded, Some(others)) => Some(settled(others, Succeeded)),
        (Pending | Paused, Some(others)) => Some(settled(others, Paused)),
        (Succeeded | Paused | Resuming, None) => Some(status),
        (Canceled, _) | (Failed | Timeout | Abandoned, Some(OtherItems::Canceled)) => Some(Canceled),
        (Failed | Timeout | Abandoned, _) => Some(Failed),
        _ => None,
    }
}

const fn canceling(status: Status, others: Option<OtherItems>) -> Option<Status> {
    match (status, others) {
        (_, Some(OtherItems::Active)) => None,
        (Succeeded, None | Some(OtherItems::Completed)) => Some(Succeeded),
        (Failed | Timeout | Abandoned, None) => Some(Failed),
        (Paused | Canceled, None)
        | (Pending | Paused | Canceled | Failed | Timeout | Abandoned | Succeeded, Some(_)) => Some(Canceled),
        _ => None,
    }
}

/// Applies a request to pause or cancel the workflow. It only affects with-items tasks; plain actions run to
/// completion.
const fn interrupted(status: Status, others: Option<OtherItems>) -> Option<Status> {
    match (status, others) {
        (Pausing | Paused, Some(OtherItems::Active)) => Some(Pausing),
        (Pausing | Paused, Some(OtherItems::Incomplete)) => Some(Paused),
        (Canceling | Canceled, Some(OtherItems::Active)) => Some(Canceling),
        (Canceling | Canceled, Some(OtherItems::Incomplete)) => Some(Canceled),
        _ => None,
    }
}
