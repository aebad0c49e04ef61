//! A place for the files that a Python sensor creates beside its own, in a pack that its user can't write to.
//!
//! The view [mirrors](super::pack_mirror) the pack. The directories from the pack's root to the sensor's file are sticky and
//! belong to the node's user and the group of one process. So that process can add entries but replace none, and other code
//! of packs can't enter them. Each process gets a new view, so nothing that it writes runs later.

use std::fs::{self, Permissions};
use std::io::Result;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};

use content::revisions::draft::Draft;
use parking_lot::Mutex;
use runners::process::SystemUser;

use super::pack_mirror::{FolderAccess, PackMirror};

/// Directory of the views, in the data directory.
pub const VIEWS: &str = "sensor-files";

const DIRECTORY_MODE: u32 = 0o1770;
/// Mode of the directory that has the pack and its neighbors.
const PACKS_MODE: u32 = 0o750;

/// A view of a pack, which is deleted when this value is dropped.
pub struct WritableView {
    /// Counterpart of the pack's directory.
    pub root: PathBuf,
    /// Counterpart of the sensor's file.
    pub file: PathBuf,
    mirror: Mutex<PackMirror>,
    _directory: Draft,
}

impl WritableView {
    /// Creates a view in `parent`, which serves one sensor. Returns `None` if `user` can write beside `file`. Blocks.
    pub fn create(parent: &Path, pack: &Path, file: &Path, user: &SystemUser) -> Result<Option<Self>> {
        let (Some(folder), Some(packs)) = (file.parent(), pack.parent()) else { return Ok(None) };
        let Ok(relative) = file.strip_prefix(packs) else { return Ok(None) };
        if FolderAccess::new(&folder.metadata()?, user) == FolderAccess::Write {
            return Ok(None);
        }
        // A node that was killed has left its view.
        drop(fs::remove_dir_all(parent));
        let directory = Draft::new_in(parent)?;
        for above in directory.path().ancestors().take(3) {
            fs::set_permissions(above, Permissions::from_mode(0o711))?;
        }
        let root = directory.path().join(pack.file_name().unwrap_or_default());
        let view = directory.path().join(relative);
        fs::create_dir_all(view.parent().unwrap_or(&root))?;
        let mut mirror = PackMirror::new(packs, directory.path(), relative, user.clone());
        mirror.update()?;
        copy_or_link(file, &view)?;
        for created in view.ancestors().skip(1).take_while(|path| path.starts_with(&root)) {
            chown(created, None, Some(user.gid))?;
            fs::set_permissions(created, Permissions::from_mode(DIRECTORY_MODE))?;
        }
        chown(directory.path(), None, Some(user.gid))?;
        fs::set_permissions(directory.path(), Permissions::from_mode(PACKS_MODE))?;
        Ok(Some(Self { root, file: view, mirror: Mutex::new(mirror), _directory: directory }))
    }

    /// Follows the files that were added to the pack or removed from it. Blocks.
    pub fn update(&self) {
        if let Err(error) = self.mirror.lock().update() {
            tracing::warn!(%error, view = %self.root.display(), "can't update a sensor's view of its pack");
        }
    }
}

/// Copies the sensor's file, so that `realpath(__file__)` is in the view too. A link, or a file that not everyone may
/// read, is linked to instead, which keeps its permissions in force.
fn copy_or_link(file: &Path, view: &Path) -> Result<()> {
    let opened = fs::File::options().read(true).custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK).open(file);
    let is_public =
        |opened: &fs::File| opened.metadata().is_ok_and(|found| found.is_file() && found.mode() & 0o004 != 0);
    let Some(mut opened) = opened.ok().filter(is_public) else { return symlink(file, view) };
    std::io::copy(&mut opened, &mut fs::File::create_new(view)?)?;
    fs::set_permissions(view, Permissions::from_mode(0o755))
}
