//! The servers that a node uses: store, bus, workflow state, coordinator. By default they are embedded.

use std::path::PathBuf;

use model::{ConfigDuration, Secret};
use serde::{Deserialize, Serialize};

use super::secret::read_file;
use super::{ConfigError, ServerUrl};

/// TLS settings for one server. The connection is encrypted if one of these keys is set, or if the URL asks for it.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Tls {
    /// Certificate authority of the server; the system's authorities by default.
    pub ca_file: Option<PathBuf>,
    /// Client certificate of this node, with its key.
    pub cert_file: Option<PathBuf>,
    pub key_file: Option<PathBuf>,
}

impl Tls {
    pub fn is_set(&self) -> bool {
        *self != Self::default()
    }
}

/// The store of all resources.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Store {
    /// `sqlite` (embedded, in the data directory) or `mongodb://…`, `mongodb+srv://…`.
    pub url: ServerUrl,
    /// File that contains the URL, instead of `url`.
    pub url_file: Option<PathBuf>,
    pub username: Option<String>,
    pub password: Option<Secret>,
    pub password_file: Option<PathBuf>,
    /// Name of the MongoDB database.
    pub database: String,
    /// Prefix of collection names, so that clusters can share a database; the cluster's name by default.
    pub prefix: Option<String>,
    /// Timeout of a call, after which the store counts as unavailable.
    pub timeout: ConfigDuration,
    pub tls: Tls,
}

/// The bus for events and jobs between nodes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bus {
    /// `amqp://…` or `amqps://…` of each broker. Without any, events stay in this process.
    pub urls: Vec<ServerUrl>,
    /// File that contains the URLs, one per line, instead of `urls`.
    pub urls_file: Option<PathBuf>,
    pub username: Option<String>,
    pub password: Option<Secret>,
    pub password_file: Option<PathBuf>,
    pub tls: Tls,
    /// Keep a backlog on the nodes instead of in the broker, so that its sources take turns.
    pub fair_queues: bool,
}

/// The store of workflow state.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Workflow {
    /// `sqlite` (embedded) or `postgres://…`.
    pub url: ServerUrl,
    /// File that contains the URL, instead of `url`.
    pub url_file: Option<PathBuf>,
    pub username: Option<String>,
    pub password: Option<Secret>,
    pub password_file: Option<PathBuf>,
    /// Maximum number of connections.
    pub pool_size: u32,
    /// Addresses at which the members of Patroni's etcd serve `/health`.
    pub etcd_urls: Vec<ServerUrl>,
    pub tls: Tls,
    /// Maximum number of workflows and action chains that may be nested in each other.
    pub max_depth: usize,
    /// Maximum number of calls in progress of a workflow that calls itself.
    pub max_recursive_calls: u64,
    /// Evaluate expressions in text from events, chat messages and responses to inquiries, as StackStorm does.
    pub evaluate_untrusted_text: bool,
}

/// The service that grants permits to executions.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum CoordinatorBackend {
    /// The Raft group itself.
    Raft,
    Redis,
    ZooKeeper,
}

/// The coordinator of permits.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Coordinator {
    pub backend: CoordinatorBackend,
    /// `redis://…`, `rediss://…`, or `zookeeper://host:port,host:port/chroot`.
    pub url: Option<ServerUrl>,
    /// File that contains the URL, instead of `url`.
    pub url_file: Option<PathBuf>,
    pub username: Option<String>,
    pub password: Option<Secret>,
    pub password_file: Option<PathBuf>,
    pub tls: Tls,
}

impl Store {
    pub fn is_embedded(&self) -> bool {
        self.url_file.is_none() && self.url.scheme() == "sqlite"
    }
}

impl Bus {
    pub fn is_embedded(&self) -> bool {
        self.urls_file.is_none() && self.urls.is_empty()
    }

    pub fn server_urls(&self) -> Result<Vec<ServerUrl>, ConfigError> {
        match &self.urls_file {
            None => Ok(self.urls.clone()),
            Some(path) => Ok(read_file("bus.urls_file", path)?.split_whitespace().map(ServerUrl::new).collect()),
        }
    }
}

#[cfg(any(feature = "redis", feature = "zookeeper"))]
impl Coordinator {
    /// Returns URL and password of the server.
    pub fn login(&self) -> Result<(ServerUrl, Option<String>), ConfigError> {
        let url = self.url.clone().unwrap_or_else(|| ServerUrl::new(""));
        let password = super::read_secret("coordinator.password", &self.password, &self.password_file)?;
        Ok((super::read_url("coordinator", &url, &self.url_file)?, password))
    }
}

impl Workflow {
    pub fn is_embedded(&self) -> bool {
        self.url_file.is_none() && self.url.scheme() == "sqlite"
    }
}
