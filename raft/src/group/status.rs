//! Status of the group as seen by a node, for operators and tests.

use std::collections::BTreeMap;
use std::time::Instant;

use api::cluster::{ClusterMember, DutyAssignment, FormatVersions, NodeLease, NodeSession, SensorAssignment};
use openraft::RaftMetrics;
use openraft::async_runtime::WatchReceiver;
use serde::{Deserialize, Serialize};

use super::membership::REACHABLE_TIMEOUT;
use super::{Inner, slot};
use crate::identity::hex;
use crate::options::millis;
use crate::state::{NodeId, State};
use crate::types::{Peer, SupportedVersions, TypeConfig};

/// State of the group as this node sees it. On a node that doesn't lead it may be out of date.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Status {
    pub cluster_id: String,
    /// 16 hex digits.
    pub node_id: String,
    pub node_name: String,
    /// Name of the leader, or its id if the name isn't known.
    pub leader: Option<String>,
    pub is_leader: bool,
    pub term: u64,
    pub last_index: Option<u64>,
    pub committed: Option<u64>,
    pub applied: Option<u64>,
    /// Last index in the snapshot, and last index that was deleted from the log.
    pub snapshot: Option<u64>,
    pub purged: Option<u64>,
    /// Names of the voters, ordered by id.
    pub voters: Vec<String>,
    /// All members, including learners.
    pub members: Vec<ClusterMember>,
    pub sessions: Vec<NodeSession>,
    pub duties: Vec<DutyAssignment>,
    pub sensors: Vec<SensorAssignment>,
    /// Duties and sensors that the reporting node may use at this moment, by its own clock. The group may already have
    /// assigned one to this node that it doesn't use yet, or still assign one that it has given up.
    pub leases: Vec<NodeLease>,
    /// The version of commands that all members agreed on.
    pub version: u16,
    /// Names of the agreed values, and their lengths in bytes.
    pub agreed: BTreeMap<String, usize>,
    /// Number of keys with a holder or waiter.
    pub permit_keys: usize,
    /// Hash of the state, which is the same on all nodes with the same `applied`.
    pub state_hash: String,
    /// Hashes at some past indexes (the same ones on all nodes), oldest first, for comparing replicas.
    pub past_hashes: Vec<(u64, String)>,
    /// Reason why the group doesn't work on this node at the moment.
    pub trouble: Option<String>,
}

impl From<SupportedVersions> for FormatVersions {
    fn from(SupportedVersions { command, snapshot, wire }: SupportedVersions) -> Self {
        Self { command, snapshot, wire }
    }
}

fn name(state: &State, node: NodeId) -> String {
    state.sessions.get(&node).map_or_else(|| hex(node), |session| session.name.clone())
}

fn fill(status: &mut Status, state: &State) {
    let session = |(&node, session): (&NodeId, &crate::state::SessionState)| NodeSession {
        node: session.name.clone(),
        node_id: hex(node),
        epoch: session.epoch,
        roles: session.roles.iter().cloned().collect(),
        suspended: session.suspended,
        draining: session.draining,
    };
    status.sessions = state.sessions.iter().map(session).collect();
    let duty = |(&duty, held): (&model::Duty, &crate::state::DutyState)| DutyAssignment {
        duty,
        epoch: held.epoch,
        holder: held.holder.map(|holder| name(state, holder.node)),
        handing_to: held.wanted_by.map(|node| name(state, node)),
    };
    // The chat may have been turned off. Other duties that nobody holds are worth a warning.
    let is_wanted = |(duty, _): &(&model::Duty, &crate::state::DutyState)| {
        **duty != model::Duty::Chatops || state.sessions.values().any(|session| session.duties.contains(*duty))
    };
    status.duties = state.duties.iter().filter(is_wanted).map(duty).collect();
    let sensor = |(sensor, held): (&String, &crate::state::SensorState)| SensorAssignment {
        sensor: sensor.clone(),
        epoch: held.epoch,
        node: held.holder.map(|holder| name(state, holder.node)),
        moves: held.moves || held.unwanted,
        pinned_to: held.nodes.iter().cloned().collect(),
    };
    status.sensors = state.sensors.iter().map(sensor).collect();
    status.version = state.agreed_version();
    status.agreed = state.agreed.iter().map(|(name, value)| (name.clone(), value.len())).collect();
    status.permit_keys = state.keys.len();
    status.state_hash = state.hash();
}

pub fn status(inner: &Inner) -> Status {
    let mut status = Status {
        cluster_id: inner.identity.cluster_id.clone(),
        node_id: inner.identity.node_hex(),
        node_name: inner.options.node_name.clone(),
        trouble: inner.trouble.lock().clone(),
        leases: held_leases(inner),
        ..Status::default()
    };
    let Some(core) = inner.core.read().clone() else { return status };
    let metrics = core.raft.metrics().borrow_watched().clone();
    let members = metrics.membership_config.membership();
    let member = |id: NodeId| members.get_node(&id).map_or_else(|| hex(id), |peer| peer.name.clone());
    status.leader = metrics.current_leader.map(member);
    status.is_leader = core.leading_term().is_some();
    status.term = metrics.current_term;
    status.last_index = metrics.last_log_index;
    status.committed = metrics.local_committed.map(|id| id.index);
    status.snapshot = metrics.snapshot.map(|id| id.index);
    status.purged = metrics.purged.map(|id| id.index);
    status.voters = members.voter_ids().map(member).collect();
    status.members = members.nodes().map(|(id, peer)| member_status(inner, &metrics, *id, peer)).collect();
    core.reader.with(|applied| {
        // Read together with the hash, so that they match.
        status.applied = applied.last.map(|id| id.index);
        status.past_hashes = applied.hashes.iter().cloned().collect();
        fill(&mut status, &applied.state);
    });
    status
}

fn held_leases(inner: &Inner) -> Vec<NodeLease> {
    let now = Instant::now();
    let duty = |duty: model::Duty| Some((duty.as_str().to_owned(), (*inner.duties[slot(duty)].borrow())?));
    let duties = model::Duty::ALL.into_iter().filter_map(duty);
    let sensors = inner.sensors.borrow().clone();
    let sensors = sensors.iter().map(|(sensor, lease)| (sensor.clone(), *lease));
    // The notification that a lease has expired may be late.
    let held = duties.chain(sensors).filter(|(_, lease)| lease.valid_until > now);
    held.map(|(name, lease)| NodeLease { name, epoch: lease.epoch, valid_ms: millis(lease.valid_until - now) })
        .collect()
}

fn member_status(inner: &Inner, metrics: &RaftMetrics<TypeConfig>, id: NodeId, peer: &Peer) -> ClusterMember {
    let is_this_node = id == inner.identity.node_id;
    let last_contact = inner.peers().and_then(|peers| peers.last_seen(id)).map(|at| at.elapsed());
    // Numbers of entries.
    let missing = metrics.replication.as_ref().map(|replication| {
        let matched = replication.get(&id).copied().flatten().map_or(0, |at| at.index + 1);
        metrics.last_log_index.map_or(0, |last| last + 1).saturating_sub(matched)
    });
    ClusterMember {
        name: peer.name.clone(),
        id: hex(id),
        address: peer.address.clone(),
        voter: metrics.membership_config.membership().voter_ids().any(|voter| voter == id),
        reachable: is_this_node || last_contact.is_some_and(|since| since < REACHABLE_TIMEOUT),
        lag: if is_this_node { Some(0) } else { missing },
        last_contact_ms: last_contact.map(millis),
        reads: peer.reads.into(),
    }
}
