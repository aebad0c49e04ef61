//! Tunnels through SOCKS proxies.

use std::future::ready;
use std::io;
use std::net::SocketAddr;

use http::Uri;
use hyper_util::client::legacy::connect::proxy::{SocksV4, SocksV5};
use hyper_util::rt::TokioIo;
use tokio::net::{TcpStream, lookup_host};
use tower::{ServiceExt, service_fn};
use url::Url;

use super::CallError;
use super::connect::host_of;
use super::proxy::{Protocol, ProxyServer};

/// Asks the proxy at the other end of `stream` for a connection to the URL's host.
pub async fn tunnel(stream: TcpStream, proxy: &ProxyServer, url: &Url, port: u16) -> Result<TcpStream, CallError> {
    let target: Uri = if proxy.can_resolve {
        format!("{}:{port}", url.host_str().unwrap_or_default()).parse()?
    } else {
        resolve(&host_of(url), port).await?.to_string().parse()?
    };
    // The handshakes expect a service that connects to the proxy.
    let mut stream = Some(TokioIo::new(stream));
    let connector = service_fn(move |_: Uri| ready(stream.take().ok_or(io::ErrorKind::NotConnected)));
    let opened = if proxy.protocol == Protocol::Socks4 {
        SocksV4::new(Uri::default(), connector).oneshot(target).await
    } else {
        let mut socks = SocksV5::new(Uri::default(), connector);
        if let Some((name, password)) = proxy.credentials.clone() {
            socks = socks.with_auth(name, password);
        }
        socks.oneshot(target).await
    };
    opened.map(TokioIo::into_inner).map_err(|error| {
        CallError::Failed(format!(
            "Tunnel connection failed: {error}. Check the scheme, user and password in the proxy's URL, and that the \
             proxy can reach the host"
        ))
    })
}

/// Returns an address of the host, preferably of IPv4, which every proxy supports. The handshakes' own lookup blocks.
async fn resolve(host: &str, port: u16) -> Result<SocketAddr, CallError> {
    let found = lookup_host((host, port)).await.ok().and_then(|all| all.min_by_key(SocketAddr::is_ipv6));
    found.ok_or_else(|| {
        CallError::Failed(format!(
            "The node can't resolve {host}. To let the proxy do so, use socks5h:// or socks4a://"
        ))
    })
}
