//! The node's place in a cluster, and its roles.

use std::net::{Ipv6Addr, SocketAddr};
use std::path::PathBuf;

use model::{ConfigDuration, Secret};
use serde::{Deserialize, Serialize};

/// A role of a node. A node on its own has them all.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    /// Authentication, REST API, webhooks and event stream on the addresses of `[listen]`.
    Api,
    /// Rules, scheduling, post-run processing, recovery and garbage collection.
    Scheduler,
    /// Runs actions.
    Runner,
    /// Fires timers while it holds the timers duty.
    Timers,
    /// Runs sensors.
    Sensors,
    /// Votes in the Raft group; without it, the node is a learner.
    Raft,
    /// Talks to the chat service of `[chatops]`, if there is one, while it holds that duty.
    Chatops,
}

impl Role {
    pub const fn name(self) -> &'static str {
        match self {
            Self::Api => "api",
            Self::Scheduler => "scheduler",
            Self::Runner => "runner",
            Self::Timers => "timers",
            Self::Sensors => "sensors",
            Self::Raft => "raft",
            Self::Chatops => "chatops",
        }
    }
}

/// The cluster. Without `listen` the node is on its own.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Cluster {
    /// Name that separates clusters on shared servers.
    pub name: String,
    /// Address for the other nodes (gRPC with mutual TLS).
    pub listen: Option<SocketAddr>,
    /// `host:port` at which the other nodes reach this one; `listen` by default.
    pub advertise: Option<String>,
    /// `host:port` of nodes through which to find the cluster; this node may be among them.
    pub peers: Vec<String>,
    /// Number of voters that bootstrap the cluster together. It must be the same on all of them, and has no effect
    /// afterwards.
    pub bootstrap_expect: u32,
    /// The cluster's certificate authority, and this node's certificate and key (`squall cluster init-ca`, `squall
    /// cluster cert`).
    pub ca_file: Option<PathBuf>,
    pub cert_file: Option<PathBuf>,
    pub key_file: Option<PathBuf>,
    /// The authority's key, on nodes that may admit others by token, or that issue their own certificate.
    pub ca_key_file: Option<PathBuf>,
    /// Token that admits this node if it has no certificate yet (`squall cluster token`).
    pub join_token: Option<Secret>,
    pub join_token_file: Option<PathBuf>,
    /// Maximum number of voters; nodes that join later become voters up to this number.
    pub max_voters: u32,
    /// The node leaves the group when it stops, and joins as a new member at each start.
    pub ephemeral: bool,
    /// Time without contact after which the leader removes this node, if it is ephemeral.
    pub ephemeral_timeout: ConfigDuration,
    /// Time that a loss of redundancy, or its end, must last before it raises an event.
    pub redundancy_delay: ConfigDuration,
}

impl Cluster {
    /// Returns `true` if the node is part of a cluster.
    pub const fn is_on(&self) -> bool {
        self.listen.is_some()
    }

    pub const fn has_join_token(&self) -> bool {
        self.join_token.is_some() || self.join_token_file.is_some()
    }

    /// Returns `true` if the node issues its own certificate.
    pub const fn is_self_issued(&self) -> bool {
        self.ca_key_file.is_some() && self.cert_file.is_none() && !self.has_join_token()
    }

    /// Returns `advertise`, with brackets around an IPv6 address: `$(POD_IP):7300` has none.
    pub fn advertised(&self) -> Option<String> {
        let address = self.advertise.as_deref()?;
        Some(match address.rsplit_once(':') {
            Some((host, port)) if host.parse::<Ipv6Addr>().is_ok() => format!("[{host}]:{port}"),
            _ => address.to_owned(),
        })
    }
}
