//! Handles the calls of other nodes.

use std::sync::Arc;
use std::time::{Duration, Instant};

use openraft::alias::SnapshotOf;
use openraft::raft::VoteRequest;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tonic::{Code, Extensions, Request, Response, Status, Streaming};

use super::MAX_SNAPSHOT;
use super::listener::PeerIdentity;
use super::proto::node_server::Node;
use super::proto::{Reply, Request as Envelope, SnapshotPart};
use super::wire::{
    AdminRequest, AppendCall, AppendReply, BootstrapVoteRequest, CallFailure, Enroll, JoinReply, NodeInfo, Propose,
    ProposeReply, Renew, RenewReply, SnapshotHead, SnapshotReply, TransferCall, TransferReply, VoteCall, VoteReply,
};
use crate::group::Inner;
use crate::group::core::Core;
use crate::state::NodeId;
use crate::types::{TypeConfig, decode, encode};

/// Longest time between two parts of a snapshot.
const SNAPSHOT_PART_TIMEOUT: Duration = Duration::from_secs(5);
/// Upper bound of the timeouts that callers request.
const MAX_REQUEST_TIMEOUT: Duration = Duration::from_secs(30);

const REMOVED_CERTIFICATE: &str = "its certificate was issued before a node of this name was removed: issue a new one";

pub struct NodeService(pub Arc<Inner>);

type Answer = Result<Response<Reply>, Status>;

fn reply<T: Serialize>(body: &T) -> Answer {
    let body = encode(body).map_err(|error| Status::internal(error.to_string()))?;
    Ok(Response::new(Reply { body }))
}

fn read<T: DeserializeOwned>(body: &[u8]) -> Result<T, Status> {
    decode(body).map_err(|error| Status::invalid_argument(error.to_string()))
}

fn fatal(error: impl std::fmt::Display) -> Status {
    Status::unavailable(error.to_string())
}

impl NodeService {
    /// Verifies sender and recipient of a call. `member`: the call must come from the same cluster.
    fn check(&self, connection: &Extensions, envelope: Envelope, member: bool) -> Result<Envelope, Status> {
        let certified = connection.get::<PeerIdentity>().and_then(|identity| identity.name.as_deref());
        let certified = certified.ok_or_else(|| Status::unauthenticated("a certificate is needed"))?;
        if certified != envelope.name {
            return Err(Status::permission_denied(format!(
                "the certificate belongs to '{certified}', the call is from '{}'",
                envelope.name
            )));
        }
        let me = &self.0.identity;
        if envelope.to != 0 && envelope.to != me.node_id {
            return Err(Status::failed_precondition(format!("this is node {:x}, not {:x}", me.node_id, envelope.to)));
        }
        if member && envelope.cluster != me.cluster_id {
            return Err(Status::permission_denied(format!("this node belongs to cluster '{}'", me.cluster_id)));
        }
        if let Some(peers) = self.0.peers()
            && envelope.from != 0
        {
            if peers.is_blocked(envelope.from) {
                return Err(Status::unavailable("cut off by a test"));
            }
            peers.mark_seen(envelope.from);
        }
        Ok(envelope)
    }

    /// Returns `true` if the certificate of the connection is that of a removed node.
    fn is_removed(&self, connection: &Extensions) -> bool {
        let Some(PeerIdentity { name: Some(name), issued_at }) = connection.get::<PeerIdentity>() else { return false };
        self.0.refused_certificates().contains(name, *issued_at)
    }

    fn require_accepted(&self, connection: &Extensions) -> Result<(), Status> {
        if self.is_removed(connection) { Err(Status::permission_denied(REMOVED_CERTIFICATE)) } else { Ok(()) }
    }

    fn member_call(&self, request: Request<Envelope>) -> Result<(Envelope, Arc<Core>), Status> {
        let (_, connection, envelope) = request.into_parts();
        self.member(&connection, envelope)
    }

    fn member(&self, connection: &Extensions, envelope: Envelope) -> Result<(Envelope, Arc<Core>), Status> {
        let core = self.0.live_core().map_err(fatal)?;
        self.require_accepted(connection)?;
        // The sender's id must match its name, as far as the membership is known.
        if let Some(name) = core.member_name(envelope.from)
            && name != envelope.name
        {
            return Err(Status::permission_denied(format!("node {:x} is '{name}'", envelope.from)));
        }
        Ok((self.check(connection, envelope, true)?, core))
    }

