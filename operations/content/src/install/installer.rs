//! Complete operations: installing, downloading and uninstalling packs.

use std::path::Path;
use std::time::Duration;

use api::packs::{InstallPacks, PackPlan};
use domain::services::catalog::registered_revision;
use futures::future::BoxFuture;
use model::{Id, PackDeployment, RevisionCause, RevisionOrigin};
use serde_json::{Value, json};
use store::{Batch, StoreError};
use tokio::sync::MutexGuard;
use tokio_util::sync::CancellationToken;

use super::audit::{self, AuditedPack};
use super::change::{self, Base, Change, Committer, INSTALLATION_LOCK, NewRevision};
use super::nodes::{node_status, sync};
use super::planning::plan;
use super::planning::staging::{StagedPack, missing, stage};
use super::python::import_check;
use super::python::virtualenv::{self, BuildRequest, Requester};
use super::source::{Source, SourceLocation};
use super::{InstallContext, InstallRequest, SYSTEM_PACKS, removal};
use crate::error::{InstallError, Result};
use crate::registration::host_policies;
use crate::registration::register::RegisterRequest;
use crate::revisions::activation;

/// Maximum number of changed resources among the lines of progress.
const MAX_REPORTED_CHANGES: usize = 100;

const MAX_DEPENDENCY_ROUNDS: usize = 10;

/// Time for which other nodes are waited for if they have no virtualenv to build.
const CLUSTER_DEPLOY_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Installed {
    /// Refs of the installed packs, including dependencies.
    pub packs: Vec<String>,
    pub plans: Vec<PackPlan>,
    pub warnings: Vec<String>,
    /// Packs that weren't installed although others were, with the reasons.
    pub failures: Vec<(String, String)>,
}

impl Installed {
    /// Returns the output that StackStorm's workflow `packs.install` has.
    pub fn to_output(&self) -> Value {
        let failed = self.failures.iter().map(|(pack, reason)| format!("Pack \"{pack}\" was not installed: {reason}"));
        let warnings: Vec<String> = self.warnings.iter().cloned().chain(failed).collect();
        json!({
            "packs_list": self.packs,
            "message": "Successfully installed packs",
            "conflict_list": null,
            "warning_list": warnings,
        })
    }
}

/// Fetches, checks, distributes and registers packs with their dependencies, as one change.
///
/// The future must be polled to its end: cancel `stop` to end it early. Once the packs are active, that only ends the
/// wait for other nodes.
pub fn install<'a>(
    context: &'a InstallContext,
    request: &'a InstallRequest,
    stop: &'a CancellationToken,
) -> BoxFuture<'a, Result<Installed>> {
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(async move {
        let mut audited = Vec::new();
        let installing = async {
            let ready = async {
                let (mut staged, failures) = gather(context, request, &mut audited).await?;
                review(context, &mut staged, request).await.map(|()| (staged, failures))
            };
            let (staged, failures) = Box::pin(stop.run_until_cancelled(ready)).await.ok_or(InstallError::Stopped)??;
            let deploying =
                deploy(context, staged, request, OutdatedPlan::Renew, Batch::new(), &*context.services, stop);
            Ok::<_, InstallError>(Installed { failures, ..Box::pin(deploying).await? })
        };
        let outcome = installing.await;
        record(context, request, &audited, &outcome).await;
        outcome
    })
}

/// Fetches, checks and plans packs with their dependencies, and changes nothing. Fails if one of them does.
pub fn stage_all<'a>(
    context: &'a InstallContext,
    request: &'a InstallRequest,
) -> BoxFuture<'a, Result<Vec<StagedPack>>> {
    Box::pin(async move {
        let (mut staged, failures) = gather(context, request, &mut Vec::new()).await?;
        if !failures.is_empty() {
            return Err(combine_failures(&failures));
        }
        review(context, &mut staged, request).await.map(|()| staged)
    })
}

/// Distributes and registers staged packs, all or none, together with `writes`.
pub(crate) fn activate<'a>(
    context: &'a InstallContext,
    staged: Vec<StagedPack>,
    request: &'a InstallRequest,
    writes: Batch,
    committer: &'a dyn Committer,
    stop: &'a CancellationToken,
) -> BoxFuture<'a, Result<Installed>> {
    let audited =
        |one: &StagedPack| AuditedPack { name: one.pack.reference.clone(), version: one.origin.version.clone() };
    let audited: Vec<AuditedPack> = staged.iter().map(audited).collect();
    Box::pin(async move {
        let outcome = Box::pin(deploy(context, staged, request, OutdatedPlan::Refuse, writes, committer, stop)).await;
        record(context, request, &audited, &outcome).await;
        outcome
    })
}

