//! Deployment of pack revisions: the store has the desired revision of each pack, and every node activates it.
//!
//! Anything but a managed link at a pack's path is a local override. Only an installation replaces it, once it has
//! succeeded. An override that is newer than the last installation stays, and is what this node uses ([`Obstacle`]).

use std::path::PathBuf;

use domain::Services;
use model::{Id, PackDeployment, RevisionOrigin, Versioned};
use store::{Query, StoreExt};

use super::expiry::{sweep, trim};
use super::managed_link::mark_used;
use super::pack_path::{PackPath, virtualenv_link};
use crate::error::{InstallError, Result, blocking};
use crate::pack_dir;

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
    Ok(stored_deployment(services, pack).await?.map(|found| found.doc))
}

pub(crate) async fn stored_deployment(
    services: &Services,
    pack: &str,
) -> store::Result<Option<Versioned<PackDeployment>>> {
    services.store.find_first(&Query::eq("pack", pack)).await
}

/// Creates the record of a pack that is installed now.
pub(crate) fn new_deployment(services: &Services, pack: &str, bytes: &[u8], source: &str) -> PackDeployment {
    let now = services.now();
    PackDeployment {
        id: Id::fresh(now),
        pack: pack.to_owned(),
        content: Id::of_content(bytes),
        size: bytes.len() as u64,
        source: source.to_owned(),
        installed_at: now,
        registering: None,
        origin: RevisionOrigin::default(),
    }
}

/// Identifies the installation that the revision comes from, which stays the same when the API changes files.
pub(crate) fn installation(deployment: &PackDeployment) -> String {
    deployment.installed_at.as_micros().to_string()
}

/// Returns what keeps this node from activating the desired revision, if anything does.
pub(crate) async fn obstacle(services: &Services, deployment: &PackDeployment) -> Result<Option<Obstacle>> {
    let (source, installation) = (deployment.source.clone(), installation(deployment));
    let virtualenv = virtualenv_link(&services.settings.base_path, &deployment.pack);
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
    unpack(services, pack, content, None).await.map_err(InstallError::retryable_if_full)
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
    PackPath::new(&services.settings, &deployment.pack).blocking(move |path| path.switch(Some(content))).await?;
    trim(services, &deployment.pack).await;
    Ok(())
}

/// Removes a pack from this node; a local override is moved away.
pub async fn remove(services: &Services, pack: &str) -> Result<()> {
    PackPath::new(&services.settings, pack).blocking(|path| path.switch(None)).await
}

/// Returns the directory of the pack's files on this node: the local override, or else the desired revision, even if it
/// isn't active here. Returns `None` if there is no such pack.
pub async fn directory(services: &Services, pack: &str) -> Result<Option<PathBuf>> {
    if let Some(deployment) = desired_deployment(services, pack).await?
        && !is_active(services, &deployment).await?
        && obstacle(services, &deployment).await? != Some(Obstacle::LocalOverride)
    {
        return fetch(services, &deployment).await.map(Some);
    }
    let (dirs, pack) = (services.settings.pack_dirs.clone(), pack.to_owned());
    blocking(move || Ok(pack_dir::find(&dirs, &pack).ok().map(|found| found.path))).await
}
