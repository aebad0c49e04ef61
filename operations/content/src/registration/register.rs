//! Registration: updates the store from the files of packs, and removes the resources whose files are gone. It is
//! one transaction, so it takes effect whole or not at all.

use std::collections::BTreeSet;
use std::path::PathBuf;

use api::packs::{RegisteredCounts, ResourceChanges};
use domain::storage::conflict_retries::ConflictRetries;
use domain::storage::transaction::Transaction;
use domain::{DomainError, Result, Services, triggers};
use futures::future::BoxFuture;
use model::{Pack, PackDeployment, RunnerType};
use store::{Batch, Query, StoreExt};

use super::bootstrap::OPTIONAL_PACKS;
use super::pack_registration::{PackRegistration, runner_types};
use super::registration_plan::{RegistrationPlan, plan_all};
pub use super::request::{FileChanges, RegisterOptions, RegisterRequest};
use super::upsert::{announce, upsert};
use super::{config_sync, removal, resource_origins};
use crate::builtin;
use crate::error::blocking;
use crate::kind::Kind;
use crate::pack_dir::{self, PackDir, packs_root};
use crate::revisions::activation;
use crate::revisions::pack_path::is_revision;

/// Outcome of a registration.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegistrationCounts {
    pub processed: RegisteredCounts,
    /// Reasons why files, or whole packs, were skipped.
    pub skipped: Vec<String>,
    pub changes: ResourceChanges,
    pub warnings: Vec<String>,
}

impl RegistrationCounts {
    fn add(&mut self, kind: Kind, by: usize) {
        let counts = &mut self.processed;
        let count = match kind {
            Kind::Runner => &mut counts.runners,
            Kind::Action => &mut counts.actions,
            Kind::Trigger => &mut counts.triggers,
            Kind::Sensor => &mut counts.sensors,
            Kind::Rule => &mut counts.rules,
            Kind::RuleType => &mut counts.rule_types,
            Kind::Alias => &mut counts.aliases,
            Kind::PolicyType => &mut counts.policy_types,
            Kind::Policy => &mut counts.policies,
            // Packs without webhooks get the same response as from StackStorm.
            Kind::Webhook | Kind::Route if by == 0 => return,
            Kind::Webhook => &mut counts.webhooks,
            Kind::Route => &mut counts.routes,
            Kind::Config => &mut counts.configs,
        };
        *count.get_or_insert(0) += by;
    }
}

/// Registers packs, and the runner types in any case.
pub fn register<'a>(services: &'a Services, request: &'a RegisterRequest) -> BoxFuture<'a, Result<RegistrationCounts>> {
    Box::pin(async move { register_with(services, request, &RegisterOptions::default()).await })
}

/// Like [`register`], but with options.
pub async fn register_with(
    services: &Services,
    request: &RegisterRequest,
    options: &RegisterOptions,
) -> Result<RegistrationCounts> {
    register_changes(services, request, options, &FileChanges::default()).await
}

/// Like [`register_with`], after a known change of files.
pub fn register_changes<'a>(
    services: &'a Services,
    request: &'a RegisterRequest,
    options: &'a RegisterOptions,
    files: &'a FileChanges,
) -> BoxFuture<'a, Result<RegistrationCounts>> {
    transact(services, request, options, files, None)
}

/// Returns what [`register_with`] would return, and changes nothing.
pub async fn dry_run(
    services: &Services,
    request: &RegisterRequest,
    options: &RegisterOptions,
) -> Result<RegistrationCounts> {
    transact(services, request, options, &FileChanges::default(), Some(&Batch::new())).await
}

