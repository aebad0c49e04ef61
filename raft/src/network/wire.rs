//! Bodies of the calls between nodes, encoded as on disk (a format byte, then JSON).
//!
//! New fields must be `#[serde(default)]`, because nodes of different releases call each other during an upgrade.

use openraft::raft::{
    AppendEntriesRequest, AppendError, AppendResult, TransferLeaderRequest, VoteRequest, VoteResponse,
};
use serde::{Deserialize, Serialize};

use crate::state::{Command, CommandError, NodeId, Response};
use crate::types::{
    EntryRecord, LogPosition, SnapshotMeta, SnapshotRecord, SupportedVersions, TypeConfig, Vote, VoteRecord,
};

#[derive(Debug, Serialize, Deserialize)]
pub struct AppendCall {
    pub vote: VoteRecord,
    prev: Option<LogPosition>,
    commit: Option<LogPosition>,
    entries: Vec<EntryRecord>,
}

impl AppendCall {
    pub fn from_request(request: &AppendEntriesRequest<TypeConfig>) -> Self {
        Self {
            vote: request.vote.into(),
            prev: request.prev_log_id.map(Into::into),
            commit: request.leader_commit.map(Into::into),
            entries: request.entries.iter().map(EntryRecord::from_entry).collect(),
        }
    }

    pub fn into_request(self) -> AppendEntriesRequest<TypeConfig> {
        AppendEntriesRequest {
            vote: self.vote.into(),
            prev_log_id: self.prev.map(Into::into),
            leader_commit: self.commit.map(Into::into),
            entries: self.entries.into_iter().map(EntryRecord::into_entry).collect(),
        }
    }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AppendReply {
    Success,
    Conflict,
    HigherVote(VoteRecord),
}

impl From<AppendResult<TypeConfig>> for AppendReply {
    fn from(result: AppendResult<TypeConfig>) -> Self {
        match result {
            Ok(_) => Self::Success,
            Err(AppendError::Conflict { .. }) => Self::Conflict,
            Err(AppendError::HigherVote(vote)) => Self::HigherVote(vote.into()),
        }
    }
}

impl AppendReply {
    /// Adds the log positions of `request`. Returns `None` for a conflict at the start of the log, which is invalid.
    pub fn into_result(self, request: &AppendEntriesRequest<TypeConfig>) -> Option<AppendResult<TypeConfig>> {
        Some(match self {
            Self::Success => Ok(request.last_log_id()),
            Self::Conflict => Err(AppendError::Conflict { log_id: request.prev_log_id?, hint: None }),
            Self::HigherVote(vote) => Err(AppendError::HigherVote(vote.into())),
        })
    }
}

/// Body of votes and pre-votes.
#[derive(Debug, Serialize, Deserialize)]
pub struct VoteCall {
    pub vote: VoteRecord,
    last: Option<LogPosition>,
    /// The leader requested this election.
    #[serde(default)]
    pub transfer: bool,
}

impl VoteCall {
    pub fn from_request(request: &VoteRequest<TypeConfig>) -> Self {
        Self {
            vote: request.vote.into(),
            last: request.last_log_id.map(Into::into),
            transfer: request.leadership_transfer_from.is_some(),
        }
    }

