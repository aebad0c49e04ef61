//! Tasks without which the process can't work.

use std::future::{Future, poll_fn};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;

/// Runs a task that the whole process depends on, such as the writer of a store. If it panics, the process aborts, so
/// that it is restarted and recovers as after a power failure. Otherwise it would stay up and reject every request.
pub async fn abort_on_panic<F: Future>(name: &'static str, task: F) -> F::Output {
    let mut task = pin!(task);
    poll_fn(|context| call_or_abort(name, || task.as_mut().poll(context))).await
}

/// Like [`abort_on_panic`], for the work of a thread.
pub fn call_or_abort<T>(name: &'static str, work: impl FnOnce() -> T) -> T {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|_| {
        eprintln!("squall: {name} panicked; exiting so that the process can be restarted");
        std::process::abort()
    })
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt as _;
    use std::process::Command;
    use std::task::{Context, Poll, Waker};

    use super::*;

    fn poll(task: impl Future<Output = ()>) -> Poll<()> {
        pin!(abort_on_panic("it", task)).poll(&mut Context::from_waker(Waker::noop()))
    }

    #[test]
    fn a_panic_ends_the_process() {
        const INNER: &str = "SQUALL_TEST_VITAL";
        if std::env::var_os(INNER).is_some() {
            let _ = std::panic::catch_unwind(|| poll(async { panic!("on purpose") }));
            return;
        }
        assert_eq!(poll(async {}), Poll::Ready(()));
        let name = "cluster::critical_task::tests::a_panic_ends_the_process";
        let ended = Command::new(std::env::current_exe().unwrap()).args(["--exact", name]).env(INNER, "1").output();
        assert_eq!(ended.unwrap().status.signal(), Some(6), "SIGABRT");
    }
}
