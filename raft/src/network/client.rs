//! openraft's network port: consensus calls to another member.

use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use openraft::alias::{SnapshotOf, VoteOf};
use openraft::errors::{NetworkError, RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{Backoff, RPCOption};
use openraft::raft::{
    AppendEntriesRequest, AppendResult, SnapshotResponse, TransferLeaderRequest, TransferLeaderResponse, VoteRequest,
    VoteResponse,
};
use openraft::{OptionalSend, RaftNetworkFactory, RaftNetworkV2};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::peers::{CallError, ConnectionClass, PeerPool, answer};
use super::proto::{Request, SnapshotPart};
use super::wire::{
    AppendCall, AppendReply, PeerAddress, SnapshotHead, SnapshotReply, TransferCall, TransferReply, VoteCall, VoteReply,
};
use super::{Client, MethodReply, SNAPSHOT_PART_BYTES};
use crate::state::NodeId;
use crate::types::{Peer, TypeConfig};

/// Timeout of an append with entries. The follower's disk may be slow, and repeated calls would slow it down further.
/// Heartbeats use openraft's shorter timeout.
const APPEND_TIMEOUT: Duration = Duration::from_secs(2);
const SNAPSHOT_TIMEOUT: Duration = Duration::from_secs(60);
/// Shortest and longest delay between attempts to replicate to an unreachable member.
const INITIAL_REPLICATION_BACKOFF: Duration = Duration::from_millis(50);
const MAX_REPLICATION_BACKOFF: Duration = Duration::from_millis(500);

/// Creates connections to members; without a pool (in a group of one) all calls fail.
#[derive(Clone)]
pub struct Network(pub Option<Arc<PeerPool>>);

pub struct Connection {
    target: NodeId,
    peers: Option<Arc<PeerPool>>,
}

impl RaftNetworkFactory<TypeConfig> for Network {
    type Network = Connection;

    async fn new_client(&mut self, target: NodeId, node: &Peer) -> Connection {
        if let (Some(peers), Some(address)) = (&self.0, &node.address)
            && !peers.knows(target)
        {
            // The pool may already have a newer address than the membership.
            peers.update_address(&PeerAddress { id: target, name: node.name.clone(), address: address.clone() });
        }
        Connection { target, peers: self.0.clone() }
    }
}

fn to_rpc_error(error: CallError) -> RPCError<TypeConfig> {
    match error {
        // `Unreachable` makes openraft back off, while a call without a reply may be repeated at once.
        CallError::Unreachable(_) | CallError::Refused(_) => Unreachable::from_string(error).into(),
        CallError::Timeout(_) => NetworkError::from_string(error).into(),
    }
}

impl Connection {
    fn peers(&self) -> Result<&Arc<PeerPool>, CallError> {
        self.peers.as_ref().ok_or_else(|| CallError::Unreachable(format!("no transport to node {:x}", self.target)))
    }

    async fn call<A: DeserializeOwned>(
        &self,
        body: &impl Serialize,
        within: Duration,
        method: impl AsyncFnOnce(Client, Request) -> MethodReply,
    ) -> Result<A, RPCError<TypeConfig>> {
        let peers = self.peers().map_err(to_rpc_error)?;
        peers.call(self.target, ConnectionClass::Consensus, body, within, method).await.map_err(to_rpc_error)
    }
}

impl RaftNetworkV2<TypeConfig> for Connection {
    type SnapshotData = Vec<u8>;

    // The default `stream_append` takes a request from its stream before it calls this function. openraft's backoff is
    // in that stream, so a transport that connected first would loop without delay while a member is down.
    async fn append_entries(
        &mut self,
        rpc: AppendEntriesRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<AppendResult<TypeConfig>, RPCError<TypeConfig>> {
        let within = if rpc.entries.is_empty() { option.hard_ttl() } else { APPEND_TIMEOUT };
        let body = AppendCall::from_request(&rpc);
        let appended: AppendReply =
            self.call(&body, within, async |mut client, request| client.append(request).await).await?;
        appended.into_result(&rpc).ok_or_else(|| Unreachable::from_string("conflict at the start of the log").into())
    }

    async fn vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let body = VoteCall::from_request(&rpc);
        let voted: VoteReply =
            self.call(&body, option.hard_ttl(), async |mut client, request| client.vote(request).await).await?;
        Ok(voted.into())
    }

    async fn pre_vote(
        &mut self,
        rpc: VoteRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<VoteResponse<TypeConfig>, RPCError<TypeConfig>> {
        let body = VoteCall::from_request(&rpc);
        let voted: VoteReply =
            self.call(&body, option.hard_ttl(), async |mut client, request| client.pre_vote(request).await).await?;
        Ok(voted.into())
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<TypeConfig>,
        snapshot: SnapshotOf<TypeConfig, Vec<u8>>,
        cancel: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _option: RPCOption,
    ) -> Result<SnapshotResponse<TypeConfig>, StreamingError<TypeConfig>> {
        let send = async {
            let peers = self.peers()?;
            let head = SnapshotHead::new(vote.into(), &snapshot.meta, snapshot.snapshot.len());
            let head = peers.request(self.target, &head)?;
            let mut client = peers.client(self.target, ConnectionClass::Bulk)?;
            let parts: Vec<Vec<u8>> = snapshot.snapshot.chunks(SNAPSHOT_PART_BYTES).map(<[u8]>::to_vec).collect();
            let first = SnapshotPart { head: Some(head), data: Vec::new() };
            let parts = parts.into_iter().map(|data| SnapshotPart { head: None, data });
            let stream = futures::stream::iter(std::iter::once(first).chain(parts));
            let outcome: Result<SnapshotReply, CallError> = answer(client.snapshot(stream), SNAPSHOT_TIMEOUT).await;
            peers.record_outcome(self.target, &outcome);
            outcome
        };
        tokio::select! {
            closed = cancel => Err(StreamingError::Closed(closed)),
            sent = send => match sent {
                Ok(installed) => Ok(SnapshotResponse::new(installed.vote.into())),
                Err(error) => Err(to_rpc_error(error).into()),
            },
        }
    }

    async fn transfer_leader(
        &mut self,
        request: TransferLeaderRequest<TypeConfig>,
        option: RPCOption,
    ) -> Result<TransferLeaderResponse<TypeConfig>, RPCError<TypeConfig>> {
        let body = TransferCall::from_request(&request);
        let method = async |mut client: Client, request| client.transfer_leader(request).await;
        match self.call(&body, option.hard_ttl(), method).await? {
            TransferReply::Accepted => Ok(Ok(())),
            TransferReply::Declined(reason) => Err(NetworkError::from_string(reason).into()),
        }
    }

    fn backoff(&self) -> Option<Backoff> {
        let mut delays = model::Backoff::new(INITIAL_REPLICATION_BACKOFF, MAX_REPLICATION_BACKOFF);
        Some(Backoff::new(std::iter::repeat_with(move || delays.next_delay())))
    }
}
