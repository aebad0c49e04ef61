//! Queues lost work again while no node can hold the duty of the backup scheduler.
//!
//! With fair queues a backlog waits in the memory of nodes, and the survivors must run it even without a majority. A repeated
//! job changes nothing, so each node without a session may do this. Decisions about executions are left to the duty.

use std::time::Duration;

use model::Session;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use super::sweep::Sweep;

/// Number of intervals between sweeps that a node waits first: most gaps between sessions are shorter.
const GRACE_INTERVALS: u32 = 3;

/// Runs as long as the node can get a session.
pub(super) async fn run(
    mut session: watch::Receiver<Option<Session>>,
    interval: Duration,
    new_sweep: impl Fn() -> Sweep,
) {
    while session.wait_for(Option::is_none).await.is_ok() {
        sleep(interval * GRACE_INTERVALS).await;
        let mut sweep = None;
        while timeout(interval, session.wait_for(Option::is_some)).await.is_err() {
            if let Err(error) = sweep.get_or_insert_with(&new_sweep).enqueue_lost_jobs().await {
                tracing::warn!(%error, "can't look for lost jobs while this node has no session; trying again");
            }
        }
    }
}