    /// Reads a call to the leader. Nodes that aren't members are told so, whatever their certificate: that is how a removed
    /// one finds out.
    fn leader_call(&self, request: Request<Envelope>) -> Result<Result<(Envelope, Arc<Core>), CallFailure>, Status> {
        let (_, connection, envelope) = request.into_parts();
        let core = self.0.live_core().map_err(fatal)?;
        if core.member_name(envelope.from).is_some() {
            return self.member(&connection, envelope).map(Ok);
        }
        self.check(&connection, envelope, true)?;
        Ok(Err(if core.leading_term().is_some() { CallFailure::NotMember } else { CallFailure::NotLeader }))
    }

    fn any_call(&self, request: Request<Envelope>) -> Result<Envelope, Status> {
        let (_, connection, envelope) = request.into_parts();
        self.check(&connection, envelope, false)
    }

    /// Reads a request for a vote or pre-vote, if this node may vote. Just after its start it doesn't know that,
    /// because it has forgotten its last contact with a leader.
    fn vote_call(&self, request: Request<Envelope>) -> Result<(VoteRequest<TypeConfig>, Arc<Core>), Status> {
        let (call, core) = self.member_call(request)?;
        let vote_call: VoteCall = read(&call.body)?;
        check_sender(&call, vote_call.vote.node)?;
        if !core.contact_log.can_vote(Instant::now(), vote_call.transfer) {
            return Err(Status::unavailable("this node has just started and doesn't vote yet"));
        }
        let own_vote = core.vote();
        let is_from_leader = own_vote.committed && own_vote.leader_id.node_id == call.from;
        if is_from_leader && !vote_call.transfer && !core.contact_log.can_reelect(Instant::now()) {
            return Err(Status::unavailable("the lease of the candidate's last term hasn't expired"));
        }
        Ok((vote_call.into_request(own_vote), core))
    }
}

/// Checks that a node sends votes and entries only in its own name.
fn check_sender(call: &Envelope, node: NodeId) -> Result<(), Status> {
    if call.from == node {
        return Ok(());
    }
    Err(Status::permission_denied(format!("node {:x} sent a request for node {node:x}", call.from)))
}

/// Reads a node's description of itself, which must match its certificate.
fn read_node_info(call: &Envelope) -> Result<NodeInfo, Status> {
    let other: NodeInfo = read(&call.body)?;
    check_sender(call, other.id)?;
    if other.name != call.name {
        return Err(Status::permission_denied(format!("'{}' claims to be '{}'", call.name, other.name)));
    }
    Ok(other)
}

#[tonic::async_trait]
impl Node for NodeService {
    async fn append(&self, request: Request<Envelope>) -> Answer {
        let (call, core) = self.member_call(request)?;
        let append: AppendCall = read(&call.body)?;
        check_sender(&call, append.vote.node)?;
        core.contact_log.record(append.vote.term, Instant::now());
        let response = core.raft.append_entries(append.into_request()).await.map_err(fatal)?;
        reply(&AppendReply::from(response))
    }

    async fn vote(&self, request: Request<Envelope>) -> Answer {
        let (vote, core) = self.vote_call(request)?;
        reply(&VoteReply::from(core.raft.vote(vote).await.map_err(fatal)?))
    }

    async fn pre_vote(&self, request: Request<Envelope>) -> Answer {
        let (vote, core) = self.vote_call(request)?;
        reply(&VoteReply::from(core.raft.pre_vote(vote).await.map_err(fatal)?))
    }

    async fn snapshot(&self, request: Request<Streaming<SnapshotPart>>) -> Answer {
        let (_, connection, mut parts) = request.into_parts();
        let mut next = async || {
            let part = tokio::time::timeout(SNAPSHOT_PART_TIMEOUT, parts.message()).await;
            part.unwrap_or_else(|_| Err(Status::deadline_exceeded("the snapshot transfer was interrupted")))
        };
        let head = next().await?.and_then(|part| part.head);
        let head = head.ok_or_else(|| Status::invalid_argument("the snapshot has no header"))?;
        let (call, core) = self.member(&connection, head)?;
        let head: SnapshotHead = read(&call.body)?;
        check_sender(&call, head.vote.node)?;
        core.contact_log.record(head.vote.term, Instant::now());
        // The core isn't kept while the parts arrive, because the log may have to be reopened.
        drop(core);
        let (vote, bytes) = (head.vote, head.bytes);
        if bytes > MAX_SNAPSHOT {
            return Err(Status::new(Code::InvalidArgument, format!("a snapshot of {bytes} bytes is too large")));
        }
        let mut data = Vec::new();
        while let Some(part) = next().await? {
            data.extend_from_slice(&part.data);
            if data.len() as u64 > bytes {
                break;
            }
        }
        if data.len() as u64 != bytes {
            return Err(Status::invalid_argument("the snapshot's length doesn't match its header"));
        }
        let core = self.0.live_core().map_err(fatal)?;
        let snapshot = SnapshotOf::<TypeConfig, Vec<u8>> { meta: head.record.into_meta(), snapshot: data };
        let installed = core.raft.install_full_snapshot(vote.into(), snapshot).await.map_err(fatal)?;
        reply(&SnapshotReply { vote: installed.vote.into() })
    }

