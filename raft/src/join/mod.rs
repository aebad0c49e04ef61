//! Finding the group of a node: bootstrapping a new one, joining an existing one, and keeping the node's entry in the
//! membership up to date.
//!
//! A node without a log calls its seeds and all nodes that they know. If one of them belongs to a group, the node asks
//! that group's leader to join. If none does and enough nodes that want to vote see each other, the one with the lowest
//! id asks the others to agree, and initializes the group with exactly these nodes ([`decide()`]). A node agrees to only
//! one bootstrap at a time, so two new groups can't share a node.
//!
//! A member tells the leader when its address or its versions have changed. While there is no leader it calls all known
//! nodes, so that members find each other after all of them have moved.

mod decide;
pub mod enroll;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use futures::future::join_all;
use parking_lot::Mutex;
use tonic::Status;

use self::decide::{Step, decide};
use crate::error::RaftError;
use crate::group::core::Core;
use crate::group::{Cluster, Inner};
use crate::network::Client;
use crate::network::peers::{CallError, ConnectionClass, PeerPool};
use crate::network::tls::Tls;
use crate::network::wire::{
    BootstrapVoteReply, BootstrapVoteRequest, DiscoveryReply, JoinReply, NodeInfo, PeerAddress,
};
use crate::options::{ClusterOptions, millis};
use crate::state::NodeId;
use crate::types::{Peer, SupportedVersions};

/// Interval between rounds of a node that looks for its group, and of a member.
const DISCOVERY_INTERVAL: Duration = Duration::from_millis(150);
const MEMBER_REFRESH_INTERVAL: Duration = Duration::from_millis(1_000);
/// Timeout of discovery calls and bootstrap votes.
const DISCOVERY_CALL_TIMEOUT: Duration = Duration::from_millis(1_000);
/// Timeout of a join, which includes a change of the membership.
const JOIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for which a vote on a bootstrap is binding. The node that asked for it acts within [`DISCOVERY_CALL_TIMEOUT`].
const BOOTSTRAP_VOTE_TTL: Duration = Duration::from_secs(5);
/// Shortest time between two warnings.
const LOG_INTERVAL: Duration = Duration::from_secs(30);

/// Decisions about a node's place in the group.
#[derive(Default)]
pub struct JoinState {
    /// The bootstrap to which this node has agreed: the id of the node that asked for it, and the end of the vote.
    agreed: Mutex<Option<(NodeId, Instant)>>,
    /// The leader reported that this node was removed.
    removed: AtomicBool,
}

impl JoinState {
    pub fn is_removed(&self) -> bool {
        self.removed.load(Ordering::Acquire)
    }

    pub fn set_removed(&self) {
        self.removed.store(true, Ordering::Release);
    }

    /// Agrees to a bootstrap, unless this node has agreed to another one.
    fn vote_on_bootstrap(&self, founder: NodeId, now: Instant) -> bool {
        let mut agreed = self.agreed.lock();
        match *agreed {
            Some((other, until)) if other != founder && now < until => false,
            _ => {
                *agreed = Some((founder, now + BOOTSTRAP_VOTE_TTL));
                true
            }
        }
    }
}

pub fn node_info(inner: &Inner, cluster: &Cluster, initialized: bool) -> NodeInfo {
    NodeInfo {
        id: inner.identity.node_id,
        cluster: inner.identity.cluster_id.clone(),
        initialized,
        ..new_node_info(&inner.options.node_name, &cluster.options)
    }
}

/// Describes a node that has no identity yet.
fn new_node_info(name: &str, options: &ClusterOptions) -> NodeInfo {
    NodeInfo {
        id: 0,
        name: name.to_owned(),
        address: options.advertise.clone(),
        cluster: String::new(),
        voter: options.voter,
        expect: options.bootstrap_expect,
        initialized: false,
        reads: SupportedVersions::current(),
        ephemeral_timeout_ms: options.ephemeral_timeout.map(millis),
    }
}

