//! The task that starts queued runs, oldest first, and takes over those whose node was lost.

use std::time::Duration;

use bus::ContentChanges;
use domain::storage::lease::{Lease, LeaseTerms};
use domain::{Result, Services};
use futures::future::BoxFuture;
use model::pack::apply::ApplyStatus;
use model::{ApplyRun, Resource, Versioned};
use store::{Order, StoreExt};
use tokio_util::sync::CancellationToken;

use super::transaction::Transaction;
use super::{active_run, with_status};
use crate::install::InstallContext;

const LEASE: LeaseTerms<ApplyRun> = LeaseTerms { ttl: Duration::from_secs(20), mark: |_, _| {} };
/// Interval between checks for runs whose event was missed.
const IDLE_POLL_INTERVAL: Duration = Duration::from_secs(30);
/// Interval between checks while another node has a run, or the store fails.
const BUSY_POLL_INTERVAL: Duration = Duration::from_secs(2);
/// Number of succeeded runs that are kept, and of failed ones.
const MAX_COMPLETED_RUNS: u64 = 100;

/// Carries out runs until `cancel`, which fails a run that isn't committed.
pub fn run_worker(context: &InstallContext, cancel: CancellationToken) -> BoxFuture<'_, ()> {
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(async move {
        let mut events = ContentChanges::new(&*context.services.bus, &[ApplyRun::COLLECTION.name]);
        while !cancel.is_cancelled() {
            let pause = step(context, &cancel).await.unwrap_or_else(|error| {
                tracing::warn!(%error, "can't process the runs of `st2 apply`; trying again");
                BUSY_POLL_INTERVAL
            });
            cancel.run_until_cancelled(tokio::time::timeout(pause, events.next())).await;
        }
    })
}

/// Carries out at most one run. Returns the time until the next check.
async fn step(context: &InstallContext, stop: &CancellationToken) -> Result<Duration> {
    let services = &*context.services;
    let node = services.nodes.as_ref().map_or("", |nodes| nodes.name());
    let Some(stored) = stop.run_until_cancelled(next_run(services)).await.transpose()?.flatten() else {
        return Ok(IDLE_POLL_INTERVAL);
    };
    if stored.node.as_ref().is_some_and(|holder| holder != node) && !services.leases.has_expired(&stored, LEASE.ttl) {
        return Ok(BUSY_POLL_INTERVAL);
    }
    let mut run = ApplyRun { node: Some(node.to_owned()), ..stored.doc.clone() };
    // The sources in a request may contain passwords, so it isn't kept.
    let request = run.request.take();
    if run.status == ApplyStatus::Queued {
        run.status = ApplyStatus::Planning;
    }
    let Some(lease) = Lease::acquire(services, LEASE, Some(&stored), run).await? else { return Ok(BUSY_POLL_INTERVAL) };
    lease.hold(Transaction { context, lease: &lease, stop }.carry_out(request)).await??;
    delete_old_runs(services).await?;
    Ok(Duration::ZERO)
}

async fn next_run(services: &Services) -> Result<Option<Versioned<ApplyRun>>> {
    // Read first, so that a run that another node starts in between is seen as active.
    let queued = services.store.find_first(&with_status(ApplyStatus::Queued).order(Order::Asc("created_at"))).await?;
    Ok(active_run(services).await?.or(queued))
}

async fn delete_old_runs(services: &Services) -> Result<()> {
    for status in [ApplyStatus::Succeeded, ApplyStatus::Failed] {
        let old = with_status(status).order(Order::Desc("created_at")).offset(MAX_COMPLETED_RUNS);
        for id in services.store.ids(ApplyRun::COLLECTION, &old.limit(MAX_COMPLETED_RUNS)).await? {
            services.store.remove::<ApplyRun>(id).await?;
        }
    }
    Ok(())
}
