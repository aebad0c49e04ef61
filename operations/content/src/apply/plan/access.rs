//! Plans the roles of a manifest, and their assignments to users and groups.

use std::collections::{BTreeMap, BTreeSet};

use api::apply::Manifest;
use auth::rbac::apply::{mapping_id, role_id};
use auth::rbac::{ADMIN, SYSTEM_ADMIN, SYSTEM_ROLES};
use domain::{DomainError, Result, Services};
use model::pack::apply::{ManagedKind, Setting};
use model::{GroupMapping, Id, Role, RoleAssignment};

use super::all_by;
use super::inventory::Inventory;
use super::ledger::Ledger;

/// The documents of access control, which planning changes to what the run will leave.
struct Access {
    roles: BTreeMap<String, Role>,
    assignments: BTreeMap<Id, RoleAssignment>,
    mappings: BTreeMap<String, GroupMapping>,
}

pub async fn plan(services: &Services, manifest: &Manifest, user: &str, ledger: &mut Ledger) -> Result<()> {
    let mut access = Access {
        roles: all_by(services, |role: &Role| role.name.clone()).await?,
        assignments: all_by(services, |row: &RoleAssignment| row.id).await?,
        mappings: all_by(services, |mapping: &GroupMapping| mapping.group.clone()).await?,
    };
    let (was_admin, earlier_changes) = (access.is_admin(user), ledger.changes.len());
    access.set_roles(manifest, ledger);
    access.set_assignments(manifest, ledger)?;
    access.set_mappings(manifest, ledger)?;
    access.prune(ledger);
    if services.rbac.is_on() && was_admin && !access.is_admin(user) {
        return Err(DomainError::Invalid(format!(
            "The manifest would take the administrator role from you ({user}). Have another administrator apply it."
        )));
    }
    if !services.rbac.is_on() && ledger.changes.len() > earlier_changes {
        ledger.warnings.push("RBAC is disabled, so roles have no effect".to_owned());
    }
    Ok(())
}

/// Warns of grants on packs that won't exist after the run, and of other likely mistakes in roles.
pub fn warn_of_mistakes(manifest: &Manifest, packs: &Inventory, ledger: &mut Ledger) {
    for role in &manifest.roles {
        ledger.warnings.extend(auth::rbac::role_warnings(&role.name, &role.permission_grants));
        for uid in role.permission_grants.iter().filter_map(|grant| grant.resource_uid.as_deref()) {
            let mut parts = uid.split(':');
            if let (Some("pack" | "action" | "sensor_type"), Some(pack)) = (parts.next(), parts.next())
                && packs.require("roles", pack).is_err()
            {
                ledger.warnings.push(format!("role {} has a grant on {uid}, but there is no such pack", role.name));
            }
        }
    }
}

impl Access {
    fn set_roles(&mut self, manifest: &Manifest, ledger: &mut Ledger) {
        for listed in &manifest.roles {
            let role = Role {
                id: self.roles.get(&listed.name).map_or_else(|| role_id(&listed.name), |stored| stored.id),
                name: listed.name.clone(),
                description: listed.description.clone().unwrap_or_default(),
                system: false,
                grants: listed.permission_grants.clone(),
            };
            let stored = self.roles.insert(role.name.clone(), role.clone());
            ledger.set(stored.map(Setting::Role), Setting::Role(role));
        }
    }

    /// Gives each listed user exactly the listed roles, besides those from groups and direct assignments.
    fn set_assignments(&mut self, manifest: &Manifest, ledger: &mut Ledger) -> Result<()> {
        let source = format!("manifest:{}", manifest.name());
        for (user, roles) in &manifest.assignments {
            let roles = self.existing(roles, &format!("assignments.{user}"))?;
            let local = self.assignments.values().filter(|row| row.user == *user && !row.is_remote);
            let (direct, local): (Vec<_>, Vec<_>) = local.cloned().partition(RoleAssignment::is_direct);
            let unlisted = direct.iter().filter(|row| !roles.contains(&row.role));
            ledger.warnings.extend(unlisted.filter_map(auth::rbac::direct::kept_warning));
            let (kept, revoked): (Vec<_>, Vec<_>) = local.into_iter().partition(|row| roles.contains(&row.role));
            for role in roles {
                let stored = kept.iter().find(|row| row.role == role).cloned();
                let row = stored.clone().unwrap_or_else(|| RoleAssignment {
                    id: RoleAssignment::derive_id(user, &role, &source),
                    user: user.clone(),
                    role,
                    source: source.clone(),
                    description: String::new(),
                    is_remote: false,
                });
                self.assignments.insert(row.id, row.clone());
                ledger.set(stored.map(Setting::Assignment), Setting::Assignment(row));
            }
            for row in revoked {
                ledger.write(self.assignments.remove(&row.id).map(Setting::Assignment), None);
            }
        }
        Ok(())
    }

