//! The earliest start of an execution, and the waits that postpone it.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::{Execution, Status, Timestamp};

/// An execution's wait for an unavailable source of external secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecretWait {
    pub reason: String,
    pub since: Timestamp,
    pub retry_at: Timestamp,
    /// The execution fails if the source is still unavailable then.
    pub deadline: Timestamp,
}

/// An execution's wait for the window of its action.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct WindowWait {
    /// Ref of the policy.
    pub policy: String,
    pub opens_at: Timestamp,
    /// That time in the window's time zone, for people.
    pub local_time: String,
}

impl Execution {
    pub fn earliest_start(&self) -> Timestamp {
        let ready = self.ready_at();
        self.window_wait.as_ref().map_or(ready, |wait| wait.opens_at.max(ready))
    }

    /// Returns the wait for a window that has yet to open.
    pub fn awaited_window(&self, now: Timestamp) -> Option<&WindowWait> {
        self.window_wait.as_deref().filter(|wait| self.status == Status::Delayed && wait.opens_at > now)
    }

    /// Returns the earliest start without regard to windows.
    pub fn ready_at(&self) -> Timestamp {
        let requested = self.start_timestamp.saturating_add(Duration::from_millis(self.delay.unwrap_or(0)));
        let requested = self.wait.as_ref().map_or(requested, |wait| wait.ends_at.max(requested));
        self.secret_wait.as_ref().map_or(requested, |wait| wait.retry_at)
    }
}
