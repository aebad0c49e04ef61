//! Deployment of packs on every node: new revisions are fetched and activated, and withdrawn packs are removed. Events
//! announce changes, and a regular check finds those that were missed. Each node reports what it has in the store
//! ([`super::node_status`]).

use std::collections::HashMap;
use std::time::Duration;

use bus::ContentChanges;
use futures::future::BoxFuture;
use model::{
    Backoff, Config, Id, PackDeployment, PackOverrides, PackRemoval, PythonSettings, Resource, Timestamp, Versioned,
};
use store::{Query, StoreExt};
use tokio::task::JoinSet;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::node_status;
use crate::error::{InstallError, Result, blocking};
use crate::install::python::virtualenv::{self, BuildRequest};
use crate::install::{InstallContext, change, packs_root, proxies, removal};
use crate::registration::config_sync;
pub use crate::registration::upsert::announce;
use crate::revisions::activation::{self, Obstacle};
use crate::revisions::expiry;
use crate::revisions::pack_path::{self, PackPath, TURN};

const SYNC_INTERVAL: Duration = Duration::from_secs(30);

/// Time for which a journal entry is left to the node that wrote it. Nodes up to release 0.2.0 renew theirs, because they
/// may still undo the installation.
const REGISTRATION_TTL: Duration = Duration::from_secs(30);

/// Delay after the first failure. It doubles with each further one, up to [`MAX_BACKOFF`].
const INITIAL_BACKOFF: Duration = Duration::from_secs(3);
const MAX_BACKOFF: Duration = Duration::from_secs(120);

const MAX_CONCURRENT_DEPLOYS: usize = 4;

/// Deploys packs on this node until `cancel`.
pub fn run_sync(context: &InstallContext, cancel: CancellationToken) -> BoxFuture<'_, ()> {
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(keep_in_sync(context, cancel))
}

async fn keep_in_sync(context: &InstallContext, cancel: CancellationToken) {
    let mut events = ContentChanges::new(
        &*context.services.bus,
        &[PackDeployment::COLLECTION.name, Config::COLLECTION.name, PackOverrides::COLLECTION.name],
    );
    let mut work = SyncState::default();
    loop {
        let pause = match sync_once(context, &mut work).await {
            Ok(pause) => pause,
            Err(error) => {
                tracing::warn!(%error, "can't read the desired pack revisions");
                INITIAL_BACKOFF
            }
        };
        tokio::select! {
            () = cancel.cancelled() => return,
            () = tokio::time::sleep(pause) => {}
            Some(done) = work.running.join_next() => work.ended(done),
            _ = events.next() => {}
        }
    }
}

/// State of all deployments on this node. They run concurrently, because one may take long (for a virtualenv).
#[derive(Debug, Default)]
struct SyncState {
    running: JoinSet<(String, Result<()>)>,
    /// Deployments that run or have failed, by pack.
    attempts: HashMap<String, Attempt>,
}

/// The goal of a deployment: the files of a revision, and the settings of their virtualenv.
type Target = (Id, PythonSettings);

fn target(deployment: &PackDeployment) -> Target {
    (deployment.content, deployment.origin.python_settings.clone())
}

#[derive(Debug)]
struct Attempt {
    target: Target,
    backoff: Backoff,
    /// Time from which a failed deployment is repeated; `None` while it runs.
    again: Option<Instant>,
}

