//! The group of nodes, and the work that it has to do. These paths are Squall's own.
//!
//! Nodes of earlier releases report fewer fields of the status, so these have defaults.

use std::collections::BTreeMap;

pub use model::Dependency;
pub use model::cluster::redundancy::Redundancy;
use model::{Duty, Id, Status, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_with::skip_serializing_none;

use crate::Empty;
use crate::endpoint::endpoints;

endpoints! {
    GetClusterStatus: Api GET "/cluster/status" => ClusterStatus;
    ListClusterNodes: Api GET "/cluster/nodes" => Vec<ClusterNode>;
    GetClusterRedundancy: Api GET "/cluster/redundancy" => Redundancy;
    GetClusterWork: Api GET "/cluster/work" => ClusterWork;
    RemoveMember { name }: Api DELETE "/cluster/members/{name}" => Empty, status: NO_CONTENT;
    CordonMember { name }: Api PUT "/cluster/members/{name}/cordon" => Empty, status: NO_CONTENT;
    UncordonMember { name }: Api DELETE "/cluster/members/{name}/cordon" => Empty, status: NO_CONTENT;
    TransferLeadership: Api POST "/cluster/transfer", body: LeadershipTransfer => NewLeader;
}

/// The group of nodes, as the node that answers sees it. It may be out of date unless that node leads.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClusterStatus {
    /// Id of the cluster.
    pub cluster: String,
    /// Name of the node that answers.
    pub node: String,
    pub node_id: String,
    /// Name of the leader, or its id if the name isn't known.
    pub leader: Option<String>,
    /// The node leads, and has committed an entry in its term.
    pub is_leader: bool,
    pub term: u64,
    /// Index of the last entry in the log.
    pub last_index: Option<u64>,
    pub committed: Option<u64>,
    pub applied: Option<u64>,
    /// Last index in the snapshot.
    pub snapshot: Option<u64>,
    /// The same on all nodes with the same `applied`.
    pub state_hash: String,
    /// Pairs of an earlier index and its hash, oldest first.
    pub past_hashes: Vec<(u64, String)>,
    /// The version of commands that all members agreed on.
    pub version: u16,
    pub members: Vec<ClusterMember>,
    pub sessions: Vec<NodeSession>,
    pub duties: Vec<DutyAssignment>,
    /// Sensors, each with its node.
    pub partitions: Vec<SensorAssignment>,
    /// Duties and sensors that the node itself may use at this moment.
    pub leases: Vec<NodeLease>,
    /// Number of log entries that each member lacks, by name. Only the leader knows it.
    pub lag: BTreeMap<String, u64>,
    /// Always null.
    pub content: (),
    /// Lengths in bytes of the values that the members agreed on, by name.
    pub agreed: BTreeMap<String, usize>,
    /// Number of policy keys with a holder or waiter.
    pub permit_keys: usize,
    /// Reason why the group doesn't work on this node at the moment.
    pub trouble: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct ClusterMember {
    pub name: String,
    pub id: String,
    pub address: Option<String>,
    /// `false` for a learner.
    pub voter: bool,
    /// The node had contact with the member recently. Followers have contact with each other only now and then.
    pub reachable: bool,
    /// Number of log entries that the member lacks, if the node that answers leads.
    pub lag: Option<u64>,
    /// Milliseconds since the last contact.
    pub last_contact_ms: Option<u64>,
    pub reads: FormatVersions,
}

/// Highest versions of the consensus group's formats that a node can read.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct FormatVersions {
    pub command: u16,
    pub snapshot: u16,
    pub wire: u16,
}

impl Default for FormatVersions {
    /// Versions of the first release, which didn't report them.
    fn default() -> Self {
        Self { command: 1, snapshot: 1, wire: 1 }
    }
}

/// Proof that a node is alive.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct NodeSession {
    pub node: String,
    pub node_id: String,
    pub epoch: u64,
    pub roles: Vec<String>,
    /// The session wasn't renewed in time, and its duties and sensors were given to other nodes.
    pub suspended: bool,
    /// The node hands over its duties and sensors before it stops.
    pub draining: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DutyAssignment {
    pub duty: Duty,
    pub epoch: u64,
    /// Name of the node that holds the duty.
    pub holder: Option<String>,
    /// Name of the node that takes the duty over.
    pub handing_to: Option<String>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SensorAssignment {
    pub sensor: String,
    pub epoch: u64,
    /// Name of the node that runs the sensor.
    pub node: Option<String>,
    /// The node should stop the sensor.
    pub moves: bool,
    /// Names of the only nodes that may run the sensor. Without any, all nodes may.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pinned_to: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct NodeLease {
    /// Name of the duty, or ref of the sensor.
    pub name: String,
    pub epoch: u64,
    /// Milliseconds that are left unless the lease is renewed.
    pub valid_ms: u64,
}

/// A member of the group, with what it has reported about itself.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ClusterNode {
    pub name: String,
    pub address: Option<String>,
    pub is_leader: bool,
    pub is_voter: bool,
    /// Number of log entries that the node lacks, if the node that answers leads.
    pub lag: Option<u64>,
    /// The node has a session that isn't suspended.
    pub is_up: bool,
    pub is_draining: bool,
    /// Null unless the node is cordoned.
    pub cordon: Option<NodeCordon>,
    /// Null for a node without a session.
    pub roles: Option<Vec<String>>,
    /// Null if the node has reported nothing: earlier releases don't.
    pub state: Option<ReportedNodeState>,
}

/// The user who cordoned a node, and when.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct NodeCordon {
    pub user: String,
    pub at: Timestamp,
}

/// A node's own report. That of another node than the one that answers may be a minute old.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ReportedNodeState {
    /// Release that the node runs.
    pub version: String,
    /// Number of actions that run on the node.
    pub running: u64,
    /// Maximum number of actions that run on the node at a time; 0 if it runs none.
    pub slots: u64,
    /// Time of the cordon that the node respects.
    pub cordoned_at: Option<Timestamp>,
    pub dependencies: Vec<Dependency>,
    pub reported_at: Timestamp,
}

impl From<model::NodeState> for ReportedNodeState {
    fn from(state: model::NodeState) -> Self {
        let model::NodeState { id: _, node: _, version, running, slots, cordoned_at, dependencies, reported_at } =
            state;
        Self { version, running, slots, cordoned_at, dependencies, reported_at }
    }
}

/// The JSON of `/healthz/ready`.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct NodeReadiness {
    /// All dependencies are ready.
    pub ready: bool,
    pub dependencies: Vec<Dependency>,
}

/// Executions that haven't completed.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct ClusterWork {
    /// Number of executions by status, up to 100,000 each.
    pub counts: BTreeMap<Status, u64>,
    /// The execution that has waited longest for its start.
    pub oldest: Option<OldestWaitingExecution>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct OldestWaitingExecution {
    pub id: Id,
    /// Ref of the action.
    pub action: String,
    pub status: Status,
    pub start_timestamp: Timestamp,
}

#[skip_serializing_none]
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct LeadershipTransfer {
    /// Name of the next leader; by default the voter that lags least.
    pub to: Option<String>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct NewLeader {
    pub leader: String,
}
