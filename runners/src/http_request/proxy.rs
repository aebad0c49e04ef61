//! The choice of a request's proxy, by the rules of Python's `requests`.

use std::net::IpAddr;

use http::HeaderValue;
use ipnet::IpNet;
use url::Url;

use super::CallError;
use super::connect::host_of;
use super::request::{basic_authorization, credentials};

const SOCKS_PORT: u16 = 1080;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Protocol {
    Http,
    Https,
    Socks4,
    Socks5,
}

pub struct ProxyServer {
    pub protocol: Protocol,
    /// If `false`, the node resolves the names of hosts, and the proxy gets addresses.
    pub can_resolve: bool,
    pub host: String,
    pub port: u16,
    /// User name and password.
    pub credentials: Option<(String, String)>,
}

impl ProxyServer {
    /// Returns the proxy for a URL: the one that the action has `given`, or else that of the node's environment.
    pub fn select(url: &Url, given: Option<&str>) -> Result<Option<Self>, CallError> {
        let name = format!("{}_proxy", url.scheme());
        if let Some(text) = given {
            return Self::parse(text, &format!("the parameter {name}")).map(Some);
        }
        let mut lists = ["no_proxy", "NO_PROXY"].into_iter().filter_map(|name| std::env::var(name).ok());
        let no_proxy = lists.find(|list| !list.is_empty()).unwrap_or_default();
        if is_excluded(&no_proxy, &host_of(url), url.port_or_known_default().unwrap_or(80)) {
            return Ok(None);
        }
        let found = variable(&name).or_else(|| variable("all_proxy"));
        found.map(|(name, text)| Self::parse(&text, &format!("the node's variable {name}"))).transpose()
    }

    fn parse(text: &str, source: &str) -> Result<Self, CallError> {
        // The URL may contain a password, so the error doesn't repeat it.
        let invalid = || {
            CallError::Failed(format!(
                "the URL of the proxy is invalid. Set {source} to SCHEME://[USER:PASSWORD@]HOST:PORT, with the scheme \
                 http, https, socks4, socks4a, socks5 or socks5h, and percent-encode the user and password"
            ))
        };
        let default_scheme = if text.contains("://") { "" } else { "http://" };
        let url = Url::parse(&format!("{default_scheme}{}", text.trim()));
        let url = url.ok().filter(Url::has_host).ok_or_else(invalid)?;
        let (protocol, can_resolve) = match url.scheme() {
            "http" => (Protocol::Http, true),
            "https" => (Protocol::Https, true),
            "socks4" => (Protocol::Socks4, false),
            "socks4a" => (Protocol::Socks4, true),
            "socks5" => (Protocol::Socks5, false),
            "socks5h" => (Protocol::Socks5, true),
            _ => return Err(invalid()),
        };
        let port = url.port_or_known_default().unwrap_or(SOCKS_PORT);
        Ok(Self { protocol, can_resolve, host: host_of(&url), port, credentials: credentials(&url) })
    }

    /// Returns the value of `Proxy-Authorization`.
    pub fn authorization(&self) -> Result<Option<HeaderValue>, CallError> {
        Ok(self.credentials.as_ref().map(|(name, password)| basic_authorization(name, password)).transpose()?)
    }
}

/// Returns a variable's actual name and its value. The lower-case name hides the upper-case one, even if it is empty.
fn variable(name: &str) -> Option<(String, String)> {
    let read = |name: String| std::env::var(&name).ok().map(|value| (name, value));
    read(name.to_owned()).or_else(|| read(name.to_uppercase())).filter(|(_, value)| !value.is_empty())
}

/// Returns `true` if `no_proxy` has `*`, or the host, its domain or its network, without a port or with this one.
fn is_excluded(no_proxy: &str, host: &str, port: u16) -> bool {
    let address = host.parse::<IpAddr>().ok();
    no_proxy.to_lowercase().split(',').map(str::trim).any(|entry| {
        let (name, has_other_port) = match entry.rsplit_once(':') {
            // Without brackets, an IPv6 address has no port.
            Some((name, only)) if name.ends_with(']') || !name.contains(':') => (name, only.parse::<u16>() != Ok(port)),
            _ => (entry, false),
        };
        let name = name.trim_start_matches(['.', '[']).trim_end_matches(']');
        let network = name.parse::<IpNet>().ok().or_else(|| name.parse::<IpAddr>().ok().map(IpNet::from));
        let is_host = match (network, address) {
            (Some(network), Some(address)) => network.contains(&address),
            _ => !name.is_empty() && host.strip_suffix(name).is_some_and(|rest| rest.is_empty() || rest.ends_with('.')),
        };
        entry == "*" || (is_host && !has_other_port)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_proxy_names_domains_networks_and_ports() {
        for (no_proxy, host, port, expected) in [
            ("*", "10.0.0.1", 80, true),
            ("a, b.example:8080", "b.example", 8080, true),
            (".B.example:8080", "x.b.example", 8080, true),
            ("b.example", "x.b.example", 80, true),
            ("b.example:8080", "b.example", 80, false),
            ("b.example:80", "ab.example", 80, false),
            ("[::1]:80", "::1", 80, true),
            ("0:0::1", "::1", 80, true),
            ("fd00::/8", "fd12::1", 80, true),
            ("::1", "::", 1, false),
            ("", "b.example", 80, false),
            ("a,", "b.example.", 80, false),
        ] {
            assert_eq!(is_excluded(no_proxy, host, port), expected, "{no_proxy} {host}:{port}");
        }
    }
}
