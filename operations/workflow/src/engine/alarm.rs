//! Wakes the engine when a timer is due. This only saves time: timers are in the outbox, where every engine looks for
//! them at an interval.

use std::collections::BTreeSet;

use model::{Clock, Timestamp};
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::timeout;

/// Maximum number of different times that are known. Timers beyond it are found at the engine's interval.
const MAX_TIMES: usize = 10_000;

#[derive(Debug, Default)]
pub struct Alarm {
    times: Mutex<BTreeSet<Timestamp>>,
    added: Notify,
}

impl Alarm {
    pub fn set(&self, due: Timestamp) {
        let mut times = self.times.lock();
        if times.len() < MAX_TIMES {
            times.insert(due);
        }
        drop(times);
        self.added.notify_one();
    }

    /// Sets a time, unless the alarm rings by then anyway. Returns `true` if it was set.
    pub fn set_unless_earlier(&self, due: Timestamp) -> bool {
        let is_first = self.times.lock().first().is_none_or(|first| *first > due);
        if is_first {
            self.set(due);
        }
        is_first
    }

    /// Waits until the next timer is due.
    pub async fn ring(&self, clock: &dyn Clock) {
        loop {
            let next = self.times.lock().first().copied();
            let Some(due) = next else {
                self.added.notified().await;
                continue;
            };
            let now = clock.now();
            if due <= now {
                self.times.lock().retain(|time| *time > now);
                return;
            }
            // Either an earlier timer was added, or this one is due.
            let _ = timeout(due.saturating_duration_since(now), self.added.notified()).await;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use model::SystemClock;

    use super::*;

    #[tokio::test]
    async fn alarm_rings_for_timer_that_is_added_while_it_waits() {
        let alarm = Alarm::default();
        let clock = SystemClock;
        alarm.set(clock.now().saturating_add(Duration::from_secs(3600)));
        let add = async {
            tokio::time::sleep(Duration::from_millis(5)).await;
            alarm.set(clock.now());
        };
        let rings = async { tokio::join!(alarm.ring(&clock), add) };
        assert!(timeout(Duration::from_secs(60), rings).await.is_ok());
        assert_eq!(alarm.times.lock().len(), 1, "the other timer is still known");
    }
}
