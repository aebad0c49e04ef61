//! Decides what a node does while it has no contact with the host of a script. No I/O.

use std::time::Duration;

/// Time for which a node tries before it gives up, or lets another node try.
pub const PATIENCE: Duration = Duration::from_secs(15);

pub struct LostContact {
    /// Time since the host was last heard.
    pub duration: Duration,
    /// Set if the script may be running.
    pub is_started: bool,
    pub is_canceled: bool,
    /// Set if the script's time limit has passed.
    pub is_overdue: bool,
    /// Set if the attempt has no other hosts, which a change of the node would interrupt.
    pub is_only_host: bool,
}

#[derive(Debug, PartialEq, Eq)]
pub enum Reaction {
    Retry,
    /// Retries, and says so in the execution.
    Wait,
    /// Leaves the attempt to the next node that takes its job, which may have a way to the host.
    Leave,
    GiveUp,
}

impl LostContact {
    pub fn decide(&self) -> Reaction {
        if self.duration < PATIENCE {
            Reaction::Retry
        } else if !self.is_started || self.is_canceled || self.is_overdue {
            Reaction::GiveUp
        } else if self.is_only_host {
            Reaction::Leave
        } else {
            Reaction::Wait
        }
    }
}
