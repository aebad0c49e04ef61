//! Changes of a pack's files. A pack that was installed or came with the program gets a new revision, which every node
//! deploys like any other.
//!
//! Packs that somebody has put into a directory of packs are local: [`begin`] leaves them alone, and they are edited in
//! place.

use std::collections::BTreeSet;
use std::fs::Permissions;
use std::io::ErrorKind;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use domain::Services;
use model::{Id, PackDeployment, RegistrationLease, RevisionCause, RevisionOrigin, Versioned};
use store::{Batch, Query, StoreError, StoreExt};

use super::planning::drift;
use super::registration_lease;
use super::source::resolution;
use crate::error::{InstallError, Result, blocking};
use crate::pack_dir;
use crate::revisions::activation::{Obstacle, SHIPPED};
use crate::revisions::bundle::{Entry, Tree};
use crate::revisions::draft::Draft;
use crate::revisions::expiry::sweep;
use crate::revisions::pack_path::{PackPath, TURN, Turn};
use crate::revisions::{activation, bundle};

/// Copies the files of a pack.
pub async fn copy(services: &Services, pack: &str, directory: PathBuf) -> Result<Draft> {
    let path = PackPath::new(&services.settings, pack);
    let copying = path.blocking(move |path| {
        let directory = directory.canonicalize().map_err(InstallError::disk("can't read the pack"))?;
        path.draft(&bundle::write(&directory)?)
    });
    copying.await
}

/// Copy of a pack's files that can be edited. No other task of this node activates packs while it exists.
#[derive(Debug)]
pub struct PackEdit {
    pack: String,
    files: Draft,
    /// Bundle of the files before they are changed, with its source and origin.
    base: Vec<u8>,
    source: String,
    origin: RevisionOrigin,
    before: Option<Versioned<PackDeployment>>,
    after: Option<PackDeployment>,
    lease: Option<RegistrationLease>,
    _turn: Turn,
}

/// Returns the directory of the pack's files on this node: the local override, or else the desired revision, even if it
/// isn't active here. Returns `None` if there is no such pack.
pub async fn directory(services: &Services, pack: &str) -> Result<Option<PathBuf>> {
    if let Some(deployment) = activation::desired_deployment(services, pack).await?
        && !activation::is_active(services, &deployment).await?
        && activation::obstacle(services, &deployment).await? != Some(Obstacle::LocalOverride)
    {
        return activation::fetch(services, &deployment).await.map(Some);
    }
    let (dirs, pack) = (services.settings.pack_dirs.clone(), pack.to_owned());
    blocking(move || Ok(pack_dir::find(&dirs, &pack).ok().map(|found| found.path))).await
}

/// Copies a pack to edit it. Returns `None` for a local pack, which is edited in place.
pub async fn begin(services: &Services, pack: &str) -> Result<Option<PackEdit>> {
    let turn = TURN.lock().await;
    let before = services.store.find_first::<PackDeployment>(&Query::eq("pack", pack)).await?;
    if let Some(deployment) = &before
        && activation::obstacle(services, deployment).await? == Some(Obstacle::LocalOverride)
    {
        return Ok(None);
    }
    let missing = || InstallError::refused(format!("Directory for pack \"{pack}\" doesn't exist"));
    let found = directory(services, pack).await?.ok_or_else(missing)?;
    let is_shipped = services.settings.shipped_packs.as_ref().is_some_and(|shipped| found.starts_with(shipped));
    if before.is_none() && !is_shipped {
        return Ok(None);
    }
    let path = PackPath::new(&services.settings, pack);
    let mut origin = RevisionOrigin { cause: Some(RevisionCause::Edit), ..RevisionOrigin::default() };
    let (files, base, source) = match &before {
        Some(before) => {
            let published = Some(drift::published(services, before).await?);
            origin = RevisionOrigin { cause: origin.cause, published, ..before.origin.clone() };
            let revision = activation::fetch(services, before).await?;
            let files = path.blocking(move |path| path.linked_draft(&revision)).await?;
            (files, drift::stored(services, before.content).await?, before.source.clone())
        }
        None => {
            let copy = move |path: &PackPath| {
                let base = bundle::write(&found)?;
                Ok((path.draft(&base)?, base, SHIPPED.to_owned()))
            };
            path.blocking(copy).await?
        }
    };
    Ok(Some(PackEdit {
        pack: pack.to_owned(),
        files,
        base,
        source,
        origin,
        before,
        after: None,
        lease: None,
        _turn: turn,
    }))
}

/// Records that the files of an edit are registered.
pub async fn end_registration(services: &Services, pack: &str, lease: &RegistrationLease) -> Result<()> {
    // Otherwise the next edit on this node could fail with a conflict.
    let _turn = TURN.lock().await;
    registration_lease::release(services, pack, lease).await
}

