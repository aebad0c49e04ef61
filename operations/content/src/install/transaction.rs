//! The part of an installation that others see: packs become active on all nodes and are registered. Either all of it
//! succeeds, or it is undone.

use model::{Id, PackDeployment, RegistrationLease, RevisionCause, RevisionOrigin};
use tokio::sync::Mutex;
use tokio_util::sync::CancellationToken;

use super::nodes::{node_status, sync};
use super::planning::staging::StagedPack;
use super::python::virtualenv;
use super::registration_backup::RegistrationBackup;
use super::{InstallContext, InstallRequest, registration_lease};
use crate::error::{InstallError, Result};
use crate::registration::register::{FileChanges, RegisterRequest, register_changes};
use crate::registration::upsert::announce;
use crate::revisions::activation;
use crate::revisions::pack_path::PackPath;

/// Maximum number of changed resources among the lines of progress.
const MAX_REPORTED_CHANGES: usize = 100;

/// Serializes changes: a second change of a pack must not take the unfinished first one for its previous state.
static CHANGE_LOCK: Mutex<()> = Mutex::const_new(());

/// Distributes the packs and, if requested, registers them; returns warnings. The future must be polled to its end:
/// cancel `stop` to undo everything.
pub async fn activate_packs(
    context: &InstallContext,
    staged: &mut [StagedPack],
    registration: Option<&RegisterRequest>,
    install: &InstallRequest,
    stop: &CancellationToken,
) -> Result<Vec<String>> {
    let _alone = stop.run_until_cancelled(CHANGE_LOCK.lock()).await.ok_or(InstallError::Stopped)?;
    let packs: Vec<String> = staged.iter().map(|one| one.pack.reference.clone()).collect();
    let begun = registration_lease::start_lease(&context.services, registration, &install.options);
    let all_or_nothing = async {
        let mut before = Vec::new();
        let error = match attempt(context, staged, registration, install, &begun, stop, &mut before).await {
            Ok(warnings) => {
                for one in before {
                    activation::note(&context.services, &one.published).await;
                    activation::retire(&context.services, &one.published.pack, one.content).await;
                }
                return Ok(warnings);
            }
            Err(error) => error,
        };
        context.progress.report("rolling back");
        let mut left = Vec::new();
        for one in before.iter().rev() {
            if let Err(error) = one.undo(context).await {
                let pack = &one.published.pack;
                tracing::error!(pack, %error, "can't roll back the pack's installation");
                left.push(format!("could not roll back pack \"{pack}\": {error}"));
            }
        }
        if left.is_empty() { Err(error) } else { Err(InstallError::refused(format!("{error}\n{}", left.join("\n")))) }
    };
    tokio::select! {
        outcome = Box::pin(all_or_nothing) => outcome,
        never = registration_lease::keep_alive(&context.services, &packs, begun.renewed_at) => match never {},
    }
}

async fn attempt(
    context: &InstallContext,
    staged: &mut [StagedPack],
    registration: Option<&RegisterRequest>,
    install: &InstallRequest,
    begun: &RegistrationLease,
    stop: &CancellationToken,
    before: &mut Vec<PreviousState>,
) -> Result<Vec<String>> {
    let services = &context.services;
    let go_on = || if stop.is_cancelled() { Err(InstallError::Stopped) } else { Ok(()) };
    let mut files = FileChanges::default();
    for one in staged.iter_mut() {
        go_on()?;
        let pack = one.pack.reference.as_str();
        context.progress.report(format!("distributing {pack}"));
        let bytes = std::mem::take(&mut one.bundle);
        // Files of this revision may have been edited in place: installing a pack gives them as they were published.
        let path = PackPath::new(&services.settings, pack);
        let restoring = path.blocking(move |path| path.restore_files(&bytes).map(|()| bytes));
        let bytes = restoring.await?;
        let deployment = activation::new_deployment(services, pack, &bytes, &one.source, Some(begun.clone()));
        let origin = RevisionOrigin { user: install.user.clone(), ..one.origin.clone() };
        // `registration_lease::keep_alive` finds the deployment by this time.
        let deployment = PackDeployment { installed_at: begun.renewed_at, origin, ..deployment };
        let previous = PreviousState::read(context, &deployment).await?;
        if let Some(now) = &previous.content {
            // The plan knows nothing of such an edit, which would be lost without a warning.
            if now.origin.cause == Some(RevisionCause::Edit) && Some(now.content) != one.replaces {
                let text = format!("Pack \"{pack}\" was edited during the installation: install it again.");
                return Err(InstallError::refused(text));
            }
            files.replaced.insert(pack.to_owned(), now.content);
        }
        before.push(previous);
        if let Some((id, published)) = one.origin.published.zip(one.published.take()) {
            services.store.put_blob(id, published).await?;
        }
        activation::publish(services, &deployment, bytes).await?;
        node_status::request_reports(services, &deployment).await?;
        sync::deploy_pack(context, &deployment).await?;
    }
    let mut warnings = Vec::new();
    if let Some(request) = registration {
        go_on()?;
        context.progress.report(format!("registering {}", request.packs.as_deref().unwrap_or_default().join(", ")));
        let counts = register_changes(services, request, &install.options, &files).await?;
        counts.changes.lines().into_iter().take(MAX_REPORTED_CHANGES).for_each(|line| context.progress.report(line));
        warnings = counts.skipped;
    }
    go_on()?;
    for PreviousState { published, .. } in before.iter() {
        let pack = published.pack.as_str();
        if let Err(error) = registration_lease::end_lease(services, published).await {
            tracing::warn!(pack, %error, "can't record the pack's registration; it will be registered again");
        }
        // Local files have stayed until now.
        if let Err(error) = sync::ensure_deployed(context, pack).await {
            warnings.push(format!("Pack \"{pack}\" isn't active on this node yet: {error}"));
        }
    }
    Ok(warnings)
}

#[derive(Debug)]
struct PreviousState {
    /// Content that took its place.
    published: PackDeployment,
    content: Option<PackDeployment>,
    environment: Option<Id>,
    resources: RegistrationBackup,
}

impl PreviousState {
    async fn read(context: &InstallContext, published: &PackDeployment) -> Result<Self> {
        let (services, pack) = (&context.services, published.pack.as_str());
        Ok(Self {
            published: published.clone(),
            content: activation::desired_deployment(services, pack).await?,
            environment: virtualenv::current(&services.settings.base_path, pack).await?,
            resources: RegistrationBackup::read(services, pack).await?,
        })
    }

    async fn undo(&self, context: &InstallContext) -> Result<()> {
        let (services, pack) = (&context.services, self.published.pack.as_str());
        let old = self.content.as_ref().map(|old| old.content);
        let now = activation::desired_deployment(services, pack).await?.map(|now| now.content);
        if now.is_some_and(|now| now != self.published.content && Some(now) != old) {
            // Another node has installed other content in the meantime, which stays.
            return registration_lease::request_registration(services, pack).await;
        }
        // Resources come first, because new rules and sensors are active until they are removed. The files are restored
        // even if that fails.
        let resources = self.resources.restore(services).await;
        match &self.content {
            Some(old) => {
                activation::restore(services, old).await?;
                sync::deploy_pack(context, old).await?;
            }
            None => {
                activation::withdraw(services, pack).await?;
                sync::remove_if_withdrawn(context, pack).await?;
                // A pack of this name in another directory needs its virtualenv again.
                virtualenv::activate(&services.settings.base_path, pack, self.environment).await?;
            }
        }
        announce(services, pack).await?;
        Ok(resources?)
    }
}