    async fn transfer_leader(&self, request: Request<Envelope>) -> Answer {
        let (call, core) = self.member_call(request)?;
        let transfer: TransferCall = read(&call.body)?;
        check_sender(&call, transfer.vote.node)?;
        core.contact_log.record_transfer(core.term());
        // openraft would have the other voters vote for any candidate from now on. But a candidate that has missed the
        // request relies on their rejections (see `group::leader_contact`). The successor's vote request itself says
        // that it is for a transfer.
        if transfer.to != core.node {
            return reply(&TransferReply::Accepted);
        }
        let answer = match core.raft.handle_transfer_leader(transfer.into_request()).await.map_err(fatal)? {
            Ok(()) => TransferReply::Accepted,
            Err(error) => TransferReply::Declined(error.to_string()),
        };
        reply(&answer)
    }

    async fn propose(&self, request: Request<Envelope>) -> Answer {
        let (call, core) = match self.leader_call(request)? {
            Ok(call) => call,
            Err(failure) => return reply(&ProposeReply::Failed(failure)),
        };
        let propose: Propose = read(&call.body)?;
        let within = Duration::from_millis(propose.within_ms).min(MAX_REQUEST_TIMEOUT);
        reply(&match core.propose_as_leader(propose.command, within).await {
            Ok((response, index)) => ProposeReply::Applied { response, index },
            Err(error) => ProposeReply::Failed(CallFailure::from_error(error)),
        })
    }

    async fn renew(&self, request: Request<Envelope>) -> Answer {
        let (call, core) = match self.leader_call(request)? {
            Ok(call) => call,
            Err(failure) => return reply(&RenewReply::Failed(failure)),
        };
        let renew: Renew = read(&call.body)?;
        let within = Duration::from_millis(renew.within_ms).min(MAX_REQUEST_TIMEOUT);
        reply(&match core.renew_as_leader(call.from, renew.epoch, within).await {
            Ok(lease_generation) => RenewReply::Accepted { lease_generation },
            Err(error) => RenewReply::Failed(CallFailure::from_error(error)),
        })
    }

    async fn hello(&self, request: Request<Envelope>) -> Answer {
        let is_removed = self.is_removed(request.extensions());
        let mut other = read_node_info(&self.any_call(request)?)?;
        if is_removed {
            // It gets an answer, to find out at the leader that it was removed, but isn't taken for a member.
            other.id = 0;
        }
        reply(&crate::join::hello(&self.0, &other)?)
    }

    async fn agree(&self, request: Request<Envelope>) -> Answer {
        let call = self.any_call(request)?;
        let agree: BootstrapVoteRequest = read(&call.body)?;
        reply(&crate::join::vote_on_bootstrap(&self.0, call.from, &agree).await)
    }

    async fn join(&self, request: Request<Envelope>) -> Answer {
        let is_removed = self.is_removed(request.extensions());
        let other = read_node_info(&self.any_call(request)?)?;
        if is_removed {
            // A new node of the same name only needs a certificate of its own.
            let refused = JoinReply::Refused(REMOVED_CERTIFICATE.to_owned());
            return reply(&if other.initialized { JoinReply::Removed } else { refused });
        }
        reply(&crate::group::membership::join(&self.0, &other).await)
    }

    async fn admin(&self, request: Request<Envelope>) -> Answer {
        let (_, connection, envelope) = request.into_parts();
        self.require_accepted(&connection)?;
        // Operators call any node at an address, and don't know its cluster's id.
        let member = !envelope.cluster.is_empty();
        let call = self.check(&connection, envelope, member)?;
        let request: AdminRequest = read(&call.body)?;
        // A replacement has the name and address of the removed node, and must not leave in its place.
        if matches!(request, AdminRequest::Leave) && !(member && call.to == self.0.identity.node_id) {
            return Err(Status::failed_precondition("the node to remove is not specified"));
        }
        reply(&crate::group::membership::admin(&self.0, &call.name, request).await)
    }

    async fn enroll(&self, request: Request<Envelope>) -> Answer {
        let enroll: Enroll = read(&request.into_inner().body)?;
        reply(&crate::join::enroll::issue(&self.0, enroll).await)
    }
}
