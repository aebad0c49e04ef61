//! A private directory for the files that Ansible reads.
//!
//! Actions share their user. Where each has a group of its own, the files therefore stay root's, and only that group can
//! use them.

use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{PermissionsExt, fchown};
use std::path::{Path, PathBuf};

use tokio::io::AsyncWriteExt;

use crate::attempt_files::directory::Directory;
use crate::process::SystemUser;

/// Removed when it is dropped.
pub struct Workspace {
    directory: Directory,
    reader: Reader,
}

#[derive(Clone, Copy)]
enum Reader {
    Node,
    User(u32),
    Group(u32),
}

impl Reader {
    /// Blocks.
    fn grant(self, file: &File, mode_for_group: u32) -> io::Result<()> {
        match self {
            Self::Node => Ok(()),
            Self::User(uid) => fchown(file, Some(uid), None),
            Self::Group(gid) => {
                fchown(file, None, Some(gid))?;
                file.set_permissions(Permissions::from_mode(mode_for_group))
            }
        }
    }
}

impl Workspace {
    /// `user` has the ids with which Ansible will run.
    pub async fn create(parent: &Path, user: Option<&SystemUser>) -> io::Result<Self> {
        let directory = Directory::new(parent);
        let reader = match user {
            Some(user) if user.is_isolating() => Reader::Group(user.gid),
            Some(user) => Reader::User(user.uid),
            None => Reader::Node,
        };
        let create = move || {
            directory.create()?;
            reader.grant(&File::open(directory.path())?, 0o770)?;
            Ok(Self { directory, reader })
        };
        tokio::task::spawn_blocking(create).await?
    }

    pub fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Writes a file that only Ansible can read. Ansible can create links here, so none is followed.
    pub async fn write(&self, name: &str, text: &str) -> io::Result<PathBuf> {
        let path = self.path().join(name);
        let mut file = tokio::fs::File::options().write(true).create_new(true).mode(0o600).open(&path).await?;
        file.write_all(text.as_bytes()).await?;
        file.flush().await?;
        let (file, reader) = (file.into_std().await, self.reader);
        tokio::task::spawn_blocking(move || reader.grant(&file, 0o640)).await??;
        Ok(path)
    }
}
