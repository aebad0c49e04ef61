//! Ownership of a pack's files: who may change a file, and which files are deleted together with an action.

use std::collections::HashMap;
use std::path::{Path, PathBuf};

use auth::{Permission, Target};
use model::Action;
use store::{Query as Find, StoreExt};

use crate::api::packs::changes::FileChange;
use crate::api::packs::files;
use crate::http::{RequestContext, Result};

/// Directory of a pack's actions and their files.
const ACTIONS: &str = "actions";

/// Returns the paths of entry point and metadata file, relative to the pack.
fn files_of(action: &Action) -> Vec<String> {
    let entry_point = (!action.entry_point.is_empty()).then(|| format!("{ACTIONS}/{}", action.entry_point));
    let metadata =
        Some(action.metadata_file.clone()).filter(|file| !file.is_empty() && entry_point.as_ref() != Some(file));
    entry_point.into_iter().chain(metadata).collect()
}

/// Files that the actions of a pack name, as stored before a request changes anything.
#[derive(Debug)]
pub(super) struct Ownership {
    pack: String,
    /// Real path of the pack; `None` if it isn't on disk.
    root: Option<PathBuf>,
    /// Names of actions by the real path of their file, relative to the pack.
    actions: HashMap<PathBuf, Vec<String>>,
}

impl Ownership {
    pub async fn read(ctx: &RequestContext, pack: &str) -> Result<Self> {
        let root = match files::directory(ctx, pack).await? {
            Some(directory) => tokio::fs::canonicalize(directory).await.ok(),
            None => None,
        };
        let mut known = Self { pack: pack.to_owned(), root, actions: HashMap::new() };
        for action in ctx.services().store.find_all::<Action>(&Find::eq("pack", pack)).await? {
            for file in files_of(&action) {
                if let Some(path) = known.find(&file).await {
                    known.actions.entry(path).or_default().push(action.name.clone());
                }
            }
        }
        Ok(known)
    }

    /// Returns the real path of a file, relative to the pack; `None` if it doesn't exist or is outside the pack.
    async fn find(&self, file: &str) -> Option<PathBuf> {
        let root = self.root.as_ref()?;
        let real = tokio::fs::canonicalize(root.join(file)).await.ok()?;
        real.strip_prefix(root).ok().map(Path::to_owned)
    }

    /// Returns the names of the other actions that use a file.
    fn others<'a>(&'a self, path: &Path, action: &'a Action) -> impl Iterator<Item = &'a String> {
        self.actions.get(path).into_iter().flatten().filter(move |name| **name != action.name)
    }

    /// Returns the owner of a file that no action names: directly in `actions/` the action of the same name, elsewhere
    /// the pack, as all its actions may share the code.
    fn unnamed(&self, path: &Path) -> Target {
        match path.file_stem().and_then(|stem| stem.to_str()) {
            Some(name) if path.parent() == Some(Path::new(ACTIONS)) => Target::in_pack("action", &self.pack, name),
            _ => Target::pack(&self.pack),
        }
    }

    /// Returns 403 if a change with this action touches an existing file of another owner that the caller may not
    /// modify.
    pub async fn require_changes(&self, ctx: &RequestContext, action: &Action, changes: &[FileChange]) -> Result<()> {
        for change in changes {
            let Some(path) = self.find(&change.path).await else { continue };
            if !self.actions.contains_key(&path) {
                ctx.require(Permission::ActionModify, self.unnamed(&path))?;
            }
            for name in self.others(&path, action) {
                ctx.require(Permission::ActionModify, Target::in_pack("action", &self.pack, name))?;
            }
        }
        Ok(())
    }

    /// Returns 403 if the action would be the first to name a file that the caller may not modify: a file belongs to
    /// the actions that name it.
    pub async fn require_named(&self, ctx: &RequestContext, action: &Action) -> Result<()> {
        for file in files_of(action) {
            let Some(path) = self.find(&file).await else { continue };
            let owner = self.unnamed(&path);
            if !self.actions.contains_key(&path) && owner.uid != action.uid {
                ctx.require(Permission::ActionModify, owner)?;
            }
        }
        Ok(())
    }

    /// Returns the removals of the action's files in `actions/`, except those that other actions use too.
    pub async fn removals(&self, action: &Action) -> Vec<FileChange> {
        let mut removals = Vec::new();
        for file in files_of(action) {
            let (Some(path), Some(root)) = (self.find(&file).await, &self.root) else { continue };
            let is_file = tokio::fs::metadata(root.join(&path)).await.is_ok_and(|there| there.is_file());
            if is_file && path.starts_with(ACTIONS) && self.others(&path, action).next().is_none() {
                removals.push(FileChange::remove(path.to_string_lossy()));
            }
        }
        removals
    }
}