async fn record(
    context: &InstallContext,
    request: &InstallRequest,
    packs: &[AuditedPack],
    outcome: &Result<Installed>,
) {
    let Some(user) = &request.user else { return };
    for pack in packs {
        let is_it = |plan: &PackPlan| plan.pack == pack.name && Some(&plan.version) == pack.version.as_ref();
        let has_succeeded = outcome.as_ref().is_ok_and(|installed| installed.plans.iter().any(is_it));
        audit::record::<InstallPacks>(&context.services, user, pack, has_succeeded).await;
    }
}

/// Gives each pack its plan, with the findings of validation as warnings.
async fn review(context: &InstallContext, staged: &mut [StagedPack], request: &InstallRequest) -> Result<()> {
    Box::pin(plan::fill(&context.services, staged, request)).await?;
    let together: Vec<_> = staged.iter().map(StagedPack::to_pack_dir).collect();
    let python = context.python.as_deref().unwrap_or(Path::new("python3"));
    let teams = request.options.teams.as_deref();
    for (one, dir) in staged.iter_mut().zip(&together) {
        one.plan.warnings.extend(one.describe_ignored_version());
        let findings = Box::pin(crate::lint::install_findings(&context.services, dir, &together, teams, python)).await;
        one.errors.clone_from(&findings.errors);
        one.plan.warnings.extend(findings.into_lines());
    }
    Ok(())
}

/// The response to another installation of a pack between its plan and its turn.
#[derive(Clone, Copy, PartialEq)]
enum OutdatedPlan {
    Renew,
    /// For a plan that the user has already seen.
    Refuse,
}

/// Plans again if another installation has changed one of the packs. An edit remains a conflict.
async fn renew_plans(context: &InstallContext, staged: &mut [StagedPack], request: &InstallRequest) -> Result<()> {
    let mut is_outdated = false;
    for one in staged.iter_mut() {
        let now = activation::desired_deployment(&context.services, &one.pack.reference).await?;
        if let Some(now) = now.filter(|now| now.origin.cause != Some(RevisionCause::Edit)) {
            let base = (Some(now.content), Some(registered_revision(&now)));
            is_outdated |= base != (one.replaces, one.registered);
            (one.replaces, one.registered) = base;
        }
    }
    if is_outdated { review(context, staged, request).await } else { Ok(()) }
}

async fn take_turn(stop: &CancellationToken) -> Result<MutexGuard<'static, ()>> {
    stop.run_until_cancelled(INSTALLATION_LOCK.lock()).await.ok_or(InstallError::Stopped)
}

async fn deploy(
    context: &InstallContext,
    mut staged: Vec<StagedPack>,
    request: &InstallRequest,
    outdated: OutdatedPlan,
    writes: Batch,
    committer: &dyn Committer,
    stop: &CancellationToken,
) -> Result<Installed> {
    let mut import_warnings = Vec::new();
    let building = async {
        let environments = build(context, &staged, request.timeout, false).await?;
        for (one, environment) in staged.iter().zip(&environments) {
            import_warnings.push(import_check::warnings(context, one.to_pack_dir(), *environment).await);
        }
        Ok::<_, InstallError>(environments.iter().any(Option::is_some))
    };
    let builds = Box::pin(stop.run_until_cancelled(building)).await.ok_or(InstallError::Stopped)??;
    let turn = take_turn(stop).await?;
    if outdated == OutdatedPlan::Renew {
        Box::pin(renew_plans(context, &mut staged, request)).await?;
    }
    for (one, warnings) in staged.iter_mut().zip(import_warnings) {
        one.plan.warnings.extend(warnings);
    }
    // Dependencies are registered first, because rules refer to triggers of other packs.
    let names = staged.iter().rev().map(|one| one.pack.reference.clone()).collect();
    let registration =
        RegisterRequest { packs: Some(names), kinds: request.kinds.clone(), fail_on_failure: !request.force };
    let change = Change { writes, registration: Some(registration), ..to_change(context, &mut staged, request) };
    let warnings = Box::pin(carry_out(context, change, turn, committer, stop)).await?;
    let mut done = Installed { warnings, ..Installed::default() };
    for StagedPack { pack, plan, .. } in staged {
        done.warnings.retain(|warning| !plan.warnings.contains(warning));
        done.warnings.extend(plan.warnings.iter().cloned());
        done.warnings.extend(python_2_warning(&pack.reference, pack.python_versions.as_deref().unwrap_or_default()));
        done.packs.push(pack.reference);
        done.plans.push(plan);
    }
    let patience = if builds { request.timeout } else { CLUSTER_DEPLOY_TIMEOUT };
    match node_status::wait_until_deployed(context, &done.packs, patience, stop).await {
        Ok(warnings) => done.warnings.extend(warnings),
        Err(error) => done.warnings.push(format!("Can't determine which nodes have it: {error}")),
    }
    Ok(done)
}

