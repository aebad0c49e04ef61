//! The garbage collector's own clock.
//!
//! Deletion is final, and a machine's clock may be wrong, for example after a restore from a backup or without a
//! battery. So the collector keeps its own time in the store. It follows the machine's clock, but after a leap forward
//! only at a bounded pace, which leaves time to correct the clock before much history is lost. If the leap was right,
//! because no node was up for long, old documents merely stay a little longer.

use std::time::Duration;

use model::{GarbageClock, Timestamp, Versioned};
use store::{Batch, StoreExt};

use super::{Collector, Result};

/// While the machine's clock is ahead, the collector's time runs this many times faster than real time: half a day in
/// an hour.
const CATCH_UP_FACTOR: u32 = 12;
/// A larger lead of the machine's clock is logged.
const CLOCK_SKEW_WARNING: Duration = Duration::from_secs(24 * 3600);

impl Collector {
    pub(super) async fn clock(&self) -> Result<Option<Versioned<GarbageClock>>> {
        Ok(self.services.store.read(GarbageClock::singleton_id()).await?)
    }

    pub(super) async fn update_clock(&self, clock: &Versioned<GarbageClock>) -> Result<()> {
        let mut batch = Batch::with_fence(self.fence.clone());
        batch.update(clock);
        self.services.store.commit(batch).await?;
        Ok(())
    }

    /// Returns the collector's time, `passed` after the last call.
    pub(super) async fn time(&self, passed: Duration) -> Result<Timestamp> {
        let now = self.services.now();
        let at = match self.clock().await? {
            None => {
                let mut batch = Batch::with_fence(self.fence.clone());
                batch.insert(&GarbageClock::new(now));
                self.services.store.commit(batch).await?;
                now
            }
            Some(mut clock) => {
                let at = follow(clock.at, passed, now);
                // The stored time never goes back, so a clock that was behind for a while delays nothing once it is
                // corrected.
                clock.doc.at = clock.at.max(at);
                self.update_clock(&clock).await?;
                at
            }
        };
        let ahead = now.saturating_duration_since(at);
        if ahead > CLOCK_SKEW_WARNING {
            tracing::warn!(
                days = ahead.as_secs() / CLOCK_SKEW_WARNING.as_secs(),
                "the clock is far ahead of the last collection: if it is wrong, correct it, or recent history will \
                 soon be deleted"
            );
        }
        Ok(at)
    }
}

/// Moves `last` towards `now`, at most at [`CATCH_UP_FACTOR`]. A clock that is behind is followed at once, because that
/// deletes less.
fn follow(last: Timestamp, passed: Duration, now: Timestamp) -> Timestamp {
    now.min(last.saturating_add(passed.saturating_mul(CATCH_UP_FACTOR)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: Duration = Duration::from_secs(24 * 3600);

    #[test]
    fn a_clock_is_followed_but_not_over_a_leap() {
        let last = Timestamp::from_micros(1_700_000_000_000_000);
        let interval = Duration::from_secs(600);
        assert_eq!(follow(last, interval, last.saturating_add(interval)), last.saturating_add(interval));
        assert_eq!(follow(last, Duration::ZERO, last.saturating_add(DAY)), last, "just started");
        assert_eq!(
            follow(last, interval, last.saturating_add(90 * DAY)),
            last.saturating_add(interval * CATCH_UP_FACTOR)
        );
        assert_eq!(follow(last, interval, last.saturating_sub(DAY)), last.saturating_sub(DAY));
    }
}
