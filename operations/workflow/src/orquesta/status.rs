//! Statuses of workflows, task instances and items.

use std::fmt;

use serde::de::value::{Error, StrDeserializer};
use serde::{Deserialize, Serialize};

/// Status of a workflow, task instance or item. Their transitions differ (see [`super::machines`]).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    /// Nothing has happened yet. Serialised as the text `null`.
    #[default]
    #[serde(rename = "null")]
    Unset,
    Requested,
    Scheduled,
    Delayed,
    Running,
    Pending,
    Pausing,
    Paused,
    Resuming,
    Succeeded,
    Failed,
    Timeout,
    Abandoned,
    Retrying,
    Canceling,
    Canceled,
}

use Status::*;

impl Status {
    pub const ALL: [Self; 16] = [
        Unset, Requested, Scheduled, Delayed, Running, Pending, Pausing, Paused, Resuming, Succeeded, Failed, Timeout,
        Abandoned, Retrying, Canceling, Canceled,
    ];

    pub fn parse(text: &str) -> Option<Self> {
        Self::deserialize(StrDeserializer::<Error>::new(text)).ok()
    }

    /// Returns `true` if an execution with this status has just started. Such an event creates a new instance of a task
    /// that has completed.
    pub const fn is_starting(self) -> bool {
        matches!(self, Requested | Scheduled | Delayed | Running | Pending)
    }

    /// Returns `true` if a workflow with this status schedules tasks.
    pub const fn is_schedulable(self) -> bool {
        matches!(self, Requested | Scheduled | Delayed | Running | Resuming | Retrying)
    }

    /// Returns `true` if something runs with this status, or will run without another request.
    pub const fn is_active(self) -> bool {
        matches!(self, Requested | Scheduled | Delayed | Running | Resuming | Pausing | Canceling)
    }

    pub const fn is_abended(self) -> bool {
        matches!(self, Failed | Timeout | Abandoned)
    }

    pub const fn is_completed(self) -> bool {
        matches!(self, Succeeded | Failed | Timeout | Abandoned | Canceled)
    }

    /// Returns `true` if an item with this status counts towards the concurrency of its task. Unlike in Orquesta, one
    /// that waits does.
    pub const fn takes_slot(self) -> bool {
        self.is_active() || self.is_held()
    }

    /// Returns `true` for `pausing`, `paused` and `pending`.
    pub const fn is_held(self) -> bool {
        matches!(self, Pausing | Paused | Pending)
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl From<model::Status> for Status {
    /// All statuses of executions exist here too.
    fn from(status: model::Status) -> Self {
        Self::parse(status.as_str()).unwrap_or_default()
    }
}

/// Number of task instances or items with each status.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StatusCounts([u32; Status::ALL.len()]);

impl StatusCounts {
    pub const fn add(&mut self, status: Status) {
        self.0[status as usize] += 1;
    }

    pub const fn remove(&mut self, status: Status) {
        self.0[status as usize] -= 1;
    }

    pub const fn move_one(&mut self, from: Status, to: Status) {
        self.remove(from);
        self.add(to);
    }

    pub const fn count(&self, status: Status) -> u32 {
        self.0[status as usize]
    }

    /// Returns how many have a status for which `set` returns `true`.
    pub fn count_where(&self, set: impl Fn(Status) -> bool) -> u32 {
        Status::ALL.into_iter().filter(|status| set(*status)).map(|status| self.count(status)).sum()
    }

    pub fn any(&self, set: impl Fn(Status) -> bool) -> bool {
        self.count_where(set) > 0
    }
}
