//! Lowers the fences that another Raft group has raised above the epochs of this one.
//!
//! A fence above the epoch of a lease normally means that the lease has a newer holder. But if the group renews the lease
//! after the fence was seen, it has none, and the fence comes from elsewhere.

use std::sync::Arc;
use std::time::{Duration, Instant};

use model::Lease;
use parking_lot::Mutex;
use raft::RaftGroup;
use store::{Fence, Store, StoreError};

const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The fences that reject the writes of this node's duties and sensors, with their leases.
#[derive(Debug, Default)]
pub struct FencedOff(Mutex<Vec<(Fence, Lease)>>);

impl FencedOff {
    /// Returns the reason why the node isn't ready, if there is such a fence.
    pub fn describe(&self) -> Option<String> {
        let (Fence { name, epoch }, Lease { epoch: own, .. }) = self.0.lock().first()?.clone();
        Some(format!(
            "the store rejects the writes of {name}: another Raft group has raised its fence to {epoch}, and this \
             group is at {own}. The node is lowering it; stop any other group that uses the same servers"
        ))
    }

    /// Checks the fences of this node's leases at an interval. Never returns.
    pub async fn watch(self: Arc<Self>, store: Arc<dyn Store>, group: RaftGroup) {
        let mut seen_at = Instant::now();
        loop {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if let Err(error) = self.check(&*store, &group, &mut seen_at).await {
                tracing::debug!(%error, "the fences can't be checked");
            }
        }
    }

    /// Lowers the fences that were `seen_at` the last check too.
    async fn check(&self, store: &dyn Store, group: &RaftGroup, seen_at: &mut Instant) -> Result<(), StoreError> {
        let fences = if group.fences().is_empty() { Vec::new() } else { store.fences().await? };
        let (leases, since) = (group.fences(), std::mem::replace(seen_at, Instant::now()));
        let with_lease = fences.into_iter().filter_map(|fence| leases.get(&fence.name).map(|lease| (fence, *lease)));
        let found: Vec<(Fence, Lease)> = with_lease.filter(|(fence, lease)| fence.epoch > lease.epoch).collect();
        let before = std::mem::replace(&mut *self.0.lock(), found.clone());
        for (fence, lease) in found {
            if before.iter().any(|(seen, _)| *seen == fence) && group.is_renewed_since(lease, since) {
                let (from, to) = (fence.epoch, lease.epoch);
                tracing::warn!(fence = fence.name, from, to, "lowering a fence that another group has raised");
                store.lower_fence(&fence, to).await?;
            }
        }
        Ok(())
    }
}
