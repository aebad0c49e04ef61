//! Delays between attempts.

use std::time::Duration;

/// Delays that double from an initial value up to a maximum.
///
/// Each is shortened by up to half at random, so that nodes which lost the same server don't return to it at the same
/// time.
#[derive(Debug, Clone)]
pub struct Backoff {
    initial: Duration,
    max: Duration,
    /// The next delay, before it is shortened.
    next: Duration,
}

impl Backoff {
    pub const fn new(initial: Duration, max: Duration) -> Self {
        Self { initial, max, next: initial }
    }

    pub fn next_delay(&mut self) -> Duration {
        let delay = self.next;
        self.next = delay.saturating_mul(2).min(self.max);
        delay.mul_f64(rand::random_range(0.5..=1.0))
    }

    /// Starts again from the initial delay.
    pub const fn reset(&mut self) {
        self.next = self.initial;
    }
}

/// Varies a duration by up to 30 percent, so that nodes don't act at the same time.
pub fn jittered(duration: Duration) -> Duration {
    duration.mul_f64(rand::random_range(0.7..1.3))
}

#[cfg(test)]
mod tests {
    use super::*;

    const INITIAL: Duration = Duration::from_millis(50);
    const MAX: Duration = Duration::from_millis(300);

    #[test]
    fn delays_double_up_to_maximum_until_reset() {
        let mut backoff = Backoff::new(INITIAL, MAX);
        for _ in 0..2 {
            for millis in [50, 100, 200, 300, 300] {
                let (full, delay) = (Duration::from_millis(millis), backoff.next_delay());
                assert!(delay >= full / 2 && delay <= full, "{delay:?} instead of {full:?}");
            }
            backoff.reset();
        }
    }

    #[test]
    fn delays_are_random() {
        let first = |_| Backoff::new(INITIAL, MAX).next_delay();
        let delays: std::collections::BTreeSet<Duration> = (0..20).map(first).collect();
        assert!(delays.len() > 1);
    }
}
