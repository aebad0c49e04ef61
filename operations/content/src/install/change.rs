//! A change of packs' revisions. Installations, rollbacks, edits and `st2 apply` plan one, and take it through these steps:
//!
//! 1. [`Change::prepare`] unpacks the revisions and registers them in a dry run. Nobody sees that, so a failure or a crash
//!    leaves nothing to undo.
//! 2. [`Change::commit`] writes one batch: the desired revisions, each with a journal entry ([`PendingRegistration`]), their
//!    history, and the caller's own writes. Nodes activate the files, but work still runs the [`registered_revision`].
//! 3. [`Change::complete`] registers the resources, in a transaction that also removes the journal entries. After a crash,
//!    any node does so from the journal ([`resume`]).

use domain::Services;
use domain::services::catalog::registered_revision;
use domain::storage::conflict_retries::ConflictRetries;
use futures::future::BoxFuture;
use model::{Id, PackDeployment, PackNodeStatus, PackRemoval, PendingRegistration, Resource, Timestamp};
use store::{Batch, Query, StoreError, StoreExt};
use tokio::sync::Mutex;

use super::history;
use crate::error::Result;
use crate::kind::Kind;
use crate::registration::overrides::Overrides;
use crate::registration::register::{self, FileChanges, RegisterOptions, RegisterRequest, RegistrationCounts};
use crate::revisions::activation::{self, Obstacle, desired_deployment, stored_deployment};
use crate::revisions::blobs::drop_bundles;
use crate::revisions::pack_path::PackPath;

/// Serializes this node's installations, so that the dry run of one sees the resources of the one before.
pub static INSTALLATION_LOCK: Mutex<()> = Mutex::const_new(());

#[derive(Debug)]
pub struct NewRevision {
    pub deployment: PackDeployment,
    pub bundle: Vec<u8>,
    /// The bundle without edits, if the store may lack it.
    pub published: Option<Vec<u8>>,
    pub base: Base,
}

/// The state against which a revision was planned.
#[derive(Debug)]
pub enum Base {
    /// An edit replaces exactly this deployment.
    Edit(Option<Box<PackDeployment>>),
    /// An installation replaces this revision, which its plan and warnings describe, or one with its own files.
    Installation(Option<Id>),
}

impl Base {
    fn admits(&self, current: Option<&PackDeployment>, new: Id) -> bool {
        let identity = |one: &PackDeployment| (one.content, one.installed_at);
        match self {
            Self::Edit(base) => base.as_deref().map(identity) == current.map(identity),
            Self::Installation(base) => current.is_none_or(|now| now.content == new || Some(now.content) == *base),
        }
    }
}

/// Writes the batch that commits a change with these revisions.
pub trait Committer: Sync {
    fn commit<'a>(&'a self, batch: Batch, revisions: &'a [NewRevision]) -> BoxFuture<'a, store::Result<()>>;
}

impl Committer for Services {
    fn commit<'a>(&'a self, batch: Batch, _: &'a [NewRevision]) -> BoxFuture<'a, store::Result<()>> {
        Box::pin(async move { self.store.commit(batch).await.map(drop) })
    }
}

#[derive(Debug, Default)]
pub struct Change {
    pub revisions: Vec<NewRevision>,
    /// Writes that are committed with the revisions.
    pub writes: Batch,
    /// `None` leaves the resources as they are.
    pub registration: Option<RegisterRequest>,
    pub options: RegisterOptions,
    pub files: FileChanges,
}

impl Change {
    /// Fails if a revision can't be unpacked or registered.
    pub async fn prepare(&mut self, services: &Services) -> Result<()> {
        let mut files = self.files.clone();
        for NewRevision { deployment, bundle, .. } in &mut self.revisions {
            let path = PackPath::new(&services.settings, &deployment.pack);
            let (content, bytes) = (deployment.content, std::mem::take(bundle));
            files.staged.insert(deployment.pack.clone(), path.revision(content));
            // Files of this revision may have been edited in place: installing a pack gives them as they were published.
            let unpacking = path.blocking(move |path| match path.revision(content).is_dir() {
                true => path.restore_files(&bytes).map(|()| bytes),
                false => path.unpack(content, &bytes).map(|()| bytes),
            });
            *bundle = unpacking.await?;
        }
        if let Some(request) = &self.registration {
            register::transact(services, request, &self.options, &files, Some(&self.writes)).await?;
        }
        Ok(())
    }

    /// Makes the revisions the desired ones. Fails with `Stale` and the id of one whose [`Base`] is gone.
    pub async fn commit(&mut self, services: &Services, committer: &dyn Committer) -> store::Result<()> {
        for NewRevision { deployment, bundle, published, .. } in &mut self.revisions {
            // A rollback may keep files on top of a revision that has edits itself.
            if let Some((id, published)) = deployment.origin.published.zip(published.take())
                && Id::of_content(&published) == id
            {
                services.store.put_blob(id, published).await?;
            }
            services.store.put_blob(deployment.content, std::mem::take(bundle)).await?;
        }
        let outcome = self.write_journal(services, committer).await;
        for NewRevision { deployment, .. } in &self.revisions {
            match &outcome {
                Err(error) if !error.is_retryable() => {
                    drop_bundles(services, deployment.content, &deployment.origin).await
                }
                // If the store was unavailable, it may have committed all the same.
                _ => services.publish_change::<PackDeployment>(deployment.id),
            }
        }
        for old in outcome? {
            drop_bundles(services, old.content, &old.origin).await;
        }
        Ok(())
    }

