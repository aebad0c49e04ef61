//! Links that lead to one of several directories: `packs/<pack>` to a revision in `packs/.content`, `virtualenvs/<pack>`
//! to a virtualenv in `virtualenvs/.envs`. Making a link lead elsewhere is one rename, and what runs keeps the directory
//! in which it started: an unused one stays for a day. All functions block.
//!
//! Anything else at a link's path is local: somebody has put it there. When the link takes its place, it is never deleted
//! but moved to a hidden directory, and stays there for a week.

use std::fs::DirEntry;
use std::io::{ErrorKind, Result};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use super::draft;

/// Directory of the replaced local files, beside the targets of the links.
pub const REPLACED: &str = ".replaced";

/// Time for which replaced local files are kept: longer than a weekend.
const REPLACED_RETENTION: Duration = Duration::from_secs(7 * 24 * 3600);

/// Time for which an unused directory is kept, for what still runs in it.
const UNUSED_RETENTION: Duration = Duration::from_secs(24 * 3600);

#[derive(Debug, Clone)]
pub struct ManagedLink {
    path: PathBuf,
    /// Directory beside the link that contains its targets; empty if they are beside the link themselves.
    hidden: &'static str,
}

impl ManagedLink {
    pub const fn new(path: PathBuf, hidden: &'static str) -> Self {
        Self { path, hidden }
    }

    /// Returns the target's path in that directory; `None` if there is no link, or if local files are there.
    pub fn target(&self) -> Option<PathBuf> {
        let target = std::fs::read_link(&self.path).ok()?;
        target.strip_prefix(self.hidden).ok().map(Path::to_owned)
    }

    /// Returns `true` if local files are at the path.
    pub fn is_local(&self) -> bool {
        self.target().is_none() && self.path.symlink_metadata().is_ok()
    }

    /// Makes the link lead to this target, or removes it. Local files are moved away.
    pub fn switch(&self, target: Option<&Path>) -> Result<()> {
        self.mark_used();
        let Some(target) = target else {
            self.set_aside()?;
            return match std::fs::remove_file(&self.path) {
                Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
                _ => Ok(()),
            };
        };
        let draft = self.path.with_file_name(format!(".link-{}", uuid::Uuid::new_v4().simple()));
        let attempt = || {
            std::os::unix::fs::symlink(Path::new(self.hidden).join(target), &draft)?;
            self.set_aside()?;
            std::fs::rename(&draft, &self.path)
        };
        attempt().inspect_err(|_| drop(std::fs::remove_file(&draft)))
    }

    fn set_aside(&self) -> Result<()> {
        if !self.is_local() {
            return Ok(());
        }
        let name = self.path.file_name().unwrap_or_default();
        let place = format!("{}-{}", name.display(), uuid::Uuid::new_v4().simple());
        let place = self.path.with_file_name(self.hidden).join(REPLACED).join(place);
        std::fs::create_dir_all(&place)?;
        // This also sets the time from which their age counts, however old they are.
        std::fs::rename(&self.path, place.join(name)).inspect_err(|_| drop(std::fs::remove_dir(&place)))?;
        tracing::info!(path = %self.path.display(), now = %place.display(), "moved the local override aside");
        Ok(())
    }

    /// Marks the target as used until now.
    fn mark_used(&self) {
        if let Some(target) = self.target() {
            mark_used(&self.path.with_file_name(self.hidden).join(target));
        }
    }
}

/// Marks a directory as used at this moment.
pub fn mark_used(directory: &Path) {
    if let Ok(directory) = std::fs::File::open(directory) {
        drop(directory.set_modified(SystemTime::now()));
    }
}

/// Marks the targets of all links in a directory as used until now, because nothing tells when somebody replaces a link.
pub fn mark_targets_used(parent: &Path, hidden: &'static str) {
    entries(parent).iter().for_each(|entry| ManagedLink::new(entry.path(), hidden).mark_used());
}

/// Moves expired directories away, unless `is_used`, and returns them for deletion. That takes a while and may be
/// interrupted; under its old name, an incomplete directory could be taken for a complete one.
pub fn take_expired(parent: &Path, is_used: impl Fn(&Path) -> bool) -> Vec<PathBuf> {
    let retention = if parent.ends_with(REPLACED) { REPLACED_RETENTION } else { UNUSED_RETENTION };
    let directories = entries(parent).into_iter().filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
    let unused = directories.map(|entry| entry.path()).filter(|path| !path.ends_with(REPLACED) && !is_used(path));
    unused.filter_map(|path| take_if_older(&path, retention)).collect()
}

/// Like [`take_expired`], for one directory.
pub fn take_if_older(directory: &Path, unused_for: Duration) -> Option<PathBuf> {
    let trash = draft::new_path(directory.parent()?);
    (is_older(directory, unused_for) && std::fs::rename(directory, &trash).is_ok()).then_some(trash)
}

/// Returns the current entries of a directory; entries that are renamed later don't affect the list.
pub fn entries(directory: &Path) -> Vec<DirEntry> {
    std::fs::read_dir(directory).into_iter().flatten().flatten().collect()
}

fn is_older(path: &Path, than: Duration) -> bool {
    let changed = path.metadata().and_then(|meta| meta.modified()).ok();
    changed.and_then(|at| SystemTime::now().duration_since(at).ok()).is_some_and(|age| age > than)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn replaced_local_files_are_kept_for_a_week() {
        let dir = tempfile::tempdir().unwrap();
        let (path, replaced) = (dir.path().join("p"), dir.path().join(".hidden").join(REPLACED));
        let link = ManagedLink::new(path.clone(), ".hidden");
        link.switch(None).unwrap();
        assert!(!replaced.exists(), "nothing was there");
        // The second files don't replace the first.
        for text in ["first", "second"] {
            std::fs::create_dir(&path).unwrap();
            std::fs::write(path.join("file"), text).unwrap();
            assert!(link.is_local());
            link.switch(Some(Path::new("a"))).unwrap();
            assert_eq!((link.target(), link.is_local()), (Some("a".into()), false));
            link.switch(None).unwrap();
        }
        let kept: Vec<PathBuf> = entries(&replaced).iter().map(DirEntry::path).collect();
        let texts = kept.iter().map(|place| std::fs::read_to_string(place.join("p/file")).unwrap());
        assert_eq!(texts.collect::<BTreeSet<_>>(), BTreeSet::from(["first".to_owned(), "second".to_owned()]));
        age(&kept[0], UNUSED_RETENTION);
        assert!(take_expired(&replaced, |_| false).is_empty());
        age(&kept[0], REPLACED_RETENTION);
        assert_eq!(take_expired(&replaced, |_| false).len(), 1);
        assert!(!kept[0].exists() && kept[1].exists());
        // The directory of replaced files is none of the unused ones.
        age(&replaced, REPLACED_RETENTION);
        assert!(take_expired(&dir.path().join(".hidden"), |_| false).is_empty());
    }

    fn age(path: &Path, retention: Duration) {
        let long_ago = SystemTime::now() - retention - Duration::from_secs(60);
        std::fs::File::open(path).unwrap().set_modified(long_ago).unwrap();
    }
}
