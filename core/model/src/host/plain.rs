//! Hosts that are named without a selector. They keep their own route, but maintenance and locks recognize them.

use super::Host;
use super::address::canonical;
use super::selector::HostItem;
use crate::execution::hosts::{LABEL_SEPARATOR, host_key, host_name};

const SSH_PORT: u16 = 22;

/// An item `[user@]address[:port][ as label]`, in lower case.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PlainHost {
    pub address: String,
    pub port: u16,
    pub label: Option<String>,
}

impl PlainHost {
    /// Returns the plain items of a list. `port` applies to those without one.
    pub fn all_in(list: &str, port: Option<u16>) -> impl Iterator<Item = Self> {
        HostItem::split(list).filter_map(move |item| {
            let HostItem::Plain(item) = item else { return None };
            let (target, label) =
                item.rsplit_once(LABEL_SEPARATOR).map_or((item, None), |(target, label)| (target, Some(label)));
            let address = host_name(target)?;
            let own_port =
                target.rsplit_once(':').filter(|(before, _)| before.trim_end_matches(']').ends_with(address));
            Some(Self {
                address: host_key(address),
                port: own_port.and_then(|(_, port)| port.parse().ok()).or(port).unwrap_or(SSH_PORT),
                label: label.map(host_key),
            })
        })
    }

    pub fn names(&self) -> impl Iterator<Item = &String> {
        std::iter::once(&self.address).chain(&self.label)
    }

    /// Returns `true` if it has the host's name, or its address and port, in any spelling.
    pub fn is(&self, host: &Host) -> bool {
        self.matches(host, |own, registered| canonical(own) == canonical(registered))
    }

    /// Like [`Self::is`], but compares the spelling literally, apart from case. Release 0.5.0 matches hosts in this way
    /// when it takes locks.
    pub fn is_literally(&self, host: &Host) -> bool {
        self.matches(host, str::eq_ignore_ascii_case)
    }

    fn matches(&self, host: &Host, is_same: fn(&str, &str) -> bool) -> bool {
        self.names().any(|name| is_same(name, &host.name))
            || (self.port == host.login.port.unwrap_or(SSH_PORT) && is_same(&self.address, host.address()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::host::HostSettings;

    #[test]
    fn a_host_is_recognized_by_its_name_or_by_its_address_and_port() {
        let settings =
            HostSettings { address: Some("fd00::1".to_owned()), port: Some(2222), ..HostSettings::default() };
        let host = Host::new("Web1", crate::Timestamp::default()).with_settings(settings);
        let is_named = |list, port| PlainHost::all_in(list, port).any(|plain| plain.is(&host));
        for list in ["db,ana@WEB1:7", "[FD00::1]:2222", "192.0.2.1 as web1", "web1.", "[fd00:0::01]:2222"] {
            assert!(is_named(list, None), "{list}");
        }
        for list in ["fd00::1", "[fd00::1]:22", "web10", "-host:Web1"] {
            assert!(!is_named(list, None), "{list}");
        }
        assert!(is_named("fd00::1", Some(2222)));
    }
}
