//! Compares a manifest with the installation. Planning changes nothing.

mod access;
mod configs;
mod differences;
mod hosts;
mod inventory;
mod keys;
mod ledger;
mod missing_values;
mod overrides;
mod packs;
mod protection;
mod teams;

use std::collections::BTreeMap;
use std::sync::Arc;

use api::apply::ApplyInput;
use domain::{Result, Services};
use model::pack::apply::{ApplyPlan, Journal, SettingChange};
use model::{AppliedManifest, ApplyRun, Id, Resource};
use serde_json::json;
use store::{Query, StoreExt};

use self::inventory::Inventory;
use self::ledger::{Ledger, digest};
use self::missing_values::Outlook;
use super::settings::is_access_control;
use crate::install::planning::staging::StagedPack;
use crate::install::{InstallContext, InstallRequest};
use crate::registration::host_policies;

/// Maximum number of a change's details, of lines of drift, and of warnings.
const MAX_LINES: usize = 200;

pub struct Prepared {
    pub plan: ApplyPlan,
    pub journal: Journal,
    /// The packs that have to be activated.
    pub staged: Vec<StagedPack>,
    pub request: InstallRequest,
}

pub async fn prepare(context: &InstallContext, input: &ApplyInput, run: &ApplyRun) -> Result<Prepared> {
    let (services, manifest, name) = (&*context.services, &input.manifest, input.manifest.name());
    let applied = all_by(services, |applied: &AppliedManifest| applied.id).await?;
    let mut ledger = Ledger::new(name, input.prune, applied.into_values());
    let mut request = packs::request(manifest, &run.user);
    let team = match &run.team {
        Some(team) => Some(teams::confine(services, team, manifest, &mut ledger).await?),
        None => None,
    };
    request.only_packs = team.as_ref().map(|team| team.packs.clone());
    request.is_restricted = team.is_some();
    let teams = teams::plan(services, manifest, &mut ledger).await?;
    let teams = if services.rbac.is_on() { Arc::new(teams) } else { Arc::default() };
    request.options.teams = Some(teams.clone());
    let staged = packs::stage(context, &request).await?;
    if input.strict == Some(true) {
        packs::refuse_errors(&staged, &request)?;
    }

    let mut inventory = Inventory::plan(services, staged, &mut ledger).await?;
    if request.is_restricted {
        host_policies::require_none(services, &Vec::from_iter(inventory.removed.iter().cloned())).await?;
    }
    configs::plan(services, manifest, &inventory, &teams, &mut ledger).await?;
    let overrides = overrides::plan(services, manifest, &inventory, &mut ledger).await?;
    keys::plan(services, manifest, &mut ledger).await?;
    access::plan(services, manifest, &run.user, &mut ledger).await?;
    hosts::plan(services, manifest, &teams, &mut ledger).await?;
    access::warn_of_mistakes(manifest, &inventory, &mut ledger);
    let switches = packs::plan_unlisted(services, &inventory, &overrides, &mut ledger).await?;
    let packs = Box::pin(packs::plan_staged(services, &mut inventory, &overrides, &mut request, &mut ledger)).await?;
    ledger.warn_of_shared_name(name);
    let affected = packs::affected(services, manifest, &overrides, &request).await?;
    let missing =
        Box::pin(Outlook::new(services, &inventory, &ledger.writes, team.as_ref()).warnings(&affected)).await?;
    let unprotected = Box::pin(protection::plan(services, &inventory, &teams, &mut ledger)).await?;
    // These come first, because the list is cut off.
    ledger.warnings.splice(..0, unprotected.into_iter().chain(missing));

    let Ledger { resources, writes, mut changes, mut drift, mut warnings, fingerprints, .. } = ledger;
    changes.sort_by(|a, b| (a.kind, &a.name).cmp(&(b.kind, &b.name)));
    let digest = digest(json!([changes, fingerprints]));
    changes.iter_mut().map(|change| &mut change.details).chain([&mut drift, &mut warnings]).for_each(shorten);
    let is_late = |change: &SettingChange| change.after.as_ref().is_none_or(is_access_control);
    let (late, early) = writes.into_iter().partition(is_late);
    let record = AppliedManifest { id: Id::of_content(name.as_bytes()), name: name.to_owned(), resources };
    Ok(Prepared {
        plan: ApplyPlan { digest, changes, drift, warnings },
        journal: Journal { early, packs, late, record, switches, removed_packs: Vec::from_iter(inventory.removed) },
        staged: inventory.staged,
        request,
    })
}

fn shorten(lines: &mut Vec<String>) {
    if let more @ 1.. = lines.len().saturating_sub(MAX_LINES) {
        lines.truncate(MAX_LINES);
        lines.push(format!("and {more} more"));
    }
}

/// Returns all documents of a collection by a key.
async fn all_by<T: Resource, K: Ord>(services: &Services, key: fn(&T) -> K) -> Result<BTreeMap<K, T>> {
    let all = services.store.find_all::<T>(&Query::all()).await?;
    Ok(all.into_iter().map(|found| (key(&found.doc), found.doc)).collect())
}
