//! Reports of nodes on their processes, for the service registry.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::resource;

/// A node's report. Written at each start, and valid while the node has a session.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeReport {
    /// Derived from the node's name.
    pub id: Id,
    /// Name of the node in the cluster.
    pub node: String,
    /// Host name of the machine.
    pub hostname: String,
    pub pid: u32,
    /// Addresses of the services `api`, `auth` and `stream`; the one without TLS if a service has both.
    #[serde(default)]
    pub listens: BTreeMap<String, ServiceAddress>,
    /// Hash of the datastore's key file that the node uses.
    #[serde(default)]
    pub key_file: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rbac_obstacle: Option<RbacObstacle>,
}

/// The reason why a node can't simply follow the [`RbacSwitch`](crate::RbacSwitch).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RbacObstacle {
    /// `rbac.enable = false`.
    ConfiguredOff,
    /// `auth.enable = false`.
    NoAuthentication,
    /// Actions or sensors run as the node's own user, which the switch can allow.
    NodeUser,
    /// The same, but `system.user_required = true` rules that out.
    ForbiddenNodeUser,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct ServiceAddress {
    pub at: SocketAddr,
    pub tls: bool,
}

impl NodeReport {
    pub fn derive_id(node: &str) -> Id {
        Id::of_content(format!("node report {node}").as_bytes())
    }
}

resource!(NodeReport: "node_reports", |_report| {}, []);