    /// `own_vote` is the receiver's. A transfer counts as requested by its leader if the election is for the next term.
    pub fn into_request(self, own_vote: Vote) -> VoteRequest<TypeConfig> {
        let mut request = VoteRequest::new(self.vote.into(), self.last.map(Into::into));
        let is_next_term = self.vote.term.checked_sub(1) == Some(own_vote.leader_id.term);
        request.leadership_transfer_from = (self.transfer && is_next_term).then_some(own_vote);
        request
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct VoteReply {
    vote: VoteRecord,
    granted: bool,
    last: Option<LogPosition>,
}

impl From<VoteResponse<TypeConfig>> for VoteReply {
    fn from(response: VoteResponse<TypeConfig>) -> Self {
        Self { vote: response.vote.into(), granted: response.vote_granted, last: response.last_log_id.map(Into::into) }
    }
}

impl From<VoteReply> for VoteResponse<TypeConfig> {
    fn from(answer: VoteReply) -> Self {
        Self { vote: answer.vote.into(), vote_granted: answer.granted, last_log_id: answer.last.map(Into::into) }
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct TransferCall {
    pub vote: VoteRecord,
    pub to: NodeId,
    last: Option<LogPosition>,
}

impl TransferCall {
    pub fn from_request(request: &TransferLeaderRequest<TypeConfig>) -> Self {
        Self {
            vote: (*request.from_leader()).into(),
            to: *request.to_node_id(),
            last: request.last_log_id().copied().map(Into::into),
        }
    }

    pub fn into_request(self) -> TransferLeaderRequest<TypeConfig> {
        TransferLeaderRequest::new(self.vote.into(), self.to, self.last.map(Into::into))
    }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TransferReply {
    Accepted,
    Declined(String),
}

/// Sent before the bytes of a snapshot.
#[derive(Debug, Serialize, Deserialize)]
pub struct SnapshotHead {
    pub vote: VoteRecord,
    pub record: SnapshotRecord,
    pub bytes: u64,
}

impl SnapshotHead {
    pub fn new(vote: VoteRecord, meta: &SnapshotMeta, bytes: usize) -> Self {
        Self { vote, record: SnapshotRecord::from_meta(meta), bytes: u64::try_from(bytes).unwrap_or(u64::MAX) }
    }
}

/// Reply to a snapshot call, with the node's current vote.
#[derive(Debug, Serialize, Deserialize)]
pub struct SnapshotReply {
    pub vote: VoteRecord,
}

#[derive(Serialize, Deserialize)]
pub struct Propose {
    pub command: Command,
    pub within_ms: u64,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProposeReply {
    Applied { response: Response, index: u64 },
    Failed(CallFailure),
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Renew {
    pub epoch: u64,
    pub within_ms: u64,
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RenewReply {
    Accepted {
        /// Lease generation for which the renewal also extends the lease of duties and sensors.
        #[serde(rename = "era")]
        lease_generation: Option<u64>,
    },
    Failed(CallFailure),
}

/// Reason why the called node couldn't process the request.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CallFailure {
    NotLeader,
    /// The calling node isn't a member, or no longer.
    NotMember,
    Refused(CommandError),
    Timeout,
    /// The node's storage has failed, or the node is stopping.
    Unavailable(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeInfo {
    pub id: NodeId,
    pub name: String,
    pub address: String,
    pub cluster: String,
    /// The node should become a voter.
    pub voter: bool,
    /// Number of nodes that must be present to bootstrap a group.
    pub expect: u32,
    /// The node has a log, and thus belongs to a group.
    pub initialized: bool,
    #[serde(default)]
    pub reads: SupportedVersions,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ephemeral_timeout_ms: Option<u64>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PeerAddress {
    pub id: NodeId,
    pub name: String,
    pub address: String,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct DiscoveryReply {
    pub me: NodeInfo,
    #[serde(default)]
    pub leader: Option<PeerAddress>,
}

/// Request of a new node for its certificate.
#[derive(Serialize, Deserialize)]
pub struct Enroll {
    pub token: String,
    pub name: String,
    /// Signing request, PEM.
    pub request: String,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum EnrollReply {
    Issued {
        /// The node's certificate followed by the authority's, PEM.
        chain: String,
        /// The authority's certificate, PEM.
        ca: String,
    },
    Refused(String),
}

/// Asks a node to agree to a bootstrap of a group with exactly these members.
#[derive(Debug, Serialize, Deserialize)]
pub struct BootstrapVoteRequest {
    pub founders: Vec<NodeId>,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct BootstrapVoteReply {
    pub yes: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JoinReply {
    /// The node is a member, and its entry is up to date.
    Member,
    NotLeader(Option<PeerAddress>),
    /// The node should ask again later.
    Later(String),
    /// The node was a member and was removed.
    Removed,
    /// Asking again doesn't help without an intervention.
    Refused(String),
}

#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AdminRequest {
    Status,
    Remove {
        node: String,
    },
    /// To the named voter, or to the one with the longest log.
    Transfer {
        to: Option<String>,
    },
    /// Sent to a node that was removed: it must withdraw all its leases.
    Leave,
    /// Sent by an ephemeral member that stops, with its own id.
    Deregister {
        id: NodeId,
    },
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AdminReply {
    Status(Box<crate::Status>),
    Done,
    NotLeader(Option<PeerAddress>),
    Refused(String),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn transfer_overrides_only_the_lease_of_the_term_before() {
        let requested_by = |transfer, own_vote| {
            let call = VoteCall { vote: Vote::new(5, 2).into(), last: None, transfer };
            call.into_request(own_vote).leadership_transfer_from
        };
        let leader = Vote::new_committed(4, 1);
        assert_eq!(requested_by(true, leader), Some(leader));
        assert_eq!(requested_by(false, leader), None);
        assert_eq!(requested_by(true, Vote::new_committed(5, 1)), None, "a delayed request");
    }
}
