//! Plans the installation of a manifest's packs, and the effects of its overrides on other packs.

use std::collections::{BTreeMap, HashSet};

use api::apply::{Manifest, ManifestPack};
use api::packs::{ChangedFile, ChangedResource, PackPlan};
use domain::{DomainError, Result, Services};
use model::Id;
use model::pack::apply::{ApplyChange, ApplyOperation, ManagedKind, PackStep, Switch};
use model::pack::overrides::GLOBAL;
use serde_json::json;

use super::inventory::{Inventory, declared_now};
use super::ledger::{Ledger, digest};
use super::overrides::OverrideChanges;
use crate::apply::registered_kinds;
use crate::error::blocking;
use crate::install::planning::staging::StagedPack;
use crate::install::planning::{drift, plan};
use crate::install::{InstallContext, InstallRequest, installer};
use crate::registration::overrides::Overrides;
use crate::registration::switches::{Comparison, Declared, compare, describe, stored_states};

pub fn request(manifest: &Manifest, user: &str) -> InstallRequest {
    let source = |pack: &ManifestPack| match &pack.version {
        Some(version) => format!("{}={version}", pack.source),
        None => pack.source.clone(),
    };
    InstallRequest {
        packs: manifest.packs.iter().map(source).collect(),
        python_settings: manifest.packs.iter().map(|pack| (source(pack), pack.python_settings())).collect(),
        reset_python: true,
        kinds: Some(registered_kinds()),
        user: Some(user.to_owned()),
        ..InstallRequest::default()
    }
}

pub async fn stage(context: &InstallContext, request: &InstallRequest) -> Result<Vec<StagedPack>> {
    if request.packs.is_empty() {
        return Ok(Vec::new());
    }
    let staged = installer::stage_all(context, request).await?;
    // Of several sources with the same pack, only the last one is staged.
    for (index, source) in request.packs.iter().enumerate() {
        if request.packs[..index].contains(source) || staged.iter().all(|one| one.requested != *source) {
            return Err(DomainError::Invalid(format!("packs[{index}]: a pack with this ref is listed twice")));
        }
        let listed = staged.iter().find(|one| one.requested == *source);
        if let Some(reason) = listed.and_then(StagedPack::describe_ignored_version) {
            return Err(DomainError::Invalid(format!("packs[{index}]: {reason}")));
        }
    }
    Ok(staged)
}

/// Fails if validation has found an error in a listed pack, changed or not. Dependencies aren't the manifest's to fix.
pub fn refuse_errors(staged: &[StagedPack], request: &InstallRequest) -> Result<()> {
    let listed = staged.iter().filter(|one| request.packs.contains(&one.requested));
    let mut errors: Vec<String> = listed.flat_map(|one| one.errors.clone()).collect();
    if errors.is_empty() {
        return Ok(());
    }
    super::shorten(&mut errors);
    Err(DomainError::Invalid(format!("A strict run refuses packs with errors:\n  {}", errors.join("\n  "))))
}

