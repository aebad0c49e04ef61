//! Membership of the group. The task runs on every node and acts on the leader: it accepts new nodes, promotes learners
//! that have caught up, and removes nodes, one change at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use openraft::errors::{ClientWriteError, RaftError as OpenraftError};

use super::core::{Core, NOT_LEADER};
use super::{Cluster, Inner};
use crate::error::RaftError;
use crate::join::to_peer;
use crate::network::Client;
use crate::network::peers::{ConnectionClass, PeerPool};
use crate::network::wire::{AdminReply, AdminRequest, JoinReply, NodeInfo};
use crate::state::{Command, NodeId};
use crate::types::Peer;

const PROMOTION_CHECK_INTERVAL: Duration = Duration::from_millis(300);
/// Maximum number of missing entries with which a learner counts as caught up.
const MAX_PROMOTION_LAG: u64 = 64;
/// Time since the last contact for which a member counts as reachable.
pub const REACHABLE_TIMEOUT: Duration = Duration::from_secs(2);
const MEMBERSHIP_CHANGE_TIMEOUT: Duration = Duration::from_secs(8);
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for a removed node to confirm that it has stopped.
const LEAVE_ACK_TIMEOUT: Duration = Duration::from_secs(1);

type Change = ChangeMembers<NodeId, Peer>;

/// Makes one change and waits until it is committed.
async fn change(core: &Core, change: Change, retain: bool) -> Result<(), JoinReply> {
    match tokio::time::timeout(MEMBERSHIP_CHANGE_TIMEOUT, core.raft.change_membership(change, retain)).await {
        Ok(Ok(_)) => Ok(()),
        Ok(Err(OpenraftError::APIError(ClientWriteError::ForwardToLeader(_)))) => {
            Err(JoinReply::NotLeader(core.leader_contact()))
        }
        Ok(Err(error)) => Err(JoinReply::Later(error.to_string())),
        Err(_) => Err(JoinReply::Later("the change isn't committed yet".to_owned())),
    }
}

/// Accepts a node, or updates what the membership says of it.
pub async fn join(inner: &Inner, other: &NodeInfo) -> JoinReply {
    let Some(cluster) = &inner.cluster else { return JoinReply::Refused("this node is a group of one".to_owned()) };
    let Ok(core) = inner.live_core() else { return JoinReply::Later("this node's log is being opened".to_owned()) };
    if core.leading_term().is_none() {
        let leader = core.leader_contact().filter(|leader| leader.id != inner.identity.node_id);
        return JoinReply::NotLeader(leader);
    }
    let _one_at_a_time = cluster.changing.lock().await;
    match add_learner(inner, &core, other).await {
        Ok(()) => JoinReply::Member,
        Err(answer) => answer,
    }
}

async fn add_learner(inner: &Inner, core: &Core, other: &NodeInfo) -> Result<(), JoinReply> {
    let wanted = to_peer(other);
    match core.member(other.id) {
        Some(known) if known == wanted => return Ok(()),
        Some(known) if known.name != wanted.name => {
            return Err(JoinReply::Refused(format!("this node is known as '{}'", known.name)));
        }
        Some(_) => {
            tracing::info!(node = other.name, address = other.address, "a member's address or versions have changed");
            return change(core, Change::SetNodes(BTreeMap::from([(other.id, wanted)])), true).await;
        }
        None => {}
    }
    // This comes before the check for removed nodes, because a member of another cluster was not removed from this one.
    if other.cluster != inner.identity.cluster_id {
        return Err(JoinReply::Refused(format!("the group belongs to cluster '{}'", inner.identity.cluster_id)));
    }
    if other.initialized {
        return Err(JoinReply::Removed);
    }
    let agreed = core.reader.with(|applied| applied.state.agreed_version());
    if other.reads.command < agreed {
        let reads = other.reads.command;
        return Err(JoinReply::Refused(format!("it reads commands up to version {reads}, the group writes {agreed}")));
    }
    remove_former_node(core, other).await?;
    tracing::info!(node = other.name, address = other.address, id = format!("{:x}", other.id), "a node joins");
    change(core, Change::AddNodes(BTreeMap::from([(other.id, wanted)])), true).await
}

/// A known name with a new id means that the node has lost its disk: its old entry is removed first.
async fn remove_former_node(core: &Core, other: &NodeInfo) -> Result<(), JoinReply> {
    let former = core.members().into_iter().find(|member| member.name == other.name);
    let Some(former) = former else { return Ok(()) };
    // A live session means that the old node is still running. The session of a dead one expires.
    if core.reader.with(|applied| applied.state.sessions.contains_key(&former.id)) {
        return Err(JoinReply::Later(format!("the session of the previous '{}' is still live", other.name)));
    }
    tracing::info!(
        node = other.name,
        id = format!("{:x}", former.id),
        "the node rejoined without its state; removing its previous membership"
    );
    remove_id(core, former.id).await
}

