//! Backoff for documents that recovery queues again.

use std::collections::HashMap;
use std::time::Duration;

use model::Id;
use tokio::time::Instant;

/// Maximum number of ids kept; beyond it all are forgotten and count as new.
const BOUND: usize = 100_000;

/// Lets a document be queued again after a delay that doubles each time.
#[derive(Debug)]
pub(super) struct Backoff {
    pub first: Duration,
    longest: Duration,
    delays: HashMap<Id, (Instant, Duration)>,
}

impl Backoff {
    pub(super) fn new(first: Duration, longest: Duration) -> Self {
        Self { first, longest, delays: HashMap::new() }
    }

    /// Returns `true` if the document may be queued now, and then counts it as queued.
    pub(super) fn allows(&mut self, id: Id, now: Instant) -> bool {
        let pause = match self.delays.get(&id) {
            Some((until, _)) if now < *until => return false,
            Some((_, pause)) => (*pause * 2).min(self.longest),
            None => self.first,
        };
        if self.delays.len() >= BOUND {
            self.delays.clear();
        }
        self.delays.insert(id, (now + pause, pause));
        true
    }

    /// Forgets a document that was queued in vain, so that it may be queued again at once.
    pub(super) fn forget(&mut self, id: Id) {
        self.delays.remove(&id);
    }

    /// Forgets documents that have not been queued for long.
    pub(super) fn prune(&mut self, now: Instant) {
        self.delays.retain(|_, (until, pause)| now < *until + *pause);
    }
}

#[cfg(test)]
mod tests {
    use model::Timestamp;

    use super::*;

    #[test]
    fn pauses_grow_to_the_longest() {
        let mut backoff = Backoff::new(Duration::from_secs(5), Duration::from_secs(20));
        let id = Id::derive("test", Timestamp::default(), &[]);
        let start = Instant::now();
        let allowed: Vec<u64> = (0..100).filter(|at| backoff.allows(id, start + Duration::from_secs(*at))).collect();
        assert_eq!(allowed, [0, 5, 15, 35, 55, 75, 95]);
        backoff.prune(start + Duration::from_secs(1_000));
        assert!(backoff.delays.is_empty());
    }
}
