//! The identity of a host, whichever way a step spells it.

use model::execution::hosts::{LABEL_SEPARATOR, host_key, host_name};
use model::host::HostLogin;

const SSH_PORT: u16 = 22;

/// A host without its user. Two ports of one address are two hosts, because they may lead to different machines.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Host {
    /// Without the port.
    pub name: String,
    port: Option<u16>,
    /// The key of the address that the name stands for, if that is known.
    pub address: Option<String>,
}

impl Host {
    /// Reads `host:NAME`, `[user@]address[:port]` or `ADDRESS as NAME`.
    pub fn parse(item: &str) -> Option<Self> {
        if let Some((address, label)) = item.rsplit_once(LABEL_SEPARATOR) {
            return Some(Self { address: Self::parse(address).map(|host| host.key()), ..Self::parse(label)? });
        }
        let name = host_name(item)?;
        let after_name = item.trim().rsplit('@').next()?.trim_start_matches('[').strip_prefix(name);
        let port = after_name.and_then(|rest| rest.trim_start_matches(']').strip_prefix(':')?.parse().ok());
        Some(Self { name: name.to_owned(), port: port.filter(|port| *port != SSH_PORT), address: None })
    }

    /// Returns the key of the address at which a registered host is reached.
    pub fn address_of(&self, login: &HostLogin) -> String {
        let name = login.address.clone().unwrap_or_else(|| self.name.clone());
        Self { name, port: login.port.filter(|port| *port != SSH_PORT), address: None }.key()
    }

    pub fn label(&self) -> String {
        match self.port {
            None => self.name.clone(),
            Some(port) if self.name.contains(':') => format!("[{}]:{port}", self.name),
            Some(port) => format!("{}:{port}", self.name),
        }
    }

    pub fn key(&self) -> String {
        host_key(&self.label())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn spellings_of_a_host_have_one_key() {
        let key = |item| Host::parse(item).map(|host| host.key());
        for item in ["web1", "host:web1", "ana@Web1", " web1:22", "192.0.2.1:2222 as web1"] {
            assert_eq!(key(item).as_deref(), Some("web1"), "{item}");
        }
        assert_eq!(key("ana@web1:2222").as_deref(), Some("web1:2222"));
        assert_eq!(key("ana@[::1]:2222").as_deref(), Some("[::1]:2222"));
        assert_eq!(key("fe80::1").as_deref(), Some("fe80::1"));
        assert_eq!(key("host:host").as_deref(), Some("host"));
        for item in ["group:web", "********", "https://a/b", ""] {
            assert_eq!(key(item), None, "{item}");
        }
    }
}
