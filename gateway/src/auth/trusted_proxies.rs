//! Client addresses of requests that come through proxies.
//!
//! Anybody can send any header, so only headers of trusted proxies are believed. Such a proxy is known by its address,
//! by a secret, or by both. Actions run on the node's own host, so an address of this host alone proves nothing.

use std::net::{IpAddr, Ipv6Addr, SocketAddr};

use http::HeaderMap;
use model::Secret;
use subtle::ConstantTimeEq;

use super::address_range::AddressRange;

/// Header in which proxies send their secret.
pub const SECRET_HEADER: &str = "x-proxy-secret";

#[derive(Debug, Clone, Default)]
pub struct TrustedProxies {
    /// If empty, any address is accepted with the right secret.
    pub addresses: Vec<AddressRange>,
    pub secret: Option<Secret>,
}

impl TrustedProxies {
    fn has_address(&self, address: IpAddr) -> bool {
        self.addresses.iter().any(|range| range.contains(address))
    }

    pub fn is_trusted(&self, peer: Option<SocketAddr>, headers: &HeaderMap) -> bool {
        let from = peer.map(|peer| peer.ip().to_canonical());
        let is_known = from.is_some_and(|from| self.has_address(from));
        match &self.secret {
            None => is_known,
            Some(secret) => {
                let shown = headers.get(SECRET_HEADER).map_or(&[][..], |value| value.as_bytes());
                let secret = secret.reveal().as_bytes();
                let is_right = !secret.is_empty() && bool::from(secret.ct_eq(shown));
                is_right && from.is_some() && (is_known || self.addresses.is_empty())
            }
        }
    }

    /// Returns the client's address: the peer's, unless that is a trusted proxy with an `X-Forwarded-For` header. Each
    /// proxy appends the address of its own peer, so the last address that isn't a proxy's is the client's; the ones
    /// before it may be made up by the client.
    pub fn client_ip(&self, peer: Option<SocketAddr>, headers: &HeaderMap) -> Option<IpAddr> {
        let mut client_ip = peer?.ip().to_canonical();
        if !self.is_trusted(peer, headers) {
            return Some(client_ip);
        }
        let lines: Vec<&str> =
            headers.get_all("x-forwarded-for").iter().filter_map(|line| line.to_str().ok()).collect();
        for address in lines.iter().flat_map(|line| line.split(',')).rev() {
            let Some(address) = parse(address.trim()) else { break };
            client_ip = address;
            if !self.has_address(address) {
                break;
            }
        }
        Some(client_ip)
    }
}

/// Returns the address by which callers are counted: an IPv6 host has the whole /64 that it is in.
pub fn network(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V4(_) => address,
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & !u128::from(u64::MAX)).into(),
    }
}

/// Parses an address, to which some proxies add the port.
fn parse(text: &str) -> Option<IpAddr> {
    let address = text.parse().ok().or_else(|| text.parse::<SocketAddr>().ok().map(|address| address.ip()));
    address.map(|address| address.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(&'static str, &'static str)]) -> HeaderMap {
        pairs
            .iter()
            .map(|(name, value)| (http::HeaderName::from_static(name), http::HeaderValue::from_static(value)))
            .collect()
    }

    fn front(secret: Option<&str>) -> TrustedProxies {
        let addresses =
            ["10.0.0.1", "10.0.0.2", "10.244.0.0/16", "fd00::/64"].map(|text| text.parse().unwrap()).to_vec();
        TrustedProxies { addresses, secret: secret.map(Secret::new) }
    }

    fn peer(text: &str) -> Option<SocketAddr> {
        Some(SocketAddr::new(text.parse().unwrap(), 1234))
    }

    #[test]
    fn only_front_ends_say_who_the_client_is() {
        let front = front(None);
        for (from, forwarded, client) in [
            ("10.0.0.1", "192.0.2.7", "192.0.2.7"),
            ("::ffff:10.0.0.1", "192.0.2.7", "192.0.2.7"),
            // The client's own entries come first; a second proxy is skipped.
            ("10.0.0.1", "198.51.100.1, 192.0.2.7:4711, 10.0.0.2", "192.0.2.7"),
            ("10.244.3.9", "192.0.2.7, fd00::5", "192.0.2.7"),
            ("10.245.0.1", "192.0.2.7", "10.245.0.1"),
            ("10.0.0.1", "unknown", "10.0.0.1"),
            ("192.0.2.9", "192.0.2.7", "192.0.2.9"),
        ] {
            let got = front.client_ip(peer(from), &headers(&[("x-forwarded-for", forwarded)]));
            assert_eq!(got, Some(client.parse().unwrap()), "{from}: {forwarded}");
        }
        assert_eq!(front.client_ip(None, &headers(&[])), None);
    }

    #[test]
    fn hosts_with_many_addresses_are_one() {
        for (address, counted) in [("192.0.2.7", "192.0.2.7"), ("2001:db8:1:2:3:4:5:6", "2001:db8:1:2::")] {
            assert_eq!(network(address.parse().unwrap()).to_string(), counted);
        }
    }

    #[test]
    fn a_secret_is_needed_where_there_is_one() {
        let right = headers(&[(SECRET_HEADER, "s3cret")]);
        let front = front(Some("s3cret"));
        assert!(front.is_trusted(peer("10.0.0.1"), &right));
        assert!(!front.is_trusted(peer("10.0.0.1"), &headers(&[(SECRET_HEADER, "other")])));
        assert!(!front.is_trusted(peer("10.0.0.1"), &headers(&[])));
        assert!(!front.is_trusted(peer("10.0.0.3"), &right));
        let anywhere = TrustedProxies { addresses: Vec::new(), ..front };
        assert!(anywhere.is_trusted(peer("10.0.0.3"), &right) && !anywhere.is_trusted(peer("10.0.0.3"), &headers(&[])));
        assert!(!TrustedProxies::default().is_trusted(peer("127.0.0.1"), &right));
    }
}
