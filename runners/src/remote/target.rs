//! Parser for the parameter `hosts`.

use std::collections::{HashMap, HashSet};

use model::execution::hosts::{LABEL_SEPARATOR, host_name};

/// Port where neither the item, nor the parameter `port`, nor the ssh configuration names one.
pub const SSH_PORT: u16 = 22;

/// Item of `hosts`.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Target {
    /// User, if the item names one.
    pub user: Option<String>,
    /// Name or address; an IPv6 address without brackets.
    pub host: String,
    /// Port, if the item names one.
    pub port: Option<u16>,
    /// The name after ` as `, for the result, the log and the history. It has no effect on the route.
    pub label: Option<String>,
}

impl Target {
    fn name(&self) -> &str {
        self.label.as_ref().unwrap_or(&self.host)
    }
}

#[derive(Debug, thiserror::Error)]
pub enum InvalidHost {
    #[error("Invalid host \"{0}\"")]
    Malformed(String),
    #[error("Two different hosts are named \"{0}\"")]
    Ambiguous(String),
    #[error("\"{0}\" was deleted, or wasn't among the hosts when the execution was requested. Request it again.")]
    Unselected(String),
}

/// Parses a comma-separated list. Whitespace around items and empty items are ignored.
pub fn parse_hosts(list: &str) -> Result<Vec<Target>, InvalidHost> {
    let items = list.split(',').map(str::trim).filter(|item| !item.is_empty());
    let targets = items.map(parse_labeled).collect::<Result<Vec<_>, _>>()?;
    require_distinct(&targets)?;
    Ok(targets)
}

pub fn require_distinct(targets: &[Target]) -> Result<(), InvalidHost> {
    let mut hosts = HashMap::new();
    for target in targets {
        if hosts.insert(target.name(), &target.host).is_some_and(|other| *other != target.host) {
            return Err(InvalidHost::Ambiguous(target.name().to_owned()));
        }
    }
    Ok(())
}

fn parse_labeled(item: &str) -> Result<Target, InvalidHost> {
    match item.rsplit_once(LABEL_SEPARATOR).filter(|(_, label)| host_name(label) == Some(*label)) {
        Some((host, label)) => Ok(Target { label: Some(label.to_owned()), ..parse_host(host)? }),
        None => parse_host(item),
    }
}

/// Parses `host`, `host:port`, an IPv6 address with or without brackets, or `[v6]:port`; each may follow `user@`.
pub fn parse_host(item: &str) -> Result<Target, InvalidHost> {
    let invalid = || InvalidHost::Malformed(item.to_owned());
    let (user, item) = item.rsplit_once('@').map_or((None, item), |(user, rest)| (Some(user), rest));
    let target = |host, port| target(user, host, port);
    if let Some(rest) = item.strip_prefix('[') {
        let (host, rest) = rest.split_once(']').ok_or_else(invalid)?;
        let port = match rest {
            "" => None,
            rest => Some(rest.strip_prefix(':').and_then(|port| port.parse().ok()).ok_or_else(invalid)?),
        };
        return target(host, port).ok_or_else(invalid);
    }
    // An item with two or more colons is an IPv6 address without brackets, which can't have a port.
    match item.split_once(':') {
        Some((host, port)) if !port.contains(':') => target(host, Some(port.parse().map_err(|_| invalid())?)),
        _ => target(item, None),
    }
    .ok_or_else(invalid)
}

fn target(user: Option<&str>, host: &str, port: Option<u16>) -> Option<Target> {
    // A longer name is rejected, because the checks of hosts ignore it. With leading zeros, it could still be a valid
    // address.
    let has_valid_length = (1..=model::execution::hosts::MAX_NAME_BYTES).contains(&host.len());
    let is_plain = has_valid_length && !host.starts_with('-') && !host.contains(char::is_whitespace);
    (is_plain && port != Some(0) && user != Some("")).then(|| Target {
        user: user.map(str::to_owned),
        host: host.to_owned(),
        port,
        label: None,
    })
}

/// Returns the keys of the result: the host's name, with the port if the name occurs with several ports, and with the
/// user if even that is ambiguous. In StackStorm such hosts overwrite each other's results.
pub fn result_keys(targets: &[Target], ports: &[u16]) -> Vec<String> {
    let mut logins: HashMap<&str, HashSet<(u16, Option<&str>)>> = HashMap::new();
    for (target, port) in targets.iter().zip(ports) {
        logins.entry(target.name()).or_default().insert((*port, target.user.as_deref()));
    }
    let key = |(target, port): (&Target, &u16)| {
        let host = target.name();
        let all = &logins[host];
        let on_port = all.iter().filter(|(other, _)| other == port).count();
        let key = if on_port < all.len() { format!("{host}:{port}") } else { host.to_owned() };
        match &target.user {
            Some(user) if on_port > 1 => format!("{user}@{key}"),
            _ => key,
        }
    };
    targets.iter().zip(ports).map(key).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one(item: &str) -> (String, Option<u16>) {
        let target = parse_host(item).unwrap();
        (target.host, target.port)
    }

    #[test]
    fn every_form_of_a_host() {
        assert_eq!(one("a.example"), ("a.example".to_owned(), None));
        assert_eq!(one("a.example:5555"), ("a.example".to_owned(), Some(5555)));
        assert_eq!(one("10.0.0.1:23"), ("10.0.0.1".to_owned(), Some(23)));
        assert_eq!(one("fe80::1"), ("fe80::1".to_owned(), None));
        assert_eq!(one("[::1]"), ("::1".to_owned(), None));
        assert_eq!(one("[::1]:2222"), ("::1".to_owned(), Some(2222)));
        for wrong in ["a:b", "a:", "[::1", "[::1]x", "a:99999", "a:0", "-oProxy", ":22", "a b"] {
            assert!(parse_host(wrong).is_err(), "{wrong}");
        }
    }

    #[test]
    fn lists_leave_out_what_is_empty() {
        let hosts = parse_hosts(" a , ,b:1,, ").unwrap();
        assert_eq!(hosts.iter().map(|target| target.host.as_str()).collect::<Vec<_>>(), ["a", "b"]);
        assert!(parse_hosts(" , ").unwrap().is_empty());
    }

    #[test]
    fn names_with_several_ports_are_told_apart() {
        let hosts = parse_hosts("a:1,a:2,b:1,c,c").unwrap();
        let keys = result_keys(&hosts, &[1, 2, 1, 22, 22]);
        assert_eq!(keys, ["a:1", "a:2", "b", "c", "c"]);
    }

    proptest::proptest! {
        #[test]
        fn any_text_is_a_host_or_refused(text in "\\PC{0,30}") {
            if let Ok(hosts) = parse_hosts(&text) {
                for host in hosts {
                    proptest::prop_assert!(!host.host.is_empty());
                    proptest::prop_assert_ne!(host.port, Some(0));
                }
            }
        }
    }
}
