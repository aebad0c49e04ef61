//! Keeps the revoked certificates in both the Raft group and the store, so that they outlast the loss of either.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use model::Revocation;
use raft::RaftGroup;
use raft::state::RefusedCertificates;
use store::{Query, Store, StoreError, StoreExt};

/// Interval between checks of the group, which cost nothing, and the number of them after which the store is read too.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);
const CHECKS_PER_READ: u32 = 40;

pub async fn stored(store: &dyn Store) -> Result<RefusedCertificates, StoreError> {
    let mut refused = RefusedCertificates::default();
    for revocation in store.find_all::<Revocation>(&Query::all()).await? {
        refused.refuse(&revocation.node, revocation.issued_before);
    }
    Ok(refused)
}

/// Adds to each side what only the other one has. Never returns.
pub async fn run(store: Arc<dyn Store>, group: RaftGroup) {
    loop {
        let known = group.refused_certificates();
        if let Err(error) = merge(&*store, &group, &known).await {
            tracing::debug!(%error, "the revoked certificates aren't in sync yet");
        }
        for _ in 0..CHECKS_PER_READ {
            tokio::time::sleep(CHECK_INTERVAL).await;
            if group.refused_certificates() != known {
                break;
            }
        }
    }
}

async fn merge(store: &dyn Store, group: &RaftGroup, known: &RefusedCertificates) -> Result<()> {
    let stored = stored(store).await?;
    for (name, issued_before) in missing(known, &stored) {
        store.insert_or_ignore(&Revocation::new(name, issued_before)).await?;
    }
    for (name, issued_before) in missing(&stored, known) {
        group.refuse_certificates(name, issued_before).await?;
    }
    Ok(())
}

/// Returns the entries of `all` that refuse a certificate which `others` accepts.
fn missing<'a>(all: &'a RefusedCertificates, others: &RefusedCertificates) -> Vec<(&'a str, u64)> {
    all.iter().filter(|(name, issued_before)| !others.contains(name, issued_before.saturating_sub(1))).collect()
}
