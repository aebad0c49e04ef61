//! Roles, role assignments, permission types, and the definitions from which roles and assignments are made.

use std::collections::BTreeMap;

use model::Id;
pub use model::{PermissionGrant, RoleAssignment};
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_with::{As, Map, Same};

use crate::Empty;
use crate::endpoint::endpoints;

endpoints! {
    ListPermissionTypes: Api GET "/rbac/permission_types" => PermissionTypesByResource;
    GetPermissionTypes { resource_type }: Api GET "/rbac/permission_types/{type}" => PermissionTypes;
    ListRoles: Api GET "/rbac/roles", query: RoleListQuery => Vec<Role>;
    GetRole { name }: Api GET "/rbac/roles/{name}" => Role;
    ListRoleAssignments: Api GET "/rbac/role_assignments", query: RoleAssignmentListQuery => Vec<RoleAssignment>;
    GetRoleAssignment { id }: Api GET "/rbac/role_assignments/{id}" => RoleAssignment;
    CreateRoleAssignment: Api POST "/rbac/role_assignments", body: NewRoleAssignment => RoleAssignment;
    DeleteRoleAssignment { id }: Api DELETE "/rbac/role_assignments/{id}" => Empty, status: NO_CONTENT;
    GetRbacDefinitions: Api GET "/rbac/definitions" => Definitions;
    CheckRbacDefinitions: Api POST "/rbac/definitions/check", body: Definitions => RbacPreview;
    ApplyRbacDefinitions: Api PUT "/rbac/definitions", body: Definitions => Applied;
}

/// Descriptions of the permissions that can be granted on a resource type, by name.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PermissionTypes(
    #[serde(with = "As::<Map<Same, Same>>")]
    #[schemars(with = "BTreeMap<String, String>")]
    pub Vec<(String, String)>,
);

/// The permission types of each resource type.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct PermissionTypesByResource(
    #[serde(with = "As::<Map<Same, Same>>")]
    #[schemars(with = "BTreeMap<String, PermissionTypes>")]
    pub Vec<(String, PermissionTypes)>,
);

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RoleListQuery {
    /// Only built-in roles, or only the others.
    pub system: Option<bool>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct RoleAssignmentListQuery {
    pub user: Option<String>,
    pub role: Option<String>,
    pub source: Option<String>,
    /// Only assignments that come from groups, or only the others.
    pub remote: Option<bool>,
}

/// A direct assignment: one that applying definitions or manifests doesn't remove.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct NewRoleAssignment {
    pub user: String,
    pub role: String,
}

/// A named set of grants.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Role {
    pub name: String,
    pub description: String,
    /// The role is built in and can't be edited.
    pub system: bool,
    /// The same as `permission_grant_ids`.
    pub permission_grants: Vec<Id>,
    pub id: Id,
    pub permission_grant_ids: Vec<Id>,
    pub permission_grant_objects: Vec<RoleGrant>,
}

/// Permissions on one resource, or global permissions.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RoleGrant {
    pub id: Id,
    /// Null for global permissions.
    pub resource_uid: Option<String>,
    pub resource_type: Option<String>,
    pub permission_types: Vec<String>,
}

/// Grants, which are separate documents in StackStorm, get ids derived from the role and their position.
impl From<model::Role> for Role {
    fn from(role: model::Role) -> Self {
        let model::Role { id, name, description, system, grants } = role;
        let grant = |(position, grant): (usize, PermissionGrant)| RoleGrant {
            id: Id::of_content(format!("permission_grant:{id}:{position}").as_bytes()),
            resource_type: grant.resource_type().map(str::to_owned),
            resource_uid: grant.resource_uid,
            permission_types: grant.permission_types,
        };
        let grants: Vec<RoleGrant> = grants.into_iter().enumerate().map(grant).collect();
        let ids: Vec<Id> = grants.iter().map(|grant| grant.id).collect();
        Self {
            name,
            description,
            system,
            permission_grants: ids.clone(),
            id,
            permission_grant_ids: ids,
            permission_grant_objects: grants,
        }
    }
}

fn yes() -> bool {
    true
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoleFile {
    pub name: String,
    pub description: Option<String>,
    #[serde(default = "yes")]
    pub enabled: bool,
    #[serde(default, deserialize_with = "written_grants")]
    pub permission_grants: Vec<PermissionGrant>,
}

/// Reads the grants of a role's definition. Further fields are ignored, as in StackStorm, unless one seems to be a
/// misspelled `resource_uid`: without that, the grant is global.
pub(crate) fn written_grants<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<PermissionGrant>, D::Error> {
    #[derive(Deserialize)]
    #[serde(expecting = "a mapping with `resource_uid` and `permission_types`")]
    struct Written {
        resource_uid: Option<String>,
        permission_types: Vec<String>,
        #[serde(flatten)]
        others: model::Object,
    }
    let is_uid = |text: &str| text.contains(':') && !text.contains([' ', '/']);
    let check = |Written { resource_uid, permission_types, others }| {
        let misspelled = others.iter().find(|(name, value)| name.contains("uid") || value.as_str().is_some_and(is_uid));
        match misspelled.filter(|_| resource_uid.is_none()) {
            Some((name, _)) => Err(de::Error::unknown_field(name, &["resource_uid", "permission_types"])),
            None => Ok(PermissionGrant { resource_uid, permission_types }),
        }
    };
    Vec::<Written>::deserialize(deserializer)?.into_iter().map(check).collect()
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AssignmentFile {
    pub username: String,
    pub description: Option<String>,
    #[serde(default = "yes")]
    pub enabled: bool,
    pub roles: Vec<String>,
    /// `assignments/<file>.yaml`: the source of the assignments.
    #[serde(default)]
    pub file_path: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct MappingFile {
    pub group: String,
    pub description: Option<String>,
    #[serde(default = "yes")]
    pub enabled: bool,
    pub roles: Vec<String>,
    /// `mappings/<file>.yaml`: the source of the assignments.
    #[serde(default)]
    pub file_path: String,
}

/// Properties of a user that StackStorm stores but offers no way to set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UserFile {
    pub username: String,
    pub description: Option<String>,
    /// The user is a program that may request tokens for other users.
    #[serde(default)]
    pub is_service: bool,
    /// Names on other services, such as `slack: bobby`.
    #[serde(default)]
    pub nicknames: BTreeMap<String, String>,
}

/// The content of all files in `roles/`, `assignments/`, `mappings/`, `users/` and `teams/`.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
#[schemars(rename = "RbacDefinitions", extend("x-validated-by-handler" = true))]
pub struct Definitions {
    pub roles: Vec<RoleFile>,
    pub assignments: Vec<AssignmentFile>,
    pub mappings: Vec<MappingFile>,
    pub users: Vec<UserFile>,
    /// If absent, the teams stay as they are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub teams: Option<Vec<crate::teams::Team>>,
}

/// Number of changes made by applying definitions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "RbacChanges")]
pub struct Applied {
    pub roles_changed: usize,
    pub roles_removed: usize,
    pub assignments_added: usize,
    pub assignments_removed: usize,
    pub mappings_changed: usize,
    pub mappings_removed: usize,
    pub users_changed: usize,
    /// Absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub teams_changed: Option<usize>,
    /// Absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub teams_removed: Option<usize>,
    /// Number of the changed or removed resources that a manifest manages; absent if there are none.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub managed_by_manifests: Option<usize>,
}

/// The effect that definitions would have.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct RbacPreview {
    pub changes: Applied,
    /// The caller would still be an administrator.
    pub keeps_admin: bool,
}