pub fn to_peer(node_info: &NodeInfo) -> Peer {
    Peer {
        name: node_info.name.clone(),
        address: Some(node_info.address.clone()),
        voter: node_info.voter,
        reads: node_info.reads,
        founded: 0,
        ephemeral_timeout_ms: node_info.ephemeral_timeout_ms,
    }
}

/// Replies to a discovery call, and updates the caller's address if it is a member.
pub fn hello(inner: &Inner, other: &NodeInfo) -> Result<DiscoveryReply, Status> {
    let cluster = inner.cluster.as_ref().ok_or_else(|| Status::unavailable("this node belongs to no cluster"))?;
    let core = inner.live_core().map_err(|error| Status::unavailable(error.to_string()))?;
    update_address(cluster, &core, other);
    let me = node_info(inner, cluster, !core.members().is_empty());
    Ok(DiscoveryReply { me, leader: core.leader_contact() })
}

/// Updates a member's address from its own report, which is newer than the membership.
fn update_address(cluster: &Cluster, core: &Core, other: &NodeInfo) {
    let contact = PeerAddress { id: other.id, name: other.name.clone(), address: other.address.clone() };
    if core.member_name(other.id).as_ref() == Some(&other.name) {
        cluster.peers.update_address(&contact);
        cluster.peers.mark_seen(other.id);
    }
}

/// Replies whether this node agrees to a bootstrap.
pub async fn vote_on_bootstrap(inner: &Inner, founder: NodeId, request: &BootstrapVoteRequest) -> BootstrapVoteReply {
    let me = inner.identity.node_id;
    let is_invited = request.founders.contains(&me) && request.founders.iter().min() == Some(&founder);
    let (Some(cluster), Ok(core)) = (&inner.cluster, inner.live_core()) else {
        return BootstrapVoteReply { yes: false };
    };
    let can_vote = is_invited && cluster.options.voter && matches!(core.raft.is_initialized().await, Ok(false));
    BootstrapVoteReply { yes: can_vote && cluster.joining.vote_on_bootstrap(founder, Instant::now()) }
}

/// Looks for the group, and keeps the node's entry up to date, until the node stops.
pub async fn run(inner: Arc<Inner>) {
    let Some(cluster) = &inner.cluster else { return };
    let mut last_logged: Option<Instant> = None;
    let mut known: Vec<PeerAddress> = Vec::new();
    // If the group doesn't know a former member any more, it was removed; see `membership::join`.
    let mut was_member = false;
    if let Ok(core) = inner.live_core() {
        was_member = matches!(core.raft.is_initialized().await, Ok(true));
    }
    while !inner.cancel.is_cancelled() {
        let round = async {
            let core = inner.live_core()?;
            was_member |= core.was_member(inner.identity.node_id);
            let me = node_info(&inner, cluster, was_member);
            let initialized = core.raft.is_initialized().await.map_err(|error| crate::group::core::fatal(&error))?;
            if initialized && core.member(me.id).is_some() {
                let members = core.members();
                // Only addresses that have changed since the last round, because a node's own report may be newer.
                for member in members.iter().filter(|member| !known.contains(member)) {
                    cluster.peers.update_address(member);
                }
                // The leader drops the members that it removes, once it has told them.
                if core.leader() != Some(me.id) {
                    let has = |all: &[PeerAddress], id| all.iter().any(|member| member.id == id);
                    cluster.peers.retain_members(|id| has(&members, id) || !has(&known, id));
                }
                known = members;
                refresh_members(&inner, cluster, &core, &me).await.map(|()| MEMBER_REFRESH_INTERVAL)
            } else {
                discover(&inner, cluster, &core, &me).await.map(|()| DISCOVERY_INTERVAL)
            }
        };
        let pause = round.await.unwrap_or_else(|error| {
            if last_logged.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
                tracing::warn!(%error, "the node's membership isn't decided yet");
                last_logged = Some(Instant::now());
            }
            DISCOVERY_INTERVAL
        });
        tokio::time::sleep(model::jittered(pause)).await;
    }
}

