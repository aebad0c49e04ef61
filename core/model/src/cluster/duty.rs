//! Duties of the cluster, their leases, and node sessions.

use std::time::Instant;

use serde::{Deserialize, Serialize};

use crate::resource::names::named_enum;

named_enum! {
    /// Work that exactly one node does at a time.
    pub enum Duty {
        Timers = "timers",
        GarbageCollector = "garbage-collector",
        // Its holder also sends the mail and webhooks of the outbox.
        BackupScheduler = "backup-scheduler",
        /// Connection to the chat service, and its outbox.
        Chatops = "chatops",
    }
}

/// Returns the name of a sensor's fence in the store. That of a duty has the duty's name.
pub fn sensor_fence(reference: &str) -> String {
    format!("sensor:{reference}")
}

/// Time-limited right to a duty. `valid_until` is measured on this process's monotonic clock, from the moment when the
/// last accepted renewal was *sent*. Writes made under the lease carry `epoch` as a fencing token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Lease {
    pub epoch: u64,
    pub valid_until: Instant,
}

impl Lease {
    pub fn is_valid(&self) -> bool {
        Instant::now() < self.valid_until
    }
}

/// A node's membership from its start (or rejoin) to its loss. Claims made under an ended session are void.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    pub node: String,
    pub epoch: u64,
}
