//! Plans the teams of a manifest, and keeps a maintainer's run within the team's resources.

use api::apply::Manifest;
use domain::executions::start::affected::team_warnings;
use domain::{DomainError, Result, Services};
use model::pack::apply::{ManagedKind, Setting};
use model::{Team, Teams};
use store::StoreExt;

use super::all_by;
use super::ledger::Ledger;
use crate::apply::settings::check_new_teams;

/// Returns the teams after the run.
pub async fn plan(services: &Services, manifest: &Manifest, ledger: &mut Ledger) -> Result<Teams> {
    let mut unlisted = all_by(services, |team: &Team| team.name.clone()).await?;
    let before: Teams = unlisted.values().cloned().collect();
    let listed: Vec<Team> = manifest.teams.iter().cloned().map(Team::from).collect();
    for team in &listed {
        if !team.hosts.is_empty() {
            services.require(domain::Feature::HOSTS)?;
        }
        ledger.set(unlisted.remove(&team.name).map(Setting::Team), Setting::Team(team.clone()));
    }
    for resource in ledger.take_unlisted(ManagedKind::Team) {
        let name = resource.name.clone();
        if unlisted.contains_key(&name) && ledger.decide_removal(resource, None) {
            ledger.write(unlisted.remove(&name).map(Setting::Team), None);
        }
    }
    if !services.rbac.is_on() && !listed.is_empty() {
        ledger.warnings.push("RBAC is disabled, so teams have no effect".to_owned());
    }
    let after: Teams = unlisted.into_values().chain(listed).collect();
    check_new_teams(services, &after).await?;
    ledger.warnings.extend(team_warnings(&*services.store, &before, &after).await?);
    ledger.warnings.extend(crate::lint::offer_warnings(services, &before, &after).await?);
    Ok(after)
}

/// Returns the team of a maintainer's run. Fails if the manifest lists settings that aren't the team's, and keeps those
/// that an administrator has applied under the same name from being pruned.
pub async fn confine(services: &Services, name: &str, manifest: &Manifest, ledger: &mut Ledger) -> Result<Team> {
    let team = services.store.read::<Team>(Team::derive_id(name)).await?;
    let team = team.ok_or_else(|| DomainError::Invalid(format!("Team \"{name}\" no longer exists.")))?.doc;
    // Packs are checked once they are fetched, because only their files tell their refs.
    let Manifest { name: _, packs: _, configs, overrides, keys, roles, assignments, mappings, teams, ssh_keys, hosts } =
        manifest;
    let sections = [
        ("roles", roles.len()),
        ("assignments", assignments.len()),
        ("mappings", mappings.len()),
        ("teams", teams.len()),
        ("ssh_keys", ssh_keys.len()),
        ("hosts", hosts.len()),
    ];
    if let Some((key, _)) = sections.into_iter().find(|(_, count)| *count > 0) {
        return Err(DomainError::Invalid(format!("{key}: only an administrator can apply this section")));
    }
    let mut packs =
        configs.keys().map(|pack| ("configs", pack)).chain(overrides.keys().map(|pack| ("overrides", pack)));
    if let Some((key, pack)) = packs.find(|(_, pack)| !team.has_pack(pack)) {
        return Err(DomainError::Invalid(format!("{key}.{pack}: this isn't a pack of team \"{name}\"")));
    }
    if let Some(key) = keys.keys().find(|key| !team.has_key(key)) {
        return Err(DomainError::Invalid(format!("keys.{key}: the name doesn't match the `keys` of team \"{name}\"")));
    }
    ledger.keep_on_record(|resource| match resource.kind {
        ManagedKind::Pack | ManagedKind::Config | ManagedKind::Overrides => !team.has_pack(&resource.name),
        ManagedKind::Key => !team.has_key(&resource.name),
        ManagedKind::Role
        | ManagedKind::Assignment
        | ManagedKind::Mapping
        | ManagedKind::Team
        | ManagedKind::Host
        | ManagedKind::SshKey => true,
    });
    Ok(team)
}
