//! Writes, reads and deletes the content of files, one blob at a time.
//!
//! The blobs of a secret file are encrypted like the state of workflows, whose keys outlast rotations and restores.

use std::io;
use std::time::Duration;

use model::execution::file::safe_name;
use model::{FileRef, Id, StoredFile};
use store::{StoreError, StoreExt};
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::time::{Instant, timeout_at};

use super::{DELETION_DELAY, UNUSED_LIFETIME, quota};
use crate::executions::record::secret_results::require_encryption;
use crate::secrets::crypto::WorkflowKey;
use crate::secrets::workflow_keys;
use crate::{DomainError, Feature, Result, Services};

/// Deadline for the whole content, long before its record can be collected.
const WRITE_TIMEOUT: Duration = Duration::from_secs(3_600);
const NO_KEY: &str = "A secret file needs the datastore key, and this node has none.";

/// Stores the first `size` bytes of `content` as a new file. The caller has checked the limits on its size.
pub async fn write(
    services: &Services,
    name: &str,
    size: u64,
    uploader: Option<&str>,
    content: &mut (dyn AsyncRead + Send + Unpin),
) -> Result<FileRef> {
    let record = StoredFile { uploader: uploader.map(str::to_owned), ..new_record(services, name, size) };
    store(services, record, content).await
}

/// Like [`write()`], for a file of a secret script.
pub async fn write_secret(
    services: &Services,
    name: &str,
    size: u64,
    content: &mut (dyn AsyncRead + Send + Unpin),
) -> Result<FileRef> {
    require_encryption(services)?;
    store(services, StoredFile { is_secret: true, ..new_record(services, name, size) }, content).await
}

fn new_record(services: &Services, name: &str, size: u64) -> StoredFile {
    StoredFile {
        id: Id::fresh(services.now()),
        name: safe_name(name),
        size,
        uploader: None,
        is_used: false,
        is_secret: false,
        check_at: Some(services.now().saturating_add(UNUSED_LIFETIME + DELETION_DELAY)),
    }
}

async fn store(
    services: &Services,
    record: StoredFile,
    content: &mut (dyn AsyncRead + Send + Unpin),
) -> Result<FileRef> {
    services.require(Feature::FILES)?;
    services.store.insert(&record).await?;
    // After the insert, so that concurrent uploads count each other.
    if let Some(user) = &record.uploader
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
        let piece = if file.is_secret { encrypt(services, piece).await? } else { piece };
        services.store.put_blob(id, piece).await?;
    }
    Ok(())
}

async fn encrypt(services: &Services, piece: Vec<u8>) -> Result<Vec<u8>> {
    let key = services.crypto.as_ref().ok_or_else(|| DomainError::Invalid(NO_KEY.to_owned()))?.workflow_key();
    let encrypted = tokio::task::spawn_blocking(move || key.encrypt(&piece)).await.map_err(DomainError::invalid)?;
    encrypted.map(String::into_bytes).map_err(DomainError::invalid)
}

/// Reads a piece for an action that has received the file, which may be secret.
pub async fn read_input_piece(services: &Services, file: &FileRef, piece: Id) -> Result<Vec<u8>> {
    let stored = read_piece(services, piece).await?;
    if !file.is_secret {
        return Ok(stored);
    }
    let crypto = services.crypto.as_ref().ok_or_else(|| DomainError::Invalid(NO_KEY.to_owned()))?;
    let mut keys = vec![crypto.workflow_key()];
    keys.extend(crypto.other_workflow_keys());
    keys.extend(workflow_keys::former(services).await?);
    let decrypt = move || keys.iter().find_map(|key: &WorkflowKey| key.decrypt(&stored));
    let unknown = || format!("The secret file \"{}\" was encrypted with a key that this node doesn't have.", file.name);
    tokio::task::spawn_blocking(decrypt)
        .await
        .map_err(DomainError::invalid)?
        .ok_or_else(|| DomainError::Invalid(unknown()))
}

/// Reads one of a file's [pieces](FileRef::pieces) as it is stored.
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
