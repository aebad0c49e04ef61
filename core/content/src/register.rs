//! Registration: updates the store from the files of packs. Resources without files stay until the pack is removed.

use std::collections::{BTreeSet, HashMap};
use std::path::PathBuf;

use api::packs::RegisteredCounts;
use domain::{DomainError, Result, Services, triggers};
use futures::future::BoxFuture;
use model::{Id, Pack, PackDeployment, RunnerType};
use store::{Query, StoreExt};

use crate::bootstrap::DEMO_PACK;
use crate::install::error::blocking;
use crate::install::pack_path::is_revision;
use crate::install::{edit, packs_root};
use crate::kind::Kind;
use crate::pack_dir::{self, PackDir};
use crate::pack_registration::PackRegistration;
use crate::read::read;
use crate::upsert::{announce, upsert};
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

/// Outcome of a registration.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegistrationCounts {
    pub processed: RegisteredCounts,
    /// Reasons why files, or whole packs, were skipped.
    pub skipped: Vec<String>,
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
    // Boxed, so that its code is compiled in this crate only.
    Box::pin(register_packs(services, request, None))
}

/// Like [`register`], but registers only the resources that these files define, by their paths in the packs. Others may
/// have been changed since they were registered.
pub fn register_files<'a>(
    services: &'a Services,
    request: &'a RegisterRequest,
    files: &'a BTreeSet<String>,
) -> BoxFuture<'a, Result<RegistrationCounts>> {
    Box::pin(register_packs(services, request, Some(files)))
}

async fn register_packs(
    services: &Services,
    request: &RegisterRequest,
    only: Option<&BTreeSet<String>>,
) -> Result<RegistrationCounts> {
    let packs = located(services, request.packs.as_deref()).await?;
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
    let runners = services.store.find_all::<RunnerType>(&Query::all()).await?;
    let runners = runners.into_iter().map(|runner| (runner.name.clone(), runner.doc)).collect();
    let mut read_packs = Vec::new();
    for (dir, place) in packs {
        let mut files = read(dir, services.settings.base_path.clone(), services.settings.pack_dirs.clone()).await?;
        files.dir.path = place;
        read_packs.push(files);
    }
    let mut runs = Vec::new();
    for files in &read_packs {
        let strict = request.fail_on_failure;
        let (dry, checks_rules) = (false, false);
        let run = PackRegistration { services, files, runners: &runners, only, strict, dry, checks_rules };
        if run.pack_row(&mut counts.skipped).await? {
            runs.push(run);
        }
    }
    // Each kind is registered for all packs before the next one, because a rule may refer to a trigger type of another
    // pack.
    for kind in Kind::IN_PACKS.into_iter().filter(|kind| wanted(*kind)) {
        for run in &runs {
            let done = run.kind(kind, &mut counts.skipped).await?;
            counts.add(kind, done);
        }
    }
    if wanted(Kind::Sensor) {
        for run in &runs {
            announce(services, &run.files.dir.name).await?;
        }
    }
    Ok(counts)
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
/// the reasons why some of its files can't be registered. Criteria and triggers of rules aren't checked, because the
/// rules may not be registered at all.
pub async fn check(services: &Services, dir: PackDir) -> Result<(Pack, Vec<String>)> {
    check_files(services, dir, false).await
}

/// Like [`check`], but with the criteria and triggers of rules.
pub async fn check_with_rules(services: &Services, dir: PackDir) -> Result<(Pack, Vec<String>)> {
    check_files(services, dir, true).await
}

async fn check_files(services: &Services, dir: PackDir, checks_rules: bool) -> Result<(Pack, Vec<String>)> {
    let types = runner_types(services)?;
    let runners: HashMap<String, RunnerType> = types.into_iter().map(|one| (one.name.clone(), one)).collect();
    let files = read(dir, services.settings.base_path.clone(), Vec::new()).await?;
    let (only, strict, dry) = (None, false, true);
    let run = PackRegistration { services, files: &files, runners: &runners, only, strict, dry, checks_rules };
    let mut skipped = Vec::new();
    if !run.pack_row(&mut skipped).await? {
        return Err(DomainError::Invalid(skipped.concat()));
    }
    for kind in Kind::IN_PACKS {
        run.kind(kind, &mut skipped).await?;
    }
    Ok((run.pack()?, skipped))
}

/// Returns the runner types that this program's runners declare.
fn runner_types(services: &Services) -> Result<Vec<RunnerType>> {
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
