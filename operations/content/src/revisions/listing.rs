//! Names and sizes of a pack's files, and a version that changes with them.

use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use api::packs::ListedFile;
use model::Id;

use super::pack_path::revision_of;
use crate::error::{InstallError, Result, blocking};
use crate::pack_dir::PackDir;

/// Files of a pack, sorted by path, without compiled Python and those of git.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listing {
    /// Id of the revision. Local files have none: their version depends on their sizes and times.
    pub version: Id,
    pub files: Vec<ListedFile>,
}

/// Returns [`Listing::version`]. That of a revision is known without its files.
pub async fn version(pack: &str, directory: PathBuf) -> Result<Id> {
    let path = tokio::fs::canonicalize(directory).await.map_err(InstallError::disk("can't read the pack"))?;
    match revision_of(pack, &path) {
        Some(revision) => Ok(revision),
        None => Ok(list(pack, path).await?.version),
    }
}

pub async fn list(pack: &str, directory: PathBuf) -> Result<Listing> {
    let name = pack.to_owned();
    blocking(move || {
        let path = directory.canonicalize().map_err(InstallError::disk("can't read the pack"))?;
        let revision = revision_of(&name, &path);
        let pack = PackDir { name, path };
        let mut stamp = String::new();
        let mut files = Vec::new();
        for file in pack.files() {
            // Somebody may be deleting it.
            let Ok(meta) = pack.path.join(&file).symlink_metadata() else { continue };
            stamp.push_str(&format!("{file}\0{}\0{}.{}\0", meta.len(), meta.mtime(), meta.mtime_nsec()));
            files.push(ListedFile { path: file, size: meta.len() });
        }
        Ok(Listing { version: revision.unwrap_or_else(|| Id::of_content(stamp.as_bytes())), files })
    })
    .await
}
