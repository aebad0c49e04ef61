//! Bundles that clients have sent. They wait in the store, because any node may install them.

use domain::{Feature, Services};
use model::{Id, PackUpload};
use store::StoreExt;

use super::UPLOADS;
use crate::error::{InstallError, Result, blocking};
use crate::revisions::blobs::expire_uploads;

/// Stores a bundle, and returns the source that names it.
pub async fn store(services: &Services, bundle: Vec<u8>, commit: Option<String>) -> Result<String> {
    services.require(Feature::PACK_UPLOADS)?;
    let (content, bundle) = blocking(move || Ok((Id::of_content(&bundle), bundle))).await?;
    let upload = PackUpload { id: Id::fresh(services.now()), content, commit, uploaded_at: services.now() };
    // The record comes first, so that no blob is ever without one.
    services.store.insert(&upload).await?;
    services.store.put_blob(content, bundle).await?;
    expire_uploads(services).await?;
    Ok(format!("{UPLOADS}/{}", upload.id))
}

pub(crate) async fn find(services: &Services, id: &str) -> Result<PackUpload> {
    let missing = || InstallError::refused("The upload doesn't exist or has expired: upload the directory again.");
    Ok(services.store.read::<PackUpload>(id.parse().map_err(|_| missing())?).await?.ok_or_else(missing)?.doc)
}