/// One round of a node that belongs to no group yet.
async fn discover(inner: &Inner, cluster: &Cluster, core: &Core, me: &NodeInfo) -> Result<(), RaftError> {
    if cluster.joining.is_removed() {
        return Ok(());
    }
    let replies = call_known_nodes(cluster, core, me).await;
    match decide(me, &replies) {
        Step::Wait => Ok(()),
        Step::Join(contacts) => ask_to_join(inner, cluster, me, contacts).await,
        Step::Bootstrap(founders) => bootstrap(inner, cluster, core, me, founders).await,
    }
}

/// One round of a member, which checks that its entry in the membership is correct.
async fn refresh_members(inner: &Inner, cluster: &Cluster, core: &Core, me: &NodeInfo) -> Result<(), RaftError> {
    let leader = core.leader_contact();
    // A learner that was removed hears of no new leader, so it has to ask.
    let may_be_removed = inner.options.is_ephemeral() && inner.lacks_session();
    if leader.is_some() && !may_be_removed && core.member(me.id).as_ref() == Some(&to_peer(me)) {
        return Ok(());
    }
    // After a restart, the leader is known only from the log. If it has moved too, only discovery calls find its new
    // address.
    let replies = call_known_nodes(cluster, core, me).await;
    // A removed node gets no replies to discovery calls, so it asks the known leader.
    let leaders: Vec<PeerAddress> = replies.into_iter().filter_map(|hello| hello.leader).chain(leader).collect();
    if leaders.is_empty() || cluster.joining.is_removed() {
        return Ok(());
    }
    ask_to_join(inner, cluster, me, leaders).await
}

/// Calls all seeds and known members; returns their replies.
async fn call_known_nodes(cluster: &Cluster, core: &Core, me: &NodeInfo) -> Vec<DiscoveryReply> {
    let seeds = cluster.options.peers.iter().cloned();
    let members = core.members().into_iter().map(|contact| contact.address);
    let mut addresses: BTreeSet<String> =
        seeds.chain(members).filter(|address| !address.is_empty() && *address != me.address).collect();
    for blocked in core.members().iter().filter(|member| cluster.peers.is_blocked(member.id)) {
        addresses.remove(&blocked.address);
    }
    let calls = addresses.iter().map(|address| say_hello(&cluster.peers, address, me));
    let mut replies = Vec::new();
    for (address, answered) in addresses.iter().zip(join_all(calls).await) {
        match answered {
            Ok(hello) if hello.me.id == me.id || cluster.peers.is_blocked(hello.me.id) => {}
            Ok(hello) => {
                update_address(cluster, core, &hello.me);
                replies.push(hello);
            }
            Err(error) => tracing::debug!(address, %error, "no answer to hello"),
        }
    }
    replies
}

async fn say_hello(peers: &PeerPool, address: &str, me: &NodeInfo) -> Result<DiscoveryReply, CallError> {
    let method = async |mut client: Client, request| client.hello(request).await;
    peers.call_address(address, 0, me, DISCOVERY_CALL_TIMEOUT, method).await
}

/// Returns the id of the cluster that a new node is about to join, if a seed belongs to one. The id can differ from the
/// authority's name, because a single node that is extended to a cluster keeps its id. The error has the
/// reason for each seed.
pub async fn cluster_to_join(options: &ClusterOptions, name: &str, tls: Arc<Tls>) -> Result<String, String> {
    let peers = &PeerPool::new(0, tls.name(), String::new(), tls, tokio::runtime::Handle::current());
    let me = &new_node_info(name, options);
    let seeds = options.peers.iter().filter(|seed| **seed != options.advertise);
    let mut reasons = Vec::new();
    for (seed, reply) in seeds.clone().zip(join_all(seeds.map(|seed| say_hello(peers, seed, me))).await) {
        match reply {
            Ok(hello) if hello.me.initialized => return Ok(hello.me.cluster),
            Ok(_) => reasons.push(format!("{seed}: not a member yet")),
            Err(error) => reasons.push(format!("{seed}: {error}")),
        }
    }
    Err(reasons.join("; "))
}

