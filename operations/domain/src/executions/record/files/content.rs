//! Writes, reads and deletes the content of files, one blob at a time.

use std::io;
use std::time::Duration;

use model::execution::file::safe_name;
use model::{FileRef, Id, StoredFile};
use store::{StoreError, StoreExt};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::time::{Instant, timeout_at};

use super::{DELETION_DELAY, UNUSED_LIFETIME, quota};
use crate::{DomainError, Feature, Result, Services};

/// Deadline for the whole content, long before its record can be collected.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3_600);

/// Stores the first `size` bytes of `content` as a new file. The caller has checked the limits on its size.
pub async fn write(
    services: &Services,
    name: &str,
    size: u64,
    uploader: Option<&str>,
    content: &mut (dyn AsyncRead + Send + Unpin),
) -> Result<FileRef> {
    services.require(Feature::FILES)?;
    let record = StoredFile {
        id: Id::fresh(services.now()),
        name: safe_name(name),
        size,
        uploader: uploader.map(str::to_owned),
        is_used: false,
        check_at: Some(services.now().saturating_add(UNUSED_LIFETIME + DELETION_DELAY)),
    };
    services.store.insert(&record).await?;
    // After the insert, so that concurrent uploads count each other.
    if let Some(user) = uploader
        && let Err(error) = quota::check(services, user).await
    {
        services.store.remove::<StoredFile>(record.id).await?;
        return Err(error);
    }
    let file = record.to_ref();
    match write_pieces(services, &file, content).await {
        Ok(()) => Ok(file),
        // The last write may still take effect, so the file is left to the garbage collector.
        Err(error @ DomainError::Store(_)) => Err(error),
        Err(error) => {
            delete(services, &file).await?;
            Err(error)
        }
    }
}

async fn write_pieces(services: &Services, file: &FileRef, content: &mut (dyn AsyncRead + Send + Unpin)) -> Result<()> {
    let deadline = Instant::now() + WRITE_TIMEOUT;
    for (id, size) in file.pieces() {
        let mut piece = vec![0; size];
        let read = timeout_at(deadline, content.read_exact(&mut piece)).await.map_err(io::Error::from).flatten();
        read.map_err(|error| DomainError::Invalid(format!("File \"{}\" is incomplete: {error}.", file.name)))?;
        services.store.put_blob(id, piece).await?;
    }
    Ok(())
}

/// Reads one of a file's [pieces](FileRef::pieces).
pub async fn read_piece(services: &Services, piece: Id) -> Result<Vec<u8>> {
    let missing = || DomainError::Internal(format!("The store lacks blob {piece} of a file."));
    services.store.get_blob(piece).await?.ok_or_else(missing)
}

/// Deletes a file that has no links. May be repeated.
pub async fn delete(services: &Services, file: &FileRef) -> Result<(), StoreError> {
    for (piece, _) in file.pieces() {
        services.store.delete_blob(piece).await?;
    }
    services.store.remove::<StoredFile>(file.id).await.map(drop)
}
