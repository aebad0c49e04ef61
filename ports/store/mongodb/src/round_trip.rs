//! The round-trip time to the server, estimated as the duration of the fastest recent read.
//!
//! An expensive query or a wait for a connection slows down some reads, whereas a slow network slows down all of them.

use std::time::Duration;

use parking_lot::Mutex;

/// Number of reads that the estimate covers.
const WINDOW: usize = 16;
/// Longest round trip that is normal within a region. The alert `SquallStoreSlow` has the same threshold.
const MAX_NORMAL: Duration = Duration::from_millis(25);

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

    pub(crate) fn is_slow(&self) -> bool {
        self.estimate() > MAX_NORMAL
    }

    fn estimate(&self) -> Duration {
        self.0.lock().iter().min().copied().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_slow_only_while_all_recent_reads_are() {
        let round_trip = RoundTrip::default();
        for _ in 0..WINDOW {
            assert!(!round_trip.is_slow());
            round_trip.record(Duration::from_secs(1));
        }
        assert!(round_trip.is_slow());
        round_trip.record(Duration::from_millis(2));
        assert!(!round_trip.is_slow());
    }
}
