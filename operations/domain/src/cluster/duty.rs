//! Runs work while this node holds a duty's lease.

use std::future::{Future, pending};
use std::time::{Duration, Instant};

use model::{Duty, Lease};
use store::Fence;
use tokio::sync::watch;
use tokio::time::{sleep, timeout_at};
use tokio_util::sync::CancellationToken;

/// Work stops this long before the lease expires, so that writes under way still end in time.
const LEASE_SAFETY_MARGIN: Duration = Duration::from_millis(100);

/// Delay before work that returned by itself is started again.
const RESTART_DELAY: Duration = Duration::from_secs(1);

pub fn fence(duty: Duty, lease: Lease) -> Fence {
    Fence { name: duty.as_str().to_owned(), epoch: lease.epoch }
}

/// Runs `work` each time this node holds the duty, until `cancel`.
///
/// The token given to `work` is canceled when the lease expires, when it passes to another epoch, or when the role is
/// to end. If `work` doesn't return then, it is dropped just before the lease expires, so no write under it comes late.
pub async fn run_while_leased<F, W>(
    duty: Duty,
    mut leases: watch::Receiver<Option<Lease>>,
    cancel: &CancellationToken,
    work: F,
) where
    F: Fn(Lease, CancellationToken) -> W + Send,
    W: Future<Output = ()> + Send,
{
    loop {
        let Some(lease) = acquired(&mut leases, cancel).await else { return };
        tracing::info!(duty = duty.as_str(), epoch = lease.epoch, "duty acquired");
        let stop = cancel.child_token();
        let mut watched = leases.clone();
        let ended_by_itself = {
            let work = work(lease, stop.clone());
            tokio::pin!(work);
            tokio::select! {
                () = &mut work => true,
                () = lost(&mut watched, lease) => {
                    stop.cancel();
                    // Half of the margin is for a clean end; then the future is dropped.
                    let _ = tokio::time::timeout(LEASE_SAFETY_MARGIN / 2, &mut work).await;
                    false
                }
            }
        };
        tracing::info!(duty = duty.as_str(), epoch = lease.epoch, "duty released");
        if cancel.is_cancelled() {
            return;
        }
        // Work that returned by itself under a valid lease has seen another holder. It starts again, but not at once.
        if ended_by_itself && cancel.run_until_cancelled(sleep(RESTART_DELAY)).await.is_none() {
            return;
        }
    }
}

/// Waits for a valid lease; `None` once the role is to end.
async fn acquired(leases: &mut watch::Receiver<Option<Lease>>, cancel: &CancellationToken) -> Option<Lease> {
    let is_usable = |lease: &Option<Lease>| lease.is_some_and(|lease| usable_until(lease) > Instant::now());
    let found = cancel.run_until_cancelled(leases.wait_for(is_usable)).await?.map(|lease| *lease);
    if found.is_err() {
        // The sender is gone: no lease will come.
        cancel.cancelled().await;
    }
    found.ok().flatten()
}

/// Returns when the lease of this epoch is no longer usable: it expired, was revoked, or has another epoch.
async fn lost(leases: &mut watch::Receiver<Option<Lease>>, held: Lease) {
    loop {
        let lease = *leases.borrow_and_update();
        let end = lease.filter(|lease| lease.epoch == held.epoch).map(usable_until);
        let Some(end) = end.filter(|end| *end > Instant::now()) else { return };
        let changed = async {
            if leases.changed().await.is_err() {
                // The sender is gone: the lease is never renewed.
                pending::<()>().await;
            }
        };
        let _ = timeout_at(end.into(), changed).await;
    }
}

fn usable_until(lease: Lease) -> Instant {
    lease.valid_until.checked_sub(LEASE_SAFETY_MARGIN).unwrap_or(lease.valid_until)
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

    use super::*;

    fn lease(epoch: u64, millis: u64) -> Option<Lease> {
        Some(Lease { epoch, valid_until: Instant::now() + Duration::from_millis(millis) })
    }

    async fn until(what: &str, condition: impl Fn() -> bool) {
        let end = Instant::now() + Duration::from_secs(10);
        while !condition() {
            assert!(Instant::now() < end, "{what}");
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    #[tokio::test]
    async fn work_stops_before_the_lease_ends_and_starts_with_the_next() {
        let (sender, leases) = watch::channel(None);
        let cancel = CancellationToken::new();
        let (at_work, in_time) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicBool::new(false)));
        let role = {
            let (at_work, in_time, cancel) = (at_work.clone(), in_time.clone(), cancel.clone());
            tokio::spawn(async move {
                run_while_leased(Duty::Timers, leases, &cancel, |lease, stop| {
                    let (at_work, in_time) = (at_work.clone(), in_time.clone());
                    async move {
                        at_work.store(lease.epoch, Ordering::SeqCst);
                        stop.cancelled().await;
                        at_work.store(0, Ordering::SeqCst);
                        in_time.fetch_or(Instant::now() < lease.valid_until, Ordering::SeqCst);
                    }
                })
                .await;
            })
        };
        // A busy machine may be late, but not in every round.
        for epoch in 1..=5 {
            let given = lease(epoch, 300);
            sender.send_replace(given);
            tokio::time::sleep_until(given.unwrap().valid_until.into()).await;
            if in_time.load(Ordering::SeqCst) {
                break;
            }
        }
        assert!(in_time.load(Ordering::SeqCst), "work never ends before its lease");
        sender.send_replace(lease(6, 60_000));
        until("the next epoch", || at_work.load(Ordering::SeqCst) == 6).await;
        sender.send_replace(lease(7, 60_000));
        until("the one after", || at_work.load(Ordering::SeqCst) == 7).await;
        cancel.cancel();
        role.await.unwrap();
        assert_eq!(at_work.load(Ordering::SeqCst), 0);
    }

    #[tokio::test]
    async fn a_renewed_lease_continues() {
        let (sender, leases) = watch::channel(lease(1, 250));
        let cancel = CancellationToken::new();
        let ended = Arc::new(AtomicU64::new(0));
        let role = {
            let (ended, cancel) = (ended.clone(), cancel.clone());
            tokio::spawn(async move {
                run_while_leased(Duty::Timers, leases, &cancel, |_, stop| {
                    let ended = ended.clone();
                    async move {
                        stop.cancelled().await;
                        ended.fetch_add(1, Ordering::SeqCst);
                    }
                })
                .await;
            })
        };
        // A busy machine may renew the lease too late, but not in every round.
        let mut continues = false;
        for _ in 0..5 {
            let before = ended.load(Ordering::SeqCst);
            for _ in 0..20 {
                sender.send_replace(lease(1, 250));
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            continues = ended.load(Ordering::SeqCst) == before;
            if continues {
                break;
            }
        }
        assert!(continues, "work ends though its lease is renewed");
        cancel.cancel();
        role.await.unwrap();
    }
}
