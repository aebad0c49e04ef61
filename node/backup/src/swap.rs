//! Replaces the entries of a data directory. The directory itself stays, because it may be a mount point or a link. All
//! functions block.

use std::fs::{self, File, Permissions};
use std::io::ErrorKind;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use rustix::fs::{AtFlags, CWD, StatxAttributes, StatxFlags, statx};
use serde::{Deserialize, Serialize};
use walkdir::WalkDir;
use walkdir::os::unix::MetadataExt as _;

use crate::Installation;
use crate::create::{names, on_servers};
use crate::layout::{self, INCOMPLETE, KEY, Kind, RAFT, STORE, WORKFLOWS};

/// State of a restore, in the file that keeps the node from starting. A repeated restore continues from it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Journal {
    /// Name of the directory for the replaced data.
    pub previous: PathBuf,
    /// All replaced data is in that directory, so what the data directory has comes from an archive.
    pub is_saved: bool,
    /// Nothing but the state of workflows is being replaced.
    #[serde(default)]
    pub workflows_only: bool,
}

impl Journal {
    pub fn read(data_dir: &Path) -> Result<Option<Self>> {
        let path = data_dir.join(INCOMPLETE);
        match fs::read(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            read => serde_json::from_slice(&read?).map(Some).with_context(|| path.display().to_string()),
        }
    }

    /// Writes the file after everything before it has reached the disk.
    pub fn write(&self, data_dir: &Path) -> Result<()> {
        nix::unistd::syncfs(File::open(data_dir)?)?;
        Ok(files::replace(&data_dir.join(INCOMPLETE), &serde_json::to_vec(self)?, 0o644)?)
    }

    pub fn remove(data_dir: &Path) -> Result<()> {
        let dir = File::open(data_dir)?;
        dir.sync_all()?;
        fs::remove_file(data_dir.join(INCOMPLETE))?;
        Ok(dir.sync_all()?)
    }
}

/// Returns `true` for an entry of the data directory that belongs to the data in an archive.
fn is_replaced(installation: &Installation, name: &str) -> bool {
    let elsewhere = on_servers(installation);
    match layout::kind(name) {
        // A single node's group holds nothing but the state of the data that is replaced.
        Kind::Local => name == RAFT && !installation.is_cluster,
        Kind::Foreign => false,
        Kind::Plain | Kind::Secret | Kind::Derived => !elsewhere.iter().any(|database| name.starts_with(database)),
    }
}

fn replaced_names(installation: &Installation, dir: &Path) -> Result<Vec<PathBuf>> {
    let mut names = names(dir)?;
    names.retain(|name| is_replaced(installation, &name.to_string_lossy()));
    Ok(names)
}

/// Checks that the entries can be replaced, gives the files in `staged` to the owner of the data directory, and syncs
/// them.
pub fn prepare(staged: &Path, installation: &Installation) -> Result<()> {
    let data_dir = &installation.data_dir;
    for path in replaced_names(installation, data_dir)?.iter().map(|name| data_dir.join(name)) {
        let found = statx(CWD, &path, AtFlags::SYMLINK_NOFOLLOW, StatxFlags::empty());
        let is_mounted = found.is_ok_and(|found| found.stx_attributes.contains(StatxAttributes::MOUNT_ROOT));
        ensure!(!is_mounted, "{} is a mount point, which a restore can't replace: unmount it first", path.display());
    }
    for path in [STORE, WORKFLOWS, KEY].map(|name| staged.join(name)).iter().filter(|path| path.is_file()) {
        fs::set_permissions(path, Permissions::from_mode(0o600))?;
    }
    // A container's volume belongs to root, and the node writes to it through its group.
    let owner = match fs::metadata(data_dir)?.uid() {
        0 => nix::unistd::geteuid().as_raw(),
        owner => owner,
    };
    for found in WalkDir::new(staged).min_depth(1) {
        let found = found?;
        if found.metadata()?.uid() != owner {
            let advice = || format!("can't give the files to the owner of {}; run this as root", data_dir.display());
            lchown(found.path(), Some(owner), None).with_context(advice)?;
        }
    }
    Ok(nix::unistd::syncfs(File::open(staged)?)?)
}

/// Moves the replaced entries out of the data directory, and those of `staged` in.
pub fn swap(staged: &Path, installation: &Installation, journal: Journal) -> Result<()> {
    let data_dir = &installation.data_dir;
    let previous = data_dir.join(&journal.previous);
    // A repeated restore needs the key, so it stays in place until the next one replaces it in one step.
    if !journal.is_saved && installation.key_path().exists() {
        fs::copy(installation.key_path(), previous.join(KEY))?;
    }
    for name in replaced_names(installation, data_dir)?.iter().filter(|name| *name != KEY) {
        let path = data_dir.join(name);
        // A node that refused to start may have created an empty directory in place of one that was moved.
        let moved = match journal.is_saved || fs::symlink_metadata(previous.join(name)).is_ok() {
            true if path.is_dir() && !path.is_symlink() => fs::remove_dir_all(&path),
            true => fs::remove_file(&path),
            false => fs::rename(&path, previous.join(name)),
        };
        moved.with_context(|| format!("can't replace {}", path.display()))?;
    }
    Journal { is_saved: true, ..journal }.write(data_dir)?;
    for name in names(staged)? {
        let (path, text) = (data_dir.join(&name), name.to_string_lossy());
        let is_missing = layout::kind(&text) == Kind::Foreign && fs::symlink_metadata(&path).is_err();
        if is_missing || is_replaced(installation, &text) {
            fs::rename(staged.join(&name), &path).with_context(|| format!("can't replace {}", path.display()))?;
        }
    }
    Ok(())
}
