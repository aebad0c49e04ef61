//! The way to a host. Only attempts with equal routes can share a connection.

use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use super::credentials::Credential;

#[derive(Debug, Clone, PartialEq)]
pub struct Route {
    /// Name in the parameters or in `ProxyJump`.
    pub name: String,
    /// Name or address to connect to.
    pub host: String,
    pub port: u16,
    pub user: String,
    pub(super) team: Option<String>,
    pub(super) credential: Credential,
    pub(super) trust: HostTrust,
    pub via: Via,
    /// See [`Self::for_bulk_data`].
    pub(super) is_bulk: bool,
}

impl Route {
    /// Makes its connections prefer AES-GCM, which servers compute several times as fast as the default cipher, and use
    /// larger buffers.
    #[must_use]
    pub fn for_bulk_data(self) -> Self {
        Self { is_bulk: true, ..self }
    }
}

#[derive(Debug, Clone, PartialEq)]
pub enum Via {
    Tcp(TcpOptions),
    /// Standard input and output of this shell command.
    Command(String),
    JumpHost(Arc<Route>),
}

#[derive(Debug, Clone, Default, PartialEq)]
pub struct TcpOptions {
    pub family: AddressFamily,
    pub bind_address: Option<IpAddr>,
    pub bind_interface: Option<String>,
}

#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub enum AddressFamily {
    #[default]
    Any,
    V4,
    V6,
}

/// Settings of the ssh configuration for checking a host's key.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct HostTrust {
    /// Replaces the host and port in files of known hosts.
    pub alias: Option<String>,
    /// Files of known hosts besides the node's own. They are only read.
    pub files: Vec<PathBuf>,
    /// Rejects an unknown host, whatever `ssh.host_keys` says.
    pub is_strict: bool,
    /// Its trusted keys replace those in the files.
    pub registered: Option<Arc<super::registered::RegisteredHost>>,
}

impl TcpOptions {
    pub fn allows(&self, address: IpAddr) -> bool {
        let excluded = if address.is_ipv4() { AddressFamily::V6 } else { AddressFamily::V4 };
        self.family != excluded && self.bind_address.is_none_or(|local| local.is_ipv4() == address.is_ipv4())
    }
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({}@{}, port {})", self.name, self.user, self.host, self.port)
    }
}
