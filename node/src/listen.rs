//! The ports of a node, and the file with its addresses.

use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::{Context, Result};
use gateway::{Mount, Socket, Tls};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::net::{TcpListener, UnixListener};

use crate::config::{Config, Role};
use crate::data_dir::read_if_present;

/// Size of `sun_path` in `sockaddr_un`, without the final zero.
const MAX_SOCKET_PATH: usize = 107;

/// Addresses of a running node, stored as `addresses.json` in the data directory.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Addresses {
    pub combined: Option<SocketAddr>,
    pub auth: Option<SocketAddr>,
    pub api: Option<SocketAddr>,
    pub stream: Option<SocketAddr>,
    /// The same services as `combined`, over TLS.
    pub tls: Option<SocketAddr>,
    /// Redirects to the address with TLS.
    pub redirect: Option<SocketAddr>,
    /// The API for this machine only, if the other addresses serve only health checks or TLS.
    pub local: Option<SocketAddr>,
    /// The API as a socket in the data directory ([`local`]).
    pub socket: Option<PathBuf>,
}

/// Binds the ports first, so that a port in use is an error before anything else happens.
///
/// On a node without the API role, they only answer health checks. Its own actions and sensors still need the API and
/// get it on a loopback port. So do those of a node that serves the API over TLS only.
pub async fn bind(config: &Config) -> Result<Ports> {
    let Config { listen, node, .. } = config;
    let serves_api = node.has(Role::Api);
    let (mut listeners, mut addresses) = (Vec::new(), Addresses::default());
    for (address, mount, key, own) in [
        (listen.combined, Mount::Combined, "listen.combined", &mut addresses.combined),
        (listen.auth, Mount::Auth, "listen.auth", &mut addresses.auth),
        (listen.api, Mount::Api, "listen.api", &mut addresses.api),
        (listen.stream, Mount::Stream, "listen.stream", &mut addresses.stream),
    ] {
        if let Some(address) = address {
            listeners.push((open(address, key, own).await?, if serves_api { mount } else { Mount::Health }));
        }
    }
    if serves_api && let Some(address) = listen.tls {
        let socket = open(address, "listen.tls", &mut addresses.tls).await?;
        listeners.push((socket, Mount::Tls));
    }
    if serves_api && let Some(address) = listen.redirect {
        let tls = addresses.tls.context("`listen.redirect` needs `listen.tls`")?;
        let socket = open(address, "listen.redirect", &mut addresses.redirect).await?;
        listeners.push((socket, Mount::Redirect(tls.port())));
    }
    anyhow::ensure!(!listeners.is_empty(), "no address to listen on: specify at least one under [listen]");
    let in_clear = serves_api && (listen.combined.is_some() || listen.api.is_some());
    if !in_clear && (serves_api || node.uses_api()) {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.context("can't listen for this node's actions")?;
        addresses.local = Some(listener.local_addr()?);
        listeners.push((Socket::Tcp(listener), Mount::Api));
    }
    Ok(Ports { listeners, addresses })
}

/// Binds a port, and sets `own` to its address.
async fn open(address: SocketAddr, key: &str, own: &mut Option<SocketAddr>) -> Result<Socket> {
    let listener =
        raft::port::listen(address).await.with_context(|| format!("can't listen on {address} (key `{key}`)"))?;
    *own = Some(listener.local_addr()?);
    Ok(Socket::Tcp(listener))
}

/// Opens the API as a socket in the data directory, for this node's own actions, sensors and chat commands. Returns
/// `None` if the node has none of these roles, or if the path is too long for a socket; then they use the port.
///
/// The caller must have exclusive use of the data directory: an existing socket is taken for one that an ended node
/// left behind, and removed. The socket belongs to `owner`, by default to the node's own user.
pub fn local(config: &Config, data_dir: &Path, owner: Option<u32>) -> Result<Option<(PathBuf, UnixListener)>> {
    if !config.node.uses_api() {
        return Ok(None);
    }
    let path = std::path::absolute(data_dir)?.join("api.sock");
    if path.as_os_str().len() > MAX_SOCKET_PATH {
        tracing::info!(path = %path.display(), "the path is too long for a socket: actions use the port");
        return Ok(None);
    }
    match std::fs::remove_file(&path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(error).with_context(|| format!("can't remove {}", path.display()));
        }
        _ => {}
    }
    let listener = UnixListener::bind(&path).with_context(|| format!("can't listen on {}", path.display()))?;
    std::fs::set_permissions(&path, std::fs::Permissions::from_mode(0o600))?;
    std::os::unix::fs::chown(&path, owner, None)?;
    Ok(Some((path, listener)))
}

/// Opens certificate and key of the port with TLS.
pub fn tls(config: &Config) -> Result<Option<Arc<Tls>>> {
    let listen = &config.listen;
    if listen.tls.is_none() {
        return Ok(None);
    }
    let (Some(certificate), Some(key)) = (&listen.certificate, &listen.key) else {
        anyhow::bail!("{}: needs `listen.certificate` and `listen.key`", config.key("listen.tls"));
    };
    Ok(Some(Arc::new(Tls::open(certificate, key).with_context(|| config.section("listen"))?)))
}

