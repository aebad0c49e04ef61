//! Grants that are valid, but don't do what they seem to.

use model::PermissionGrant;

use super::Permission;

/// Types of resources whose UIDs contain a pack and a name.
const PACK_CONTENT: [&str; 5] = ["action", "action_alias", "policy", "rule", "sensor_type"];

/// Returns a message for each likely mistake in a role.
pub fn role_warnings(role: &str, grants: &[PermissionGrant]) -> Vec<String> {
    let uids = grants.iter().filter_map(|grant| grant.resource_uid.as_deref());
    let mut warnings: Vec<String> =
        uids.filter_map(|uid| Some(format!("role \"{role}\": \"{uid}\" {}", uid_mistake(uid)?))).collect();
    let has = |wanted: Permission| {
        grants.iter().flat_map(|grant| &grant.permission_types).any(|name| name == wanted.as_str())
    };
    if has(Permission::InquiryView) && !has(Permission::InquiryRespond) {
        warnings.push(format!(
            "role \"{role}\": inquiry_view also permits responding to inquiries other than approvals; inquiry_list only \
             shows them"
        ));
    }
    if has(Permission::PackAll) && !has(Permission::PackView) {
        warnings.push(format!("role \"{role}\": pack_all doesn't include pack_view, or any other permission"));
    }
    warnings
}

fn uid_mistake(uid: &str) -> Option<String> {
    let (kind, name) = uid.split_once(':')?;
    if name.contains('*') {
        return Some("is matched literally: resource_uid has no wildcards".to_owned());
    }
    (PACK_CONTENT.contains(&kind) && !name.contains(':')).then(|| format!("matches nothing: write {kind}:PACK:NAME"))
}
