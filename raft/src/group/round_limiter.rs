//! The limit on the heartbeat rounds that renewals start. It does no I/O; time is a parameter.
//!
//! A round goes to every member, so one for each renewal would make the traffic grow with the square of the group's
//! size. A renewal that may not start a round shares the next one. That round still begins after the renewal was sent,
//! which is all that [`super::deadlines`] relies on: the limit affects only how soon a renewal is answered.

use std::time::{Duration, Instant};

use parking_lot::Mutex;

use crate::options::Options;

/// Rounds in each renewal interval. They may come all at once, so the renewals of three nodes don't wait.
const MAX_ROUNDS: u32 = 3;

/// A token bucket of rounds.
#[derive(Debug)]
pub struct RoundLimiter {
    refill_interval: Duration,
    full_at: Mutex<Instant>,
}

impl RoundLimiter {
    pub fn new(options: &Options, now: Instant) -> Self {
        Self { refill_interval: options.renew_every() / MAX_ROUNDS, full_at: Mutex::new(now) }
    }

    /// Counts a round that starts now, or returns the time until one may start.
    pub fn try_start(&self, now: Instant) -> Result<(), Duration> {
        let mut full_at = self.full_at.lock();
        let delay = full_at.saturating_duration_since(now + self.refill_interval * (MAX_ROUNDS - 1));
        if !delay.is_zero() {
            return Err(delay);
        }
        *full_at = now.max(*full_at) + self.refill_interval;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn three_nodes_never_wait_and_more_share_rounds() {
        let start = Instant::now();
        let limiter = RoundLimiter::new(&Options::new("", "n"), start);
        let try_at = |ms| limiter.try_start(start + Duration::from_millis(ms));
        for ms in [0, 0, 0, 150, 150, 150, 300, 300, 300] {
            assert_eq!(try_at(ms), Ok(()));
        }
        assert_eq!(try_at(300), Err(Duration::from_millis(50)));
        assert_eq!(try_at(340), Err(Duration::from_millis(10)));
        assert_eq!((350..1_350).filter(|ms| try_at(*ms).is_ok()).count(), 20);
        assert_eq!((0..10).filter(|_| try_at(60_000).is_ok()).count(), 3, "idle time isn't saved up");
    }
}
