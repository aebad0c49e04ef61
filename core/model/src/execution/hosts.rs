//! The hosts on which an execution acts.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// Precedes a second name for a host, as in `192.0.2.1 as web1`. Both are recorded.
pub const LABEL_SEPARATOR: &str = " as ";

/// Maximum number of hosts that an execution records.
pub const MAX_HOSTS: usize = 10_000;
/// Maximum size of all names. With it, the largest document and its keys still fit into MongoDB's limit.
const MAX_TOTAL_BYTES: usize = 768 << 10;
pub const MAX_NAME_BYTES: usize = 253;

/// Names or addresses as they were written, without users and ports.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hosts {
    names: BTreeSet<String>,
    /// Set if hosts were left out because of the limits.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_truncated: bool,
}

impl Hosts {
    pub const fn names(&self) -> &BTreeSet<String> {
        &self.names
    }

    /// Adds names as far as the limits allow.
    pub fn add<'a>(&mut self, names: impl IntoIterator<Item = &'a str>) {
        let mut bytes: usize = self.names.iter().map(String::len).sum();
        for name in names {
            if self.names.contains(name) {
                continue;
            }
            bytes += name.len();
            if self.names.len() >= MAX_HOSTS || bytes > MAX_TOTAL_BYTES {
                self.is_truncated = true;
                return;
            }
            self.names.insert(name.to_owned());
        }
    }

    pub fn retain(&mut self, is_kept: impl Fn(&str) -> bool) {
        self.names.retain(|name| is_kept(name));
    }

    pub(super) fn keys(&self) -> Vec<String> {
        self.names.iter().map(|name| host_key(name)).collect()
    }
}

/// Returns the key by which a host's executions are found.
pub fn host_key(name: &str) -> String {
    name.to_lowercase()
}

/// Returns the hosts in a text that separates them by commas or line breaks.
pub fn host_names(list: &str) -> impl Iterator<Item = &str> {
    list.split([',', '\n']).filter_map(host_name)
}

/// Returns the host in `[user@]host[:port]` or `host:NAME`; `None` if the text names no single host.
pub fn host_name(item: &str) -> Option<&str> {
    if let Some(name) = crate::host::selector::Selector::host_in(item.trim()) {
        return Some(name);
    }
    let address = item.trim().rsplit('@').next().filter(|_| !item.contains(','))?;
    let name = match (address.strip_prefix('['), address.split_once(':')) {
        (Some(bracketed), _) => bracketed.split_once(']')?.0,
        // With more colons, it is an IPv6 address.
        (None, Some((name, port))) if !port.contains(':') => port.parse::<u16>().ok().map(|_| name)?,
        (None, _) => address,
    };
    let is_plain = name.chars().all(|c| c.is_alphanumeric() || "-._:%+".contains(c));
    (is_plain && (1..=MAX_NAME_BYTES).contains(&name.len())).then_some(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_lack_users_and_ports() {
        let list = " db1 ,ana@Web1:2222,[::1]:22\nfe80::1%eth0,,web*,{{ host }},a:b,https://a/b";
        assert_eq!(Vec::from_iter(host_names(list)), ["db1", "Web1", "::1", "fe80::1%eth0"]);
    }
}
