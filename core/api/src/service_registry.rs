//! StackStorm's service registry.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;

endpoints! {
    ListServiceGroups: Api GET "/service_registry/groups" => ServiceGroups;
    ListServiceMembers { id }: Api GET "/service_registry/groups/{id}/members" => ServiceMembers;
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ServiceGroups {
    /// Names of the services that at least one node provides.
    pub groups: Vec<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ServiceMembers {
    pub members: Vec<ServiceMember>,
}

/// A node that provides a service.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ServiceMember {
    pub group_id: String,
    pub member_id: String,
    pub capabilities: ServiceCapabilities,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ServiceCapabilities {
    pub name: String,
    #[serde(rename = "type")]
    pub kind: ServiceKind,
    pub hostname: String,
    /// Absent while the node starts.
    pub pid: Option<u32>,
    pub listen_host: Option<String>,
    pub listen_port: Option<u16>,
    /// Only for the service `auth`.
    pub listen_ssl: Option<bool>,
}

/// An active service answers requests, and a passive one works in the background.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum ServiceKind {
    Active,
    Passive,
}
