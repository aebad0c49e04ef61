//! Deletion of the bundles in the store that nothing needs any more.

use std::time::Duration;

use domain::Services;
use model::{Id, PackDeployment, PackRevision, PackUpload, RevisionOrigin};
use store::{Order, Query, Result, StoreExt};

const UPLOAD_RETENTION: Duration = Duration::from_secs(24 * 3600);

/// Maximum number of uploads; further ones replace the oldest.
const MAX_UPLOADS: usize = 500;

/// Deletes the bundles of a revision with and without its edits, unless they are still needed.
pub(crate) async fn drop_bundles(services: &Services, content: Id, origin: &RevisionOrigin) {
    drop_blob(services, content).await;
    if let Some(published) = origin.published.filter(|published| *published != content) {
        drop_blob(services, published).await;
    }
}

/// Deletes a bundle from the store, unless a pack, a former revision or an upload has the same content.
pub(crate) async fn drop_blob(services: &Services, content: Id) {
    let deleted = async {
        let current = services.store.find_all::<PackDeployment>(&Query::all()).await?;
        let former = services.store.find_all::<PackRevision>(&Query::all()).await?;
        let uploads = services.store.find_all::<PackUpload>(&Query::all()).await?;
        let mut used: Vec<Id> = uploads.iter().map(|one| one.content).collect();
        used.extend(current.iter().flat_map(|one| [Some(one.content), one.origin.published]).flatten());
        used.extend(former.iter().flat_map(|one| [Some(one.content), one.origin.published]).flatten());
        if used.contains(&content) { Ok(()) } else { services.store.delete_blob(content).await }
    };
    if let Err(error) = deleted.await {
        tracing::warn!(%content, %error, "can't delete old pack content from the store");
    }
}

/// Deletes the uploads beyond the limits.
pub(crate) async fn expire_uploads(services: &Services) -> Result<()> {
    let uploads = services.store.find_all::<PackUpload>(&Query::all().order(Order::Desc("uploaded_at"))).await?;
    for (index, upload) in uploads.iter().enumerate() {
        if index >= MAX_UPLOADS || upload.uploaded_at.saturating_add(UPLOAD_RETENTION) < services.now() {
            services.store.remove::<PackUpload>(upload.id).await?;
            drop_blob(services, upload.content).await;
        }
    }
    Ok(())
}
