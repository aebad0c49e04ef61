//! Restart delays of sensors. Pure.
//!
//! StackStorm restarts a sensor twice and then gives up. Here the delay doubles up to a maximum. Unlike those of
//! [`model::Backoff`], the delays aren't random: docs/reference/sensor-protocol.md has them.

use std::time::Duration;

use runners::process::Exit;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RespawnOptions {
    /// Delay before the first restart. It doubles with each further one.
    pub first: Duration,
    pub longest: Duration,
    /// Running time after which a failure counts as the first one again.
    pub healthy: Duration,
}

impl Default for RespawnOptions {
    fn default() -> Self {
        Self { first: Duration::from_millis(2500), longest: Duration::from_secs(60), healthy: Duration::from_secs(10) }
    }
}

/// Counts consecutive failures.
#[derive(Debug, Clone)]
pub struct Respawn {
    options: RespawnOptions,
    failures: u32,
}

impl Respawn {
    pub const fn new(options: RespawnOptions) -> Self {
        Self { options, failures: 0 }
    }

    pub const fn failures(&self) -> u32 {
        self.failures
    }

    /// Resets the count after the sensor was changed.
    pub const fn forget(&mut self) {
        self.failures = 0;
    }

    /// Returns the delay before the next start, after a process ended without being told to. `None` if it ended with
    /// success, and so stays stopped until the sensor changes.
    pub fn on_exit(&mut self, exit: Exit, lived: Duration) -> Option<Duration> {
        if exit == Exit::Code(0) || lived >= self.options.healthy {
            self.failures = 0;
        }
        (exit != Exit::Code(0)).then(|| self.on_failure())
    }

    /// Counts a failure, or a failed start, and returns the delay before the next start.
    pub fn on_failure(&mut self) -> Duration {
        let doublings = self.failures.min(31);
        self.failures = self.failures.saturating_add(1);
        self.options.first.saturating_mul(1 << doublings).min(self.options.longest)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn pauses_double_up_to_a_minute_and_a_healthy_life_ends_the_series() {
        let mut respawn = Respawn::new(RespawnOptions::default());
        let crash = |respawn: &mut Respawn, lived| respawn.on_exit(Exit::Code(1), lived).unwrap().as_secs_f64();
        let pauses: Vec<f64> = (0..7).map(|_| crash(&mut respawn, SECOND)).collect();
        assert_eq!(pauses, [2.5, 5.0, 10.0, 20.0, 40.0, 60.0, 60.0]);
        assert_eq!(crash(&mut respawn, 10 * SECOND), 2.5);
        assert_eq!(crash(&mut respawn, SECOND), 5.0);
        respawn.forget();
        assert_eq!(respawn.on_exit(Exit::Signal(9), SECOND), Some(SECOND * 5 / 2));
        assert_eq!(respawn.on_exit(Exit::Code(0), SECOND), None);
        assert_eq!(respawn.failures(), 0);
    }

    proptest! {
        #[test]
        fn respawn_delay_stays_within_bounds(lives in prop::collection::vec(0u64..20, 1..200)) {
            let options = RespawnOptions::default();
            let mut respawn = Respawn::new(options);
            for lived in lives {
                let pause = respawn.on_exit(Exit::Unknown, Duration::from_secs(lived)).unwrap();
                prop_assert!(pause >= options.first && pause <= options.longest);
            }
        }
    }
}