pub struct Ports {
    pub listeners: Vec<(Socket, Mount)>,
    pub addresses: Addresses,
}

impl Addresses {
    /// Returns the API's base URL for this machine, with `/v1`.
    pub fn api_url(&self) -> String {
        match (self.local.or(self.api), self.combined) {
            (Some(api), _) => format!("http://{}/v1", reachable(api)),
            (None, Some(combined)) => format!("http://{}/api/v1", reachable(combined)),
            (None, None) => String::new(),
        }
    }

    /// Returns the event stream's base URL for this machine, with `/v1`; empty if this node serves no stream.
    pub fn stream_url(&self) -> String {
        match (self.stream, self.combined) {
            (Some(stream), _) => format!("http://{}/v1", reachable(stream)),
            (None, Some(combined)) if self.local.is_none() => format!("http://{}/stream/v1", reachable(combined)),
            _ => String::new(),
        }
    }

    /// Returns the authentication service's base URL for this machine; empty if this node doesn't serve it without TLS.
    pub fn auth_url(&self) -> String {
        match (self.auth, self.combined) {
            (Some(auth), _) => format!("http://{}", reachable(auth)),
            (None, Some(combined)) if self.local.is_none() => format!("http://{}/auth/v1", reachable(combined)),
            _ => String::new(),
        }
    }

    fn file(data_dir: &Path) -> PathBuf {
        data_dir.join("addresses.json")
    }

    /// Writes the file, without the addresses that this node doesn't have. It appears once the node is ready.
    pub fn write(&self, data_dir: &Path) -> Result<()> {
        let path = Self::file(data_dir);
        let mut addresses = serde_json::to_value(self)?;
        if let Value::Object(addresses) = &mut addresses {
            addresses.retain(|_, address| !address.is_null());
        }
        files::replace(&path, addresses.to_string().as_bytes(), 0o644)
            .with_context(|| format!("can't write {}", path.display()))
    }

    /// Returns the addresses of the node that runs on this directory; `None` if none does, even if a crashed one left
    /// its file.
    pub fn read(data_dir: &Path) -> Result<Option<Self>> {
        let path = Self::file(data_dir);
        let Some(text) = read_if_present(&path)? else { return Ok(None) };
        let addresses: Self = serde_json::from_str(&text).with_context(|| path.display().to_string())?;
        let listens = |address: SocketAddr| {
            std::net::TcpStream::connect_timeout(&reachable(address), std::time::Duration::from_secs(1)).is_ok()
        };
        let one = addresses.combined.or(addresses.api).or(addresses.local);
        Ok(one.is_some_and(listens).then_some(addresses))
    }

    /// Removes the file and the socket. Errors are ignored: the next start replaces both.
    pub fn remove(&self, data_dir: &Path) {
        let _ = std::fs::remove_file(Self::file(data_dir));
        if let Some(socket) = &self.socket {
            let _ = std::fs::remove_file(socket);
        }
    }
}

/// Returns the address for connecting; loopback if it listens on all interfaces.
pub fn reachable(mut address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(match address {
            SocketAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
            SocketAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
        });
    }
    address
}

impl fmt::Display for Addresses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let named = [
            ("auth", self.auth),
            ("api", self.api),
            ("stream", self.stream),
            ("combined", self.combined),
            ("tls", self.tls),
            ("own actions", self.local),
        ];
        let known = named.into_iter().filter_map(|(name, address)| Some(format!("{name} {}", address?)));
        f.write_str(&known.collect::<Vec<_>>().join(", "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn actions_reach_the_api_of_a_node_that_serves_it_over_tls_only() {
        let mut config = Config::default();
        let any = Some(SocketAddr::from(([127, 0, 0, 1], 0)));
        config.listen = crate::config::Listen { tls: any, ..crate::config::Listen::default() };
        let Ports { listeners, addresses } = bind(&config).await.unwrap();
        assert_eq!(addresses.api_url(), format!("http://{}/v1", addresses.local.unwrap()));
        assert!(listeners.iter().any(|(_, mount)| matches!(mount, Mount::Api)));
        config.listen.combined = any;
        assert_eq!(bind(&config).await.unwrap().addresses.local, None);
    }

    #[test]
    fn file_has_only_the_addresses_that_exist() {
        let dir = tempfile::tempdir().unwrap();
        let api = Some(SocketAddr::from(([127, 0, 0, 1], 9101)));
        Addresses { api, ..Addresses::default() }.write(dir.path()).unwrap();
        let text = std::fs::read_to_string(Addresses::file(dir.path())).unwrap();
        assert_eq!(text, r#"{"api":"127.0.0.1:9101"}"#);
    }
}
