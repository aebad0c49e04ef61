//! Deployment of pack revisions: the store has the desired revision of each pack, and every node activates it.
//!
//! Anything but a managed link at a pack's path is a local override. Only an installation replaces it, once it has
//! succeeded. An override that is newer than the last installation stays, and is what this node uses ([`Obstacle`]).

use std::path::PathBuf;

use domain::Services;
use model::{Id, PackDeployment, PackNodeStatus, PackRevision, PackUpload, RegistrationLease, RevisionOrigin};
use store::{Query, StoreExt};

use super::expiry::sweep;
use super::managed_link::mark_used;
use super::pack_path::PackPath;
use crate::error::{InstallError, Result};
use crate::install::history;
use crate::install::python::virtualenv;
use crate::registration::upsert::upsert;

/// Source that is recorded for a changed pack that came with the program.
pub const SHIPPED: &str = "squall";

/// Reason why this node doesn't activate a pack's desired revision.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Obstacle {
    /// Local files that are newer than the last installation stay.
    LocalOverride,
    /// Older ones, and a virtualenv that was made by hand, stay until the installation has succeeded.
    UnfinishedInstallation,
}

/// Returns the desired revision of a pack, or `None` if the pack wasn't installed.
pub async fn desired_deployment(services: &Services, pack: &str) -> Result<Option<PackDeployment>> {
    let found = services.store.find_first::<PackDeployment>(&Query::eq("pack", pack)).await?;
    Ok(found.map(|found| found.doc))
}

/// Creates the record of a pack that is installed now.
pub(crate) fn new_deployment(
    services: &Services,
    pack: &str,
    bytes: &[u8],
    source: &str,
    registering: Option<RegistrationLease>,
) -> PackDeployment {
    let now = services.now();
    PackDeployment {
        id: Id::fresh(now),
        pack: pack.to_owned(),
        content: Id::of_content(bytes),
        size: bytes.len() as u64,
        source: source.to_owned(),
        installed_at: now,
        registering,
        origin: RevisionOrigin::default(),
    }
}

/// Stores a bundle and makes it the desired revision, which every node then deploys.
pub(crate) async fn publish(services: &Services, deployment: &PackDeployment, bytes: Vec<u8>) -> Result<()> {
    services.store.put_blob(deployment.content, bytes).await?;
    let mut deployment = deployment.clone();
    if let Some(begun) = &mut deployment.registering {
        // Storing the bundle may have taken long, and the registration must not seem lost.
        begun.renewed_at = begun.renewed_at.max(services.now());
    }
    let query = Query::eq("pack", deployment.pack.as_str());
    Ok(upsert(services, &query, deployment).await?)
}

/// Identifies the installation that the revision comes from, which stays the same when the API changes files.
pub(crate) fn installation(deployment: &PackDeployment) -> String {
    deployment.installed_at.as_micros().to_string()
}

/// Makes the previous revision a former one after a successful change.
pub async fn retire(services: &Services, pack: &str, old: Option<PackDeployment>) {
    let (Some(old), Ok(now)) = (old, desired_deployment(services, pack).await) else { return };
    match now {
        Some(now) if now.content == old.content && now.origin.pin == old.origin.pin => {
            drop_bundles(services, old.content, &old.origin).await
        }
        Some(_) => {
            if let Err(error) = history::add(services, old).await {
                tracing::warn!(pack, %error, "the pack's revision history is incomplete");
            }
        }
        None => drop_bundles(services, old.content, &old.origin).await,
    }
}

