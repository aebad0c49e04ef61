//! The round-trip time to the server, estimated as the duration of the fastest recent read.
//!
//! An expensive query or a wait for a connection slows down some reads, whereas a slow network slows down all of them.

use std::time::Duration;

use parking_lot::Mutex;

/// Number of reads that the estimate covers.
const WINDOW: usize = 16;
/// Longest round trip that is normal within a region. The alert `SquallStoreSlow` has the same threshold.
const MAX_NORMAL: Duration = Duration::from_millis(25);
/// Shortest time after which Linux sends a lost packet again.
const RETRANSMISSION_TIMEOUT: Duration = Duration::from_millis(200);

#[derive(Debug, Default)]
pub(crate) struct RoundTrip(Mutex<[Duration; WINDOW]>);

impl RoundTrip {
    /// Records the duration of a successful read.
    pub(crate) fn record(&self, duration: Duration) {
        {
            let mut recent = self.0.lock();
            recent.rotate_right(1);
            recent[0] = duration;
        }
        metrics::histogram!("squall_store_read_seconds").record(duration);
        metrics::gauge!("squall_store_round_trip_seconds").set(self.estimate());
    }

    /// Returns `true` if all recent reads were slow, or if packets seem to get lost: a read has stalled, although the
    /// server has answered a quarter of them promptly.
    pub(crate) fn is_slow(&self) -> bool {
        let recent = *self.0.lock();
        let prompt = recent.iter().filter(|read| **read <= MAX_NORMAL).count();
        let has_stalled = recent.iter().any(|read| *read >= RETRANSMISSION_TIMEOUT);
        prompt == 0 || (has_stalled && prompt >= WINDOW / 4)
    }

    fn estimate(&self) -> Duration {
        self.0.lock().iter().min().copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn latency_and_packet_loss_are_told_from_a_busy_server() {
        let round_trip = RoundTrip::default();
        assert!(!round_trip.is_slow());
        let is_slow_after = |millis: &[u64]| {
            for millis in millis.iter().cycle().take(WINDOW) {
                round_trip.record(Duration::from_millis(*millis));
            }
            round_trip.is_slow()
        };
        assert!(is_slow_after(&[60, 80]));
        assert!(is_slow_after(&[2, 2, 2, 205]));
        assert!(!is_slow_after(&[2, 80]));
        assert!(!is_slow_after(&[10, 40, 90, 300, 150, 60, 400, 80]));
    }
}
