//! A place for the files that a Python sensor creates beside its own, in a pack that its user can't write to.
//!
//! The view repeats the directories from the pack's root to the sensor's file, with a link for each of their entries. They
//! are sticky and belong to the node's user and the group of one process. So that process can add entries but replace
//! none, and other code of packs can't enter them. Each process gets a new view, so nothing that it writes runs later.

use std::fs::{self, Permissions};
use std::io::Result;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, chown, symlink};
use std::path::{Path, PathBuf};

use content::revisions::draft::Draft;
use runners::process::SystemUser;

/// Directory of the views, in the data directory.
pub const VIEWS: &str = "sensor-files";

const DIRECTORY_MODE: u32 = 0o1770;

/// A view of a pack, which is deleted when this value is dropped.
pub struct WritableView {
    /// Counterpart of the pack's directory.
    pub root: PathBuf,
    /// Counterpart of the sensor's file.
    pub file: PathBuf,
    _directory: Draft,
}

impl WritableView {
    /// Creates a view in `parent`, which serves one sensor. Returns `None` if `user` can write beside `file`. Blocks.
    pub fn create(parent: &Path, pack: &Path, file: &Path, user: &SystemUser) -> Result<Option<Self>> {
        let (Some(folder), Ok(relative)) = (file.parent(), file.strip_prefix(pack)) else { return Ok(None) };
        if is_writable(folder, user)? {
            return Ok(None);
        }
        // A node that was killed has left its view.
        drop(fs::remove_dir_all(parent));
        let directory = Draft::new_in(parent)?;
        for above in directory.path().ancestors().take(3) {
            fs::set_permissions(above, Permissions::from_mode(0o711))?;
        }
        let root = directory.path().join(pack.file_name().unwrap_or_default());
        let (mut original, mut view) = (pack.to_owned(), root.clone());
        for next in relative {
            fs::create_dir(&view)?;
            for entry in fs::read_dir(&original)? {
                let name = entry?.file_name();
                if name != next {
                    symlink(original.join(&name), view.join(&name))?;
                }
            }
            original.push(next);
            view.push(next);
        }
        copy_or_link(file, &view)?;
        for created in view.ancestors().skip(1).take_while(|path| path.starts_with(&root)) {
            chown(created, None, Some(user.gid))?;
            fs::set_permissions(created, Permissions::from_mode(DIRECTORY_MODE))?;
        }
        Ok(Some(Self { root, file: view, _directory: directory }))
    }
}

fn is_writable(directory: &Path, user: &SystemUser) -> Result<bool> {
    let found = directory.metadata()?;
    let bit = match (found.uid() == user.uid, user.groups.contains(&found.gid())) {
        (true, _) => 0o200,
        (false, true) => 0o020,
        (false, false) => 0o002,
    };
    Ok(found.mode() & bit != 0)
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