/// Returns `base` with the `changed` files as the directory has them, and makes them executable, as on every other node.
/// Blocks.
fn patched(base: &[u8], directory: &Path, changed: &BTreeSet<String>) -> Result<Vec<u8>> {
    let mut contents = Vec::new();
    for path in changed {
        let file = directory.join(path);
        contents.push(match std::fs::read(&file) {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::IsADirectory) => None,
            read => {
                let executable =
                    |content| std::fs::set_permissions(&file, Permissions::from_mode(0o755)).map(|()| content);
                Some(read.and_then(executable).map_err(InstallError::disk(format!("can't read {path}")))?)
            }
        });
    }
    let mut tree = Tree::parse(base)?;
    for (path, content) in changed.iter().zip(&contents) {
        match content {
            Some(content) => tree.insert(path, Entry::File(content))?,
            None => tree.remove(path),
        }
    }
    tree.to_bundle()
}

impl PackEdit {
    /// Returns the directory in which to change the files. It shares them with the current revision, so a file must be
    /// replaced by another one, never written to.
    pub fn directory(&self) -> &Path {
        self.files.path()
    }

    /// Replaces all files by those of a former revision.
    pub async fn restore(&mut self, services: &Services, content: Id) -> Result<()> {
        let former = resolution::former(services, &self.pack, &content.to_string()).await?;
        let bytes = drift::stored(services, content).await?;
        let path = PackPath::new(&services.settings, &self.pack);
        let unpack = move |path: &PackPath| path.restore_files(&bytes).and_then(|()| Ok((path.draft(&bytes)?, bytes)));
        (self.files, self.base) = path.blocking(unpack).await?;
        (self.source, self.origin) = (former.shown, former.origin);
        Ok(())
    }

    /// Returns the revision that is edited; `None` for a pack that came with the program.
    pub fn replaces(&self) -> Option<Id> {
        self.before.as_ref().map(|before| before.content)
    }

    /// Makes a node register the new revision, unless the caller does so in time and calls [`end_registration`].
    pub fn begin_registration(&mut self, services: &Services, keep_removed: bool) -> RegistrationLease {
        let (renewed_at, removes_dropped) = (services.now(), !keep_removed);
        self.lease.insert(RegistrationLease { kinds: None, renewed_at, removes_dropped, keeps_disabled: true }).clone()
    }

    /// Stages the current files: they become the pack's when the batch is committed. `changed` are the real paths,
    /// relative to the pack, of all files that `user` has written or removed.
    pub async fn stage(
        &mut self,
        services: &Services,
        user: &str,
        changed: BTreeSet<String>,
        batch: &mut Batch,
    ) -> Result<()> {
        let (path, directory) = (PackPath::new(&services.settings, &self.pack), self.directory().to_owned());
        let base = std::mem::take(&mut self.base);
        let bundling = path.blocking(move |path| {
            let bytes = patched(&base, &directory, &changed)?;
            let manifest = pack_dir::read_object(&directory.join("pack.yaml")).unwrap_or_default();
            let version = manifest.get("version").and_then(|version| version.as_str()).map(str::to_owned);
            let content = Id::of_content(&bytes);
            path.publish(&directory, content).map(|()| (base, bytes, content, version))
        });
        let (base, bytes, content, version) = bundling.await?;
        let mut origin = RevisionOrigin { user: Some(user.to_owned()), version, ..self.origin.clone() };
        let before = match &self.before {
            Some(before) if before.content == content => return Ok(()),
            // This is not an installation: its time stays, and with it local overrides on other nodes.
            Some(before) => before.doc.clone(),
            None => {
                let shipped = activation::new_deployment(services, &self.pack, &base, SHIPPED, None);
                origin.published = Some(shipped.content);
                services.store.put_blob(shipped.content, base).await?;
                shipped
            }
        };
        let registering = before.registering.clone().or(self.lease.take());
        let deployment = PackDeployment {
            content,
            size: bytes.len() as u64,
            source: self.source.clone(),
            origin,
            registering,
            ..before
        };
        services.store.put_blob(deployment.content, bytes).await?;
        batch.put(self.before.as_ref(), &deployment);
        self.after = Some(deployment);
        Ok(())
    }

    /// Returns the new revision; `None` before the files are staged, or if nothing has changed.
    pub fn content(&self) -> Option<Id> {
        self.after.as_ref().map(|after| after.content)
    }

    /// Commits the batch with the staged files. If the store rejects it, the new bundle is deleted.
    pub async fn commit(&self, services: &Services, batch: Batch) -> Result<(), StoreError> {
        let outcome = services.store.commit(batch).await.map(drop);
        if let (Err(error), Some(deployment)) = (&outcome, &self.after)
            && !error.is_retryable()
        {
            activation::drop_bundles(services, deployment.content, &deployment.origin).await;
        }
        outcome
    }

    /// Activates the new files on this node, after the commit. The other nodes follow.
    pub async fn activate(mut self, services: &Services) -> Result<()> {
        let Some(deployment) = self.after.take() else { return Ok(()) };
        services.publish_change::<PackDeployment>(deployment.id);
        activation::activate(services, &deployment).await?;
        activation::retire(services, &deployment.pack, self.before.take().map(|before| before.doc)).await;
        drop(self);
        // On nodes that run neither actions nor sensors, nothing else removes old revisions.
        sweep(services).await;
        Ok(())
    }
}
