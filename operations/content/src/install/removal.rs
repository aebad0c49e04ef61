//! The removal of a pack, as a journaled change:
//!
//! 1. A [`PackRemoval`] commits it. From then on any node can complete it, and only a new registration revokes it.
//! 2. One transaction deletes the pack's resources and its desired revision, and the nodes remove its files.
//! 3. Once the workflows that could call it have ended, another deletes what their cleanups needed, and the journal entry.

use domain::Services;
use domain::storage::conflict_retries::ConflictRetries;
use domain::storage::transaction::Transaction;
use model::{Pack, PackDeployment, PackNodeStatus, PackRemoval, Versioned};
use store::{Batch, Query, StoreExt};

use super::change::INSTALLATION_LOCK;
use super::history;
use super::python::virtualenv;
use crate::error::Result;
use crate::registration::former_actions::may_serve_cleanup;
use crate::registration::unregister;
use crate::revisions::activation;

/// Removes all of these packs or none.
pub(super) async fn remove(services: &Services, packs: &[String]) -> Result<()> {
    let _turn = INSTALLATION_LOCK.lock().await;
    let mut journal = Batch::new();
    for pack in std::collections::BTreeSet::from_iter(packs) {
        let entry = PackRemoval { id: PackRemoval::derive_id(pack), pack: pack.clone(), awaits_workflows: false };
        journal.put(read(services, pack).await?.as_ref(), &entry);
    }
    services.store.commit(journal).await?;
    for pack in packs {
        Box::pin(complete(services, pack)).await?;
    }
    Ok(())
}

/// Continues a removal, unless this node is changing packs right now.
pub(super) async fn resume(services: &Services, pack: &str) -> Result<()> {
    let Ok(_turn) = INSTALLATION_LOCK.try_lock() else { return Ok(()) };
    Box::pin(complete(services, pack)).await
}

async fn read(services: &Services, pack: &str) -> Result<Option<Versioned<PackRemoval>>> {
    Ok(services.store.read(PackRemoval::derive_id(pack)).await?)
}

/// Takes the steps that are due. Each writes the entry, so it fails if a registration has revoked that meanwhile.
async fn complete(services: &Services, pack: &str) -> Result<()> {
    let mut retries = ConflictRetries::default();
    while let Some(mut entry) = read(services, pack).await? {
        if !entry.awaits_workflows {
            let transaction = Transaction::begin(services);
            if transaction.finish(withdraw(transaction.services(), &entry).await, &mut retries).await? {
                activation::remove(services, pack).await?;
                virtualenv::remove(&services.settings.base_path, pack).await?;
                unregister::after_commit(services, pack).await?;
                entry.rev += 1;
                entry.doc.awaits_workflows = true;
                services.store.try_update(entry).await?;
            }
        } else if services.store.find_first::<Pack>(&Query::eq("ref", pack)).await?.is_some() {
            // A node of an earlier release has installed it again.
            services.store.remove::<PackRemoval>(entry.id).await?;
        } else if may_serve_cleanup(services, pack).await? {
            break;
        } else {
            history::clear(services, pack).await?;
            let transaction = Transaction::begin(services);
            transaction.finish(close(transaction.services(), &entry).await, &mut retries).await?;
        }
    }
    Ok(())
}

async fn withdraw(services: &Services, entry: &Versioned<PackRemoval>) -> domain::Result<()> {
    unregister::delete_resources(services, &entry.pack).await?;
    let mut batch = Batch::new();
    batch.update(entry);
    if let Some(deployment) = activation::stored_deployment(services, &entry.pack).await? {
        let former = history::of_pack(services, &entry.pack).await?;
        batch.delete::<PackDeployment>(deployment.id, Some(deployment.rev));
        batch.insert(&history::to_revision(deployment.doc, &former, services.now()));
    }
    services.store.commit(batch).await?;
    unregister::delete_all::<PackNodeStatus>(services, &Query::eq("pack", entry.pack.as_str())).await
}

async fn close(services: &Services, entry: &Versioned<PackRemoval>) -> domain::Result<()> {
    let mut batch = Batch::new();
    batch.delete::<PackRemoval>(entry.id, Some(entry.rev));
    services.store.commit(batch).await?;
    unregister::delete_remains(services, &entry.pack).await
}
