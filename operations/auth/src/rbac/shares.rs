//! Shares: direct assignments of the role `shared:PACK.ACTION`. Like the role of a team's member, that role isn't stored,
//! but follows from its name.

use model::{PermissionGrant, Role, RoleAssignment};

use super::apply::role_id;
use super::{Permission, Target};

const PREFIX: &str = "shared:";

pub fn role_name(action: &str) -> String {
    format!("{PREFIX}{action}")
}

/// Returns the ref of the action, if the assignment is a share.
pub fn shared_action(assignment: &RoleAssignment) -> Option<&str> {
    assignment.role.strip_prefix(PREFIX).filter(|_| assignment.is_direct())
}

/// Returns the ref of the action, if this is the role of a share. Stored roles with such a name are never system roles.
pub(super) fn action_of_role(role: &Role) -> Option<&str> {
    role.name.strip_prefix(PREFIX).filter(|_| role.system)
}

pub(super) fn role(action: &str) -> Role {
    let grant = PermissionGrant {
        resource_uid: Some(Target::action(action).uid),
        permission_types: vec![Permission::ActionExecute.to_string(), Permission::ActionView.to_string()],
    };
    let name = role_name(action);
    Role { id: role_id(&name), name, description: String::new(), system: true, grants: vec![grant] }
}
