//! Pools of nodes.

use model::Timestamp;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::endpoint::endpoints;

endpoints! {
    ListPools: Api GET "/pools" => Vec<Pool>;
    GetPool { name }: Api GET "/pools/{name}" => Pool;
}

/// A group of nodes, to which executions and sensors are sent.
#[skip_serializing_none]
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct Pool {
    pub name: String,
    pub uid: String,
    /// The nodes that run its actions, without those that are down or cordoned.
    pub runners: Vec<String>,
    /// The nodes that run its sensors, without those that are down or cordoned.
    pub sensor_nodes: Vec<String>,
    /// Number of executions that are due and wait for a runner.
    pub waiting: u64,
    /// Number of running executions, including workflows.
    pub running: u64,
    /// Time since which it has had no runner. Always absent for the default pool.
    pub unserved_since: Option<Timestamp>,
}
