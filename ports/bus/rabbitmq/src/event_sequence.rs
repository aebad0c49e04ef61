//! Event numbers of the other processes, in which a gap means that events were lost.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use crate::wire::{Batch, RawEvents};

/// Time after the creation of this process's queue within which every running process has sent its event number. One
/// that appears later was disconnected, and its earlier events are lost.
const NEW_PEER_GRACE_PERIOD: Duration = Duration::from_secs(5);
const MAX_TRACKED_PEERS: usize = 1_024;

pub(crate) struct SequenceTracker {
    since: Instant,
    /// Number that the next event of each process should have.
    next: HashMap<String, u64>,
}

impl SequenceTracker {
    /// `since`: creation time of the queue through which all events arrive.
    pub fn new(since: Instant) -> Self {
        Self { since, next: HashMap::new() }
    }

    /// Like [`Self::record`]. The numbers can't show a gap before a process's first message, so the process says so itself.
    pub fn record_batch(&mut self, from: &str, batch: &Batch<RawEvents<'_>>, now: Instant) -> u64 {
        let hides_gap = batch.after_gap && !self.next.contains_key(from);
        self.record(from, batch.first, batch.events.len() as u64, now).max(hides_gap.into())
    }

    /// Records that events `first .. first + count` of a process arrived. Returns the number of events lost before
    /// them, or 1 if it is unknown.
    fn record(&mut self, from: &str, first: u64, count: u64, now: Instant) -> u64 {
        let end = first.saturating_add(count);
        if let Some(next) = self.next.get_mut(from) {
            let lost = first.saturating_sub(*next);
            *next = end.max(*next);
            return lost;
        }
        if self.next.len() >= MAX_TRACKED_PEERS {
            self.next.clear();
            self.since = now;
        }
        self.next.insert(from.to_owned(), end);
        u64::from(first > 0 && now.duration_since(self.since) > NEW_PEER_GRACE_PERIOD)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn gap_counts_as_lost_events() {
        let start = Instant::now();
        let mut tracker = SequenceTracker::new(start);
        assert_eq!(tracker.record("a", 40, 2, start), 0, "it was there before us");
        assert_eq!(tracker.record("a", 42, 1, start), 0);
        assert_eq!(tracker.record("b", 0, 1, start), 0);
        assert_eq!(tracker.record("a", 50, 1, start), 7);
        assert_eq!(tracker.record("a", 42, 1, start), 0, "said again");
        assert_eq!(tracker.record("a", 51, 0, start), 0, "only says where it is");
        assert_eq!(tracker.record("a", 53, 0, start), 2);
        assert_eq!(tracker.record("b", 1, 5, start), 0);
        let later = start + NEW_PEER_GRACE_PERIOD * 2;
        assert_eq!(tracker.record("new", 0, 3, later), 0);
        assert_eq!(tracker.record("was away", 9, 3, later), 1);
        assert_eq!(tracker.record("was away", 12, 3, later), 0);
    }

    #[test]
    fn reconnection_is_a_loss_unless_the_numbers_continue() {
        let (now, mut batch) = (Instant::now(), Batch::new(7, Vec::new()));
        batch.after_gap = true;
        let mut tracker = SequenceTracker::new(now);
        assert_eq!([(); 2].map(|()| tracker.record_batch("a", &batch, now)), [1, 0]);
    }

    #[test]
    fn number_of_tracked_peers_is_bounded() {
        let start = Instant::now();
        let mut tracker = SequenceTracker::new(start);
        for n in 0..3 * MAX_TRACKED_PEERS {
            assert_eq!(tracker.record(&n.to_string(), 5, 1, start), 0);
        }
        assert!(tracker.next.len() <= MAX_TRACKED_PEERS);
    }
}