impl SyncState {
    fn start(&mut self, deployment: &PackDeployment, work: impl Future<Output = Result<()>> + Send + 'static) {
        let (pack, target) = (deployment.pack.clone(), target(deployment));
        let failed = self.attempts.remove(&pack).filter(|failed| failed.target == target);
        let backoff = failed.map_or_else(|| Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF), |failed| failed.backoff);
        self.attempts.insert(pack.clone(), Attempt { target, backoff, again: None });
        self.running.spawn(async move { (pack, work.await) });
    }

    fn ended(&mut self, done: Result<(String, Result<()>), tokio::task::JoinError>) {
        match done {
            Ok((pack, Ok(()))) => drop(self.attempts.remove(&pack)),
            Ok((pack, Err(error))) => {
                tracing::warn!(pack, %error, "the pack is not active on this node");
                if let Some(attempt) = self.attempts.get_mut(&pack) {
                    attempt.again = Some(Instant::now() + attempt.backoff.next_delay());
                }
            }
            Err(error) => {
                tracing::error!(%error, "deploying a pack panicked");
                // It isn't known which pack this was, so all of them may be tried again.
                self.attempts.clear();
            }
        }
    }

    /// Returns `true` if the pack may be deployed now.
    fn is_due(&self, deployment: &PackDeployment) -> bool {
        let may_repeat = |attempt: &Attempt| {
            attempt.again.is_some_and(|again| attempt.target != target(deployment) || again <= Instant::now())
        };
        self.running.len() < MAX_CONCURRENT_DEPLOYS && self.attempts.get(&deployment.pack).is_none_or(may_repeat)
    }
}

/// Checks all packs once: starts missing deployments, removes withdrawn packs. Returns the time until the next check.
async fn sync_once(context: &InstallContext, work: &mut SyncState) -> Result<Duration> {
    for entry in context.services.store.find_all::<PackRemoval>(&Query::all()).await? {
        if (entry.awaits_workflows || context.services.leases.has_expired(&entry, REGISTRATION_TTL))
            && let Err(error) = removal::resume(&context.services, &entry.pack).await
        {
            tracing::warn!(pack = entry.pack, %error, "can't complete the removal of the pack yet");
        }
    }
    let deployments = context.services.store.find_all::<PackDeployment>(&Query::all()).await?;
    for found in &deployments {
        let deployment = &found.doc;
        if !work.is_due(deployment) {
            continue;
        }
        if !node_status::is_done(&context.services, deployment).await? {
            let (context, deployment) = (with_proxies(context).await, deployment.clone());
            work.start(found, async move { deploy_pack(&context, &deployment).await });
        } else if let Some(since) = deployment.registering.as_ref().map(|entry| entry.since)
            && (since == Timestamp::default() || context.services.leases.has_expired(found, REGISTRATION_TTL))
            && activation::obstacle(&context.services, deployment).await? != Some(Obstacle::LocalOverride)
        {
            let services = context.services.clone();
            work.start(found, async move { change::resume(&services, since).await });
        } else {
            // A failed deployment may have been completed by an installation.
            work.attempts.remove(&deployment.pack);
            if deployment.registering.is_none() {
                activation::note(&context.services, deployment).await;
            }
        }
    }
    config_sync::write_changed_files(&context.services).await?;
    let is_wanted = |pack: &String| deployments.iter().any(|deployment| deployment.pack == *pack);
    work.attempts.retain(|pack, attempt| attempt.again.is_none() || is_wanted(pack));
    remove_withdrawn(context, &deployments).await?;
    expiry::sweep(&context.services).await;
    // The end of a running deployment starts the next check anyway.
    let again = work.attempts.values().filter_map(|attempt| attempt.again).min();
    let pause = again.map_or(SYNC_INTERVAL, |again| again.saturating_duration_since(Instant::now()));
    let is_watching = deployments.iter().any(|deployment| deployment.registering.is_some());
    Ok(pause.clamp(Duration::from_millis(100), if is_watching { INITIAL_BACKOFF } else { SYNC_INTERVAL }))
}

/// Removes this node's packs that the store no longer has.
async fn remove_withdrawn(context: &InstallContext, deployments: &[Versioned<PackDeployment>]) -> Result<()> {
    let root = packs_root(&context.services.settings);
    let linked = blocking(move || Ok(pack_path::linked(&root))).await?;
    for pack in linked.iter().filter(|pack| deployments.iter().all(|deployment| deployment.pack != **pack)) {
        remove_if_withdrawn(context, pack).await?;
    }
    Ok(())
}