/// Registers packs in one transaction. With `dry_run_after`, that begins with these writes and is never committed.
pub(crate) fn transact<'a>(
    services: &'a Services,
    request: &'a RegisterRequest,
    options: &'a RegisterOptions,
    files: &'a FileChanges,
    dry_run_after: Option<&'a Batch>,
) -> BoxFuture<'a, Result<RegistrationCounts>> {
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(async move {
        let (is_dry, mut retries) = (dry_run_after.is_some(), ConflictRetries::default());
        loop {
            let transaction = Transaction::begin(services);
            let buffered = transaction.services();
            let mut counts = register_builtin(if is_dry { buffered } else { services }, request).await?;
            let mut first = dry_run_after.cloned().unwrap_or_default();
            // Read before the files, so that the commit fails if a later revision replaces them.
            for mut stored in services.store.find_all::<PackDeployment>(&Query::all()).await? {
                if request.packs.as_ref().is_some_and(|packs| !packs.contains(&stored.pack)) {
                    continue;
                }
                stored.doc.registering.take_if(|entry| Some(entry.since) == files.completes);
                // Another change keeps its entry, but work no longer runs the revision that it has replaced.
                let is_whole = !is_dry
                    && files.only.is_none()
                    && !options.keep_removed
                    && request.kinds.as_ref().is_none_or(|kinds| kinds.contains(&Kind::Action));
                let overtaken =
                    stored.doc.registering.as_mut().filter(|_| is_whole).and_then(|entry| entry.replaced.take());
                if files.completes.is_some() || overtaken.is_some() {
                    first.update(&stored);
                }
            }
            buffered.store.commit(first).await?;
            let (mut runs, mut plans) = prepare(services, request, options, files, files.only.as_ref()).await?;
            if files.only.is_some() && plans.iter().any(|plan| plan.has_moves) {
                // Files that haven't changed may define the same resources.
                (runs, plans) = prepare(services, request, options, files, None).await?;
            }
            for run in &mut runs {
                run.services = buffered;
            }
            let outcome = Box::pin(apply(&runs, &mut plans, files, &mut counts)).await;
            if (!is_dry || outcome.is_err()) && !transaction.finish(outcome, &mut retries).await? {
                continue;
            }
            for (run, plan) in runs.iter().zip(plans) {
                if !is_dry {
                    Box::pin(after_commit(services, run, &plan, options)).await?;
                }
                counts.changes.append(plan.changes);
                counts.warnings.extend(plan.warnings);
            }
            return Ok(counts);
        }
    })
}

/// Takes the steps that involve this node's files, or that a later registration can repeat.
async fn after_commit(
    services: &Services,
    run: &PackRegistration<'_>,
    plan: &RegistrationPlan,
    options: &RegisterOptions,
) -> Result<()> {
    if let Some(config) = run.registered_config.get() {
        config_sync::mark_synced(services, config).await;
    }
    if !options.overrides.contains_key(run.name())
        && let Ok(overrides) = &run.overrides
    {
        overrides.store(services).await?;
    }
    if run.includes_kind(Kind::Sensor) {
        announce(services, run.name()).await?;
    }
    removal::clean_up(services, plan).await
}

/// Fails if a file can't be registered.
pub(crate) fn reject_problems(plans: &[RegistrationPlan]) -> Result<()> {
    let problem = plans.iter().find_map(|plan| plan.problems.values().next());
    problem.map_or(Ok(()), |problem| Err(DomainError::Invalid(problem.clone())))
}

/// Reads packs and compares them with the store. `read` limits the files to read.
async fn prepare<'a>(
    services: &'a Services,
    request: &'a RegisterRequest,
    options: &RegisterOptions,
    files: &'a FileChanges,
    read: Option<&'a BTreeSet<String>>,
) -> Result<(Vec<PackRegistration<'a>>, Vec<RegistrationPlan>)> {
    let deployments = services.store.find_all::<PackDeployment>(&Query::all()).await?;
    let runners = services.store.find_all::<RunnerType>(&Query::all()).await?;
    let (only, mut runs) = (files.only.as_ref(), Vec::new());
    for (dir, place) in located(services, request.packs.as_deref(), files).await? {
        let mut run = PackRegistration::read(services, dir.clone(), read).await?;
        run.assume_teams(options.teams.as_ref());
        run.load_overrides(options.overrides.get(&dir.name)).await;
        run.listing = blocking(move || Ok(dir.files())).await?;
        run.runners.extend(runners.iter().map(|runner| (runner.name.clone(), runner.doc.clone())));
        run.files.dir.path = place;
        let (kinds, strict) = (request.kinds.as_deref(), request.fail_on_failure);
        runs.push(PackRegistration { kinds, only, strict, dry: false, ..run });
    }
    let mut plans = plan_all(&runs, options).await?;
    for (run, plan) in runs.iter_mut().zip(&mut plans) {
        run.kept_states = std::mem::take(&mut plan.kept_states);
        let before = deployments.iter().find(|one| one.pack == plan.pack).map(|one| one.content);
        let now = activation::desired_deployment(services, &plan.pack).await?.map(|one| one.content);
        if only.is_none() && before != now {
            // The store may have resources of a later revision than the one that was read.
            plan.keep_dropped();
        }
    }
    Ok((runs, plans))
}

