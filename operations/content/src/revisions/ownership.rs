//! Owners and groups of the files of packs and virtualenvs. Blocks.

use std::fs::Permissions;
use std::io;
use std::os::unix::fs::{PermissionsExt, lchown};
use std::path::Path;

use nix::unistd::{Group, getegid, geteuid};
use walkdir::os::unix::MetadataExt as _;
use walkdir::{Metadata, WalkDir};

/// Mode of files: the group may read and write.
const GROUP_FILE_MODE: u32 = 0o060;
/// Mode of directories: the group may also enter them, and owns new files in them.
const GROUP_DIRECTORY_MODE: u32 = 0o2070;

/// Gives a directory that another user has filled, and everything in it, to the node's own user and group.
pub fn take(path: &Path) -> io::Result<()> {
    each(path, |path, _| lchown(path, Some(geteuid().as_raw()), Some(getegid().as_raw())))
}

/// Gives a directory and everything in it to the group of the packs (`content.pack_group`), whose members may edit what
/// is installed. Errors are only logged, because the pack works without it.
pub fn set_group(directory: &Path, group: Option<&str>) {
    let Some(name) = group else { return };
    match Group::from_name(name) {
        Ok(Some(group)) => {
            if let Err(error) = each(directory, |path, meta| share(path, meta, group.gid.as_raw())) {
                tracing::warn!(directory = %directory.display(), group = name, %error, "can't set the group of a pack");
            }
        }
        Ok(None) => tracing::warn!(group = name, "packs are not shared: there is no such group here"),
        Err(error) => tracing::warn!(group = name, %error, "packs are not shared: the group can't be looked up"),
    }
}

fn share(path: &Path, meta: &Metadata, gid: u32) -> io::Result<()> {
    lchown(path, None, Some(gid))?;
    if meta.is_symlink() {
        return Ok(());
    }
    let executable = (meta.mode() & 0o100) >> 3;
    let shared = if meta.is_dir() { GROUP_DIRECTORY_MODE } else { GROUP_FILE_MODE | executable };
    std::fs::set_permissions(path, Permissions::from_mode(meta.mode() | shared))
}

/// Changes a directory and everything in it. Links are not followed.
fn each(path: &Path, change: impl Fn(&Path, &Metadata) -> io::Result<()>) -> io::Result<()> {
    WalkDir::new(path).into_iter().try_for_each(|entry| {
        let entry = entry?;
        change(entry.path(), &entry.metadata()?)
    })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::{MetadataExt, chown, symlink};

    use super::*;

    #[test]
    fn everything_but_the_targets_of_links_is_taken() {
        if !geteuid().is_root() {
            reference::skip(reference::Missing::Root);
            return;
        }
        let dir = tempfile::tempdir().unwrap();
        let (given, other) = (dir.path().join("given"), dir.path().join("other"));
        std::fs::create_dir_all(given.join("lib")).unwrap();
        std::fs::write(given.join("lib/file"), "").unwrap();
        std::fs::write(&other, "").unwrap();
        symlink(&other, given.join("link")).unwrap();
        for path in [&given, &given.join("lib"), &given.join("lib/file"), &other] {
            chown(path, Some(65534), Some(65534)).unwrap();
        }
        take(&given).unwrap();
        let owner = |path: &Path| path.symlink_metadata().unwrap().uid();
        assert_eq!([&given, &given.join("lib"), &given.join("lib/file")].map(|path| owner(path)), [0; 3]);
        assert_eq!(owner(&other), 65534);
    }

    #[test]
    fn everything_is_the_groups_and_writable() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("pack");
        std::fs::create_dir(&path).unwrap();
        std::fs::write(path.join("run.sh"), "").unwrap();
        std::fs::set_permissions(path.join("run.sh"), std::fs::Permissions::from_mode(0o700)).unwrap();
        std::os::unix::fs::symlink("/etc/passwd", path.join("link")).unwrap();
        let own = Group::from_gid(nix::unistd::getgid()).unwrap().unwrap();
        let before = std::fs::metadata("/etc/passwd").unwrap();
        set_group(&path, Some(&own.name));
        let mode = |file: &str| std::fs::metadata(path.join(file)).unwrap().mode() & 0o7777;
        assert_eq!(mode("run.sh"), 0o770);
        assert_eq!(mode("") & GROUP_DIRECTORY_MODE, GROUP_DIRECTORY_MODE);
        let after = std::fs::metadata("/etc/passwd").unwrap();
        assert_eq!((before.mode(), before.gid()), (after.mode(), after.gid()), "links are not followed");
        set_group(&path, Some("no-such-group-here"));
        set_group(&path, None);
    }
}
