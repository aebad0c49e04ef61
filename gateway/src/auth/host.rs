//! Protection from DNS rebinding: names under which browsers may use the node.
//!
//! Whoever owns a name can let it lead to this node. To a browser, the owner's pages and the node are then one site, so
//! the pages may send anything and read the responses. Only the host that the browser asked for tells them apart.

use std::net::IpAddr;

use http::header::ORIGIN;
use http::request::Parts;
use http::uri::Authority;

use super::origin::{authority, fetch_site, names_sender};
use crate::http::cors::Cors;
use crate::http::{ApiError, Result};

#[derive(Debug, Clone, Default)]
pub struct KnownHosts {
    names: Vec<String>,
}

impl KnownHosts {
    /// Creates the list from host names without a port; `*` stands for any.
    pub fn new(names: &[String]) -> Self {
        Self { names: names.iter().map(|name| name.trim_end_matches('.').to_ascii_lowercase()).collect() }
    }

    /// Returns 403 if the request may come from a page that reached the node under a name of its own.
    ///
    /// Without login, every request must have a known host. With it, such a page has no credential, because cookies
    /// belong to names; but it could try passwords from inside the network, so browsers must use a known host, unless
    /// they came over TLS, where a certificate proves the name. Programs may use any host, and so may pages of allowed
    /// origins.
    pub fn check(&self, parts: &Parts, needs_login: bool, cors: &Cors) -> Result<()> {
        let is_allowed = parts.headers.get(ORIGIN).is_some_and(|origin| cors.allows(origin));
        if is_allowed || (needs_login && !is_from_page_without_tls(parts)) {
            return Ok(());
        }
        // Browsers always send a host.
        let Some(host) = authority(parts) else { return Ok(()) };
        let name = host.parse::<Authority>().map(|authority| authority.host().to_owned()).unwrap_or_default();
        if self.contains(&name) {
            return Ok(());
        }
        let fault = format!("This node isn't known as \"{name}\": add the name to api.allow_host.");
        Err(ApiError::forbidden(fault))
    }

    /// Returns `true` for the configured names, and for those that nobody can let lead here: addresses, and names that
    /// aren't in the public DNS.
    fn contains(&self, host: &str) -> bool {
        let name = host.trim_end_matches('.').to_ascii_lowercase();
        let is_address = name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
        let is_local = name.ends_with(".localhost") || (!name.is_empty() && !name.contains('.'));
        is_address || is_local || self.names.iter().any(|known| *known == name || known == "*")
    }
}

/// Returns `true` for requests of pages that came without TLS. Browsers tell the origin of such a page when it changes
/// something, and nothing else about it.
fn is_from_page_without_tls(parts: &Parts) -> bool {
    let origin = parts.headers.get(ORIGIN).filter(|_| !names_sender(&parts.headers));
    fetch_site(&parts.headers).is_none() && origin.is_some_and(|origin| !origin.as_bytes().starts_with(b"https://"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(headers: &[(&str, &str)]) -> Parts {
        let request = headers.iter().fold(http::Request::builder(), |all, (name, value)| all.header(*name, *value));
        request.body(()).unwrap().into_parts().0
    }

    fn is_served(known: &KnownHosts, headers: &[(&str, &str)], needs_login: bool) -> bool {
        known.check(&parts(headers), needs_login, &Cors::new(&["http://ui.example".to_owned()])).is_ok()
    }

    #[test]
    fn names_that_others_can_own_must_be_configured() {
        let known = KnownHosts::new(&["Squall.example.".to_owned()]);
        for (host, expected) in [
            ("127.0.0.1:8080", true),
            ("192.0.2.7", true),
            ("[::1]:8080", true),
            ("localhost:8080", true),
            ("ui.localhost", true),
            ("box1:8080", true),
            ("squall.example:8080", true),
            ("SQUALL.EXAMPLE.", true),
            ("evil.example", false),
            ("evil.example.", false),
            ("squall.example.evil.example", false),
            ("127.0.0.1.evil.example", false),
        ] {
            assert_eq!(is_served(&known, &[("host", host)], false), expected, "{host}");
        }
        assert!(is_served(&known, &[], false));
        assert!(is_served(&KnownHosts::new(&["*".to_owned()]), &[("host", "evil.example")], false));
    }

    #[test]
    fn with_login_only_pages_without_tls_are_checked() {
        let host = ("host", "squall.example");
        for (more, with_login, without) in [
            (None, true, false),
            (Some(("origin", "https://squall.example")), true, false),
            (Some(("sec-fetch-site", "same-origin")), true, false),
            (Some(("origin", "http://squall.example")), false, false),
            (Some(("origin", "eventgrid.azure.net")), true, false),
            (Some(("origin", "null")), false, false),
            (Some(("origin", "http://ui.example")), true, true),
        ] {
            let headers: Vec<_> = std::iter::once(host).chain(more).collect();
            let served = [true, false].map(|needs_login| is_served(&KnownHosts::default(), &headers, needs_login));
            assert_eq!(served, [with_login, without], "{more:?}");
        }
    }
}