/// Returns a step for each staged pack that differs from the installed one, and drops the other staged packs.
pub async fn plan_staged(
    services: &Services,
    packs: &mut Inventory,
    overrides: &OverrideChanges,
    request: &mut InstallRequest,
    ledger: &mut Ledger,
) -> Result<Vec<PackStep>> {
    let mut compared = Vec::new();
    for staged in &mut packs.staged {
        let pack = staged.pack.reference.as_str();
        let [before, after] = overrides.of_pack(pack);
        let (old, new) = (declared_now(services, pack).await?, Declared::read(staged.to_pack_dir()).await?);
        warn_of_unknown_names(pack, &new, &after, ledger);
        let comparison = compare(pack, &stored_states(services, pack).await?, (&old, &before), (&new, &after));
        request.options.overrides.insert(pack.to_owned(), after.with_pinned(comparison.kept.clone()));
        compared.push((comparison, std::mem::take(&mut staged.plan.warnings)));
    }
    // The first plans couldn't have the overrides, because only staging tells the refs of the packs.
    plan::fill(services, &mut packs.staged, request).await?;
    let mut steps = Vec::new();
    for (mut staged, (comparison, warnings)) in std::mem::take(&mut packs.staged).into_iter().zip(compared) {
        let adopted = take_adopted_edits(&mut staged);
        report_drift(&staged.plan, &comparison, ledger);
        if staged.plan.is_unchanged() && adopted.is_empty() {
            continue;
        }
        let (bundle, content) = hash(std::mem::take(&mut staged.bundle)).await?;
        staged.bundle = bundle;
        staged.plan.warnings.clear();
        let plan = &staged.plan;
        // Two clones of a commit differ in the files of Git.
        let published = plan.commit.clone().unwrap_or_else(|| content.to_string());
        ledger.fingerprints.push(digest(json!([plan.previous_revision, published])));
        let mut change = to_change(plan, &comparison);
        change.details.extend(adopted.iter().map(|file| format!("file {}: the source now has its edit", file.path)));
        ledger.changes.push(change);
        ledger.warnings.extend(warnings);
        steps.push(PackStep {
            pack: plan.pack.clone(),
            content,
            before: packs.deployments.get(&plan.pack).cloned(),
            was_registered: plan.previous_version.is_some(),
            added: plan.resources.added.iter().map(|added| (added.kind, added.reference.clone())).collect(),
            switched: comparison.switched,
            kept: comparison.kept,
        });
        packs.staged.push(staged);
    }
    Ok(steps)
}

/// Takes the edits that the source now has too out of the plan's drift. Installing the pack ends that drift.
fn take_adopted_edits(staged: &mut StagedPack) -> Vec<ChangedFile> {
    let (has_carried_files, files) = (staged.published.is_some(), &staged.plan.files);
    let is_adopted = |edit: &mut ChangedFile| {
        files.iter().all(|file| file.path != edit.path) && !(has_carried_files && drift::can_carry_over(edit))
    };
    staged.plan.drift.extract_if(.., is_adopted).collect()
}

async fn hash(bundle: Vec<u8>) -> Result<(Vec<u8>, Id)> {
    let hashing = blocking(move || {
        let content = Id::of_content(&bundle);
        Ok((bundle, content))
    });
    Ok(hashing.await?)
}

/// Returns the resources that changed overrides enable or disable in packs that the manifest doesn't install.
pub async fn plan_unlisted(
    services: &Services,
    packs: &Inventory,
    overrides: &OverrideChanges,
    ledger: &mut Ledger,
) -> Result<Vec<Switch>> {
    let mut switches = Vec::new();
    for pack in packs.registered.keys() {
        if !overrides.are_managed(pack) || packs.removed.contains(pack) || packs.staged_dir(pack).is_some() {
            continue;
        }
        let ([before, after], files) = (overrides.of_pack(pack), declared_now(services, pack).await?);
        warn_of_unknown_names(pack, &files, &after, ledger);
        let mut stored = stored_states(services, pack).await?;
        stored.retain(|(kind, state)| [&before, &after].iter().any(|side| side.enabled(*kind, &state.name).is_some()));
        let comparison = compare(pack, &stored, (&files, &before), (&files, &after));
        report_switched(&comparison, ledger);
        if !comparison.changed.is_empty() {
            let (operation, details) = (ApplyOperation::Change, comparison.changed.iter().map(switch_line).collect());
            ledger.changes.push(ApplyChange { operation, kind: ManagedKind::Pack, name: pack.clone(), details });
            switches.extend(comparison.changed);
        }
    }
    Ok(switches)
}

/// Returns the packs that the manifest installs, configures or overrides, with the overrides that apply after the run. Those
/// include what operators have disabled. Call it after [`plan_staged`].
pub async fn affected(
    services: &Services,
    manifest: &Manifest,
    overrides: &OverrideChanges,
    request: &InstallRequest,
) -> Result<BTreeMap<String, Overrides>> {
    let mut packs = request.options.overrides.clone();
    for pack in manifest.configs.keys().chain(manifest.overrides.keys()) {
        if pack == GLOBAL || packs.contains_key(pack) {
            continue;
        }
        let [before, after] = overrides.of_pack(pack);
        let files = declared_now(services, pack).await?;
        let comparison = compare(pack, &stored_states(services, pack).await?, (&files, &before), (&files, &after));
        packs.insert(pack.clone(), after.with_pinned(comparison.kept));
    }
    Ok(packs)
}