/// Makes the previous revision the desired one again, and deletes the one that replaced it.
pub async fn restore(services: &Services, old: &PackDeployment) -> Result<()> {
    let failed = desired_deployment(services, &old.pack).await?;
    upsert(services, &Query::eq("pack", old.pack.as_str()), old.clone()).await?;
    if let Some(failed) = failed.filter(|failed| failed.content != old.content) {
        drop_bundles(services, failed.content, &failed.origin).await;
    }
    Ok(())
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

/// Deletes the bundles of a revision with and without its edits, unless they are still needed.
pub(crate) async fn drop_bundles(services: &Services, content: Id, origin: &RevisionOrigin) {
    drop_blob(services, content).await;
    if let Some(published) = origin.published.filter(|published| *published != content) {
        drop_blob(services, published).await;
    }
}

/// Deletes a bundle from the store, unless a pack, a former revision or an upload has the same content.
pub(crate) async fn drop_blob(services: &Services, content: Id) {
    let deleted = async {
        let current = services.store.find_all::<PackDeployment>(&Query::all()).await?;
        let former = services.store.find_all::<PackRevision>(&Query::all()).await?;
        let uploads = services.store.find_all::<PackUpload>(&Query::all()).await?;
        let mut used: Vec<Id> = uploads.iter().map(|one| one.content).collect();
        used.extend(current.iter().flat_map(|one| [Some(one.content), one.origin.published]).flatten());
        used.extend(former.iter().flat_map(|one| [Some(one.content), one.origin.published]).flatten());
        if used.contains(&content) { Ok(()) } else { services.store.delete_blob(content).await }
    };
    if let Err(error) = deleted.await {
        tracing::warn!(%content, %error, "can't delete old pack content from the store");
    }
}

/// Returns what keeps this node from activating the desired revision, if anything does.
pub(crate) async fn obstacle(services: &Services, deployment: &PackDeployment) -> Result<Option<Obstacle>> {
    let (source, installation) = (deployment.source.clone(), installation(deployment));
    let virtualenv = virtualenv::link(&services.settings.base_path, &deployment.pack);
    let is_unfinished = deployment.registering.is_some();
    let path = PackPath::new(&services.settings, &deployment.pack);
    let obstacle = path.blocking(move |path| {
        let is_local = path.link().is_local();
        // A change of a shipped pack through the API is not an installation, so local files are never older than it.
        let is_newer = || {
            let mark = std::fs::read_to_string(path.installation_mark());
            source == SHIPPED || mark.is_ok_and(|known| known == installation)
        };
        if is_local && is_newer() {
            return Ok(Some(Obstacle::LocalOverride));
        }
        let waits = is_unfinished && (is_local || virtualenv.is_local());
        Ok(waits.then_some(Obstacle::UnfinishedInstallation))
    });
    obstacle.await
}

/// Records that a successful installation is active on this node: what takes its place from now on is a local override.
pub(crate) async fn note(services: &Services, deployment: &PackDeployment) {
    let (content, installation) = (deployment.content, installation(deployment));
    let path = PackPath::new(&services.settings, &deployment.pack);
    let noted = path.blocking(move |path| {
        let mark = path.installation_mark();
        let is_known = std::fs::read_to_string(&mark).is_ok_and(|known| known == installation);
        if is_known || path.current() != Some(content) {
            return Ok(());
        }
        files::replace(&mark, installation.as_bytes(), 0o600).map_err(InstallError::disk("its installation marker"))
    });
    if let Err(error) = noted.await {
        let pack = &deployment.pack;
        tracing::warn!(pack, %error, "a local override of the pack won't be preserved");
    }
}

/// Returns `true` if the desired revision is active on this node.
pub async fn is_active(services: &Services, deployment: &PackDeployment) -> Result<bool> {
    let content = deployment.content;
    PackPath::new(&services.settings, &deployment.pack).blocking(move |path| Ok(path.current() == Some(content))).await
}

/// Unpacks the desired revision, unless it is already on this disk, and returns its directory. Doesn't activate it.
pub async fn fetch(services: &Services, deployment: &PackDeployment) -> Result<PathBuf> {
    let missing = || InstallError::refused(format!("the content of pack \"{}\" no longer exists", deployment.pack));
    let base = active_of_installation(services, deployment).await?;
    unpack(services, &deployment.pack, deployment.content, base).await?.ok_or_else(missing)
}

/// Like [`fetch`], for any revision. Returns `None` if neither this disk nor the store has it.
pub async fn unpacked(services: &Services, pack: &str, content: Id) -> Result<Option<PathBuf>> {
    unpack(services, pack, content, None).await
}

/// Returns the active revision if it comes from the same installation as the desired one, so that only edits differ.
async fn active_of_installation(services: &Services, deployment: &PackDeployment) -> Result<Option<Id>> {
    let (path, installation) = (PackPath::new(&services.settings, &deployment.pack), installation(deployment));
    path.blocking(move |path| {
        let is_known = std::fs::read_to_string(path.installation_mark()).is_ok_and(|known| known == installation);
        Ok(path.current().filter(|_| is_known))
    })
    .await
}

/// Restores the files of a revision that is installed once more. They may have been edited in place since, also by way of
/// a revision that shares them.
pub(crate) async fn restore_files(services: &Services, deployment: &PackDeployment) -> Result<()> {
    let path = PackPath::new(&services.settings, &deployment.pack);
    if tokio::fs::try_exists(path.revision(deployment.content)).await.unwrap_or(false)
        && active_of_installation(services, deployment).await?.is_none()
        && let Some(bytes) = services.store.get_blob(deployment.content).await?
    {
        path.blocking(move |path| path.restore_files(&bytes)).await?;
    }
    Ok(())
}

/// Unpacks a revision. It shares its unchanged files with the revision `base`.
async fn unpack(services: &Services, pack: &str, content: Id, base: Option<Id>) -> Result<Option<PathBuf>> {
    let path = PackPath::new(&services.settings, pack);
    let directory = path.revision(content);
    let is_there = path.blocking(move |path| {
        // The caller is about to use it.
        mark_used(&path.revision(content));
        Ok(path.revision(content).is_dir())
    });
    if is_there.await? {
        return Ok(Some(directory));
    }
    let Some(bytes) = services.store.get_blob(content).await? else { return Ok(None) };
    let base = match base {
        Some(base) => services.store.get_blob(base).await?.map(|bytes| (base, bytes)),
        None => None,
    };
    path.blocking(move |path| match base {
        Some((base, base_bytes)) => path.unpack_from((base, &base_bytes), content, &bytes),
        None => path.unpack(content, &bytes),
    })
    .await?;
    sweep(services).await;
    Ok(Some(directory))
}

/// Activates a revision, for everything that starts from now on. It replaces whatever is at the pack's path. The caller
/// holds the lock `pack_path::TURN`.
pub async fn activate(services: &Services, deployment: &PackDeployment) -> Result<()> {
    // It may have been removed while its virtualenv was built.
    fetch(services, deployment).await?;
    let content = deployment.content;
    PackPath::new(&services.settings, &deployment.pack).blocking(move |path| path.switch(Some(content))).await
}

/// Removes a pack from this node; a local override is moved away.
pub async fn remove(services: &Services, pack: &str) -> Result<()> {
    PackPath::new(&services.settings, pack).blocking(|path| path.switch(None)).await
}
