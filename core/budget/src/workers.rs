//! Keeps long computations from stalling the other tasks of the async runtime.
//!
//! Nearly all expressions take microseconds, so they run on the runtime's workers: a thread of their own would cost more
//! than they do. One that takes long lets another thread take over its worker's tasks.

use std::cell::Cell;
use std::time::{Duration, Instant};

use tokio::runtime::{Handle, RuntimeFlavor};

/// Time for which work computes before its worker is offered to another thread.
const TIME_SLICE: Duration = Duration::from_millis(20);
/// Time that the other thread has to take the worker. If it does, the work continues beside the runtime until it waits.
const OFFER_TIME: Duration = Duration::from_millis(1);

thread_local! {
    static OFFERED_AT: Cell<Option<Instant>> = const { Cell::new(None) };
}

/// Offers this thread's worker once in each [`TIME_SLICE`] of work that has been computing `since` that time.
pub(crate) fn offer_worker(since: Instant, now: Instant) {
    if now.duration_since(OFFERED_AT.get().map_or(since, |at| at.max(since))) < TIME_SLICE {
        return;
    }
    if has_workers() {
        tokio::task::block_in_place(|| std::thread::sleep(OFFER_TIME));
    }
    OFFERED_AT.set(Some(Instant::now()));
}

/// Runs work that may take long without ever checking the time. Another thread may take over this one's worker meanwhile.
pub fn uninterruptible<T>(work: impl FnOnce() -> T) -> T {
    if has_workers() { tokio::task::block_in_place(work) } else { work() }
}

fn has_workers() -> bool {
    Handle::try_current().is_ok_and(|runtime| runtime.runtime_flavor() == RuntimeFlavor::MultiThread)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, Ordering};

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_beside_uninterruptible_work() {
        let computing = tokio::spawn(async {
            let (sender, receiver) = std::sync::mpsc::channel();
            tokio::spawn(async move { sender.send(()) });
            super::uninterruptible(|| receiver.recv_timeout(std::time::Duration::from_secs(30)))
        });
        assert_eq!(computing.await.unwrap(), Ok(()));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn other_tasks_run_while_work_computes() {
        let computing = tokio::spawn(crate::Budget::unit(async {
            let has_run = Arc::new(AtomicBool::new(false));
            let flag = has_run.clone();
            tokio::spawn(async move { flag.store(true, Ordering::Relaxed) });
            while !has_run.load(Ordering::Relaxed) {
                crate::check_time()?;
            }
            Ok::<_, crate::LimitExceeded>(())
        }));
        assert_eq!(computing.await.unwrap(), Ok(()));
    }
}
