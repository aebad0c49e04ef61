//! Directories for files that nothing uses yet.

use std::io::Result;
use std::path::{Path, PathBuf};

use super::managed_link::mark_used;

const PREFIX: &str = ".staging-";

/// Directory that is deleted in the background when this value is dropped. One that a killed process has left is deleted
/// like unused revisions, a day later.
#[derive(Debug)]
pub struct Draft(PathBuf);

impl Draft {
    /// Creates an empty directory. Blocks.
    pub fn new_in(parent: &Path) -> Result<Self> {
        let path = new_path(parent);
        std::fs::create_dir_all(&path)?;
        Ok(Self(path))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }

    /// Leaves the directory for a day. Blocks.
    pub fn keep(mut self) {
        mark_used(&self.0);
        self.0.clear();
    }
}

impl Drop for Draft {
    fn drop(&mut self) {
        // It may have got its final path.
        if self.0.is_dir() {
            delete_in_background(vec![std::mem::take(&mut self.0)]);
        }
    }
}

/// Returns a new path that [`is_draft`] recognizes.
pub fn new_path(parent: &Path) -> PathBuf {
    parent.join(format!("{PREFIX}{}", uuid::Uuid::new_v4().simple()))
}

pub fn is_draft(path: &Path) -> bool {
    path.file_name().is_some_and(|name| name.as_encoded_bytes().starts_with(PREFIX.as_bytes()))
}

/// Gives a directory its final path, where it appears complete or not at all. If another task has made the same one, that
/// stays. Blocks.
pub fn publish(directory: &Path, target: &Path) -> Result<()> {
    match std::fs::rename(directory, target) {
        Err(_) if target.is_dir() => Ok(()),
        renamed => renamed,
    }
}

/// Deletes unused directories in the background, because large ones take a while.
pub(crate) fn delete_in_background(directories: Vec<PathBuf>) {
    let work = move || directories.iter().for_each(|directory| drop(std::fs::remove_dir_all(directory)));
    if let Err(error) = std::thread::Builder::new().name("discard".to_owned()).spawn(work) {
        tracing::warn!(%error, "can't start a thread to remove old pack files; leaving them for the next sweep");
    }
}
