//! Ephemeral members: learners that an autoscaler starts and stops. Each start is a new member, which leaves when it
//! stops, or is removed by the leader when it stays away. Their certificates aren't refused, so they leave nothing behind
//! in the replicated state.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use super::core::Core;
use super::membership::{forward_to_leader, remove_id};
use super::{Cluster, Inner, REMOVED, timed_out};
use crate::error::RaftError;
use crate::identity::{self, is_in_use, log_path};
use crate::network::wire::{AdminReply, AdminRequest, JoinReply};
use crate::state::NodeId;

const EXPIRY_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const LEAVE_TIMEOUT: Duration = Duration::from_secs(5);

/// Deletes the log and identity of the previous start. Blocks.
pub fn discard_state(dir: &Path) -> Result<(), RaftError> {
    if is_in_use(dir) {
        return Err(RaftError::Storage(format!("{} is in use by another node", dir.display())));
    }
    for path in [log_path(dir), dir.join(identity::FILE_NAME), dir.join(REMOVED)] {
        if let Err(error) = std::fs::remove_file(&path)
            && error.kind() != ErrorKind::NotFound
        {
            return Err(RaftError::Storage(format!("{}: {error}", path.display())));
        }
    }
    Ok(())
}

/// Asks the leader to remove this node, whose session has ended.
pub async fn leave(inner: &Arc<Inner>) {
    let request = forward_to_leader(inner, AdminRequest::Deregister { id: inner.identity.node_id });
    match tokio::time::timeout(LEAVE_TIMEOUT, request).await.unwrap_or_else(|_| Err(timed_out(LEAVE_TIMEOUT))) {
        Ok(()) => tracing::info!("left the group"),
        Err(error) => tracing::warn!(%error, "can't leave the group; the leader will remove this node later"),
    }
}

/// As the leader, removes the ephemeral member with this id and name.
pub async fn remove(cluster: &Cluster, core: &Core, id: NodeId, name: &str) -> AdminReply {
    let _one_at_a_time = cluster.changing.lock().await;
    let Some(member) = core.member(id) else { return AdminReply::Done };
    if member.name != name || timeout_of(core, id).is_none() {
        return AdminReply::Refused(format!("node {id:x} is not an ephemeral member named '{name}'"));
    }
    match remove_id(core, id).await {
        Ok(()) | Err(JoinReply::Member | JoinReply::Removed) => {
            cluster.peers.retain_members(|other| other != id);
            AdminReply::Done
        }
        Err(JoinReply::NotLeader(leader)) => AdminReply::NotLeader(leader),
        Err(JoinReply::Later(reason) | JoinReply::Refused(reason)) => AdminReply::Refused(reason),
    }
}

/// Returns `None` unless the node is an ephemeral learner.
fn timeout_of(core: &Core, id: NodeId) -> Option<Duration> {
    let is_voter = core.raft.voter_ids().any(|voter| voter == id);
    core.member(id)?.ephemeral_timeout_ms.filter(|_| !is_voter).map(Duration::from_millis)
}

/// Removes the ephemeral members that stay away, while this node leads.
pub async fn expire(inner: Arc<Inner>) {
    let Some(cluster) = &inner.cluster else { return };
    // Followers have no contact with learners, so a new leader starts to count from zero.
    let mut watched_since: BTreeMap<NodeId, Instant> = BTreeMap::new();
    while inner.cancel.run_until_cancelled(tokio::time::sleep(EXPIRY_CHECK_INTERVAL)).await.is_some() {
        let Some(core) = inner.live_core().ok().filter(|core| core.leading_term().is_some()) else {
            watched_since.clear();
            continue;
        };
        watched_since.retain(|id, _| core.member(*id).is_some());
        for member in core.members() {
            let Some(timeout) = timeout_of(&core, member.id) else { continue };
            let since = *watched_since.entry(member.id).or_insert_with(Instant::now);
            let absence = cluster.peers.last_seen(member.id).map_or(since, |seen| seen.max(since)).elapsed();
            // A leader that is itself cut off can't end sessions, and so removes nobody who has one.
            if absence < timeout || core.reader.with(|applied| applied.state.sessions.contains_key(&member.id)) {
                continue;
            }
            match remove(cluster, &core, member.id, &member.name).await {
                AdminReply::Done => tracing::info!(node = member.name, ?absence, "removed an absent ephemeral node"),
                reason => {
                    tracing::warn!(node = member.name, ?reason, "can't remove an absent ephemeral node yet");
                    watched_since.remove(&member.id);
                    break;
                }
            }
        }
    }
}