/// Like [`cluster_to_join`], but waits until a seed belongs to a cluster.
pub async fn wait_for_cluster(options: &ClusterOptions, name: &str, tls: &Arc<Tls>) -> Result<String, RaftError> {
    let mut last_logged: Option<Instant> = None;
    loop {
        let reasons = match cluster_to_join(options, name, tls.clone()).await {
            Ok(cluster) => return Ok(cluster),
            Err(reasons) => reasons,
        };
        if last_logged.is_none_or(|at| at.elapsed() >= LOG_INTERVAL) {
            tracing::warn!(reasons, "waiting for a peer that is a member of a group");
            last_logged = Some(Instant::now());
        }
        tokio::time::sleep(model::jittered(MEMBER_REFRESH_INTERVAL)).await;
        let tls = tls.clone();
        crate::group::blocking(move || Ok(tls.refresh())).await?;
    }
}

async fn ask_to_join(
    inner: &Inner,
    cluster: &Cluster,
    me: &NodeInfo,
    contacts: Vec<PeerAddress>,
) -> Result<(), RaftError> {
    let mut queue: std::collections::VecDeque<PeerAddress> = contacts.into();
    let mut tried = BTreeSet::new();
    while let Some(contact) = queue.pop_front() {
        if !tried.insert(contact.address.clone()) {
            continue;
        }
        let reply = if contact.id == me.id {
            crate::group::membership::join(inner, me).await
        } else {
            // A member already has the address from the membership or from the node itself, which is newer than this
            // one.
            if !me.initialized || !cluster.peers.knows(contact.id) {
                cluster.peers.update_address(&contact);
            }
            let method = async |mut client: Client, request| client.join(request).await;
            match cluster.peers.call(contact.id, ConnectionClass::Bulk, me, JOIN_TIMEOUT, method).await {
                Ok(reply) => reply,
                Err(error) => {
                    tracing::debug!(node = contact.name, %error, "can't ask to join");
                    continue;
                }
            }
        };
        match reply {
            JoinReply::Member => return Ok(()),
            JoinReply::NotLeader(Some(leader)) => queue.push_back(leader),
            JoinReply::NotLeader(None) => {}
            JoinReply::Later(reason) => {
                tracing::debug!(reason, "the group will admit this node later");
                return Ok(());
            }
            JoinReply::Removed => {
                inner.set_removed().await;
                return Ok(());
            }
            JoinReply::Refused(reason) => return Err(RaftError::NotAdmitted(reason)),
        }
    }
    Ok(())
}

/// Asks all nodes of the new group for their votes, then initializes it.
async fn bootstrap(
    inner: &Inner,
    cluster: &Cluster,
    core: &Core,
    me: &NodeInfo,
    founders: Vec<NodeInfo>,
) -> Result<(), RaftError> {
    if !cluster.joining.vote_on_bootstrap(me.id, Instant::now()) {
        return Ok(());
    }
    let ask = BootstrapVoteRequest { founders: founders.iter().map(|founder| founder.id).collect() };
    let method = async |mut client: Client, request| client.agree(request).await;
    let others = founders.iter().filter(|founder| founder.id != me.id);
    let calls = others
        .map(|founder| cluster.peers.call_address(&founder.address, founder.id, &ask, DISCOVERY_CALL_TIMEOUT, method));
    let answers = join_all(calls).await;
    if !answers.iter().all(|answer| matches!(answer, Ok(BootstrapVoteReply { yes: true }))) {
        tracing::info!("not all initial members agree yet");
        return Ok(());
    }
    let members: BTreeMap<NodeId, Peer> = founders.iter().map(|founder| (founder.id, to_peer(founder))).collect();
    let names: Vec<&str> = founders.iter().map(|founder| founder.name.as_str()).collect();
    tracing::info!(cluster = inner.identity.cluster_id, members = ?names, "bootstrapping the group");
    core.initialize(members).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_votes_for_one_bootstrap_at_a_time() {
        let (joining, now) = (JoinState::default(), Instant::now());
        assert!(joining.vote_on_bootstrap(1, now) && joining.vote_on_bootstrap(1, now));
        assert!(!joining.vote_on_bootstrap(2, now + BOOTSTRAP_VOTE_TTL / 2));
        assert!(joining.vote_on_bootstrap(2, now + BOOTSTRAP_VOTE_TTL));
    }
}