fn warn_of_unknown_names(pack: &str, files: &Declared, overrides: &Overrides, ledger: &mut Ledger) {
    for (kind, name) in overrides.exceptions().filter(|(kind, name)| files.get(*kind, name).is_none()) {
        ledger.warnings.push(format!("overrides.{pack}: the pack's files define no {} \"{name}\"", kind.name()));
    }
}

fn state_name(switch: &Switch) -> &'static str {
    if switch.enabled { "enabled" } else { "disabled" }
}

fn switch_line(switch: &Switch) -> String {
    format!("{}: {}", describe(switch), state_name(switch))
}

fn resource_name(resource: &ChangedResource) -> String {
    format!("{} {}", resource.kind.as_str(), resource.reference)
}

fn report_switched(comparison: &Comparison, ledger: &mut Ledger) {
    for switch in &comparison.switched {
        let outcome = if comparison.kept.contains(switch) { ", and stays disabled" } else { "" };
        ledger.drift.push(format!("{} was {} by an operator{outcome}", describe(switch), state_name(switch)));
    }
}

/// Returns the names of the changed resources, apart from those that are enabled or disabled.
fn edited_resources(plan: &PackPlan, comparison: &Comparison) -> Vec<String> {
    let switched: HashSet<String> = comparison.changed.iter().map(describe).collect();
    plan.resources.changed.iter().map(resource_name).filter(|name| !switched.contains(name)).collect()
}

fn report_drift(plan: &PackPlan, comparison: &Comparison, ledger: &mut Ledger) {
    for file in &plan.drift {
        let is_overwritten = plan.files.iter().any(|changed| changed.path == file.path);
        let (pack, path, change) = (&plan.pack, &file.path, file.change.as_str());
        let outcome = if is_overwritten { "this run reverts that" } else { "it stays as it is" };
        ledger.drift.push(format!("pack {pack}: {path} was {change} in the UI or through the API; {outcome}"));
    }
    report_switched(comparison, ledger);
    if plan.previous_version.is_some() && plan.files.is_empty() {
        let removed = plan.resources.added.iter().map(|resource| (resource_name(resource), "removed"));
        let all = edited_resources(plan, comparison).into_iter().map(|name| (name, "changed")).chain(removed);
        ledger.drift.extend(all.map(|(name, change)| format!("{name} was {change} outside of the manifest")));
    }
}

fn to_change(plan: &PackPlan, comparison: &Comparison) -> ApplyChange {
    let mut details = vec![match plan.previous_version.as_ref().filter(|previous| **previous != plan.version) {
        Some(previous) => format!("version: {previous} -> {}", plan.version),
        None => format!("version: {}", plan.version),
    }];
    details.extend(plan.commit.iter().map(|commit| format!("commit: {commit}")));
    let is_new = plan.previous_version.is_none();
    if plan.changes_source && !is_new {
        let pin = plan.pin.as_ref().map(|pin| format!(" at {pin}")).unwrap_or_default();
        details.push(format!("source: {}{pin}", plan.source));
    }
    details.extend(plan.python_line());
    details.extend(plan.resources.removed.iter().map(|resource| format!("{}: removed", resource_name(resource))));
    details.extend(comparison.changed.iter().map(switch_line));
    details.extend(edited_resources(plan, comparison).iter().map(|name| format!("{name}: changed")));
    details.extend(plan.resources.added.iter().map(|resource| format!("{}: added", resource_name(resource))));
    if !is_new {
        details.extend(plan.files.iter().map(|file| format!("file {}: {}", file.path, file.change.as_str())));
    }
    let operation = if is_new { ApplyOperation::Add } else { ApplyOperation::Change };
    ApplyChange { operation, kind: ManagedKind::Pack, name: plan.pack.clone(), details }
}
