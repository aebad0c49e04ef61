//! Status transitions of workflows.

use super::super::status::Status;
use Status::*;

/// State of all tasks after one has succeeded or its failure was handled. The first variant that applies is used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TasksSummary {
    /// A task is canceled or canceling.
    Canceled,
    /// A task is pausing, paused or pending.
    Paused,
    /// There are more tasks to run.
    Incomplete,
    Completed,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Event {
    /// A status was requested. `active` is set if any task is active, `over` if none is active, staged or paused.
    Request { status: Status, active: bool, over: bool },
    /// A task instance has processed an event and has this status. `remediated` is set if it failed and a transition
    /// handles the failure.
    Task { status: Status, remediated: bool, active: bool, standing: TasksSummary },
}

/// Returns the new status, or `None` if it doesn't change.
pub fn next(from: Status, event: Event) -> Option<Status> {
    match event {
        Event::Request { status, active, over } => requested(from, status, active, over),
        Event::Task { status, remediated, active, standing } => {
            let well = status == Succeeded || remediated;
            match from {
                Running | Pausing | Resuming if well => ended_well(from, remediated, active, standing),
                Running | Pausing | Resuming => other_event(from, status, active),
                Canceling => canceling(status, well, active),
                Paused if matches!(status, Running | Resuming) => Some(Running),
                _ => None,
            }
        }
    }
}

const fn pause(active: bool) -> Status {
    if active { Pausing } else { Paused }
}

const fn cancel(active: bool) -> Status {
    if active { Canceling } else { Canceled }
}

const fn requested(from: Status, to: Status, active: bool, over: bool) -> Option<Status> {
    match (from, to) {
        (Unset, Requested | Scheduled | Delayed | Running)
        | (Requested, Scheduled | Delayed | Running)
        | (Scheduled, Delayed | Running)
        | (Delayed, Scheduled | Running)
        | (Pausing, Running | Resuming)
        | (Resuming, Running)
        | (Running, Succeeded) => Some(to),
        (
            Unset | Requested | Scheduled | Delayed | Running | Pausing | Paused | Resuming | Canceling | Succeeded,
            Failed,
        ) => Some(Failed),
        (Requested | Scheduled | Delayed, Pausing | Paused) if !active => Some(Paused),
        (Requested | Scheduled | Delayed | Paused, Canceling | Canceled) if !active => Some(Canceled),
        (Running | Pausing | Resuming, Pausing | Paused) => Some(pause(active)),
        (Running | Pausing | Resuming | Canceling, Canceling | Canceled) => Some(cancel(active)),
        (Paused, Running | Resuming) => Some(if over { Succeeded } else { to }),
        _ => None,
    }
}

/// Returns the status after a task has succeeded, or its failure was handled.
const fn ended_well(from: Status, remediated: bool, active: bool, standing: TasksSummary) -> Option<Status> {
    match (from, standing) {
        (Resuming, TasksSummary::Paused | TasksSummary::Canceled) if active => None,
        (Pausing, TasksSummary::Canceled) if active && !remediated => Some(Pausing),
        (_, TasksSummary::Canceled) => Some(cancel(active)),
        (Pausing, _) | (_, TasksSummary::Paused) => Some(pause(active)),
        (_, TasksSummary::Completed) if !active => Some(Succeeded),
        _ => Some(Running),
    }
}

/// Returns the status after any other event of a task.
const fn other_event(from: Status, status: Status, active: bool) -> Option<Status> {
    match (from, status) {
        (_, Pending) | (Pausing, Paused | Retrying) => Some(pause(active)),
        (Running, Paused) if !active => Some(Paused),
        (Resuming, Running) => Some(Running),
        (_, Canceling) => Some(Canceling),
        (_, Canceled) => Some(cancel(active)),
        (_, Failed | Timeout | Abandoned) => Some(Failed),
        _ => None,
    }
}

const fn canceling(status: Status, well: bool, active: bool) -> Option<Status> {
    match status {
        _ if well => Some(cancel(active)),
        Pending | Paused | Canceled | Retrying | Failed | Timeout | Abandoned => Some(cancel(active)),
        _ => None,
    }
}
