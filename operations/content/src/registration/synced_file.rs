//! A node's copy of a stored document, as `<directory>/<pack>.yaml`. The mark `<directory>/.synced/<pack>` records which
//! stored values and which file matched last, so that an edit can be told from an outdated copy. All functions block.

use std::io::{ErrorKind, Result};
use std::path::{Path, PathBuf};

use model::Id;

#[derive(Debug)]
pub struct SyncedFile {
    path: PathBuf,
    mark: PathBuf,
}

/// Hashes of the stored values and of the file that matched last.
#[derive(Debug, Clone, Copy)]
pub struct Mark {
    pub values: Id,
    pub file: Id,
}

impl SyncedFile {
    pub fn new(directory: &Path, pack: &str) -> Self {
        Self { path: directory.join(format!("{pack}.yaml")), mark: directory.join(".synced").join(pack) }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the hash of the file, or `None` if there is no file.
    pub fn hash(&self) -> Result<Option<Id>> {
        self.path.is_file().then(|| std::fs::read(&self.path).map(|bytes| Id::of_content(&bytes))).transpose()
    }

    pub fn mark(&self) -> Option<Mark> {
        let text = std::fs::read_to_string(&self.mark).ok()?;
        let (values, file) = text.trim().split_once(' ')?;
        Some(Mark { values: values.parse().ok()?, file: file.parse().ok()? })
    }

    pub fn set_mark(&self, mark: Option<Mark>) -> Result<()> {
        match mark {
            Some(Mark { values, file }) => files::replace(&self.mark, format!("{values} {file}\n").as_bytes(), 0o600),
            None => remove_if_present(&self.mark),
        }
    }

    /// Replaces the file with the text of the stored values that have this hash.
    pub fn write(&self, text: &str, values: Id, mode: u32) -> Result<()> {
        files::replace(&self.path, text.as_bytes(), mode)?;
        self.set_mark(Some(Mark { values, file: Id::of_content(text.as_bytes()) }))
    }

    pub fn remove(&self) -> Result<()> {
        remove_if_present(&self.path)?;
        self.set_mark(None)
    }
}

fn remove_if_present(path: &Path) -> Result<()> {
    match std::fs::remove_file(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        outcome => outcome,
    }
}
