//! Records the changes that the API makes to a pack's files in place. No revision keeps the former files, so approved work
//! has to ask again. The records aren't cached: the files change at once, whatever a node has heard.

use std::collections::HashMap;

use model::{Id, LocalEdit};
use store::{Batch, Query, StoreExt};

use crate::storage::conflict_retries::{ConflictRetries, is_overtaken};
use crate::{Result, Services};

/// Records that a pack's files are about to change.
pub async fn record(services: &Services, pack: &str) -> Result<()> {
    let edit = LocalEdit { id: LocalEdit::id_of(pack), version: Id::fresh(services.now()) };
    let mut conflicts = ConflictRetries::default();
    loop {
        let (stored, mut batch) = (services.store.read::<LocalEdit>(edit.id).await?, Batch::new());
        batch.put(stored.as_ref(), &edit);
        if conflicts.commit(&*services.store, batch, is_overtaken).await? {
            return Ok(());
        }
    }
}

/// Returns the version of a pack's latest edit.
pub(crate) async fn latest(services: &Services, pack: &str) -> Result<Option<Id>> {
    Ok(services.store.read::<LocalEdit>(LocalEdit::id_of(pack)).await?.map(|edit| edit.version))
}

/// Returns the versions of all packs' latest edits, by [`LocalEdit::id_of`].
pub(crate) async fn all(services: &Services) -> Result<HashMap<Id, Id>> {
    let stored = services.store.find_all::<LocalEdit>(&Query::all()).await?;
    Ok(stored.iter().map(|edit| (edit.id, edit.version)).collect())
}
