//! Expands a list of hosts, given the members of its groups. Nodes and the tests of packs share this.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use model::execution::hosts::{LABEL_SEPARATOR, MAX_HOSTS};
use model::host::selector::{HostItem, Selector};
use model::shorten;

/// Maximum number of groups in one list.
const MAX_GROUPS: usize = 200;

/// The names of each group's hosts.
pub type Groups = BTreeMap<String, Vec<String>>;

/// Returns the groups that a list includes or excludes.
pub fn groups_in(list: &str) -> Result<BTreeSet<&str>, String> {
    let groups = Vec::from_iter(HostItem::split(list).filter_map(|item| match item {
        HostItem::Included(Selector::Group(name)) | HostItem::Excluded(Selector::Group(name)) => Some(name),
        _ => None,
    }));
    if groups.len() > MAX_GROUPS {
        return Err(format!("A list can name {MAX_GROUPS} groups."));
    }
    Ok(BTreeSet::from_iter(groups))
}

/// Returns the items without groups, exclusions and repetitions.
pub fn expand(list: &str, groups: &Groups) -> Result<Vec<String>, String> {
    let (mut included, mut excluded, mut seen) = (Vec::new(), HashSet::new(), HashSet::new());
    for item in HostItem::split(list) {
        let items = match item {
            HostItem::Plain(text) if text.starts_with(['-', '!']) => {
                let text = shorten::name(text);
                return Err(format!("{text:?} isn't a host. To leave one out, write -host:NAME."));
            }
            HostItem::Plain(text) if is_misspelled(item) => {
                let text = shorten::name(text);
                return Err(format!(
                    "{text:?} isn't a selector. Write host:NAME or group:NAME, with commas between them."
                ));
            }
            HostItem::Plain(text) => vec![text.to_owned()],
            HostItem::Included(Selector::Group(group)) | HostItem::Excluded(Selector::Group(group)) => {
                groups.get(group).into_iter().flatten().map(|name| Selector::Host(name).to_string()).collect()
            }
            HostItem::Included(host) | HostItem::Excluded(host) => vec![host.to_string()],
        };
        match item {
            HostItem::Excluded(_) => excluded.extend(items),
            _ => included.extend(items.into_iter().filter(|item| seen.insert(item.clone()))),
        }
        if included.len().max(excluded.len()) > MAX_HOSTS {
            return Err(format!("A list can select {MAX_HOSTS} hosts."));
        }
    }
    included.retain(|item| !excluded.contains(item));
    Ok(included)
}

/// Returns `true` for an item that looks like a selector, and can't be an address. `group:22` and `group:a:b` can.
pub fn is_misspelled(item: HostItem<'_>) -> bool {
    let HostItem::Plain(text) = item else { return false };
    let address = text.rsplit_once(LABEL_SEPARATOR).map_or(text, |(address, _)| address);
    let Some((kind, rest)) = address.split_once(':') else { return false };
    let is_address = rest.contains('@')
        || (!address.contains(char::is_whitespace) && (rest.contains(':') || rest.parse::<u16>().is_ok()));
    !is_address && ["host", "hosts", "group", "groups"].iter().any(|known| kind.trim().eq_ignore_ascii_case(known))
}
