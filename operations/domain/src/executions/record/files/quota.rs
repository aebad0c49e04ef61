//! The bound on each user's uploads that no execution has received.

use model::{FileLink, Key, Resource, StoredFile};
use store::{Condition, Query, StoreExt};

use super::UNUSED_LIFETIME;
use crate::{DomainError, Result, Services};

const MAX_UNUSED_FILES: u64 = 200;
const MAX_UNUSED_BYTES: u64 = 2 << 30;

/// Fails if the user has too many unused uploads. Marks those that have been used since the last check.
pub(super) async fn check(services: &Services, user: &str) -> Result<()> {
    let uploads = services.store.find_all::<StoredFile>(&Query::eq("unused_by", user)).await?;
    let links = Query::filter(Condition::In("file", uploads.iter().map(|upload| upload.id.into()).collect()));
    let used = services.store.distinct(FileLink::COLLECTION, "file", &links, uploads.len() as u64).await?;
    let (mut count, mut bytes) = (0, 0);
    for mut upload in uploads {
        if used.contains(&Key::from(upload.id)) {
            upload.doc.is_used = true;
            services.store.try_update(upload).await?;
        } else {
            count += 1;
            bytes += upload.size;
        }
    }
    if count <= MAX_UNUSED_FILES && bytes <= MAX_UNUSED_BYTES {
        return Ok(());
    }
    Err(DomainError::Invalid(format!(
        "You have too many uploads that no action has received: the limit is {MAX_UNUSED_FILES} files or {} MiB. They \
         expire after {} hours.",
        MAX_UNUSED_BYTES >> 20,
        UNUSED_LIFETIME.as_secs() / 3_600
    )))
}
