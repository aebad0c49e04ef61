//! State of the garbage collector.

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::resource;
use crate::time::Timestamp;

/// The time that the last collection used as "now"; the only document of its collection. It follows the system clock,
/// but not at once when that is suddenly far ahead.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct GarbageClock {
    pub id: Id,
    pub at: Timestamp,
    /// Documents that the next collection deletes in addition.
    #[serde(default)]
    pub purge: PurgeRequest,
    /// Set once all secrets that an earlier release stored in clear have been encrypted or hashed.
    #[serde(default)]
    pub has_protected: bool,
}

/// An administrator's request to delete history from before these times.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PurgeRequest {
    pub executions: Option<Timestamp>,
    pub trigger_instances: Option<Timestamp>,
    pub rule_enforcements: Option<Timestamp>,
    pub tokens: Option<Timestamp>,
}

impl GarbageClock {
    pub fn new(at: Timestamp) -> Self {
        Self { id: Self::singleton_id(), at, purge: PurgeRequest::default(), has_protected: false }
    }

    pub fn singleton_id() -> Id {
        Id::derive("garbage-clock", Timestamp::default(), &[])
    }
}

resource!(GarbageClock: "garbage_clocks", |_clock| {}, []);
