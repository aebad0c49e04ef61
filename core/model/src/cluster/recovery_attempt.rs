//! Records of work that is tried again after a node was lost.

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::{index, resource};
use crate::time::Timestamp;

/// Work that a node is doing after another one was lost. It is deleted when the work ends, so one that remains shows that
/// this node stopped too. The id is derived from the work.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryAttempt {
    pub id: Id,
    pub node: String,
    /// Differs with each start of the node.
    pub process: Id,
    /// Number of earlier attempts during which their node stopped.
    pub crashes: u32,
    pub started_at: Timestamp,
}

resource!(RecoveryAttempt: "recovery_attempts", |attempt| { started_at: Int }, [index(&["started_at"])]);

/// Outcome of work that may have crashed nodes before.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum GuardOutcome<T> {
    Done(T),
    /// The work hasn't run. It has to be tried again later.
    Postponed,
    /// The work must fail with this reason.
    GivenUp(String),
}
