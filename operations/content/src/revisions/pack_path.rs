//! The path of a pack on this node, and its revisions. All functions block.
//!
//! A revision is unpacked to `packs/.content/<pack>/<hash>`, and `packs/<pack>` is a [`ManagedLink`] to the active one.
//! Anything else at `packs/<pack>` is a local override.

use std::path::{Path, PathBuf};
use std::time::Instant;

use domain::Settings;
use model::Id;
use tokio::sync::{Mutex, MutexGuard};

use super::bundle::Tree;
use super::draft::{self, Draft};
use super::managed_link::{ManagedLink, entries};
use super::{bundle, linked_tree, ownership};
use crate::error::{InstallError, Result, blocking};
use crate::pack_dir::packs_root;

/// Directory of the revisions, below that of the packs.
pub const REVISIONS: &str = ".content";

/// Lock for changes of active revisions. Its holder reads the desired revision, so that no other task of this node
/// activates a different one in between. It contains the time of the last search for expired revisions.
pub static TURN: Mutex<Option<Instant>> = Mutex::const_new(None);

pub type Turn = MutexGuard<'static, Option<Instant>>;

#[derive(Debug, Clone)]
pub struct PackPath {
    /// Directory of the packs.
    root: PathBuf,
    pack: String,
    /// Group that may edit the files.
    group: Option<String>,
}

impl PackPath {
    pub fn new(settings: &Settings, pack: &str) -> Self {
        Self { root: packs_root(settings), pack: pack.to_owned(), group: settings.pack_group.clone() }
    }

    pub fn below(root: &Path, pack: &str) -> Self {
        Self { root: root.to_owned(), pack: pack.to_owned(), group: None }
    }

    pub async fn blocking<T: Send + 'static>(
        &self,
        work: impl FnOnce(&Self) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let path = self.clone();
        blocking(move || work(&path)).await
    }

    pub fn link(&self) -> ManagedLink {
        ManagedLink::new(self.root.join(&self.pack), REVISIONS)
    }

    pub fn revisions(&self) -> PathBuf {
        self.root.join(REVISIONS).join(&self.pack)
    }

    pub fn revision(&self, content: Id) -> PathBuf {
        self.revisions().join(content.to_string())
    }

    /// Returns the directory for the files of one commit, which is never active.
    pub fn worktree(&self, commit: &str) -> PathBuf {
        self.revisions().join(format!("at-{commit}"))
    }

    /// Returns the file that records which installation was last active on this node.
    pub fn installation_mark(&self) -> PathBuf {
        self.revisions().join(".installed")
    }

    /// Returns the active revision, if the link leads to one.
    pub fn current(&self) -> Option<Id> {
        let content: Id = self.link().target()?.strip_prefix(&self.pack).ok()?.to_str()?.parse().ok()?;
        Some(content).filter(|content| self.revision(*content).is_dir())
    }

    /// Unpacks a revision; its directory appears complete or not at all. Doesn't activate it.
    pub fn unpack(&self, content: Id, bytes: &[u8]) -> Result<()> {
        let unpacked = draft::publish(self.draft(bytes)?.path(), &self.revision(content));
        unpacked.map_err(InstallError::disk("can't unpack the pack"))
    }

    /// Unpacks a bundle into a new directory beside the revisions.
    pub fn draft(&self, bytes: &[u8]) -> Result<Draft> {
        let draft = Draft::new_in(&self.revisions()).map_err(InstallError::disk("can't unpack the pack"))?;
        bundle::read(bytes, draft.path())?;
        ownership::set_group(draft.path(), self.group.as_deref());
        Ok(draft)
    }

    /// Creates a new directory beside the revisions that shares the files of another one: see [`linked_tree`].
    pub fn linked_draft(&self, from: &Path) -> Result<Draft> {
        let linked =
            Draft::new_in(&self.revisions()).and_then(|draft| linked_tree::link(from, draft.path()).map(|()| draft));
        linked.map_err(InstallError::disk("can't copy the pack"))
    }

    /// Makes a complete directory that of a revision.
    pub fn publish(&self, directory: &Path, content: Id) -> Result<()> {
        ownership::set_group(directory, self.group.as_deref());
        draft::publish(directory, &self.revision(content)).map_err(InstallError::disk("can't unpack the pack"))
    }

    /// Like [`unpack`](Self::unpack), but writes only the files that differ from those of `base`, which is on this disk.
    pub fn unpack_from(&self, (base, base_bytes): (Id, &[u8]), content: Id, bytes: &[u8]) -> Result<()> {
        let (old, new) = (Tree::parse(base_bytes)?, Tree::parse(bytes)?);
        match self.linked_draft(&self.revision(base)) {
            Ok(draft) if linked_tree::patch(draft.path(), &old, &new).is_ok() => self.publish(draft.path(), content),
            _ => self.unpack(content, bytes),
        }
    }

    /// Restores files of this revision that were edited in place, if it is on this disk.
    pub fn restore_files(&self, bytes: &[u8]) -> Result<()> {
        let target = self.revision(Id::of_content(bytes));
        if !target.is_dir() || bundle::is_written(bytes, &target) {
            return Ok(());
        }
        let draft = self.draft(bytes)?;
        // The exchange is atomic, so that running actions find every file at any time.
        let flags = nix::fcntl::RenameFlags::RENAME_EXCHANGE;
        nix::fcntl::renameat2(nix::fcntl::AT_FDCWD, draft.path(), nix::fcntl::AT_FDCWD, &target, flags)
            .map_err(std::io::Error::from)
            .map_err(InstallError::disk("can't restore the pack's files"))?;
        draft.keep();
        Ok(())
    }

    /// Makes the link lead to a revision, or removes it.
    pub fn switch(&self, content: Option<Id>) -> Result<()> {
        let target = content.map(|content| Path::new(&self.pack).join(content.to_string()));
        let switched = self.link().switch(target.as_deref());
        switched.map_err(InstallError::disk(format!("can't switch pack {}", self.pack)))
    }
}

/// Returns `true` if a directory belongs to an unpacked revision, as opposed to the path of the active one.
pub fn is_revision(root: &Path, directory: &Path) -> bool {
    directory.starts_with(root.join(REVISIONS))
}

/// Returns the revision of a pack that a resolved directory is; `None` for local files.
pub fn revision_of(pack: &str, directory: &Path) -> Option<Id> {
    directory.parent().filter(|parent| parent.ends_with(Path::new(REVISIONS).join(pack)))?;
    directory.file_name()?.to_str()?.parse().ok()
}

/// Returns the packs on this disk that are managed links.
pub fn linked(root: &Path) -> Vec<String> {
    let names = entries(root).into_iter().filter_map(|entry| entry.file_name().into_string().ok());
    names.filter(|name| PackPath::below(root, name).link().target().is_some()).collect()
}

/// Directory of the virtualenvs, below that of the links.
pub(crate) const ENVIRONMENTS: &str = ".envs";

/// Returns the link to a pack's virtualenv.
pub(crate) fn virtualenv_link(base_path: &Path, pack: &str) -> ManagedLink {
    ManagedLink::new(base_path.join("virtualenvs").join(pack), ENVIRONMENTS)
}
