//! State that nodes report while they run, for the page of the cluster.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::node_warning::NodeWarning;
use crate::resource::id::Id;
use crate::resource::resource;
use crate::time::Timestamp;

/// State of something that a node depends on.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Dependency {
    pub name: String,
    pub ready: bool,
    /// Why it isn't ready, or a short fact about it.
    pub detail: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<NodeWarning>,
}

/// A node's state. It is stored when it changes, and at least once in [`NodeState::MAX_AGE`].
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeState {
    /// Derived from the node's name.
    pub id: Id,
    /// Name of the node in the cluster.
    pub node: String,
    /// Release that the node runs.
    pub version: String,
    /// Number of actions that run on the node.
    pub running: u64,
    /// Maximum number of actions that run on the node at a time; 0 if it runs none.
    pub slots: u64,
    /// Time of the [`Cordon`](crate::Cordon) that keeps the node from taking new work.
    #[serde(default)]
    pub cordoned_at: Option<Timestamp>,
    pub dependencies: Vec<Dependency>,
    pub reported_at: Timestamp,
}

impl NodeState {
    /// Age at which a state is stored again although nothing has changed.
    pub const MAX_AGE: std::time::Duration = std::time::Duration::from_secs(60);

    pub fn derive_id(node: &str) -> Id {
        Id::of_content(format!("node state {node}").as_bytes())
    }
}

resource!(NodeState: "node_states", |_state| {}, []);
