//! Permits whose executions are completed or gone, and permits that the coordinator has lost.

use std::sync::Arc;
use std::time::Duration;

use domain::Services;
use domain::executions::permits::{PermitError, reconcile_all};
use domain::executions::unfinished;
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

/// Permit checks of the backup scheduler:
///
/// * A permit in the store whose execution is completed or gone is deleted and released.
/// * When the coordinator has lost its state, it is told who has permits. The schedulers request again for the
///   executions that wait, and correct the keys for which they do. For the others, the store would reject a slot that is
///   taken, but not a free one while higher slots are still taken, as after a threshold was lowered.
///
/// Apart from the commits that complete executions, only this deletes permits. It does so under the fence of the duty
/// and one after the other, so a slot that was granted again is never mistaken for the one left behind.
#[derive(Debug)]
pub(super) struct PermitSweep {
    services: Arc<Services>,
    settings: RecoverySettings,
    fence: Fence,
    /// Number of the coordinator's losses after which it was last told who has permits.
    losses: Option<u64>,
}

impl PermitSweep {
    pub(super) fn new(services: Arc<Services>, settings: RecoverySettings, fence: Fence) -> Self {
        Self { services, settings, fence, losses: None }
    }

    /// Repeats the checks until `stop`.
    pub(super) async fn run(mut self, stop: &CancellationToken) {
        let mut next = Instant::now();
        loop {
            // The coordinator may take long to answer.
            match stop.run_until_cancelled(self.check_losses()).await {
                Some(Ok(())) => {}
                Some(Err(error)) => tracing::debug!(%error, "permits can't be compared now; trying again"),
                None => return,
            }
            if Instant::now() >= next {
                next = Instant::now() + INTERVAL;
                if let Err(error) = self.delete_orphaned_permits().await {
                    tracing::warn!(%error, "a check of the permits was interrupted; trying again");
                }
            }
            if !pause(self.settings.interval, stop).await {
                return;
            }
        }
    }

    async fn check_losses(&mut self) -> Result<(), PermitError> {
        let losses = Some(self.services.coordinator.grants().losses());
        if self.losses != losses {
            reconcile_all(&self.services).await?;
            self.losses = losses;
        }
        Ok(())
    }

    async fn delete_orphaned_permits(&self) -> Result<()> {
        let (store, query) = (&self.services.store, Query::all().limit(self.settings.page));
        let mut after = None;
        while let Some(permits) = store.next_page::<Permit>(query.clone(), &mut after).await? {
            let holders: Vec<_> = permits.iter().map(|permit| permit.execution).collect();
            let open = unfinished::needing_permits(&self.services, &holders).await?;
            for permit in permits.iter().filter(|permit| !open.contains(&permit.execution)) {
                self.delete_orphaned_permit(permit).await?;
            }
        }
        Ok(())
    }

    /// Deletes a permit unless its slot was granted to another execution meanwhile.
    async fn delete_orphaned_permit(&self, permit: &Versioned<Permit>) -> Result<()> {
        let Some(now) = self.services.store.read::<Permit>(permit.id).await? else { return Ok(()) };
        if now.execution != permit.execution {
            return Ok(());
        }
        tracing::warn!(key = permit.key, slot = permit.slot, execution = %permit.execution, "a permit was left behind");
        metrics::counter!("squall_permits_recovered_total").increment(1);
        let mut batch = Batch::with_fence(self.fence.clone());
        batch.delete::<Permit>(permit.id, Some(now.rev));
        match self.services.store.commit(batch).await {
            Ok(_) => self.services.releases.release(permit.execution, vec![permit.key.clone()]),
            Err(error) if error.is_stale() => {}
            Err(error) => return Err(error.into()),
        }
        Ok(())
    }
}
