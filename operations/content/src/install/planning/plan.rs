//! Plans of installations: the changes that staged packs make to files and resources.

use std::collections::BTreeSet;

use api::packs::{ChangedFile, ChangedResource, FileChangeKind, PackPlan};
use domain::Services;
use model::{Id, Pack, PackDeployment, RevisionCause};
use store::{Query, StoreExt};

use super::drift;
use super::staging::StagedPack;
use crate::error::{Result, blocking};
use crate::install::InstallRequest;
use crate::install::python::virtualenv;
use crate::install::source::Source;
use crate::registration::host_policies;
use crate::registration::pack_registration::PackRegistration;
use crate::registration::register::reject_problems;
use crate::registration::registration_plan::plan_all;
use crate::revisions::bundle::{self, Tree};
use crate::revisions::{activation, differences};

/// Maximum number of files that a warning names.
const MAX_NAMED_FILES: usize = 20;

/// Gives each pack its plan. Unless the request forces it, fails if a file can't be registered.
pub(crate) async fn fill(services: &Services, staged: &mut [StagedPack], request: &InstallRequest) -> Result<()> {
    let mut runs = Vec::new();
    for one in staged.iter_mut() {
        if request.is_restricted {
            Box::pin(host_policies::require_as_stored(services, one.to_pack_dir())).await?;
        }
        one.plan = of_files(services, one).await?;
        let (pack, settings) = (&one.pack.reference, &one.origin.python_settings);
        let unmatched = virtualenv::unmatched_exclusions(pack, one.directory.path(), settings).await?;
        one.plan.warnings.extend(unmatched);
        let mut run = PackRegistration::read(services, one.to_pack_dir(), None).await?;
        run.assume_teams(request.options.teams.as_ref());
        run.load_overrides(request.options.overrides.get(&one.pack.reference)).await;
        run.overrides.clone()?;
        run.kinds = request.kinds.as_deref();
        run.changed_files = one.plan.files.iter().map(|file| file.path.clone()).collect();
        if let Some((registered, desired)) = one.registered.zip(one.replaces) {
            // Resources that lag behind their files weren't edited.
            run.changed_files
                .extend(drift::between(services, registered, desired).await?.into_iter().map(|file| file.path));
        }
        runs.push(run);
    }
    let plans = Box::pin(plan_all(&runs, &request.options)).await?;
    if !request.force {
        reject_problems(&plans)?;
    }
    for (one, plan) in staged.iter_mut().zip(plans) {
        if one.origin.cause == Some(RevisionCause::Rollback) {
            one.plan.warnings.extend(plan.changes.enabled_again.iter().map(describe_enabled));
        }
        one.plan.resources = plan.changes;
        one.plan.reverted = plan.reverted;
        one.plan.warnings.extend(plan.warnings.into_iter().chain(plan.problems.into_values()));
    }
    Ok(())
}

/// A resource that was disabled before a rollback was often disabled for the same incident.
fn describe_enabled(ChangedResource { kind, reference }: &ChangedResource) -> String {
    let kind = kind.as_str();
    format!("The rollback enables the {kind} {reference}, which a user has disabled. --keep-disabled prevents that.")
}

/// Returns the bundle of a pack's desired revision, or else of its directory on this node; `None` if it has neither.
pub async fn current_bundle(services: &Services, pack: &str) -> Result<Option<Vec<u8>>> {
    if let Some(current) = activation::desired_deployment(services, pack).await? {
        return Ok(services.store.get_blob(current.content).await?);
    }
    let directory = activation::directory(services, pack).await?;
    blocking(move || directory.map(|directory| bundle::write(&directory)).transpose()).await
}