pub(super) async fn remove_id(core: &Core, id: NodeId) -> Result<(), JoinReply> {
    let voter = core.raft.voter_ids().any(|voter| voter == id);
    if voter {
        if core.raft.voter_ids().count() == 1 {
            return Err(JoinReply::Refused("the last voter can't be removed".to_owned()));
        }
        // Without `retain`, it doesn't stay as a learner either.
        change(core, Change::RemoveVoters(BTreeSet::from([id])), false).await
    } else {
        change(core, Change::RemoveNodes(BTreeSet::from([id])), false).await
    }
}

/// Promotes learners to voters while this node leads.
pub async fn run(inner: Arc<Inner>) {
    let Some(cluster) = &inner.cluster else { return };
    // A node that stops begins no further change.
    while inner.cancel.run_until_cancelled(tokio::time::sleep(PROMOTION_CHECK_INTERVAL)).await.is_some() {
        let Ok(core) = inner.live_core() else { continue };
        let Some(id) = find_promotable(&core, cluster) else { continue };
        let Ok(_one_at_a_time) = cluster.changing.try_lock() else { continue };
        tracing::info!(node = core.member_name(id).unwrap_or_default(), "promoting a learner to voter");
        if let Err(reason) = change(&core, Change::AddVoterIds(BTreeSet::from([id])), true).await {
            tracing::warn!(?reason, "the learner isn't a voter yet");
        }
    }
}

/// Returns a learner that should vote and has caught up.
fn find_promotable(core: &Core, cluster: &Cluster) -> Option<NodeId> {
    core.leading_term()?;
    let metrics = core.raft.metrics();
    let metrics = metrics.borrow_watched();
    let members = metrics.membership_config.membership();
    let voters: BTreeSet<NodeId> = members.voter_ids().collect();
    if voters.len() >= usize::try_from(cluster.options.max_voters).unwrap_or(usize::MAX) {
        return None;
    }
    let last = metrics.last_log_index.unwrap_or(0);
    let ready = |id: &NodeId| {
        let matched = metrics.replication.as_ref().and_then(|all| all.get(id).copied()).flatten();
        let is_reachable = cluster.peers.last_seen(*id).is_some_and(|at| at.elapsed() < REACHABLE_TIMEOUT);
        is_reachable && matched.is_some_and(|at| at.index + MAX_PROMOTION_LAG >= last)
    };
    let mut learners = members.nodes().filter(|(id, peer)| !voters.contains(*id) && peer.voter);
    learners.find(|(id, _)| ready(id)).map(|(id, _)| *id)
}

/// Executes an operator's request, which was authenticated by the certificate of `by`.
pub async fn admin(inner: &Arc<Inner>, by: &str, call: AdminRequest) -> AdminReply {
    let Some(cluster) = &inner.cluster else { return AdminReply::Refused("this node is a group of one".to_owned()) };
    let core = match inner.live_core() {
        Ok(core) => core,
        Err(error) => return AdminReply::Refused(error.to_string()),
    };
    match call {
        AdminRequest::Status => AdminReply::Status(Box::new(super::status::status(inner))),
        AdminRequest::Leave => {
            tracing::warn!(by, "this node was removed from the group");
            inner.set_removed().await;
            AdminReply::Done
        }
        AdminRequest::Remove { .. } | AdminRequest::Transfer { .. } | AdminRequest::Deregister { .. }
            if core.leading_term().is_none() =>
        {
            AdminReply::NotLeader(core.leader_contact().filter(|leader| leader.id != inner.identity.node_id))
        }
        AdminRequest::Remove { node } => {
            tracing::info!(by, node, "node removal requested");
            let _one_at_a_time = cluster.changing.lock().await;
            remove(inner, cluster, &core, &node).await
        }
        AdminRequest::Deregister { id } => {
            tracing::info!(node = by, "an ephemeral node leaves");
            super::ephemeral::remove(cluster, &core, id, by).await
        }
        AdminRequest::Transfer { to } => {
            tracing::info!(by, to, "leadership transfer requested");
            transfer(&core, to.as_deref()).await
        }
    }
}

/// Asks the leader for a transfer, and returns the name of its successor.
pub async fn request_transfer(inner: &Arc<Inner>, to: Option<&str>) -> Result<String, RaftError> {
    let term = inner.live_core()?.term();
    forward_to_leader(inner, AdminRequest::Transfer { to: to.map(str::to_owned) }).await?;
    if let Some(name) = to {
        return Ok(name.to_owned());
    }
    // The former leader's reply can arrive before its successor's first heartbeat.
    let wait = inner.live_core()?.raft.wait(Some(TRANSFER_TIMEOUT));
    let elected = wait.metrics(|metrics| metrics.current_term > term && metrics.current_leader.is_some(), "successor");
    let leader = elected.await.ok().and_then(|metrics| metrics.current_leader);
    let core = inner.live_core()?;
    leader.and_then(|id| core.member_name(id)).ok_or_else(|| super::timed_out(TRANSFER_TIMEOUT))
}