fn to_change(context: &InstallContext, staged: &mut [StagedPack], request: &InstallRequest) -> Change {
    let revision = |one: &mut StagedPack| {
        context.progress.report(format!("distributing {}", one.pack.reference));
        let deployment = activation::new_deployment(&context.services, &one.pack.reference, &one.bundle, &one.source);
        let origin = RevisionOrigin { user: request.user.clone(), ..one.origin.clone() };
        NewRevision {
            deployment: PackDeployment { origin, ..deployment },
            bundle: std::mem::take(&mut one.bundle),
            published: one.published.take(),
            base: Base::Installation(one.replaces),
        }
    };
    let revisions = staged.iter_mut().map(revision).collect();
    Change { revisions, options: request.options.clone(), ..Change::default() }
}

/// Takes a change through its steps, and activates its revisions on this node. Returns warnings.
async fn carry_out(
    context: &InstallContext,
    mut change: Change,
    _turn: MutexGuard<'static, ()>,
    committer: &dyn Committer,
    stop: &CancellationToken,
) -> Result<Vec<String>> {
    let services = &*context.services;
    if let Some(packs) = change.registration.as_ref().and_then(|request| request.packs.as_ref()) {
        context.progress.report(format!("registering {}", packs.join(", ")));
    }
    stop.run_until_cancelled(change.prepare(services)).await.ok_or(InstallError::Stopped)??;
    let committed = change.commit(services, committer).await;
    if let Err(StoreError::Stale { id, .. }) = &committed
        && let Some(changed) = change.revisions.iter().find(|one| one.deployment.id == *id)
    {
        let text =
            format!("Pack \"{}\" was changed during the installation: install it again.", changed.deployment.pack);
        return Err(InstallError::refused(text));
    }
    committed?;
    for NewRevision { deployment, .. } in &change.revisions {
        let requested = node_status::request_reports(services, deployment).await;
        if let Err(error) = requested.and(sync::deploy_pack(context, deployment).await) {
            tracing::warn!(pack = deployment.pack, %error, "the pack is registered before it is active on this node");
        }
    }
    let counts = change.complete(services).await.map_err(|error| {
        InstallError::refused(format!("{error}\nThe files are installed, and a node will complete their registration."))
    })?;
    counts.changes.lines().into_iter().take(MAX_REPORTED_CHANGES).for_each(|line| context.progress.report(line));
    let mut warnings = counts.skipped;
    for NewRevision { deployment, .. } in &change.revisions {
        // Local files have stayed until now.
        if let Err(error) = sync::ensure_deployed(context, &deployment.pack).await {
            warnings.push(format!("Pack \"{}\" isn't active on this node yet: {error}", deployment.pack));
        }
        activation::note(services, deployment).await;
    }
    Ok(warnings)
}

/// Fetches and checks the requested packs and their dependencies. Also returns the packs that failed, with the reasons.
/// `audited` gets every pack that was attempted.
pub(crate) async fn gather(
    context: &InstallContext,
    request: &InstallRequest,
    audited: &mut Vec<AuditedPack>,
) -> Result<(Vec<StagedPack>, Vec<(String, String)>)> {
    let mut indexes = None;
    let mut staged: Vec<StagedPack> = Vec::new();
    let mut failures = Vec::new();
    let mut wanted = request.packs.clone();
    for round in 0..=MAX_DEPENDENCY_ROUNDS {
        for text in std::mem::take(&mut wanted) {
            let source = Source::parse(&text);
            context.progress.report(format!("fetching {}", source.to_display()));
            let attempt = audited.len();
            audited.push(AuditedPack::default());
            match Box::pin(stage(context, &mut indexes, &text, request, &mut audited[attempt])).await {
                Ok(mut one) => {
                    context.progress.report(format!("fetched {} {}", one.pack.reference, one.pack.version));
                    if let Some(at) = staged.iter().position(|other| other.pack.reference == one.pack.reference) {
                        one.places.append(&mut staged.remove(at).places);
                    }
                    staged.push(one);
                }
                // A pack isn't installed without its dependencies.
                Err(error) if round > 0 => {
                    return Err(InstallError::refused(format!("dependency {}: {error}", source.to_display())));
                }
                Err(error) if matches!(source.place, SourceLocation::Upload(_)) => {
                    failures.push((audited[attempt].name.clone(), error.to_string()));
                }
                Err(error) => failures.push((source.to_display(), error.to_string())),
            }
        }
        if staged.is_empty() {
            return Err(combine_failures(&failures));
        }
        if request.skip_dependencies {
            break;
        }
        let needed: Vec<String> = staged.iter().flat_map(|one| one.pack.dependencies.iter().cloned()).collect();
        let found = missing(context, &staged, &needed).await?;
        if !found.conflicts.is_empty() {
            let text = found.conflicts.join(", ");
            return Err(InstallError::refused(format!("One or more packs can't be installed: {text}")));
        }
        if found.sources.is_empty() {
            break;
        }
        if round == MAX_DEPENDENCY_ROUNDS {
            return Err(InstallError::refused(format!(
                "dependencies are nested deeper than {MAX_DEPENDENCY_ROUNDS} levels"
            )));
        }
        wanted = found.sources;
    }
    Ok((staged, failures))
}

