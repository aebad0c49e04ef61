//! Files of packs. Nothing outside a pack's directory is ever read.

use std::path::{Component, Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use bytes::Bytes;
use content::revisions::activation;
use content::revisions::listing::{self, Listing};

use crate::http::{ApiError, RequestContext, Result};

pub const MAX_SHOWN_BYTES: u64 = 500_000;

#[derive(Debug)]
pub struct File {
    pub bytes: Bytes,
    pub modified: SystemTime,
}

/// Returns the pack's directory: where this node looks for packs, otherwise where the pack was registered from.
pub async fn directory(ctx: &RequestContext, pack: &str) -> Result<Option<PathBuf>> {
    if let Some(found) = activation::directory(ctx.services(), pack).await? {
        return Ok(Some(found));
    }
    let registered = super::find(ctx, pack).await?.and_then(|pack| pack.doc.path).map(PathBuf::from);
    let Some(path) = registered else { return Ok(None) };
    Ok(tokio::fs::metadata(&path).await.is_ok_and(|meta| meta.is_dir()).then_some(path))
}

/// Returns the real path of a pack's file.
pub async fn locate(ctx: &RequestContext, pack: &str, file: &str) -> Result<PathBuf> {
    let missing = || ApiError::not_found(format!("File \"{file}\" not found"));
    let root = directory(ctx, pack).await?.ok_or_else(missing)?;
    locate_in(&root, file).await
}

/// Returns the real path of a file of the pack at `root`. Absolute paths, `..` and links that lead out of the pack are
/// rejected.
pub(super) async fn locate_in(root: &Path, file: &str) -> Result<PathBuf> {
    let missing = || ApiError::not_found(format!("File \"{file}\" not found"));
    if !is_plain(file) {
        return Err(refused(root, file));
    }
    let real_root = tokio::fs::canonicalize(root).await.map_err(|_| missing())?;
    let real = tokio::fs::canonicalize(root.join(file)).await.map_err(|_| missing())?;
    if !real.starts_with(&real_root) {
        return Err(refused(root, file));
    }
    Ok(real)
}

/// Returns `true` for relative paths without `..`.
fn is_plain(file: &str) -> bool {
    let inside = |part| matches!(part, Component::Normal(_) | Component::CurDir);
    !file.is_empty() && !file.contains('\0') && Path::new(file).components().all(inside)
}

fn refused(root: &Path, file: &str) -> ApiError {
    ApiError::bad_request(format!(
        "Invalid file path: \"{file}\". File path needs to be relative to the pack directory ({}). \
         For example \"my_action.py\".",
        root.display()
    ))
}

/// Returns the path at which a file of the pack at `root` is to be written, and creates its directory. Paths that lead
/// out of the pack are rejected.
pub(super) async fn place(root: &Path, file: &str) -> Result<PathBuf> {
    let path = root.join(file);
    let (Some(parent), true) = (path.parent(), is_plain(file) && path.file_name().is_some()) else {
        return Err(refused(root, file));
    };
    let failed = |error: std::io::Error| not_written(file, &error);
    // The existing part of the path must not lead out of the pack before directories are created below it.
    let real_root = tokio::fs::canonicalize(root).await.map_err(failed)?;
    let mut present = parent;
    while tokio::fs::symlink_metadata(present).await.is_err() {
        present = present.parent().ok_or_else(|| refused(root, file))?;
    }
    let real = tokio::fs::canonicalize(present).await.map_err(failed)?;
    let is_link = tokio::fs::symlink_metadata(&path).await.is_ok_and(|meta| meta.is_symlink());
    if !real.starts_with(&real_root) || is_link {
        return Err(refused(root, file));
    }
    tokio::fs::create_dir_all(parent).await.map_err(failed)?;
    Ok(path)
}

pub(super) fn not_written(file: &str, error: &std::io::Error) -> ApiError {
    ApiError::disk(format!("File \"{file}\" can't be written"), error)
}

/// Reads a regular file of at most `max` bytes.
pub async fn read(path: &Path, shown: &str, max: u64) -> Result<File> {
    let missing = || ApiError::not_found(format!("File \"{shown}\" not found"));
    let meta = tokio::fs::metadata(path).await.map_err(|_| missing())?;
    if !meta.is_file() {
        return Err(missing());
    }
    if meta.len() > max {
        return Err(ApiError::bad_request(format!(
            "File {} exceeds maximum allowed file size ({max} bytes)",
            path.display()
        )));
    }
    let bytes = tokio::fs::read(path).await;
    let bytes = bytes.map_err(|error| ApiError::forbidden(format!("File \"{shown}\" can't be read")).detail(error))?;
    Ok(File { bytes: bytes.into(), modified: meta.modified().unwrap_or(UNIX_EPOCH) })
}

/// Like [`directory`], but returns 404 if there is none.
pub(super) async fn existing_directory(ctx: &RequestContext, pack: &str) -> Result<PathBuf> {
    let missing = || ApiError::not_found(format!("The files of pack \"{pack}\" are not on this node."));
    directory(ctx, pack).await?.ok_or_else(missing)
}

pub(super) async fn listing(ctx: &RequestContext, pack: &str) -> Result<Listing> {
    Ok(listing::list(pack, existing_directory(ctx, pack).await?).await?)
}

/// Returns the version of a pack's files, which is their `ETag`.
pub(super) async fn version(ctx: &RequestContext, pack: &str) -> Result<model::Id> {
    Ok(listing::version(pack, existing_directory(ctx, pack).await?).await?)
}
