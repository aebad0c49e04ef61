//! A private directory for the files that Ansible reads.

use std::io;
use std::path::{Path, PathBuf};

use tokio::io::AsyncWriteExt;

use crate::attempt_files::directory::{self, Directory, FileOwner};

/// Removed when it is dropped.
pub struct Workspace {
    directory: Directory,
    owner: FileOwner,
}

impl Workspace {
    pub async fn create(parent: &Path, owner: FileOwner) -> io::Result<Self> {
        let directory = Directory::new(parent);
        let create = move || {
            directory::create(directory.path())?;
            owner.grant(directory.path(), 0o700)?;
            Ok(Self { directory, owner })
        };
        tokio::task::spawn_blocking(create).await?
    }

    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Writes a file that only the owner can read. The owner can create links here, so none is followed.
    pub async fn write(&self, name: &str, text: &str) -> io::Result<PathBuf> {
        let path = self.path().join(name);
        let mut file = tokio::fs::File::options().write(true).create_new(true).mode(0o600).open(&path).await?;
        file.write_all(text.as_bytes()).await?;
        file.flush().await?;
        if let FileOwner::User(uid) = self.owner {
            tokio::task::spawn_blocking(move || std::os::unix::fs::fchown(&file, Some(uid), None)).await??;
        }
        Ok(path)
    }
}
