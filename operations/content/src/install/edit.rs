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

use api::packs::ChangedFile;
use domain::Services;
use model::{Id, PackDeployment, RevisionCause, RevisionOrigin};
use store::{Batch, StoreError};

use super::change::{Base, Change, NewRevision};
use super::planning::drift;
use super::source::resolution;
use crate::error::{InstallError, Result, blocking};
use crate::pack_dir::{self, PackDir};
use crate::registration::pack_registration::PackRegistration;
use crate::registration::register::{RegisterOptions, RegisterRequest, RegistrationCounts};
use crate::revisions::activation::{Obstacle, SHIPPED};
use crate::revisions::bundle::{Entry, Tree};
use crate::revisions::draft::Draft;
use crate::revisions::expiry::sweep;
use crate::revisions::pack_path::{PackPath, TURN, Turn};
use crate::revisions::{activation, bundle, differences};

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
    before: Option<PackDeployment>,
    change: Change,
    turn: Turn,
}

/// Copies a pack to edit it. Returns `None` for a local pack, which is edited in place.
pub async fn begin(services: &Services, pack: &str) -> Result<Option<PackEdit>> {
    let turn = TURN.lock().await;
    let before = activation::desired_deployment(services, pack).await?;
    if let Some(deployment) = &before
        && activation::obstacle(services, deployment).await? == Some(Obstacle::LocalOverride)
    {
        return Ok(None);
    }
    let missing = || InstallError::refused(format!("Directory for pack \"{pack}\" doesn't exist"));
    let found = activation::directory(services, pack).await?.ok_or_else(missing)?;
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
    Ok(Some(PackEdit { pack: pack.to_owned(), files, base, source, origin, before, change: Change::default(), turn }))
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

    /// Replaces all files by those of a former revision, and keeps the approvals that a rollback keeps. Returns the files
    /// that differ from the current revision.
    pub async fn restore(&mut self, services: &Services, content: Id) -> Result<Vec<ChangedFile>> {
        let former = resolution::former(services, &self.pack, &content.to_string()).await?;
        let bytes = drift::stored(services, content).await?;
        let path = PackPath::new(&services.settings, &self.pack);
        let unpack = move |path: &PackPath| path.restore_files(&bytes).and_then(|()| Ok((path.draft(&bytes)?, bytes)));
        let (files, mut restored) = path.blocking(unpack).await?;
        (self.files, self.source, self.origin) = (files, former.shown, former.origin);
        let dir = PackDir { name: self.pack.clone(), path: self.directory().to_owned() };
        let registration = Box::pin(PackRegistration::read(services, dir, None)).await?;
        if let Some(with_approvals) = Box::pin(drift::carry_over(&registration, &restored, true)).await? {
            restored = with_approvals;
            self.origin.published.get_or_insert(content);
        }
        let current = std::mem::take(&mut self.base);
        let compare = move || Ok((differences::between(&Tree::parse(&current)?, &Tree::parse(&restored)?), restored));
        let (differing, restored) = blocking(compare).await?;
        self.base = restored;
        Ok(differing)
    }

    /// Returns the revision that is edited; `None` for a pack that came with the program.
    pub fn replaces(&self) -> Option<Id> {
        self.before.as_ref().map(|before| before.content)
    }

    /// Has [`complete`](Self::complete) register these files, or all.
    pub fn register(&mut self, request: RegisterRequest, options: RegisterOptions, only: Option<BTreeSet<String>>) {
        (self.change.registration, self.change.options, self.change.files.only) = (Some(request), options, only);
    }

    /// Makes a revision of the current files. `changed` are the real paths, relative to the pack, of all files that
    /// `user` has written or removed.
    pub async fn prepare(&mut self, services: &Services, user: &str, changed: BTreeSet<String>) -> Result<()> {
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
        let (before, published) = match &self.before {
            Some(before) if before.content == content => return Ok(()),
            // This is not an installation: its time stays, and with it local overrides on other nodes.
            Some(before) => (before.clone(), None),
            None => {
                let shipped = activation::new_deployment(services, &self.pack, &base, SHIPPED);
                origin.published = Some(shipped.content);
                (shipped, Some(base))
            }
        };
        let deployment =
            PackDeployment { content, size: bytes.len() as u64, source: self.source.clone(), origin, ..before };
        let base = Base::Edit(self.before.clone().map(Box::new));
        self.change.revisions = vec![NewRevision { deployment, bundle: bytes, published, base }];
        Ok(())
    }

    /// Returns the new revision; `None` before it is prepared, or if nothing has changed.
    pub fn content(&self) -> Option<Id> {
        self.change.revisions.first().map(|revision| revision.deployment.content)
    }

    /// Commits the prepared revision together with the batch.
    pub async fn commit(&mut self, services: &Services, batch: Batch) -> Result<(), StoreError> {
        self.change.writes = batch;
        Box::pin(self.change.commit(services, services)).await
    }

    /// Activates the new files on this node, and registers them if that was requested. The other nodes follow.
    pub async fn complete(self, services: &Services) -> Result<RegistrationCounts> {
        for revision in &self.change.revisions {
            activation::activate(services, &revision.deployment).await?;
        }
        drop(self.turn);
        // On nodes that run neither actions nor sensors, nothing else removes old revisions.
        sweep(services).await;
        Box::pin(self.change.complete(services)).await
    }
}
