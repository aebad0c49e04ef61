//! Roles, assignments and group mappings.
//!
//! StackStorm's database may refer to roles that were deleted, and grant permissions that don't exist any more. These
//! grant nothing there, so only they are left out.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use anyhow::{Context, Result};
use auth::rbac::definitions::{AssignmentFile, MappingFile, RoleFile, check};
use auth::rbac::{Definitions, SYSTEM_ROLES, apply};
use model::{Id, Object, PermissionGrant, RoleAssignment, texts};
use serde_json::Value;
use store::{Batch, Query, StoreExt};

use crate::{Importer, Outcome};

const ROLES: &str = "roles";
const ASSIGNMENTS: &str = "role assignments";
const FROM_GROUPS: &str = "roles from groups";

const NO_ROLE: &str = "the role doesn't exist";

fn text(row: &Object, field: &str) -> String {
    row.get(field).and_then(Value::as_str).unwrap_or_default().to_owned()
}

impl Importer {
    /// Makes roles, assignments and mappings those of the old installation, if it has any besides the system roles.
    pub async fn roles(&mut self) -> Result<()> {
        self.begin(ROLES);
        let roles = self.read_roles().await?;
        let names: BTreeSet<&str> = roles.iter().map(|role| role.name.as_str()).chain(SYSTEM_ROLES).collect();
        let (remote, local): (Vec<_>, Vec<_>) =
            self.read_assignments(&names).await?.into_iter().partition(|assignment| assignment.is_remote);
        let mappings = self.read_mappings(&names).await?;
        let definitions = Definitions { roles, assignments: by_user(local), mappings, ..Definitions::default() };
        let count = definitions.roles.len() + definitions.assignments.len() + definitions.mappings.len();
        if count == 0 && remote.is_empty() {
            return Ok(());
        }
        check(&definitions).context("can't import the roles")?;
        let mut changed = count;
        if !self.target.dry_run {
            let applied = apply(self.store(), &definitions).await?;
            changed = applied.roles_changed + applied.assignments_added + applied.mappings_changed;
        }
        self.report.count(ROLES, Outcome::Changed, changed);
        self.report.count(ROLES, Outcome::Present, count.saturating_sub(changed));
        self.replace_remote(remote).await
    }

    /// Replaces the roles that users have through their groups. A login updates them, but a request with an API key
    /// doesn't.
    async fn replace_remote(&mut self, assignments: Vec<RoleAssignment>) -> Result<()> {
        let mut missing: BTreeMap<Id, RoleAssignment> = assignments.into_iter().map(|one| (one.id, one)).collect();
        let mut batch = Batch::new();
        for stored in self.store().find_all::<RoleAssignment>(&Query::eq("is_remote", true)).await? {
            if missing.remove(&stored.id).is_some() {
                self.report.count(FROM_GROUPS, Outcome::Present, 1);
            } else {
                batch.delete::<RoleAssignment>(stored.id, None);
            }
        }
        for assignment in missing.values() {
            batch.insert_or_ignore(assignment);
            self.report.count(FROM_GROUPS, Outcome::New, 1);
        }
        self.commit(batch).await
    }

    async fn read_roles(&mut self) -> Result<Vec<RoleFile>> {
        let grants = self.source.all("permission_grant_d_b").await?;
        let grants: HashMap<String, &Object> = grants.iter().map(|row| (text(row, "id"), row)).collect();
        let mut roles = Vec::new();
        for row in self.source.all("role_d_b").await? {
            let name = text(&row, "name");
            if SYSTEM_ROLES.contains(&name.as_str()) {
                continue;
            }
            let ids = texts(row.get("permission_grants"));
            let permission_grants =
                ids.iter().filter_map(|id| grants.get(id)).map(|grant| self.valid_grant(&name, grant)).collect();
            roles.push(RoleFile {
                name,
                description: Some(text(&row, "description")),
                enabled: true,
                permission_grants,
            });
        }
        Ok(roles)
    }

    /// Returns a grant with those of its permissions that Squall accepts.
    fn valid_grant(&mut self, role: &str, row: &Object) -> PermissionGrant {
        let resource_uid = row.get("resource_uid").and_then(Value::as_str).map(str::to_owned);
        let mut permission_types = Vec::new();
        for permission in texts(row.get("permission_types")) {
            let grant =
                PermissionGrant { resource_uid: resource_uid.clone(), permission_types: vec![permission.clone()] };
            let alone =
                RoleFile { name: role.to_owned(), description: None, enabled: true, permission_grants: vec![grant] };
            let definitions = Definitions { roles: vec![alone], ..Definitions::default() };
            if check(&definitions).is_err() {
                let reason = "unknown, or invalid for the resource";
                self.report.leave_out("permissions", format!("{role}: {permission}"), reason);
            } else if !permission_types.contains(&permission) {
                permission_types.push(permission);
            }
        }
        PermissionGrant { resource_uid, permission_types }
    }

    async fn read_assignments(&mut self, roles: &BTreeSet<&str>) -> Result<Vec<RoleAssignment>> {
        let mut assignments = Vec::new();
        for row in self.source.all("user_role_assignment_d_b").await? {
            let (user, role, source) = (text(&row, "user"), text(&row, "role"), text(&row, "source"));
            if !roles.contains(role.as_str()) {
                self.report.leave_out(ASSIGNMENTS, format!("{user}: {role}"), NO_ROLE);
                continue;
            }
            assignments.push(RoleAssignment {
                id: RoleAssignment::derive_id(&user, &role, &source),
                user,
                role,
                source,
                description: text(&row, "description"),
                is_remote: row.get("is_remote") == Some(&Value::Bool(true)),
            });
        }
        Ok(assignments)
    }

    async fn read_mappings(&mut self, known: &BTreeSet<&str>) -> Result<Vec<MappingFile>> {
        let mut mappings = Vec::new();
        for row in self.source.all("group_to_role_mapping_d_b").await? {
            let (group, mut roles) = (text(&row, "group"), Vec::new());
            for role in texts(row.get("roles")) {
                if !known.contains(role.as_str()) {
                    self.report.leave_out("roles in group mappings", format!("{group}: {role}"), NO_ROLE);
                } else if !roles.contains(&role) {
                    roles.push(role);
                }
            }
            mappings.push(MappingFile {
                group,
                description: Some(text(&row, "description")),
                enabled: row.get("enabled") != Some(&Value::Bool(false)),
                roles,
                file_path: text(&row, "source"),
            });
        }
        Ok(mappings)
    }
}

fn by_user(assignments: Vec<RoleAssignment>) -> Vec<AssignmentFile> {
    let mut files: BTreeMap<String, AssignmentFile> = BTreeMap::new();
    for RoleAssignment { user, role, source, description, .. } in assignments {
        let file = files.entry(user.clone()).or_insert_with(|| AssignmentFile {
            username: user,
            description: Some(description),
            enabled: true,
            roles: Vec::new(),
            file_path: source,
        });
        if !file.roles.contains(&role) {
            file.roles.push(role);
        }
    }
    files.into_values().collect()
}
