//! Reasons why somebody has a permission, for administrators.

use api::users::PermissionReason;
use model::{PermissionGrant, Role};

use super::teams::is_team_role;
use super::{Grants, Permission, Target};

/// Returns the first role that gives a permission on the resource, or without one a global permission. `None` if the
/// roles don't give it.
pub fn find_reason(roles: &[Role], permission: Permission, target: Option<&Target>) -> Option<PermissionReason> {
    let gives = |role: &Role| {
        let grants = Grants::from_roles([role]);
        match target {
            Some(target) => grants.can_on(permission, target),
            None => grants.can(permission),
        }
    };
    let role = roles.iter().find(|role| gives(role))?;
    let suffices = |grant: &&PermissionGrant| {
        gives(&Role { system: is_team_role(role), grants: vec![(*grant).clone()], ..role.clone() })
    };
    Some(PermissionReason { role: role.name.clone(), grant: role.grants.iter().find(suffices).cloned() })
}
