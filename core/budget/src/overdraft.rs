//! Turns at exceeding the node's memory.
//!
//! Work that waits for memory may hold some that others wait for, so one of them has to go on. The next one does when
//! that one has ended, or has had its time: it may be waiting for the next.

use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant};

/// Time for which work that must not fail waits before it asks for a turn, and for which a turn keeps others waiting.
pub(crate) const OVERDRAFT_DELAY: Duration = Duration::from_secs(30);

static LATEST: Mutex<Option<Overdraft>> = Mutex::new(None);

/// The right of one budget to exceed the node's memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Overdraft {
    since: Instant,
}

impl Overdraft {
    /// Returns `None` while it is another budget's turn.
    pub(crate) fn try_acquire() -> Option<Self> {
        let mut latest = LATEST.lock().unwrap_or_else(PoisonError::into_inner);
        let is_free = latest.is_none_or(|latest| latest.since.elapsed() >= OVERDRAFT_DELAY);
        is_free.then(|| *latest.insert(Self { since: Instant::now() }))
    }

    pub(crate) fn release(self) {
        LATEST.lock().unwrap_or_else(PoisonError::into_inner).take_if(|latest| *latest == self);
    }
}
