//! A tree that repeats the folders of a pack, with links to its files and to the neighboring packs.
//!
//! The folders are real, because `os.walk` and `rglob` don't follow links. A folder is linked to instead if its own
//! permissions matter: the user can't list it, or can keep files in it.

use std::collections::{BTreeMap, VecDeque};
use std::fs::{self, DirBuilder, DirEntry, Metadata, Permissions};
use std::io::{ErrorKind, Result};
use std::os::unix::fs::{DirBuilderExt, MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use runners::process::SystemUser;

/// Number of entries beyond which further folders are linked to.
const MAX_ENTRIES: usize = 20_000;
const FOLDER_MODE: u32 = 0o755;

/// The most that a folder's mode lets a user do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FolderAccess {
    Restricted,
    List,
    Write,
}

impl FolderAccess {
    pub fn new(folder: &Metadata, user: &SystemUser) -> Self {
        let shift = match (folder.uid() == user.uid, user.groups.contains(&folder.gid())) {
            (true, _) => 6,
            (false, true) => 3,
            (false, false) => 0,
        };
        match (folder.mode() >> shift) & 0o7 {
            0o5 => Self::List,
            bits if bits & 0o2 != 0 => Self::Write,
            _ => Self::Restricted,
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum EntryKind {
    Folder,
    Link,
}

/// Entries by their relative paths. A folder sorts before its content.
type Layout = BTreeMap<PathBuf, EntryKind>;

pub struct PackMirror {
    /// The directory that contains the pack.
    packs: PathBuf,
    /// Counterpart of `packs`.
    target: PathBuf,
    /// Path of the sensor's file in both. The caller creates it, and the folders that lead to it.
    sensor: PathBuf,
    user: SystemUser,
    /// The mirror's own entries. All others are the sensor's, and are neither entered nor removed.
    created: Layout,
}

impl PackMirror {
    pub fn new(packs: &Path, target: &Path, sensor: &Path, user: SystemUser) -> Self {
        Self { packs: packs.into(), target: target.into(), sensor: sensor.into(), user, created: Layout::new() }
    }

    /// Makes the tree match the pack. Blocks.
    pub fn update(&mut self) -> Result<()> {
        let wanted = self.read_layout()?;
        let outdated = self.created.iter().rev().filter(|(path, kind)| wanted.get(*path) != Some(*kind));
        let outdated = Vec::from_iter(outdated.map(|(path, kind)| (path.clone(), *kind)));
        for (path, kind) in outdated {
            match kind {
                EntryKind::Folder => fs::remove_dir(self.target.join(&path))?,
                EntryKind::Link => fs::remove_file(self.target.join(&path))?,
            }
            self.created.remove(&path);
        }
        for (path, kind) in wanted {
            let is_own = |folder: &Path| self.sensor.starts_with(folder) || self.created.contains_key(folder);
            if self.created.contains_key(&path) || !path.parent().is_some_and(is_own) {
                continue;
            }
            match self.create(&path, kind) {
                Err(error) if error.kind() == ErrorKind::AlreadyExists => continue,
                created => created?,
            }
            self.created.insert(path, kind);
        }
        Ok(())
    }

    fn create(&self, path: &Path, kind: EntryKind) -> Result<()> {
        let target = self.target.join(path);
        match kind {
            EntryKind::Link => symlink(self.packs.join(path), target),
            EntryKind::Folder => {
                DirBuilder::new().mode(FOLDER_MODE).create(&target)?;
                // The umask may have removed bits.
                fs::set_permissions(target, Permissions::from_mode(FOLDER_MODE))
            }
        }
    }

    /// Reads the sensor's folder first, so that large folders elsewhere don't use up the limit.
    fn read_layout(&self) -> Result<Layout> {
        let mut layout = Layout::new();
        for start in self.sensor.ancestors().skip(1) {
            let mut pending = VecDeque::from(self.add_links(start, self.list(start)?, &mut layout));
            while let Some(folder) = pending.pop_front() {
                if let Ok(entries) = self.list(&folder)
                    && layout.len() + entries.len() <= MAX_ENTRIES
                {
                    pending.extend(self.add_links(&folder, entries, &mut layout));
                    layout.insert(folder, EntryKind::Folder);
                }
            }
        }
        Ok(layout)
    }

    fn list(&self, folder: &Path) -> Result<Vec<DirEntry>> {
        fs::read_dir(self.packs.join(folder))?.take(MAX_ENTRIES).collect()
    }

    /// Adds a link for each entry of a folder. Returns those that should become real folders.
    fn add_links(&self, folder: &Path, entries: Vec<DirEntry>, layout: &mut Layout) -> Vec<PathBuf> {
        let (is_in_pack, mut subfolders) = (folder.parent().is_some(), Vec::new());
        for entry in entries {
            let path = folder.join(entry.file_name());
            if self.sensor.starts_with(&path) {
                continue;
            }
            if is_in_pack
                && !path.ends_with(".git")
                && entry.file_type().is_ok_and(|kind| kind.is_dir())
                && entry.metadata().is_ok_and(|found| FolderAccess::new(&found, &self.user) == FolderAccess::List)
            {
                subfolders.push(path.clone());
            }
            layout.insert(path, EntryKind::Link);
        }
        subfolders
    }
}
