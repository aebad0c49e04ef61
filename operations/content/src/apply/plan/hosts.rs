//! Plans the SSH keys and hosts of a manifest. A host keeps its trusted keys and its maintenance.

use std::collections::BTreeSet;

use api::apply::Manifest;
use domain::hosts::{self, ssh_keys};
use domain::{DomainError, Feature, Result, Services};
use model::execution::hosts::host_key;
use model::pack::apply::{ManagedKind, Setting};
use model::{Host, Role, SshKey, Teams};

use super::all_by;
use super::ledger::Ledger;

/// `teams` are those after the run. The ledger has the changes of roles.
pub async fn plan(services: &Services, manifest: &Manifest, teams: &Teams, ledger: &mut Ledger) -> Result<()> {
    if !manifest.hosts.is_empty() || !manifest.ssh_keys.is_empty() {
        services.require(Feature::HOSTS)?;
        plan_listed(services, manifest, teams, ledger).await?;
    }
    let unlisted = ledger.take_unlisted(ManagedKind::Host);
    let mut stored = hosts::named(services, unlisted.iter().map(|resource| resource.name.as_str()).collect()).await?;
    for resource in unlisted {
        if let Some(host) = stored.remove(&resource.name).filter(|host| host.source.as_deref() == Some(manifest.name()))
            && ledger.decide_removal(resource, None)
        {
            ledger.write(Some(Setting::Host(host)), None);
        }
    }
    Ok(())
}

async fn plan_listed(services: &Services, manifest: &Manifest, teams: &Teams, ledger: &mut Ledger) -> Result<()> {
    let (keys, roles) = (plan_keys(services, manifest, ledger).await?, planned_roles(services, ledger).await?);
    let mut known = all_by(services, |host: &Host| host_key(&host.name)).await?;
    let (source, is_inventory) = (manifest.name(), manifest.name().starts_with(Host::INVENTORY_PREFIX));
    for (name, settings) in &manifest.hosts {
        let invalid = |text: String| DomainError::Invalid(format!("hosts.{name}: {text}"));
        let (mut settings, stored) = (settings.clone().unwrap_or_default(), known.get(&host_key(name)).cloned());
        settings.check(name).map_err(|error| invalid(error.to_string()))?;
        if let Some(key) = settings.key.as_ref().filter(|key| !keys.contains(*key)) {
            return Err(invalid(format!("there is no SSH key \"{key}\"; generate it with `st2 ssh-key create {key}`")));
        }
        match &stored {
            Some(other) if other.name != *name => {
                return Err(invalid(format!("the name differs from \"{}\" only by its case", other.name)));
            }
            Some(host) if host.source.as_ref().map_or(is_inventory, |other| other != source) => {
                let origin = host
                    .source
                    .as_ref()
                    .map_or("was added by hand".to_owned(), |other| format!("comes from \"{other}\""));
                ledger.warnings.push(format!("host {name} {origin}, and stays as it is; delete it to manage it here"));
                continue;
            }
            // An inventory knows nothing about stored keys.
            Some(host) if is_inventory && settings.key.is_none() => settings.key.clone_from(&host.key),
            _ => {}
        }
        let base = stored.clone().unwrap_or_else(|| Host::new(name, services.now()));
        let host = Host { source: Some(source.to_owned()), ..base.with_settings(settings) };
        let (gains, position) = (auth::rbac::hosts::gains(stored.as_ref(), &host, teams, &roles), ledger.changes.len());
        known.insert(host_key(name), host.clone());
        ledger.set(stored.map(Setting::Host), Setting::Host(host));
        if let Some(change) = ledger.changes.get_mut(position) {
            change.details.extend(gains);
        }
    }
    Ok(())
}

/// Returns the names of all keys after the run. The ledger doesn't track keys, because a pruned one couldn't be restored.
async fn plan_keys(services: &Services, manifest: &Manifest, ledger: &mut Ledger) -> Result<BTreeSet<String>> {
    let mut names = BTreeSet::from_iter(all_by(services, |key: &SshKey| key.name.clone()).await?.into_keys());
    for name in manifest.ssh_keys.iter().filter(|name| names.insert(String::clone(name))) {
        model::host::check_name("ssh_keys", name)?;
        ledger.write(None, Some(Setting::SshKey(ssh_keys::generate(services, name)?)));
        if let Some(change) = ledger.changes.last_mut() {
            change.details.push(format!("afterwards, `st2 ssh-key get {name}` prints the line for authorized_keys"));
        }
    }
    Ok(names)
}

async fn planned_roles(services: &Services, ledger: &Ledger) -> Result<Vec<Role>> {
    let mut roles = all_by(services, |role: &Role| role.name.clone()).await?;
    for change in &ledger.writes {
        match (&change.before, &change.after) {
            (_, Some(Setting::Role(role))) => roles.insert(role.name.clone(), role.clone()),
            (Some(Setting::Role(role)), None) => roles.remove(&role.name),
            _ => None,
        };
    }
    Ok(roles.into_values().collect())
}