    /// Returns the replaced deployments that the history doesn't keep.
    async fn write_journal(
        &mut self,
        services: &Services,
        committer: &dyn Committer,
    ) -> store::Result<Vec<PackDeployment>> {
        let (since, deployments) = (services.now(), PackDeployment::COLLECTION.name);
        self.files.completes = Some(since);
        let mut retries = ConflictRetries::default();
        loop {
            let (mut batch, mut discarded) = (self.writes.clone(), Vec::new());
            for NewRevision { deployment: new, base, .. } in &mut self.revisions {
                let stored = stored_deployment(services, &new.pack).await?;
                let old = stored.as_deref();
                new.id = old.map_or(new.id, |old| old.id);
                if !base.admits(old, new.content) {
                    let expected = stored.map_or(0, |stored| stored.rev - 1);
                    return Err(StoreError::Stale { collection: deployments, id: new.id, expected });
                }
                let is_edit = matches!(base, Base::Edit(_));
                let pinned = self.options.overrides.get(&new.pack).map(|overrides| overrides.pinned.clone());
                let names = |kinds: &Vec<Kind>| kinds.iter().map(|kind| kind.name().to_owned()).collect();
                // The entry of an edit covers all files, because further edits leave it in place.
                let entry = self.registration.as_ref().map(|request| PendingRegistration {
                    kinds: request.kinds.as_ref().filter(|_| !is_edit).map(names),
                    since,
                    removes_dropped: !self.options.keep_removed,
                    // Nodes of release 0.2.0 ignore `pinned`.
                    keeps_disabled: self.options.keep_disabled || is_edit || pinned.is_some(),
                    replaced: old.map(registered_revision),
                    pinned,
                });
                let pending = old.and_then(|old| old.registering.clone());
                new.registering = if is_edit { pending.or(entry) } else { entry.or(pending) };
                batch.put(stored.as_ref(), new);
                batch.delete::<PackRemoval>(PackRemoval::derive_id(&new.pack), None);
                let Some(old) = old.cloned() else { continue };
                self.files.replaced.insert(old.pack.clone(), registered_revision(&old));
                if old.content == new.content && old.origin.pin == new.origin.pin {
                    discarded.push(old);
                } else {
                    let former = history::of_pack(services, &new.pack).await?;
                    batch.insert(&history::to_revision(old, &former, since));
                }
            }
            match committer.commit(batch, &self.revisions).await {
                Err(error @ (StoreError::Stale { collection, .. } | StoreError::Duplicate { collection, .. }))
                    if collection == deployments =>
                {
                    retries.on_conflict(error)?
                }
                outcome => return outcome.map(|()| discarded),
            }
        }
    }

    /// Registers the committed revisions. There is no way back, so files that have become invalid are skipped.
    pub async fn complete(&self, services: &Services) -> Result<RegistrationCounts> {
        let mut counts = RegistrationCounts::default();
        if let Some(request) = self.registration.clone() {
            let request = RegisterRequest { fail_on_failure: false, ..request };
            counts = register::register_changes(services, &request, &self.options, &self.files).await?;
        }
        for pack in self.files.replaced.keys() {
            if let Err(error) = history::trim(services, pack).await {
                tracing::warn!(pack, %error, "can't delete the pack's oldest revisions yet");
            }
        }
        Ok(counts)
    }
}

/// Completes the change that was committed at `since`, unless another node has.
pub async fn resume(services: &Services, since: Timestamp) -> Result<()> {
    let _alone = INSTALLATION_LOCK.lock().await;
    let mut change = Change::default();
    change.files.completes = Some(since);
    for mut stored in services.store.find_all::<PackDeployment>(&Query::all()).await? {
        let Some(entry) = stored.doc.registering.take().filter(|entry| entry.since == since) else { continue };
        // Earlier releases record downloads too, which have nothing to register.
        if entry.kinds.as_ref().is_some_and(Vec::is_empty) {
            services.publish_change::<PackDeployment>(services.store.update(stored).await?.id);
            continue;
        }
        if activation::obstacle(services, &stored).await? == Some(Obstacle::LocalOverride) {
            continue;
        }
        let pack = stored.doc.pack;
        tracing::warn!(pack, "the registration of the pack was interrupted; registering it again");
        change.options.keep_removed = !entry.removes_dropped;
        change.options.keep_disabled = entry.keeps_disabled && entry.pinned.is_none();
        if let Some(pinned) = entry.pinned {
            let overrides = Overrides::from_store(services, &pack).await?.with_pinned(pinned);
            change.options.overrides.insert(pack.clone(), overrides);
        }
        change.files.replaced.extend(entry.replaced.map(|replaced| (pack.clone(), replaced)));
        let kinds = entry.kinds.map(|names| names.iter().filter_map(|name| Kind::parse(name)).collect());
        let request = change.registration.get_or_insert(RegisterRequest { packs: None, kinds, fail_on_failure: false });
        request.packs.get_or_insert_default().push(pack);
    }
    change.complete(services).await.map(drop)
}

/// Deletes a pack's desired revision, so that every node removes the pack, and the nodes' reports on it.
pub async fn withdraw(services: &Services, pack: &str) -> Result<()> {
    let Some(deployment) = desired_deployment(services, pack).await? else { return Ok(()) };
    services.store.remove::<PackDeployment>(deployment.id).await?;
    services.publish_change::<PackDeployment>(deployment.id);
    history::clear(services, pack).await?;
    drop_bundles(services, deployment.content, &deployment.origin).await;
    for report in services.store.find_all::<PackNodeStatus>(&Query::eq("pack", pack)).await? {
        services.store.remove::<PackNodeStatus>(report.doc.id).await?;
    }
    Ok(())
}
