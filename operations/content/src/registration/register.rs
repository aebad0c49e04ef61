//! Registration: updates the store from the files of packs, and removes the resources whose files are gone. It is
//! one transaction, so it takes effect whole or not at all.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use api::packs::{RegisteredCounts, ResourceChanges};
use domain::storage::conflict_retries::ConflictRetries;
use domain::storage::transaction::Transaction;
use domain::{DomainError, Result, Services, triggers};
use futures::future::BoxFuture;
use model::{Id, Pack, PackDeployment, RunnerType};
use store::{Query, StoreExt};

use super::bootstrap::DEMO_PACK;
use super::overrides::Overrides;
use super::pack_registration::PackRegistration;
use super::registration_plan::{RegistrationPlan, plan_all};
use super::upsert::{announce, upsert};
use super::{config_sync, removal, resource_origins};
use crate::error::blocking;
use crate::install::{edit, packs_root};
use crate::kind::Kind;
use crate::pack_dir::{self, PackDir};
use crate::revisions::activation;
use crate::revisions::pack_path::is_revision;
use crate::{builtin, checks};

#[derive(Debug, Clone)]
pub struct RegisterRequest {
    /// Names of packs; `None` means all.
    pub packs: Option<Vec<String>>,
    /// Kinds of resources; `None` means all.
    pub kinds: Option<Vec<Kind>>,
    /// Fails at the first bad file. Otherwise bad files are skipped and listed in [`RegistrationCounts::skipped`].
    pub fail_on_failure: bool,
}

#[derive(Debug, Clone, Default)]
pub struct RegisterOptions {
    /// Keeps the resources whose files are gone.
    pub keep_removed: bool,
    /// Leaves resources disabled that users have disabled, unless the value of their files and overrides has changed.
    pub keep_disabled: bool,
    /// Overrides that apply instead of the stored ones, by pack.
    pub overrides: BTreeMap<String, Overrides>,
}

/// The change of files that a registration follows.
#[derive(Debug, Clone, Default)]
pub struct FileChanges {
    /// Paths of the only files whose resources are registered; `None` means all. Other resources may have been changed
    /// since they were registered.
    pub only: Option<BTreeSet<String>>,
    /// The revisions that were replaced, by pack.
    pub replaced: BTreeMap<String, Id>,
}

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
            Kind::Webhook if by == 0 => return,
            Kind::Webhook => &mut counts.webhooks,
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
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(async move {
        let builtin = register_builtin(services, request).await?;
        let (only, mut retries) = (files.only.as_ref(), ConflictRetries::default());
        loop {
            let transaction = Transaction::begin(services);
            let (mut runs, mut plans) = prepare(services, request, options, only, only).await?;
            if only.is_some() && plans.iter().any(|plan| plan.has_moves) {
                // Files that haven't changed may define the same resources.
                (runs, plans) = prepare(services, request, options, only, None).await?;
            }
            for run in &mut runs {
                run.services = transaction.services();
            }
            let mut counts = builtin.clone();
            let outcome = Box::pin(apply(&runs, &mut plans, files, &mut counts)).await;
            if !transaction.finish(outcome, &mut retries).await? {
                continue;
            }
            for (run, plan) in runs.iter().zip(plans) {
                Box::pin(after_commit(services, run, &plan, options)).await?;
                counts.changes.append(plan.changes);
                counts.warnings.extend(plan.warnings);
            }
            return Ok(counts);
        }
    })
}

/// Returns what [`register_with`] would return, and changes nothing: its transaction is never committed.
pub fn dry_run<'a>(
    services: &'a Services,
    request: &'a RegisterRequest,
    options: &'a RegisterOptions,
) -> BoxFuture<'a, Result<RegistrationCounts>> {
    Box::pin(async move {
        let transaction = Transaction::begin(services);
        let mut counts = register_builtin(transaction.services(), request).await?;
        let (mut runs, mut plans) = prepare(services, request, options, None, None).await?;
        for run in &mut runs {
            run.services = transaction.services();
        }
        Box::pin(apply(&runs, &mut plans, &FileChanges::default(), &mut counts)).await?;
        for plan in plans {
            counts.changes.append(plan.changes);
            counts.warnings.extend(plan.warnings);
        }
        Ok(counts)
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

/// Reads packs and compares them with the store. `only` limits the files to register, `read` those to read.
async fn prepare<'a>(
    services: &'a Services,
    request: &'a RegisterRequest,
    options: &RegisterOptions,
    only: Option<&'a BTreeSet<String>>,
    read: Option<&'a BTreeSet<String>>,
) -> Result<(Vec<PackRegistration<'a>>, Vec<RegistrationPlan>)> {
    let deployments = services.store.find_all::<PackDeployment>(&Query::all()).await?;
    let runners = services.store.find_all::<RunnerType>(&Query::all()).await?;
    let mut runs = Vec::new();
    for (dir, place) in located(services, request.packs.as_deref()).await? {
        let mut run = PackRegistration::read(services, dir.clone(), read).await?;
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

/// Finds the named packs, or all. Each comes with the directory of its desired revision, which may not be active on
/// this node, and with the path that it has once it is active.
async fn located(services: &Services, names: Option<&[String]>) -> Result<Vec<(PackDir, PathBuf)>> {
    let names = match names {
        Some(names) => names.to_vec(),
        None => {
            let dirs = services.settings.pack_dirs.clone();
            let on_disk = blocking(move || Ok(pack_dir::all(&dirs))).await?;
            let installed = services.store.find_all::<PackDeployment>(&Query::all()).await?;
            let shipped = services.settings.shipped_packs.as_ref();
            let is_demo =
                |pack: &PackDir| pack.name == DEMO_PACK && shipped.is_some_and(|dir| pack.path.starts_with(dir));
            let names = on_disk.into_iter().filter(|pack| !is_demo(pack)).map(|pack| pack.name);
            let names: BTreeSet<String> =
                names.chain(installed.into_iter().map(|deployment| deployment.doc.pack)).collect();
            names.into_iter().collect()
        }
    };
    let root = packs_root(&services.settings);
    let mut found = Vec::new();
    for name in names {
        // The error names the directory that belongs to the users.
        let path = edit::directory(services, &name).await?.ok_or_else(|| pack_dir::missing(&root, &name))?;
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

/// Returns the runner types that this program's runners declare.
pub(crate) fn runner_types(services: &Services) -> Result<Vec<RunnerType>> {
    let declared = services.settings.runner_types.iter();
    let types = declared.map(|declaration| RunnerType::from_declaration(declaration, services.now()));
    let types = types.collect::<Result<Vec<_>, _>>();
    let mut types = types.map_err(|error| DomainError::Invalid(format!("a runner type: {error}")))?;
    // This is listed as a separate type; actions with it are registered with the new name.
    let (old, new) = checks::runner_names::ORCHESTRA;
    let orchestra = types.iter().find(|known| known.name == new).map(|known| RunnerType {
        id: Id::fresh(services.now()),
        uid: format!("runner_type:{old}"),
        name: old.to_owned(),
        ..known.clone()
    });
    types.extend(orchestra);
    Ok(types)
}

pub async fn register_trigger_types(services: &Services) -> Result<()> {
    for trigger_type in builtin::trigger_types(services.now()) {
        triggers::register_type(services, None, trigger_type).await?;
    }
    Ok(())
}