async fn transfer(core: &Core, to: Option<&str>) -> AdminReply {
    let wanted = match to {
        Some(name) => match core.members().into_iter().find(|member| member.name == name) {
            Some(member) => Some(member.id),
            None => return AdminReply::Refused(format!("'{name}' is not a member")),
        },
        None => None,
    };
    if wanted.is_some() && wanted == core.leader() {
        return AdminReply::Done;
    }
    match core.transfer_leadership(wanted, TRANSFER_TIMEOUT).await {
        Ok(Some(leader)) if wanted.is_none_or(|wanted| wanted == leader) => AdminReply::Done,
        Ok(Some(leader)) => {
            let name = core.member_name(leader).unwrap_or_default();
            AdminReply::Refused(format!("'{name}' took over instead"))
        }
        Ok(None) => AdminReply::Refused(match to {
            Some(name) => format!("'{name}' didn't take over in time; check that it is a running voter"),
            None => "no voter took over in time".to_owned(),
        }),
        Err(error) => AdminReply::Refused(error.to_string()),
    }
}

async fn remove(inner: &Inner, cluster: &Cluster, core: &Core, name: &str) -> AdminReply {
    let Some(member) = core.members().into_iter().find(|member| member.name == name) else {
        // It may have been removed while its certificates couldn't be refused yet.
        return match refuse_certificates(core, name).await {
            AdminReply::Done => AdminReply::Refused(format!("'{name}' is not a member")),
            failed => failed,
        };
    };
    if member.id == inner.identity.node_id {
        if core.raft.voter_ids().eq([member.id]) {
            return AdminReply::Refused("the last voter can't be removed".to_owned());
        }
        // The next leader will remove this node, even if it isn't known yet.
        return match core.transfer_leadership(None, TRANSFER_TIMEOUT).await {
            Ok(_) => AdminReply::NotLeader(core.leader_contact().filter(|leader| leader.id != member.id)),
            Err(error) => AdminReply::Refused(error.to_string()),
        };
    }
    let session = core.reader.with(|applied| applied.state.sessions.get(&member.id).map(|session| session.epoch));
    match remove_id(core, member.id).await {
        Ok(()) => {}
        Err(JoinReply::NotLeader(leader)) => return AdminReply::NotLeader(leader),
        Err(JoinReply::Later(reason) | JoinReply::Refused(reason)) => return AdminReply::Refused(reason),
        Err(JoinReply::Member | JoinReply::Removed) => {}
    }
    // From here on the node can't renew its session. If it confirms that it has stopped, its leases are free at once,
    // otherwise when they expire.
    let left = call_admin(&cluster.peers, member.id, &AdminRequest::Leave, LEAVE_ACK_TIMEOUT).await;
    if let (Some(AdminReply::Done), Some(epoch)) = (left, session) {
        let command = Command::EndSession { node: member.id, epoch };
        if let Err(error) = core.propose(command, MEMBERSHIP_CHANGE_TIMEOUT).await {
            tracing::warn!(%error, node = name, "the removed node's session is left to expire");
        }
    }
    cluster.peers.retain_members(|id| core.member(id).is_some());
    refuse_certificates(core, name).await
}

/// Refuses the certificates that a removed node has, for ever.
async fn refuse_certificates(core: &Core, name: &str) -> AdminReply {
    let issued_before = SystemTime::now().duration_since(UNIX_EPOCH).map_or(0, |now| now.as_secs());
    let command = Command::RefuseCertificates { name: name.to_owned(), issued_before };
    match core.propose(command, MEMBERSHIP_CHANGE_TIMEOUT).await {
        Ok(_) => AdminReply::Done,
        Err(error @ RaftError::NotAgreed { .. }) => {
            tracing::warn!(node = name, %error, "the removed node's certificate stays valid");
            AdminReply::Done
        }
        Err(error) => AdminReply::Refused(format!("'{name}' was removed, but its certificate stays valid: {error}")),
    }
}

async fn call_admin(peers: &PeerPool, to: NodeId, call: &AdminRequest, within: Duration) -> Option<AdminReply> {
    let method = async |mut client: Client, request| client.admin(request).await;
    peers.call(to, ConnectionClass::Bulk, call, within, method).await.ok()
}

/// Sends a request to the leader, and repeats it until the deadline while there is none.
pub async fn forward_to_leader(inner: &Arc<Inner>, call: AdminRequest) -> Result<(), RaftError> {
    let within = inner.options.request_timeout + MEMBERSHIP_CHANGE_TIMEOUT;
    let (core, call) = (inner.live_core()?, &call);
    let calling = core.with_leader(within, |other, _| async move {
        let reply = match other {
            Some((peers, leader)) => {
                call_admin(peers, leader, call, MEMBERSHIP_CHANGE_TIMEOUT + LEAVE_ACK_TIMEOUT).await
            }
            None => Some(admin(inner, &inner.options.node_name, call.clone()).await),
        };
        match reply {
            Some(AdminReply::Done) => Ok(()),
            Some(AdminReply::Refused(reason)) => Err(RaftError::Admin(reason)),
            Some(AdminReply::NotLeader(_) | AdminReply::Status(_)) | None => Err(NOT_LEADER),
        }
    });
    calling.await
}
