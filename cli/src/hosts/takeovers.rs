//! Stops a sync in which a collision of names would give a registered name to another machine or group.
//!
//! The inventory's `42` is registered as `host_42`. If the inventory then gains a `host_42`, that one would take over the
//! name, and with it the rights, the history and the trusted keys.

use std::collections::BTreeMap;

use api::hosts::{Host, HostSettings};

use super::inventory::Names;

/// Returns an error for the first name that would change its meaning. `found` has the inventory's names.
pub fn check(
    found: &BTreeMap<String, HostSettings>,
    registered: &[Host],
    hosts: &Names,
    groups: &Names,
) -> Result<(), String> {
    let registered = BTreeMap::from_iter(registered.iter().map(|host| (host.name.as_str(), host)));
    for (name, settings) in found {
        let Some(known) = hosts.translate(name).ok().and_then(|valid| registered.get(valid.as_str())) else { continue };
        let is_same_machine =
            known.address() == settings.address.as_ref().unwrap_or(name) && known.login.port == settings.port;
        if let Some(rival) = hosts.rival(name).filter(|_| !is_same_machine) {
            return Err(format!(
                "The hosts {rival:?} and {name:?} have the same name in Squall, and the sync would move that host to \
                 another address. Rename one of them in the inventory."
            ));
        }
        for group in known.groups.iter().filter(|group| !settings.groups.contains(group)) {
            if let Some(rival) = groups.rival(group).filter(|rival| settings.groups.contains(rival)) {
                return Err(format!(
                    "The groups {rival:?} and {group:?} have the same name in Squall, and the sync would replace that \
                     group's members. Rename one of them in the inventory."
                ));
            }
        }
    }
    Ok(())
}
