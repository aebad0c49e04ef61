//! Options and limits of a gateway.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use api::cluster::{ClusterStatus, Redundancy};
use async_trait::async_trait;
use domain::access::action_token::ActionTokens;
use domain::{ChatReceiver, Services};
pub use model::Dependency;
use model::{NodeState, Timestamp};

use crate::auth::AuthOptions;
use crate::metrics::Metrics;
use crate::tls::Tls;

#[derive(Debug)]
pub struct GatewayOptions {
    pub services: Arc<Services>,
    pub auth: AuthOptions,
    /// Verifies the tokens of actions and sensors, and signs the state of sign-ons.
    pub action_tokens: ActionTokens,
    /// Origins whose pages may use the API, besides the node's own; `*` for any.
    pub allow_origin: Vec<String>,
    /// Names under which browsers may use the node, besides addresses and names without a dot; `*` for any.
    pub allow_host: Vec<String>,
    /// `auth.api_url`: public address of the API, which clients receive at login.
    pub api_url: Option<String>,
    /// Source of `/healthz/ready`.
    pub readiness: Arc<dyn Readiness>,
    /// Source of `/v1/cluster`; `None`: these paths don't exist.
    pub cluster: Option<Arc<dyn Cluster>>,
    /// Source of `/metrics`; `None`: the path doesn't exist.
    pub metrics: Option<Arc<dyn Metrics>>,
    /// Receiver of `/v1/chat`; `None`: the path doesn't exist.
    pub chat: Option<Arc<dyn ChatReceiver>>,
    pub limits: Limits,
    /// TLS for the ports that are mounted as [`crate::Mount::Tls`].
    pub tls: Option<Arc<Tls>>,
    /// Logs a line at level info for each request, with the target `access`.
    pub access_log: bool,
    /// Serves the web UI on the ports that are mounted as [`crate::Mount::Combined`] and [`crate::Mount::Tls`].
    pub web_ui: bool,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub struct RateLimit {
    /// Requests per second, in the long run.
    pub per_second: f64,
    /// Requests at once.
    pub burst: f64,
}

/// Limits on requests, so that no client can exhaust the node.
#[derive(Debug, Clone)]
pub struct Limits {
    /// Maximum size of a request body in bytes (`api.max_body_size`).
    pub max_body_size: usize,
    /// Time within which a request's body must arrive (`api.body_timeout`).
    pub body_timeout: Duration,
    /// Maximum number of connections; more get 503, except for health checks.
    pub max_connections: usize,
    /// Maximum number of connections from one address, other than a trusted proxy (`api.max_connections_per_address`).
    pub max_connections_per_address: usize,
    /// Time after which a connection without a request is closed, and within which a request's head must arrive.
    pub silence: Duration,
    /// Maximum number of requests that are worked on at a time, without event streams; more get 429.
    pub max_in_flight: usize,
    /// Maximum number of requests whose bodies are on their way: of one user at one address, or of one address without
    /// login. More get 429.
    pub max_pending: usize,
    /// Time within which a password must be checked.
    pub login: Duration,
    /// Interval between checks whether the password backend still knows the users.
    pub user_check_interval: Duration,
    /// Interval between questions about one user to the identity provider.
    pub provider_check_interval: Duration,
    /// Interval between checks for changes of many executions that a lost node has left behind.
    pub bulk_check_interval: Duration,
    /// Rate limit of one user, or of one address without login; `None`: unlimited.
    pub rate: Option<RateLimit>,
    /// Maximum `limit` for callers who are no administrators (`api.max_page_size`).
    pub max_page_size: u64,
    /// Maximum number of records in a list (`api.max_rows`).
    pub max_rows: u64,
    /// Maximum number of event streams of one user who is neither an administrator nor a service account.
    pub max_user_streams: usize,
    /// Number of events that a slow stream client may be behind before it misses some.
    pub stream_backlog: usize,
    /// Interval between heartbeats on a silent stream.
    pub heartbeat: Duration,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            max_body_size: 8 * 1024 * 1024,
            body_timeout: Duration::from_secs(30),
            max_connections: 4096,
            max_connections_per_address: 1024,
            silence: Duration::from_secs(30),
            max_in_flight: 1024,
            max_pending: 128,
            login: Duration::from_secs(30),
            user_check_interval: Duration::from_secs(10),
            provider_check_interval: Duration::from_secs(300),
            bulk_check_interval: Duration::from_secs(5),
            rate: None,
            max_page_size: 100,
            max_rows: 50_000,
            max_user_streams: 256,
            stream_backlog: 1024,
            heartbeat: Duration::from_secs(25),
        }
    }
}

/// Number of actions that run on a node, and the maximum.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Load {
    pub running: usize,
    /// 0 if the node runs no actions.
    pub slots: usize,
    /// Time at which the node was cordoned, if it is.
    pub cordoned_at: Option<Timestamp>,
}

#[async_trait]
pub trait Readiness: Debug + Send + Sync {
    /// Returns all dependencies in a stable order, within a second or two even if they don't answer.
    async fn check(&self) -> Vec<Dependency>;

    /// Returns the name of a missing dependency without which the API can't serve: each request then gets 503 at once
    /// instead of waiting for it. Called for every request, so it must cost nothing.
    fn refusal(&self) -> Option<String> {
        None
    }

    /// Returns `true` if the node seems to have lost its network. It still tries to serve, but clients are better off with
    /// another node.
    fn is_cut_off(&self) -> bool {
        false
    }

    /// Returns `true` if the node is about to refuse requests because its store doesn't answer. Load balancers need this
    /// head start to stop sending any.
    fn is_losing_store(&self) -> bool {
        false
    }

    /// Returns `true` if the node is about to stop: clients are told to use another connection for their next request.
    fn is_stopping(&self) -> bool {
        false
    }

    fn load(&self) -> Load {
        Load::default()
    }

    /// Returns the state of the node with this name, as other nodes see it.
    async fn state(&self, node: &str, now: Timestamp) -> NodeState {
        let Load { running, slots, cordoned_at } = self.load();
        NodeState {
            id: NodeState::derive_id(node),
            node: node.to_owned(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            running: running as u64,
            slots: slots as u64,
            cordoned_at,
            dependencies: self.check().await,
            reported_at: now,
        }
    }
}

/// The group of nodes, as `/v1/cluster` shows and changes it. The node implements this with its consensus group.
#[async_trait]
pub trait Cluster: Debug + Send + Sync {
    /// Returns leader, term, members, sessions, duties, partitions, lag and state hash.
    async fn status(&self) -> Result<ClusterStatus, ClusterError>;

    /// Checks the members of the group and of each server.
    async fn redundancy(&self) -> Redundancy;

    /// Removes a member by name; other nodes take over its duties and sensors.
    async fn remove(&self, member: &str) -> Result<(), ClusterError>;

    /// Makes another voter the leader: the named one, or the one that lags least. Returns its name.
    async fn transfer(&self, to: Option<&str>) -> Result<String, ClusterError>;
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub enum ClusterError {
    NotFound(String),
    /// The group's present state doesn't allow it.
    Refused(String),
    /// No leader, or no answer in time: try again.
    Unavailable(String),
}
