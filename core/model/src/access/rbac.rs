//! Access control: roles, their assignments to users, and mappings of groups to roles.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::{index, resource, unique, yes};
use crate::time::Timestamp;

/// Permissions on one resource, or global permissions.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub struct PermissionGrant {
    /// `pack:acme`, `action:acme:deploy`, …; absent for global permissions.
    pub resource_uid: Option<String>,
    pub permission_types: Vec<String>,
}

impl PermissionGrant {
    /// Returns the part of the uid before its first colon.
    pub fn resource_type(&self) -> Option<&str> {
        self.resource_uid.as_deref().map(|uid| uid.split(':').next().unwrap_or(uid))
    }
}

/// A named set of grants.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Role {
    pub id: Id,
    pub name: String,
    #[serde(default)]
    pub description: String,
    /// Built in: defined by the code, and not editable.
    #[serde(default)]
    pub system: bool,
    #[serde(default)]
    pub grants: Vec<PermissionGrant>,
}

resource!(Role: "roles", |role| { name: Text, system: Int }, [unique(&["name"])]);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct RoleAssignment {
    pub id: Id,
    pub user: String,
    pub role: String,
    /// `assignments/<file>.yaml`, `mappings/<file>.yaml`, `manifest:<name>`, `direct`, or `API`.
    pub source: String,
    #[serde(default)]
    pub description: String,
    /// Assigned through a group at the user's last login.
    #[serde(default)]
    pub is_remote: bool,
}

impl RoleAssignment {
    /// Source of the assignments that administrators make one by one. Definitions and manifests leave them alone.
    pub const DIRECT_SOURCE: &str = "direct";

    pub fn direct(user: &str, role: &str, description: String) -> Self {
        Self {
            id: Self::derive_id(user, role, Self::DIRECT_SOURCE),
            user: user.to_owned(),
            role: role.to_owned(),
            source: Self::DIRECT_SOURCE.to_owned(),
            description,
            is_remote: false,
        }
    }

    pub fn is_direct(&self) -> bool {
        !self.is_remote && self.source == Self::DIRECT_SOURCE
    }

    pub fn derive_id(user: &str, role: &str, source: &str) -> Id {
        let length = user.len();
        Id::of_content(format!("role_assignment:{length}:{user}:{}:{role}:{source}", role.len()).as_bytes())
    }
}

resource!(RoleAssignment: "role_assignments", |assignment| {
    user role source: Text,
    is_remote: Int,
}, [index(&["user"]), index(&["role"])]);

/// Roles that members of a group of the directory service get.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupMapping {
    pub id: Id,
    /// A distinguished name, or the name that the authentication backend uses.
    pub group: String,
    pub roles: Vec<String>,
    pub source: String,
    #[serde(default)]
    pub description: String,
    #[serde(default = "yes")]
    pub enabled: bool,
}

resource!(GroupMapping: "group_mappings", |mapping| { group: Text }, [unique(&["group"])]);

/// Turns RBAC on for every node that doesn't set `rbac.enable`. It is written once, and never changed or removed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RbacSwitch {
    pub id: Id,
    pub user: String,
    pub at: Timestamp,
    /// Nodes that have no other user for actions and sensors may run them as their own.
    #[serde(default)]
    pub allows_node_user: bool,
}

impl RbacSwitch {
    pub fn only_id() -> Id {
        Id::of_content(b"rbac switch")
    }
}

resource!(RbacSwitch: "rbac_switches", |_switch| {}, []);

/// The reason why someone may run an action. All but a role restrict what else they may do with it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GrantOrigin {
    /// A role, or the membership of the team that has the action.
    Role,
    /// The action is shared with the user.
    Share,
    /// Their team uses the action, or has been offered it.
    Lent,
    /// Every team may run the action.
    Harmless,
}

impl GrantOrigin {
    pub fn is_restricted(self) -> bool {
        self != Self::Role
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_of_assignments_are_unambiguous() {
        assert_ne!(RoleAssignment::derive_id("a", "b:c", "x"), RoleAssignment::derive_id("a:b", "c", "x"));
    }
}
