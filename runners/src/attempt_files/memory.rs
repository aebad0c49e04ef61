//! Directories in memory, for secret files.
//!
//! Every user can write to `/dev/shm`, and could take a name that is known in advance. Each directory therefore gets a new
//! parent with a random name. The beginning of that name identifies the node.

use std::fs;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use model::Id;
use nix::unistd::{AccessFlags, access, geteuid};

use super::directory;

const MEMORY: &str = "/dev/shm";

/// Returns an unused path for a new parent directory in memory.
///
/// Returns `None` if the system has no writable tmpfs there. `root` is the node's directory on the disk, which
/// identifies the node. Blocks.
pub(super) fn new_parent(root: &Path) -> Option<PathBuf> {
    let memory = Path::new(MEMORY);
    let is_usable = is_tmpfs(memory) && access(memory, AccessFlags::W_OK | AccessFlags::X_OK).is_ok();
    is_usable.then(|| memory.join(format!("{}{:032x}", prefix(root), rand::random::<u128>())))
}

/// Removes all of this node's directories in memory. `root` is the node's directory on the disk, which identifies the
/// node. Blocks.
pub(super) fn remove_all(root: &Path) {
    let prefix = prefix(root);
    for entry in fs::read_dir(MEMORY).into_iter().flatten().flatten() {
        if entry.file_name().as_bytes().starts_with(prefix.as_bytes())
            && entry.metadata().is_ok_and(|found| found.is_dir() && found.uid() == geteuid().as_raw())
        {
            directory::remove(&entry.path());
        }
    }
}

fn prefix(root: &Path) -> String {
    let root = std::path::absolute(root).unwrap_or_else(|_| root.to_owned());
    format!("squall-secret-{}-", Id::of_content(root.as_os_str().as_bytes()))
}

#[cfg(target_os = "linux")]
fn is_tmpfs(path: &Path) -> bool {
    use nix::sys::statfs::{TMPFS_MAGIC, statfs};
    statfs(path).is_ok_and(|found| found.filesystem_type() == TMPFS_MAGIC)
}

#[cfg(not(target_os = "linux"))]
const fn is_tmpfs(_path: &Path) -> bool {
    false
}
