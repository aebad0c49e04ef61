//! Private directories of attempts. Their names are random, and only the node can list or change their parent.

use std::fs::{self, DirBuilder, Permissions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{DirBuilderExt, PermissionsExt, lchown};
use std::path::{Path, PathBuf};

use nix::unistd::geteuid;

use super::memory;
use crate::process::SystemUser;

/// The operating-system user who reads and writes an attempt's files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileOwner {
    Node,
    /// Another user, on a node that runs as root.
    User(u32),
    /// A user whom an unprivileged node reaches through `sudo`. The node can't give files away, so they are open to
    /// whoever knows their path.
    Sudo,
}

impl FileOwner {
    /// Returns the owner for a process that starts as `user`, and may go on through `sudo`.
    pub fn new(user: Option<&SystemUser>, uses_sudo: bool) -> Self {
        match user {
            _ if uses_sudo && !geteuid().is_root() => Self::Sudo,
            Some(user) if !uses_sudo => Self::User(user.uid),
            _ => Self::Node,
        }
    }

    /// Lets the owner use something that the node has created. Blocks.
    pub(crate) fn grant(self, path: &Path, open_mode: u32) -> io::Result<()> {
        match self {
            Self::Node => Ok(()),
            Self::User(uid) => lchown(path, Some(uid), None),
            Self::Sudo => fs::set_permissions(path, Permissions::from_mode(open_mode)),
        }
    }

    /// Returns `false` if the node might read a file of this user although the action can't.
    pub(super) fn may_publish(self, uid: u32) -> bool {
        match self {
            Self::Node => true,
            Self::User(own) => uid == own,
            Self::Sudo => uid != geteuid().as_raw(),
        }
    }
}

/// A path that is removed, with everything below it, when this is dropped.
#[derive(Debug)]
pub(crate) struct Directory {
    path: PathBuf,
    /// Set if the directory is in memory. This parent then contains nothing else, and is removed along with the
    /// directory.
    own_parent: Option<PathBuf>,
    is_removed: bool,
}

impl Directory {
    pub fn new(root: &Path) -> Self {
        let path = root.join(format!("{:032x}", rand::random::<u128>()));
        Self { path: std::path::absolute(&path).unwrap_or(path), own_parent: None, is_removed: false }
    }

    /// Returns a directory in memory, or below `root` if the system has none. Blocks.
    pub fn for_secrets(root: &Path) -> Self {
        let own_parent = memory::new_parent(root);
        let mut directory = Self::new(own_parent.as_deref().unwrap_or(root));
        directory.own_parent = own_parent;
        directory
    }

    /// Creates the private directory. Other users can pass through its parents, whatever the umask is. Blocks.
    pub fn create(&self) -> io::Result<()> {
        let make = |path| DirBuilder::new().mode(0o700).create(path);
        let open = |path| fs::set_permissions(path, Permissions::from_mode(0o711));
        if let Some(parent) = &self.own_parent {
            make(parent.as_path())?;
            open(parent.as_path())?;
            return make(self.path());
        }
        match (make(self.path()), self.path.parent()) {
            (Err(error), Some(root)) if error.kind() == ErrorKind::NotFound => {
                fs::create_dir_all(root)?;
                root.ancestors().take(2).try_for_each(open)?;
                make(self.path())
            }
            (made, _) => made,
        }
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns `true` if the directory was empty, and is gone now. Blocks.
    pub fn remove_if_empty(&mut self) -> bool {
        let is_gone = fs::remove_dir(&self.path).is_ok();
        self.is_removed = is_gone && self.own_parent.is_none();
        is_gone
    }
}

impl Drop for Directory {
    fn drop(&mut self) {
        // Without a runtime the node is stopping, and its next start removes the directory.
        if !self.is_removed
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            let path = self.own_parent.take().unwrap_or_else(|| std::mem::take(&mut self.path));
            runtime.spawn_blocking(move || remove(&path));
        }
    }
}

/// Removes a tree without following links. Blocks.
pub(super) fn remove(path: &Path) {
    if let Err(error) = fs::remove_dir_all(path)
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(%error, path = %path.display(), "can't remove the files of an action");
    }
}
