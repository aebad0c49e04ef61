//! Permits whose executions are completed or gone, and permits that the coordinator has lost.

use std::collections::HashSet;
use std::time::Duration;

use domain::Services;
use domain::executions::record::unfinished;
use domain::executions::wait::permits::{host_locks, kept_locks, reconcile_all, unconfirmed};
use model::{Permit, Versioned};
use store::{Batch, Fence, Query, StoreExt};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::Result;
use crate::queue::pause;
use crate::settings::RecoverySettings;

/// Interval between checks of the permits. Whether the coordinator has lost its state is checked at the interval of the
/// sweeps.
const INTERVAL: Duration = Duration::from_secs(5);

/// Checks the permits until `stop`:
///
/// * A permit in the store whose execution is completed or gone is deleted and released.
/// * The permit of a host may have been kept on purpose. It is released once nothing can still run on the host.
///   Runners are asked to check that.
/// * When the coordinator has lost its state, it is told who has permits. The schedulers request again for the
///   executions that wait, and correct the keys for which they do. For the others, the store would reject a slot that is
///   taken, but not a free one while higher slots are still taken, as after a threshold was lowered.
///
/// Apart from the commits of their executions, only this deletes permits. It does so under the fence of the duty
/// and one after the other, so a slot that was granted again is never mistaken for the one left behind.
pub(super) async fn run(services: &Services, settings: &RecoverySettings, fence: Fence, stop: &CancellationToken) {
    let (mut next, mut repaired_losses) = (Instant::now(), None);
    loop {
        let losses = Some(services.coordinator.grants().losses());
        if repaired_losses != losses {
            // The coordinator may take long to answer.
            match stop.run_until_cancelled(reconcile_all(services)).await {
                Some(Ok(_)) => repaired_losses = losses,
                Some(Err(error)) => tracing::debug!(%error, "permits can't be compared now; trying again"),
                None => return,
            }
        }
        if Instant::now() >= next {
            next = Instant::now() + INTERVAL;
            if let Err(error) = delete_orphaned_permits(services, settings, &fence).await {
                tracing::warn!(%error, "a check of the permits was interrupted; trying again");
            }
        }
        if !pause(settings.interval, stop).await {
            return;
        }
    }
}

async fn delete_orphaned_permits(services: &Services, settings: &RecoverySettings, fence: &Fence) -> Result<()> {
    let (store, query) = (&services.store, Query::all().limit(settings.page));
    let mut after = None;
    let mut reviewed = HashSet::new();
    let mut has_locks = false;
    while let Some(permits) = store.next_page::<Permit>(query.clone(), &mut after).await? {
        let holders: Vec<_> = permits.iter().map(|permit| permit.execution).collect();
        let open = unfinished::needing_permits(services, &holders).await?;
        has_locks |= permits.iter().any(|permit| host_locks::is_host_key(&permit.key));
        for permit in permits.iter().filter(|permit| !open.contains(&permit.execution)) {
            if reviewed.contains(&permit.execution) {
                continue;
            }
            if let Some(holder) = kept_locks::completed_holder(services, permit).await? {
                reviewed.insert(holder.id);
                Box::pin(kept_locks::review(services, holder)).await?;
            } else {
                delete_orphaned_permit(services, fence, permit).await?;
            }
        }
    }
    if has_locks {
        Box::pin(unconfirmed::enqueue_due_checks(services)).await?;
    }
    Ok(())
}

/// Deletes a permit unless its slot was granted to another execution meanwhile.
async fn delete_orphaned_permit(services: &Services, fence: &Fence, permit: &Versioned<Permit>) -> Result<()> {
    let Some(now) = services.store.read::<Permit>(permit.id).await? else { return Ok(()) };
    if now.execution != permit.execution {
        return Ok(());
    }
    tracing::warn!(key = permit.key, slot = permit.slot, execution = %permit.execution, "a permit was left behind");
    metrics::counter!("squall_permits_recovered_total").increment(1);
    let mut batch = Batch::with_fence(fence.clone());
    batch.delete::<Permit>(permit.id, Some(now.rev));
    match services.store.commit(batch).await {
        Ok(_) => services.releases.release(permit.execution, vec![permit.key.clone()]),
        Err(error) if error.is_stale() => {}
        Err(error) => return Err(error.into()),
    }
    Ok(())
}
