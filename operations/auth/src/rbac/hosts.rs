//! The teams and roles that have rights on a host. No I/O.

use api::hosts::{HostAccess, HostAccessKind};
use model::{Host, Role, Teams};

use super::Permission;

/// Returns an entry for each selector of a team, and each grant of a role, that covers the host. They have no `users`.
pub fn access(host: &Host, teams: &Teams, roles: &[Role]) -> Vec<HostAccess> {
    let mut found = Vec::new();
    for selector in host.selectors() {
        let (text, uid) = (selector.to_string(), selector.uid());
        let entry = |kind, name: &str, permissions| HostAccess {
            kind,
            name: name.to_owned(),
            through: text.clone(),
            permissions,
            users: Vec::new(),
        };
        for team in teams.iter().filter(|team| team.hosts.contains(&text)) {
            found.push(entry(HostAccessKind::Team, &team.name, vec![Permission::HostUse.to_string()]));
        }
        for role in roles {
            let grants = role.grants.iter().filter(|grant| grant.resource_uid.as_ref() == Some(&uid));
            found.extend(grants.map(|grant| entry(HostAccessKind::Role, &role.name, grant.permission_types.clone())));
        }
    }
    found
}

/// Returns a line for each team or role that a change of the host's groups gives rights on it.
pub fn gains(before: Option<&Host>, after: &Host, teams: &Teams, roles: &[Role]) -> Vec<String> {
    let former = before.map(|host| access(host, teams, roles)).unwrap_or_default();
    let describe = |HostAccess { kind, name, through, permissions, .. }| {
        let kind = if kind == HostAccessKind::Team { "team" } else { "role" };
        format!("{kind} {name} gains {} through {through}", permissions.join(", "))
    };
    access(after, teams, roles).into_iter().filter(|entry| !former.contains(entry)).map(describe).collect()
}
