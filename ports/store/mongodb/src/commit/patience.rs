//! The time for which a group without a fence waits for the one before it.
//!
//! That one may be blocked by a lock, so the wait is short while commits are fast. It grows when they are slow: otherwise
//! an overloaded server would get more and smaller groups, which load it further.

use std::time::Duration;

const MIN: Duration = Duration::from_millis(50);
const MAX: Duration = Duration::from_secs(1);

#[derive(Debug, Clone, Copy)]
pub(super) struct Patience(pub(super) Duration);

impl Default for Patience {
    fn default() -> Self {
        Self(MIN)
    }
}

impl Patience {
    /// Returns the limit that follows a wait of this length.
    pub(super) fn after(wait: Duration) -> Self {
        Self((wait * 4).clamp(MIN, MAX))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slow_commits_stop_overlapping_and_a_blocked_one_delays_little() {
        let mut patience = Patience::default();
        let waits = [5, 60_000, 5, 600, 600, 600, 600, 60_000].map(|commit_millis| {
            let wait = Duration::from_millis(commit_millis).min(patience.0);
            patience = Patience::after(wait);
            wait.as_millis()
        });
        assert_eq!(waits, [5, 50, 5, 50, 200, 600, 600, 1_000]);
    }
}
