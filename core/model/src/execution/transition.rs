//! Changes of an execution's status, and their log.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{Execution, Status, Timestamp};

/// A status of an execution, and the time at which it began.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StatusChange {
    pub timestamp: Timestamp,
    pub status: Status,
}

/// The status machine has no such transition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("an execution can't go from {from} to {to}")]
pub struct InvalidTransition {
    pub from: Status,
    pub to: Status,
}

impl Execution {
    /// Changes the status and adds a log entry; a completed status also sets the end time.
    ///
    /// Timestamps in the log never go back, even if the clock does.
    pub fn transition_to(&mut self, to: Status, now: Timestamp) -> Result<(), InvalidTransition> {
        if !self.status.can_transition_to(to) {
            return Err(InvalidTransition { from: self.status, to });
        }
        let now = self.log.last().map_or(now, |last| now.max(last.timestamp));
        self.status = to;
        self.log.push(StatusChange { timestamp: now, status: to });
        if to.is_completed() {
            self.end_timestamp = Some(now.max(self.start_timestamp));
            self.check_at = None;
            self.postrun_pending = true;
        }
        Ok(())
    }
}
