//! Encrypts and decrypts the bodies of rows, and documents. Each is compressed first, because a ciphertext can't be.

use std::sync::Arc;

use super::Cipher;
use crate::document::{ZSTD_LEVEL, run};
use crate::limits::MAX_DOCUMENT_BYTES;
use crate::{Result, StateError, WorkflowChanges};

/// Start of an encrypted body or document. No JSON text has it.
const PREFIX: &str = "\u{1}encrypted:";

/// Returns `true` for a body or document that is encrypted. Readers get one only if no key fits it.
pub fn is_encrypted(body: &[u8]) -> bool {
    body.starts_with(PREFIX.as_bytes())
}

/// Encrypts all bodies and documents of a change.
pub(super) async fn encrypt(cipher: &Arc<dyn Cipher>, mut changes: WorkflowChanges) -> Result<WorkflowChanges> {
    let size = changes.check()? + changes.documents.iter().map(|document| document.bytes.len()).sum::<usize>();
    let cipher = cipher.clone();
    let work = move || {
        let bodies = (changes.events.iter_mut().map(|(_, body)| body))
            .chain([&mut changes.head.body])
            .chain(changes.tasks.iter_mut().map(|task| &mut task.body))
            .chain(changes.items.iter_mut().map(|item| &mut item.body))
            .chain(changes.cells.iter_mut().map(|cell| &mut cell.body))
            .chain(changes.launches.iter_mut().map(|launch| &mut launch.body))
            .chain(changes.delayed.iter_mut().map(|(_, launch)| &mut launch.body));
        // The head of a workflow that no key fits is written back as it was.
        for body in bodies.filter(|body| !body.is_empty() && !is_encrypted(body.as_bytes())) {
            *body = seal(&*cipher, body.as_bytes())?;
        }
        for document in &mut changes.documents {
            document.bytes = seal(&*cipher, &document.bytes)?.into_bytes();
        }
        Ok(changes)
    };
    run(size, work).await
}

fn seal(cipher: &dyn Cipher, plaintext: &[u8]) -> Result<String> {
    let compressed = zstd::bulk::compress(plaintext, ZSTD_LEVEL)
        .map_err(|error| StateError::Misuse(format!("a body can't be compressed: {error}")))?;
    Ok(format!("{PREFIX}{}", cipher.encrypt(&compressed)?))
}

/// Decrypts the bodies that are encrypted, as [`decrypt_document`] does.
pub(super) async fn decrypt(cipher: &Arc<dyn Cipher>, mut bodies: Vec<&mut String>) -> Result<()> {
    bodies.retain(|body| is_encrypted(body.as_bytes()));
    let sealed = bodies.iter_mut().map(|body| std::mem::take(&mut **body).into_bytes()).collect();
    for (body, opened) in bodies.into_iter().zip(open_all(cipher, sealed).await?) {
        *body = String::from_utf8(opened).map_err(|_| StateError::Misuse("a body isn't UTF-8".to_owned()))?;
    }
    Ok(())
}

/// Decrypts a document if it is encrypted. If no key fits, it stays as it is: an error would also stop the other workflows
/// of a claim or a lease.
pub(super) async fn decrypt_document(cipher: &Arc<dyn Cipher>, document: Option<Vec<u8>>) -> Result<Option<Vec<u8>>> {
    match document {
        Some(sealed) if is_encrypted(&sealed) => Ok(open_all(cipher, vec![sealed]).await?.pop()),
        other => Ok(other),
    }
}

async fn open_all(cipher: &Arc<dyn Cipher>, sealed: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>> {
    let opened = open_with_known_keys(cipher.clone(), sealed).await?;
    if !opened.iter().any(|body| is_encrypted(body)) {
        return Ok(opened);
    }
    cipher.load_former_keys().await?;
    open_with_known_keys(cipher.clone(), opened).await
}

async fn open_with_known_keys(cipher: Arc<dyn Cipher>, bodies: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>> {
    let size = bodies.iter().map(Vec::len).sum();
    run(size, move || Ok(bodies.into_iter().map(|body| open(&*cipher, &body).unwrap_or(body)).collect())).await
}

fn open(cipher: &dyn Cipher, sealed: &[u8]) -> Option<Vec<u8>> {
    let compressed = cipher.decrypt(sealed.strip_prefix(PREFIX.as_bytes())?)?;
    let size = usize::try_from(zstd::zstd_safe::get_frame_content_size(&compressed).ok()??).ok()?;
    zstd::bulk::decompress(&compressed, size.min(MAX_DOCUMENT_BYTES)).ok()
}
