//! The CPU time of the current thread, which doesn't advance while the process is paused or throttled.

use std::cell::Cell;
use std::time::{Duration, Instant};

use rustix::time::{ClockId, clock_gettime};

/// Time for which a reading is used again. Unlike [`Instant::now`], each one costs a system call.
const RESOLUTION: Duration = Duration::from_millis(1);

thread_local! {
    static LATEST: Cell<Option<Reading>> = const { Cell::new(None) };
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Reading {
    pub at: Instant,
    pub cpu_time: Duration,
}

impl Reading {
    pub(crate) fn now() -> Self {
        let at = Instant::now();
        LATEST.get().filter(|latest| at.duration_since(latest.at) < RESOLUTION).unwrap_or_else(|| {
            let reading = Self { at, cpu_time: clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default() };
            LATEST.set(Some(reading));
            reading
        })
    }

    pub(crate) const fn cpu_time_since(self, earlier: Self) -> Duration {
        self.cpu_time.saturating_sub(earlier.cpu_time)
    }
}
