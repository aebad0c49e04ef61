//! The keys with which the state of workflows was encrypted before the datastore's key was replaced.
//!
//! That state isn't rewritten. Instead, a rotation or a restore stores its key, encrypted with the datastore's new one.

use model::FormerWorkflowKey;
use store::{Batch, Fence, Query, StoreError, StoreExt};

use super::crypto::WorkflowKey;
use crate::Services;
use crate::storage::conflict_retries::is_overtaken;

/// Returns the stored keys that can be decrypted.
pub async fn former(services: &Services) -> Result<Vec<WorkflowKey>, StoreError> {
    let Some(crypto) = &services.crypto else { return Ok(Vec::new()) };
    let stored = services.store.find_all::<FormerWorkflowKey>(&Query::all()).await?;
    Ok(stored.iter().filter_map(|key| WorkflowKey::from_text(&crypto.decrypt(&key.encrypted).ok()?)).collect())
}

/// Stores every known key but the current one, encrypted with the datastore's current key. Returns the number of changes.
pub(crate) async fn keep(services: &Services, fence: Option<&Fence>) -> Result<u64, StoreError> {
    let Some(crypto) = &services.crypto else { return Ok(0) };
    let mut changed = 0;
    for key in former(services).await?.into_iter().chain(crypto.other_workflow_keys()) {
        let stored = services.store.read::<FormerWorkflowKey>(key.id()).await?;
        if stored.as_ref().is_some_and(|stored| crypto.is_current(&stored.encrypted)) {
            continue;
        }
        // A failed write counts as a change too, so that a rotation doesn't drop a key that isn't stored yet.
        changed += 1;
        let Ok(encrypted) = crypto.encrypt(&key.to_text()) else { continue };
        let mut batch = fence.cloned().map_or_else(Batch::new, Batch::with_fence);
        batch.put(stored.as_ref(), &FormerWorkflowKey { id: key.id(), encrypted });
        match services.store.commit(batch).await {
            Err(error) if is_overtaken(&error) => {}
            written => drop(written?),
        }
    }
    Ok(changed)
}