/// Removes a pack from this node if the store no longer has it. Local files stay.
pub(crate) async fn remove_if_withdrawn(context: &InstallContext, pack: &str) -> Result<()> {
    // The pack may just have been installed, or replaced by local files.
    let _turn = TURN.lock().await;
    let is_ours = PackPath::new(&context.services.settings, pack).current().is_some();
    if is_ours && activation::desired_deployment(&context.services, pack).await?.is_none() {
        tracing::info!(pack, "the pack was removed");
        activation::remove(&context.services, pack).await?;
        virtualenv::remove(&context.services.settings.base_path, pack).await?;
    }
    Ok(())
}

/// Adds the proxies that are configured now.
async fn with_proxies(context: &InstallContext) -> InstallContext {
    let services = &context.services;
    match proxies::variables(services, &services.settings.system_user).await {
        Ok(environment) => InstallContext { environment, ..context.clone() },
        Err(error) => {
            tracing::warn!(%error, "deploying packs without the proxies configured in the pack `packs`");
            context.clone()
        }
    }
}

enum DeployOutcome {
    AlreadyActive,
    New,
    /// Not deployed, because local files are in its place.
    Blocked(Obstacle),
    /// Another revision has become the desired one.
    Superseded,
}

/// Deploys a pack on this node: unpacks its files, builds its virtualenv, activates both, and reports it in the store.
pub async fn deploy_pack(context: &InstallContext, deployment: &PackDeployment) -> Result<()> {
    let services = &context.services;
    let outcome = attempt(context, deployment).await;
    let problem = match &outcome {
        Ok(DeployOutcome::Superseded | DeployOutcome::Blocked(Obstacle::UnfinishedInstallation)) => return Ok(()),
        Ok(DeployOutcome::Blocked(Obstacle::LocalOverride)) => Some(node_status::LOCAL_OVERRIDE_TEXT.to_owned()),
        Ok(DeployOutcome::New | DeployOutcome::AlreadyActive) => None,
        Err(error) => Some(error.to_string()),
    };
    node_status::report_status(services, deployment, problem).await?;
    if matches!(outcome?, DeployOutcome::New) {
        tracing::info!(pack = deployment.pack, content = %deployment.content, "the pack is active on this node");
        announce(services, &deployment.pack).await?;
    }
    Ok(())
}

async fn attempt(context: &InstallContext, deployment: &PackDeployment) -> Result<DeployOutcome> {
    let (services, pack) = (&context.services, deployment.pack.as_str());
    if let Some(obstacle) = activation::obstacle(services, deployment).await? {
        return Ok(DeployOutcome::Blocked(obstacle));
    }
    if !activation::is_active(services, deployment).await? {
        activation::restore_files(services, deployment).await?;
    }
    let directory = activation::fetch(services, deployment).await?;
    let order = BuildRequest::new(pack, &directory, &deployment.origin.python_settings);
    let environment = virtualenv::build(context, order).await?;
    let _turn = TURN.lock().await;
    // In the meantime another revision may have been installed, or a local override put in its place.
    let now = activation::desired_deployment(services, pack).await?;
    let Some(now) = now.filter(|now| target(now) == target(deployment)) else { return Ok(DeployOutcome::Superseded) };
    if let Some(obstacle) = activation::obstacle(services, &now).await? {
        return Ok(DeployOutcome::Blocked(obstacle));
    }
    let has_switched = virtualenv::current(&services.settings.base_path, pack).await? != environment;
    virtualenv::activate(&services.settings.base_path, pack, environment).await?;
    // An installation and the regular check may deploy the same pack.
    if activation::is_active(services, deployment).await? {
        return Ok(if has_switched { DeployOutcome::New } else { DeployOutcome::AlreadyActive });
    }
    activation::activate(services, deployment).await?;
    Ok(DeployOutcome::New)
}

/// Deploys a pack that is needed right now, unless this node has its desired revision.
pub fn ensure_deployed<'a>(context: &'a InstallContext, pack: &'a str) -> BoxFuture<'a, Result<()>> {
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(async move {
        match activation::desired_deployment(&context.services, pack).await? {
            Some(deployment) if !node_status::is_done(&context.services, &deployment).await? => {
                deploy_pack(context, &deployment).await.map_err(InstallError::retryable_if_full)
            }
            _ => Ok(()),
        }
    })
}

#[cfg(test)]
mod tests;