async fn register_builtin(services: &Services, request: &RegisterRequest) -> Result<RegistrationCounts> {
    let wanted = |kind: Kind| request.kinds.as_ref().is_none_or(|kinds| kinds.contains(&kind));
    let mut counts = RegistrationCounts::default();
    for runner in runner_types(services)? {
        upsert(services, &Query::eq("name", runner.name.as_str()), runner).await?;
    }
    // A runner type with two names counts once.
    counts.add(Kind::Runner, services.settings.runner_types.len());
    if wanted(Kind::Rule) || wanted(Kind::RuleType) {
        counts.add(Kind::RuleType, builtin::RULE_TYPES.len());
    }
    if wanted(Kind::Policy) || wanted(Kind::PolicyType) {
        counts.add(Kind::PolicyType, builtin::policy_types().len());
    }
    Ok(counts)
}

async fn apply(
    runs: &[PackRegistration<'_>],
    plans: &mut [RegistrationPlan],
    files: &FileChanges,
    counts: &mut RegistrationCounts,
) -> Result<()> {
    let mut accepted = Vec::new();
    for (run, plan) in runs.iter().zip(plans) {
        // This needs the list of files that the next step replaces.
        let guessed = resource_origins::guesses(run.services, run.name()).await?;
        if run.pack_row(&mut counts.skipped).await? {
            if let Some(guessed) = guessed {
                resource_origins::forget_guesses(run.services, run.name(), guessed).await?;
            }
            removal::before(run.services, plan).await?;
            accepted.push((run, plan));
        } else {
            plan.keep_dropped();
            plan.changes = ResourceChanges::default();
        }
    }
    // Each kind is registered for all packs before the next one, because a rule may refer to a trigger type of another
    // pack.
    for kind in Kind::IN_PACKS {
        for (run, _) in &accepted {
            if run.includes_kind(kind) {
                let done = run.kind(kind, &mut counts.skipped).await?;
                counts.add(kind, done);
            }
        }
    }
    for (run, plan) in accepted {
        removal::after(run.services, plan, files.replaced.get(run.name()).copied()).await?;
        plan.record(run).await?;
    }
    Ok(())
}

/// Returns the names of the packs that a registration reads: the given ones, or else all.
pub async fn pack_names(services: &Services, given: Option<&[String]>) -> Result<Vec<String>> {
    if let Some(names) = given {
        return Ok(names.to_vec());
    }
    let dirs = services.settings.pack_dirs.clone();
    let on_disk = blocking(move || Ok(pack_dir::all(&dirs))).await?;
    let installed = services.store.find_all::<PackDeployment>(&Query::all()).await?;
    let shipped = services.settings.shipped_packs.as_ref();
    let is_sample = |pack: &PackDir| {
        OPTIONAL_PACKS.contains(&pack.name.as_str()) && shipped.is_some_and(|dir| pack.path.starts_with(dir))
    };
    let names = on_disk.into_iter().filter(|pack| !is_sample(pack)).map(|pack| pack.name);
    let names: BTreeSet<String> = names.chain(installed.into_iter().map(|deployment| deployment.doc.pack)).collect();
    Ok(names.into_iter().collect())
}

/// Finds the named packs, or all. Each comes with the directory of its desired revision, which may not be active on
/// this node, and with the path that it has once it is active.
async fn located(
    services: &Services,
    names: Option<&[String]>,
    files: &FileChanges,
) -> Result<Vec<(PackDir, PathBuf)>> {
    let root = packs_root(&services.settings);
    let mut found = Vec::new();
    for name in pack_names(services, names).await? {
        // The error names the directory that belongs to the users.
        let path = match files.staged.get(&name) {
            Some(staged) => staged.clone(),
            None => activation::directory(services, &name).await?.ok_or_else(|| pack_dir::missing(&root, &name))?,
        };
        let place = if is_revision(&root, &path) { root.join(&name) } else { path.clone() };
        found.push((PackDir { name, path }, place));
    }
    Ok(found)
}

/// Checks a pack's directory before it is registered, and changes nothing. Returns the row that the pack would have, and
/// the reasons why some of its files can't be registered. `only` limits the files that define resources.
pub async fn check(services: &Services, dir: PackDir, only: Option<&BTreeSet<String>>) -> Result<(Pack, Vec<String>)> {
    let run = PackRegistration::read(services, dir, only).await?;
    let skipped = run.check().await?;
    Ok((run.pack()?, skipped))
}

pub async fn register_trigger_types(services: &Services) -> Result<()> {
    for trigger_type in builtin::trigger_types(services.now()) {
        triggers::register_type(services, None, trigger_type).await?;
    }
    Ok(())
}
