//! Changes to files of packs together with the matching changes in the store: both are made, or neither.

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::path::{Path, PathBuf};

use content::Kind;
use content::install::edit;
use content::registration::resource_origins;
use domain::executions::basis::local_edits;
use http::StatusCode;
use store::{Batch, StoreError};

use super::files::{self, directory, locate_in, not_written, place};
use super::{authors, host_policies};
use crate::http::{ApiError, RequestContext, Result};

/// Change of one file, by its path relative to the pack.
#[derive(Debug)]
pub struct FileChange {
    pub path: String,
    /// New content of the whole file; `None` removes the file, if it exists.
    pub content: Option<Vec<u8>>,
    /// Permissions of a written file, if they differ from the default.
    pub permissions: Option<Permissions>,
}

impl FileChange {
    pub fn write(path: impl Into<String>, bytes: impl Into<Vec<u8>>) -> Self {
        Self { path: path.into(), content: Some(bytes.into()), permissions: None }
    }

    pub fn remove(path: impl Into<String>) -> Self {
        Self { path: path.into(), content: None, permissions: None }
    }
}

/// Commits the batch and changes the pack's files. The files are prepared first: if one can't be written or removed,
/// the request fails before the commit.
pub async fn commit(ctx: &RequestContext, pack: &str, changes: &[FileChange], batch: Batch) -> Result<()> {
    Box::pin(write(ctx, pack, changes, batch)).await?;
    for change in changes {
        if Kind::of_file(&change.path) == Some(Kind::Action)
            && let Some(name) = change.content.as_deref().and_then(authors::action_name)
            && let Err(error) = resource_origins::record_action(ctx.services(), pack, &name, &change.path).await
        {
            tracing::warn!(pack, name, %error, "the action isn't tied to its file until the pack is registered");
        }
    }
    Ok(())
}

/// Like [`commit`], for files that are registered afterwards.
pub(super) async fn write(ctx: &RequestContext, pack: &str, changes: &[FileChange], batch: Batch) -> Result<()> {
    let services = ctx.services();
    if changes.is_empty() {
        services.store.commit(batch).await?;
        return Ok(());
    }
    if let Some(mut draft) = edit::begin(services, pack).await? {
        let paths = real_paths(draft.directory(), changes).await?;
        apply(draft.directory(), changes).await?;
        host_policies::check_edit(ctx, pack, draft.directory(), &with_named(paths.clone(), changes)).await?;
        authors::record(ctx, pack, draft.directory(), changes).await?;
        draft.prepare(services, &ctx.identity.user, paths).await?;
        draft.commit(services, batch).await?;
        draft.complete(services).await?;
        return Ok(());
    }
    let missing = || ApiError::bad_request(format!("Directory for pack \"{pack}\" doesn't exist"));
    let root = directory(ctx, pack).await?.ok_or_else(missing)?;
    let paths = with_named(real_paths(&root, changes).await?, changes);
    if paths.iter().any(|path| Kind::of_file(path) == Some(Kind::Policy)) {
        let copy = edit::copy(services, pack, root.clone()).await?;
        apply(copy.path(), changes).await?;
        host_policies::check_edit(ctx, pack, copy.path(), &paths).await?;
    }
    let can_change_actions = can_change_actions(&root, changes).await?;
    let mut steps = Vec::new();
    let prepared = async {
        for change in changes {
            steps.extend(Step::prepare(&root, change).await?.map(|step| (step, change)));
        }
        authors::record(ctx, pack, &root, changes).await?;
        if can_change_actions {
            local_edits::record(services, pack).await?;
        }
        Ok(())
    };
    let (mut outcome, mut may_be_committed) = (prepared.await, false);
    if outcome.is_ok() {
        let committed = services.store.commit(batch).await;
        // If the store was unavailable, it may have committed all the same. The client will repeat its request, which
        // completes a change that was begun, but doesn't restore one that was undone.
        may_be_committed = matches!(committed, Ok(_) | Err(StoreError::Unavailable(_)));
        outcome = committed.map(drop).map_err(ApiError::from);
    }
    for (step, change) in steps {
        if !may_be_committed {
            step.undo().await;
        } else if let Err(error) = step.finish(change).await {
            // The other changes are still made, as the store records all of them.
            outcome = outcome.and(Err(error));
        }
    }
    outcome
}