fn combine_failures(failures: &[(String, String)]) -> InstallError {
    let reasons: Vec<String> =
        failures.iter().map(|(pack, reason)| format!("Can't install {pack}: {reason}")).collect();
    InstallError::refused(reasons.join("\n"))
}

/// Builds the virtualenv of each pack that requires one, without activating it.
pub(crate) async fn build(
    context: &InstallContext,
    staged: &[StagedPack],
    timeout: Duration,
    is_manifest: bool,
) -> Result<Vec<Option<Id>>> {
    let mut environments = Vec::new();
    for one in staged {
        let order = BuildRequest::new(&one.pack.reference, one.directory.path(), &one.origin.python_settings);
        let requester = if is_manifest { Requester::Manifest } else { Requester::Installation(&one.requested) };
        let order = BuildRequest { requester, timeout, ..order };
        environments.push(virtualenv::build(context, order).await?);
    }
    Ok(environments)
}

pub fn python_2_warning(pack: &str, versions: &[String]) -> Option<String> {
    let only_2 = versions == ["2"];
    let text = "only supports Python 2.x, which is no longer supported.";
    only_2.then(|| format!("DEPRECATION WARNING: Pack {pack} {text}"))
}

/// Fetches and distributes packs without registering them. Returns an object with `Success.` or an error for each pack.
/// A pack that fails stays as it was. The future must be polled to its end, like that of [`install`].
pub async fn download(context: &InstallContext, request: &InstallRequest, stop: &CancellationToken) -> Result<Value> {
    let mut indexes = None;
    let packs = &request.packs;
    let mut status = model::Object::new();
    let mut failures = Vec::new();
    for text in packs {
        let source = Source::parse(text);
        let ready = async {
            let staged = [Box::pin(stage(context, &mut indexes, text, request, &mut AuditedPack::default())).await?];
            if request.is_restricted {
                Box::pin(host_policies::require_as_stored(&context.services, staged[0].to_pack_dir())).await?;
            }
            let warnings = plan::of_files(&context.services, &staged[0]).await?.warnings;
            warnings.into_iter().for_each(|warning| context.progress.report(warning));
            build(context, &staged, request.timeout, false).await?;
            Ok::<_, InstallError>(staged)
        };
        let done = match Box::pin(stop.run_until_cancelled(ready)).await.ok_or(InstallError::Stopped)? {
            Ok(mut staged) => {
                let change = to_change(context, &mut staged, request);
                let done = Box::pin(carry_out(context, change, take_turn(stop).await?, &*context.services, stop)).await;
                done.map(|_| staged[0].pack.reference.clone())
            }
            Err(error) => Err(error),
        };
        match done {
            Ok(pack) => drop(status.insert(pack, "Success.".into())),
            Err(InstallError::Stopped) => return Err(InstallError::Stopped),
            Err(error) => failures.push((source.to_display(), error.to_string())),
        }
    }
    if status.is_empty() && !packs.is_empty() {
        return Err(combine_failures(&failures));
    }
    status.extend(failures.into_iter().map(|(pack, reason)| (pack, reason.into())));
    Ok(status.into())
}

/// Removes packs: their resources, files and virtualenvs. Configurations and datastore keys stay.
pub async fn uninstall(context: &InstallContext, packs: &[String]) -> Result<()> {
    refuse_system_packs(packs)?;
    removal::remove(&context.services, packs).await?;
    packs.iter().for_each(|pack| context.progress.report(format!("removed {pack}")));
    Ok(())
}

/// Removes the files of packs and, if requested, their virtualenvs, but not their resources.
pub async fn delete(context: &InstallContext, packs: &[String], virtualenvs: bool) -> Result<()> {
    refuse_system_packs(packs)?;
    let services = &context.services;
    for pack in packs {
        change::withdraw(services, pack).await?;
        activation::remove(services, pack).await?;
        if virtualenvs {
            virtualenv::remove(&services.settings.base_path, pack).await?;
        }
        context.progress.report(format!("removed {pack}"));
    }
    Ok(())
}

fn refuse_system_packs(packs: &[String]) -> Result<()> {
    for pack in packs {
        if SYSTEM_PACKS.contains(&pack.as_str()) {
            return Err(InstallError::refused(format!("Uninstall includes an uninstallable pack - {pack}.")));
        }
        if !crate::pack_dir::is_pack_ref(pack) {
            return Err(InstallError::refused(format!("{pack:?} is not a valid pack ref")));
        }
    }
    Ok(())
}
