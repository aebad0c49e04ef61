//! Warns of the hosts that a run leaves with less protection, and of the policies that it puts on hosts.

use std::collections::BTreeMap;

use domain::hosts::protection_gaps::{self, Estate};
use domain::{Result, Services};
use model::pack::apply::{ManagedKind, Setting, SettingChange};
use model::{PackResourceKind, Policy, Resource, Teams};

use super::all_by;
use super::inventory::Inventory;
use super::ledger::Ledger;
use crate::lint::host_policies::Surroundings;
use crate::registration::host_policies;

/// Returns the warnings about protected hosts for the plan of an apply.
///
/// The ledger must already have all changes, and `packs` must have only the staged packs that change. `teams` are the
/// teams as they will be after the apply.
pub async fn plan(services: &Services, packs: &Inventory, teams: &Teams, ledger: &mut Ledger) -> Result<Vec<String>> {
    let before = all_by(services, |policy: &Policy| policy.reference.clone()).await?;
    let mut after = before.clone();
    after.retain(|_, policy| !packs.removed.contains(&policy.pack));
    let mut saved = Vec::new();
    for staged in &packs.staged {
        let resources = &staged.plan.resources;
        for removed in resources.removed.iter().filter(|removed| removed.kind == PackResourceKind::Policy) {
            after.remove(&removed.reference);
        }
        for mut policy in host_policies::defined(services, staged.to_pack_dir()).await? {
            policy.enabled &= !resources
                .kept_disabled
                .iter()
                .any(|kept| kept.kind == PackResourceKind::Policy && kept.reference == policy.reference);
            saved.push(policy.clone());
            after.insert(policy.reference.clone(), policy);
        }
    }
    if !before.values().chain(&saved).any(|policy| policy.host_target().is_some()) {
        return Ok(Vec::new());
    }
    let mut surroundings = Surroundings::read(services).await?;
    let former_hosts = surroundings.hosts.clone();
    foresee(&mut surroundings, packs, teams, &ledger.writes);
    let gaps = protection_gaps::between(
        Estate { hosts: &former_hosts, policies: &Vec::from_iter(before.into_values()) },
        Estate { hosts: &surroundings.hosts, policies: &Vec::from_iter(after.into_values()) },
    );
    let mut changes = BTreeMap::from_iter(
        ledger
            .changes
            .iter_mut()
            .filter(|change| change.kind == ManagedKind::Host)
            .map(|change| (change.name.clone(), change)),
    );
    for gap in &gaps {
        if let Some(change) = changes.get_mut(&gap.host) {
            change.details.push(gap.detail());
        }
    }
    let mut warnings = protection_gaps::summarize(&gaps);
    for warning in saved.iter().flat_map(|policy| surroundings.warnings(policy)) {
        if !warnings.contains(&warning) {
            warnings.push(warning);
        }
    }
    Ok(warnings)
}

/// Updates the surroundings to the state that they will have after the apply.
fn foresee(surroundings: &mut Surroundings, packs: &Inventory, teams: &Teams, writes: &[SettingChange]) {
    replace(
        &mut surroundings.hosts,
        writes,
        |setting| if let Setting::Host(host) = setting { Some(host) } else { None },
    );
    if let Some(access) = &mut surroundings.access {
        access.teams = teams.clone();
        replace(&mut access.roles, writes, |setting| if let Setting::Role(role) = setting { Some(role) } else { None });
        replace(
            &mut access.assignments,
            writes,
            |setting| if let Setting::Assignment(row) = setting { Some(row) } else { None },
        );
    }
    surroundings.actions.retain(|action| action.split_once('.').is_none_or(|(pack, _)| !packs.removed.contains(pack)));
    packs.staged.iter().for_each(|staged| surroundings.foresee_actions(&staged.plan.resources));
}

/// Applies the writes of one kind to its documents.
fn replace<T: Resource + Clone>(documents: &mut Vec<T>, writes: &[SettingChange], of_kind: fn(&Setting) -> Option<&T>) {
    let mut by_id = BTreeMap::from_iter(documents.drain(..).map(|document| (document.id(), document)));
    for SettingChange { before, after } in writes {
        if let Some(old) = before.as_ref().and_then(of_kind) {
            by_id.remove(&old.id());
        }
        by_id.extend(after.as_ref().and_then(of_kind).map(|new| (new.id(), new.clone())));
    }
    documents.extend(by_id.into_values());
}