/// Returns `false` if the changes affect only the definitions of other resources, such as rules, or leave files as they are.
async fn can_change_actions(root: &Path, changes: &[FileChange]) -> Result<bool> {
    for change in changes {
        let paths = real_paths(root, std::slice::from_ref(change)).await?;
        if paths.iter().all(|path| Kind::of_file(path).is_some_and(|kind| kind != Kind::Action)) {
            continue;
        }
        let Some((content, path)) = change.content.as_ref().zip(locate_in(root, &change.path).await.ok()) else {
            return Ok(true);
        };
        if !files::read(&path, &change.path, content.len() as u64).await.is_ok_and(|file| file.bytes == *content) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Returns the paths of the files that are about to be changed, relative to the pack and with links resolved.
pub(super) async fn real_paths(directory: &Path, changes: &[FileChange]) -> Result<BTreeSet<String>> {
    let (root, paths) =
        (directory.to_owned(), Vec::from_iter(changes.iter().map(|change| PathBuf::from(&change.path))));
    let resolve = move || paths.iter().map(|path| authors::real_path(&root, path).display().to_string()).collect();
    tokio::task::spawn_blocking(resolve).await.map_err(ApiError::internal)
}

/// Adds the paths as the request spells them. They differ from the real paths if a metadata directory is a link.
pub(super) fn with_named(mut real_paths: BTreeSet<String>, changes: &[FileChange]) -> BTreeSet<String> {
    real_paths.extend(changes.iter().map(|change| change.path.clone()));
    real_paths
}

/// Changes files in a copy of a pack. If one can't be changed, the others may have been.
pub(super) async fn apply(directory: &Path, changes: &[FileChange]) -> Result<()> {
    for change in changes {
        if let Some(step) = Step::prepare(directory, change).await? {
            step.finish(change).await?;
        }
    }
    Ok(())
}

/// Prepared change, which can be finished or undone.
#[derive(Debug)]
struct Step {
    target: PathBuf,
    /// Path beside the target: of the draft that will replace it, or of the file that is to be removed.
    aside: PathBuf,
    removes: bool,
}

impl Step {
    /// Returns `None` if there is nothing to do.
    async fn prepare(root: &Path, change: &FileChange) -> Result<Option<Self>> {
        let beside = |target: &Path| {
            let mut name = target.as_os_str().to_owned();
            name.push(format!(".new-{}", uuid::Uuid::new_v4().simple()));
            PathBuf::from(name)
        };
        let Some(content) = &change.content else {
            let target = match locate_in(root, &change.path).await {
                Ok(path) => path,
                Err(error) if error.status == StatusCode::NOT_FOUND => return Ok(None),
                Err(error) => return Err(error),
            };
            let aside = beside(&target);
            tokio::fs::rename(&target, &aside).await.map_err(|error| {
                let fault = format!("No permission to delete \"{}\" of the action from disk", change.path);
                ApiError::forbidden(fault).detail(error)
            })?;
            return Ok(Some(Self { target, aside, removes: true }));
        };
        let target = place(root, &change.path).await?;
        if tokio::fs::metadata(&target).await.is_ok_and(|there| there.is_dir()) {
            return Err(not_written(&change.path, &std::io::ErrorKind::IsADirectory.into()));
        }
        let aside = beside(&target);
        let written = async {
            tokio::fs::write(&aside, content).await?;
            match &change.permissions {
                Some(permissions) => tokio::fs::set_permissions(&aside, permissions.clone()).await,
                None => Ok(()),
            }
        };
        if let Err(error) = written.await {
            // A failed attempt leaves no draft behind.
            drop(tokio::fs::remove_file(&aside).await);
            return Err(not_written(&change.path, &error));
        }
        Ok(Some(Self { target, aside, removes: false }))
    }

    async fn finish(self, change: &FileChange) -> Result<()> {
        let done = match self.removes {
            true => tokio::fs::remove_file(self.aside).await,
            false => tokio::fs::rename(self.aside, self.target).await,
        };
        done.map_err(|error| not_written(&change.path, &error))
    }

    async fn undo(self) {
        let undone = match self.removes {
            true => tokio::fs::rename(&self.aside, &self.target).await,
            false => tokio::fs::remove_file(&self.aside).await,
        };
        if let Err(error) = undone {
            tracing::warn!(%error, step = ?self, "can't restore a pack file");
        }
    }
}
