//! Waits for conditions.

use std::fmt::Display;
use std::time::{Duration, Instant};

/// Time for something that happens within the test's process, in a debug build on a busy machine.
pub const TEST_TIMEOUT: Duration = Duration::from_secs(30);

const FIRST_INTERVAL: Duration = Duration::from_millis(2);
/// A request costs a debug build several milliseconds, so earlier ones would only delay what they wait for.
const FIRST_REMOTE_INTERVAL: Duration = Duration::from_millis(25);
/// Longest intervals between checks within the process, and between requests to another one.
const LOCAL_INTERVAL: Duration = Duration::from_millis(8);
const REMOTE_INTERVAL: Duration = Duration::from_millis(100);

/// The end of a loop that checks a condition.
#[derive(Debug)]
pub struct Deadline {
    began: Instant,
    timeout: Duration,
    interval: Duration,
    max_interval: Duration,
    has_passed: bool,
}

impl Deadline {
    pub fn after(timeout: Duration) -> Self {
        let began = Instant::now();
        Self { began, timeout, interval: FIRST_INTERVAL, max_interval: LOCAL_INTERVAL, has_passed: false }
    }

    /// Waits until the next check is due. Panics with `what` if the previous check was the last one.
    pub async fn pause(&mut self, what: impl Display) {
        assert!(!self.has_passed, "not within {:?}: {what}", self.timeout);
        tokio::time::sleep(self.interval).await;
        self.interval = (self.interval * 2).min(self.max_interval);
        // The machine may stand still during a check, so only a check that starts after the end decides.
        self.has_passed = self.began.elapsed() >= self.timeout;
    }

    async fn poll<T, F: Future<Output = Option<T>>>(mut self, what: &str, mut condition: impl FnMut() -> F) -> T {
        loop {
            if let Some(value) = condition().await {
                return value;
            }
            self.pause(what).await;
        }
    }
}

/// Calls `condition` until it returns a value. Panics with `what` if there is none after [`TEST_TIMEOUT`].
pub async fn eventually<T, F: Future<Output = Option<T>>>(what: &str, condition: impl FnMut() -> F) -> T {
    Deadline::after(TEST_TIMEOUT).poll(what, condition).await
}

/// Like [`eventually`], for a condition that asks a node or a server: it has its own timeout, and is checked less often.
pub async fn eventually_within<T, F: Future<Output = Option<T>>>(
    what: &str,
    timeout: Duration,
    condition: impl FnMut() -> F,
) -> T {
    let (interval, max_interval) = (FIRST_REMOTE_INTERVAL, REMOTE_INTERVAL);
    Deadline { interval, max_interval, ..Deadline::after(timeout) }.poll(what, condition).await
}

/// Calls `condition` until it holds. Panics with `what` if it doesn't after `timeout`.
pub async fn until(what: &str, timeout: Duration, mut condition: impl AsyncFnMut() -> bool) {
    let mut deadline = Deadline::after(timeout);
    while !condition().await {
        deadline.pause(what).await;
    }
}
