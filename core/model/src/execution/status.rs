//! Execution statuses and the transitions between them.

use crate::resource::names::named_enum;

named_enum! {
    /// Status of an execution, in the order in which StackStorm's error messages list them.
    pub enum Status {
        Requested = "requested",
        Scheduled = "scheduled",
        Delayed = "delayed",
        Running = "running",
        Succeeded = "succeeded",
        Failed = "failed",
        Timeout = "timeout",
        Abandoned = "abandoned",
        Canceling = "canceling",
        Canceled = "canceled",
        Pending = "pending",
        Pausing = "pausing",
        Paused = "paused",
        Resuming = "resuming",
    }
}

use Status::{
    Abandoned, Canceled, Canceling, Delayed, Failed, Paused, Pausing, Pending, Requested, Resuming, Running, Scheduled,
    Succeeded, Timeout,
};

impl Status {
    /// Statuses of executions that no runner has claimed.
    pub const NOT_STARTED: [Self; 3] = [Requested, Delayed, Scheduled];

    pub fn is_unclaimed(self) -> bool {
        Self::NOT_STARTED.contains(&self)
    }

    pub fn parse(text: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|status| status.as_str() == text)
    }

    /// Returns `true` for statuses that no other follows.
    pub const fn is_completed(self) -> bool {
        matches!(self, Succeeded | Failed | Timeout | Canceled | Abandoned)
    }

    pub const fn is_failed(self) -> bool {
        matches!(self, Failed | Timeout | Abandoned)
    }

    pub const fn is_cancelable(self) -> bool {
        matches!(self, Requested | Scheduled | Delayed | Running | Pausing | Paused | Resuming)
    }

    /// Returns `true` if an execution may change from this status to `to`. Completed statuses have no transitions, and
    /// no status has one to itself.
    pub const fn can_transition_to(self, to: Status) -> bool {
        match self {
            Requested | Delayed => {
                matches!(to, Requested | Delayed | Scheduled | Canceling | Canceled | Failed | Abandoned | Timeout)
                    && !matches!((self, to), (Requested, Requested) | (Delayed, Delayed))
            }
            Scheduled => {
                matches!(to, Running | Delayed | Requested | Canceling | Canceled | Failed | Abandoned | Timeout)
            }
            Running => matches!(
                to,
                Succeeded | Failed | Timeout | Abandoned | Canceling | Canceled | Pending | Pausing | Paused
            ),
            Pending => matches!(to, Succeeded | Failed | Timeout | Canceling | Canceled | Running | Abandoned),
            Pausing => matches!(to, Paused | Running | Canceling | Canceled | Succeeded | Failed | Timeout | Abandoned),
            Paused => matches!(to, Pausing | Resuming | Running | Canceling | Canceled | Failed | Timeout | Abandoned),
            Resuming => matches!(
                to,
                Running | Pausing | Paused | Canceling | Canceled | Succeeded | Failed | Timeout | Abandoned
            ),
            // A result that arrives during a cancellation doesn't change the status: the execution ends as canceled, or
            // as abandoned if its runner is lost.
            Canceling => matches!(to, Canceled | Abandoned),
            Succeeded | Failed | Timeout | Abandoned | Canceled => false,
        }
    }
}

impl std::fmt::Display for Status {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn completed_statuses_are_final() {
        for from in Status::ALL.into_iter().filter(|s| s.is_completed()) {
            for to in Status::ALL {
                assert!(!from.can_transition_to(to), "{from} → {to}");
            }
        }
    }

    #[test]
    fn every_open_status_can_end_and_none_stays() {
        for from in Status::ALL.into_iter().filter(|s| !s.is_completed()) {
            assert!(Status::ALL.into_iter().any(|to| to.is_completed() && from.can_transition_to(to)), "{from}");
            assert!(!from.can_transition_to(from), "{from}");
            assert_eq!(Status::parse(from.as_str()), Some(from));
        }
    }
}