    fn set_mappings(&mut self, manifest: &Manifest, ledger: &mut Ledger) -> Result<()> {
        for (group, roles) in &manifest.mappings {
            let roles = self.existing(roles, &format!("mappings.{group}"))?.into_iter().collect();
            let mapping = match self.mappings.get(group) {
                Some(stored) => GroupMapping { roles, ..stored.clone() },
                None => GroupMapping {
                    id: mapping_id(group),
                    group: group.clone(),
                    roles,
                    source: format!("manifest:{}:{group}", manifest.name()),
                    description: String::new(),
                    enabled: true,
                },
            };
            if !mapping.enabled {
                ledger.drift.push(format!("mapping {group} was disabled by an operator, and stays disabled"));
            }
            let stored = self.mappings.insert(group.clone(), mapping.clone());
            ledger.set(stored.map(Setting::Mapping), Setting::Mapping(mapping));
        }
        Ok(())
    }

    /// Returns the distinct names. Fails if one isn't that of a role.
    fn existing(&self, roles: &[String], key: &str) -> Result<BTreeSet<String>> {
        match roles.iter().find(|role| !self.roles.contains_key(*role) && !SYSTEM_ROLES.contains(&role.as_str())) {
            Some(role) => Err(DomainError::Invalid(format!("{key}: role \"{role}\" doesn't exist"))),
            None => Ok(roles.iter().cloned().collect()),
        }
    }

    fn prune(&mut self, ledger: &mut Ledger) {
        // Without pruning, the warning about a role still has to tell what pruning would do.
        let mut remaining = self.assignments.clone();
        for resource in ledger.take_unlisted(ManagedKind::Assignment) {
            if let Some(row) = resource.document.and_then(|id| remaining.remove(&id))
                && ledger.decide_removal(resource, None)
            {
                ledger.write(self.assignments.remove(&row.id).map(Setting::Assignment), None);
            }
        }
        let mut mapped = self.mappings.clone();
        for resource in ledger.take_unlisted(ManagedKind::Mapping) {
            if let Some(mapping) = mapped.remove(&resource.name)
                && ledger.decide_removal(resource, None)
            {
                ledger.write(self.mappings.remove(&mapping.group).map(Setting::Mapping), None);
            }
        }
        for resource in ledger.take_unlisted(ManagedKind::Role) {
            let Some(role) = self.roles.get(&resource.name) else { continue };
            let user = remaining.values().find(|row| !row.is_remote && row.role == role.name).map(|row| &row.user);
            let group = mapped.values().find(|mapping| mapping.roles.contains(&role.name));
            let obstacle = user.or(group.map(|mapping| &mapping.group)).map(|name| format!("\"{name}\" still has it"));
            if ledger.decide_removal(resource, obstacle.as_deref()) {
                ledger.write(Some(Setting::Role(role.clone())), None);
            }
        }
    }

    /// Returns `true` if the user is an administrator, also after the next login.
    fn is_admin(&self, user: &str) -> bool {
        let is_mapped = |row: &RoleAssignment| {
            self.mappings.values().any(|by| by.enabled && by.source == row.source && by.roles.contains(&row.role))
        };
        let mut own = self.assignments.values().filter(|row| row.user == user);
        own.any(|row| [ADMIN, SYSTEM_ADMIN].contains(&row.role.as_str()) && (!row.is_remote || is_mapped(row)))
    }
}
