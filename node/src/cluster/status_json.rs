//! The Raft group's status as the API and the command line show it.

use api::cluster::ClusterStatus;
use raft::Status;

pub fn shown(status: Status) -> ClusterStatus {
    let lag = status.members.iter().filter_map(|member| Some((member.name.clone(), member.lag?))).collect();
    ClusterStatus {
        cluster: status.cluster_id,
        node: status.node_name,
        node_id: status.node_id,
        leader: status.leader,
        is_leader: status.is_leader,
        term: status.term,
        last_index: status.last_index,
        committed: status.committed,
        applied: status.applied,
        snapshot: status.snapshot,
        state_hash: status.state_hash,
        past_hashes: status.past_hashes,
        version: status.version,
        members: status.members,
        sessions: status.sessions,
        duties: status.duties,
        partitions: status.sensors,
        leases: status.leases,
        lag,
        content: (),
        agreed: status.agreed,
        permit_keys: status.permit_keys,
        trouble: status.trouble,
    }
}
