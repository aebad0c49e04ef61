//! Progress of the timers.

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::resource;
use crate::time::Timestamp;

/// Scheduled time up to which every tick was fired, or skipped by the misfire policy; the only document of its
/// collection. Later ticks may have been fired too: the derived ids of their trigger instances show it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimerCursor {
    pub id: Id,
    pub at: Timestamp,
}

impl TimerCursor {
    pub fn new(at: Timestamp) -> Self {
        Self { id: Self::singleton_id(), at }
    }

    pub fn singleton_id() -> Id {
        Id::derive("timer-cursor", Timestamp::default(), &[])
    }
}

resource!(TimerCursor: "timer_cursors", |_cursor| {}, []);