/// Returns a plan without resources.
pub(crate) async fn of_files(services: &Services, staged: &StagedPack) -> Result<PackPlan> {
    let pack = staged.pack.reference.as_str();
    let current = activation::desired_deployment(services, pack).await?;
    let before = match current_bundle(services, pack).await {
        // A local directory may contain what a pack can't, and is replaced all the same.
        Err(_) if current.is_none() => None,
        before => before?,
    };
    let after = staged.bundle.clone();
    let compare = move || {
        let before = before.as_deref().map(Tree::parse).transpose()?.unwrap_or_default();
        Ok(differences::between(&before, &Tree::parse(&after)?))
    };
    let is_same_source = |current: &PackDeployment| {
        Source::place_of(&current.source) == Source::place_of(&staged.source) && current.origin.pin == staged.origin.pin
    };
    let registered = services.store.find_first::<Pack>(&Query::eq("ref", pack)).await?;
    let mut plan = PackPlan {
        pack: pack.to_owned(),
        source: staged.source.clone(),
        version: staged.pack.version.clone(),
        commit: staged.origin.commit.clone(),
        pin: staged.origin.pin.clone(),
        previous_version: registered.map(|registered| registered.doc.version),
        previous_revision: current.as_ref().map(|current| current.content),
        changes_source: !current.as_ref().is_some_and(is_same_source),
        python_settings: staged.origin.python_settings.clone(),
        previous_python_settings: current
            .as_ref()
            .map(|current| current.origin.python_settings.clone())
            .filter(|previous| *previous != staged.origin.python_settings),
        files: blocking(compare).await?,
        drift: drift::of_pack(services, pack).await?,
        ..PackPlan::default()
    };
    plan.warnings = warnings(&plan, staged, current.as_ref())?;
    Ok(plan)
}

fn warnings(plan: &PackPlan, staged: &StagedPack, current: Option<&PackDeployment>) -> Result<Vec<String>> {
    let pack = &plan.pack;
    let Some(current) = current else {
        let lost = names(plan.files.iter().filter(|file| file.change != FileChangeKind::Added));
        return Ok(Vec::from_iter(lost.map(|lost| {
            format!(
                "Pack \"{pack}\" replaces a directory of the node, in which these files differ: {lost}. A replaced \
                 directory stays in packs/.content/.replaced for a week."
            )
        })));
    };
    let mut warnings = Vec::from_iter(overwritten_edits(pack, current.content, &plan.drift, &plan.files));
    if let Some(published) = &staged.published
        && let Some(kept) = names(differences::between(&Tree::parse(published)?, &Tree::parse(&staged.bundle)?).iter())
    {
        warnings.push(format!(
            "Pack \"{pack}\" keeps files that were added in the web UI or through the API: {kept}. To add them to your \
             repository, run: st2 pack export {pack} DIR"
        ));
    }
    if let (Some(pin), None, Some(RevisionCause::Install)) = (&current.origin.pin, &plan.pin, staged.origin.cause) {
        warnings.push(format!("Pack \"{pack}\" is no longer pinned to {pin}."));
    }
    Ok(warnings)
}

/// Returns a warning if some of the edits that `revision` has are among the `changed` files.
pub fn overwritten_edits(pack: &str, revision: Id, edits: &[ChangedFile], changed: &[ChangedFile]) -> Option<String> {
    let changed: BTreeSet<&str> = changed.iter().map(|file| file.path.as_str()).collect();
    let lost = names(edits.iter().filter(|file| changed.contains(file.path.as_str())))?;
    Some(format!(
        "Pack \"{pack}\" loses edits that were made in the web UI or through the API: {lost}. To get them back, run: \
         st2 pack rollback {pack} {revision}"
    ))
}

/// Lists the paths of files for a message; `None` if there are none.
fn names<'a>(mut files: impl Iterator<Item = &'a ChangedFile>) -> Option<String> {
    let named = Vec::from_iter(files.by_ref().take(MAX_NAMED_FILES).map(|file| file.path.as_str())).join(", ");
    match files.count() {
        0 => Some(named).filter(|named| !named.is_empty()),
        more => Some(format!("{named} and {more} more")),
    }
}
