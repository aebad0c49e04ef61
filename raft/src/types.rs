//! openraft's type parameters, and the forms in which its values are written to disk.
//!
//! Separate record types keep the disk format independent of openraft's own serialisation, which may change between its
//! releases. Only memberships are stored as openraft serialises them; a test compares them with recorded ones.

use std::io;

use openraft::alias::{EntryOf, LogIdOf, SnapshotMetaOf, StoredMembershipOf, VoteOf};
use openraft::impls::leader_id_adv::LeaderId;
use openraft::{EntryPayload, Membership};
use serde::{Deserialize, Serialize};

use crate::state::{COMMAND_VERSION, NodeId, Proposal, Response, SNAPSHOT_FORMAT, is_zero};

/// A member's entry in the membership.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Peer {
    pub name: String,
    /// `host:port` of the member's node-to-node listener; `None` in a group of one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// The member becomes a voter once it has caught up, if there is room for another voter.
    #[serde(default = "yes", skip_serializing_if = "is_yes")]
    pub voter: bool,
    #[serde(default, skip_serializing_if = "SupportedVersions::is_first")]
    pub reads: SupportedVersions,
    /// Time at which the group was created, in seconds since 1970. Set only in the first entry of the log.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub founded: u64,
    /// Time without contact after which the leader removes the member; `None` if it stays.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ephemeral_timeout_ms: Option<u64>,
}

fn yes() -> bool {
    true
}

#[allow(clippy::trivially_copy_pass_by_ref)] // serde's signature
fn is_yes(value: &bool) -> bool {
    *value
}

impl Default for Peer {
    fn default() -> Self {
        Self {
            name: String::new(),
            address: None,
            voter: true,
            reads: SupportedVersions::default(),
            founded: 0,
            ephemeral_timeout_ms: None,
        }
    }
}

/// Highest versions that a node's release can read. Newer ones must not be written while the node is a member.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct SupportedVersions {
    pub command: u16,
    pub snapshot: u16,
    pub wire: u16,
}

/// Version of the calls between nodes.
pub const WIRE_VERSION: u16 = 1;

impl Default for SupportedVersions {
    /// Versions of the first release, which didn't report them.
    fn default() -> Self {
        Self { command: 1, snapshot: 1, wire: 1 }
    }
}

impl SupportedVersions {
    pub fn current() -> Self {
        Self { command: COMMAND_VERSION, snapshot: SNAPSHOT_FORMAT, wire: WIRE_VERSION }
    }

    #[allow(clippy::trivially_copy_pass_by_ref)] // serde's signature
    fn is_first(&self) -> bool {
        *self == Self::default()
    }
}

openraft::declare_raft_types!(
    pub TypeConfig:
        D = Proposal,
        R = Response,
        NodeId = u64,
        Node = Peer,
);

pub type LogId = LogIdOf<TypeConfig>;
pub type Vote = VoteOf<TypeConfig>;
pub type Entry = EntryOf<TypeConfig>;
pub type StoredMembership = StoredMembershipOf<TypeConfig>;
pub type SnapshotMeta = SnapshotMetaOf<TypeConfig>;

/// A log position on disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogPosition {
    pub term: u64,
    pub node: NodeId,
    pub index: u64,
}

impl From<LogId> for LogPosition {
    fn from(id: LogId) -> Self {
        Self { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
    }
}

impl From<LogPosition> for LogId {
    fn from(at: LogPosition) -> Self {
        Self { leader_id: LeaderId { term: at.term, node_id: at.node }, index: at.index }
    }
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct VoteRecord {
    pub term: u64,
    /// The leader or candidate that the vote is for.
    pub node: NodeId,
    committed: bool,
}

impl From<Vote> for VoteRecord {
    fn from(vote: Vote) -> Self {
        Self { term: vote.leader_id.term, node: vote.leader_id.node_id, committed: vote.committed }
    }
}

impl From<VoteRecord> for Vote {
    fn from(record: VoteRecord) -> Self {
        Self { leader_id: LeaderId { term: record.term, node_id: record.node }, committed: record.committed }
    }
}

#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Payload {
    Blank,
    Command(Proposal),
    Members(Membership<NodeId, Peer>),
}

/// A log entry on disk, and between nodes.
#[derive(Debug, Serialize, Deserialize)]
pub struct EntryRecord {
    at: LogPosition,
    payload: Payload,
}

impl EntryRecord {
    pub fn from_entry(entry: &Entry) -> Self {
        let payload = match &entry.payload {
            EntryPayload::Blank => Payload::Blank,
            EntryPayload::Normal(proposal) => Payload::Command(proposal.clone()),
            EntryPayload::Membership(members) => Payload::Members(members.clone()),
        };
        Self { at: entry.log_id.into(), payload }
    }

    pub fn into_entry(self) -> Entry {
        let payload = match self.payload {
            Payload::Blank => EntryPayload::Blank,
            Payload::Command(proposal) => EntryPayload::Normal(proposal),
            Payload::Members(members) => EntryPayload::Membership(members),
        };
        Entry { log_id: self.at.into(), payload }
    }
}

/// Log position and membership of a snapshot, stored beside its data.
#[derive(Debug, Serialize, Deserialize)]
pub struct SnapshotRecord {
    last: Option<LogPosition>,
    members_at: Option<LogPosition>,
    members: Membership<NodeId, Peer>,
}

impl SnapshotRecord {
    pub fn from_meta(meta: &SnapshotMeta) -> Self {
        Self {
            last: meta.last_log_id.map(Into::into),
            members_at: meta.last_membership.log_id().map(Into::into),
            members: meta.last_membership.membership().clone(),
        }
    }

    pub fn into_meta(self) -> SnapshotMeta {
        let last_membership = StoredMembership::new(self.members_at.map(Into::into), self.members);
        SnapshotMeta { last_log_id: self.last.map(Into::into), last_membership }
    }
}

/// First byte of every record, which allows changes of the encoding.
const RECORD_FORMAT: u8 = 1;

pub fn corrupt_error(error: impl std::fmt::Display) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, error.to_string())
}

pub fn encode<T: Serialize>(value: &T) -> io::Result<Vec<u8>> {
    let mut bytes = vec![RECORD_FORMAT];
    serde_json::to_writer(&mut bytes, value)?;
    Ok(bytes)
}

pub fn decode<T: for<'de> Deserialize<'de>>(bytes: &[u8]) -> io::Result<T> {
    match bytes.split_first() {
        Some((&RECORD_FORMAT, json)) => serde_json::from_slice(json).map_err(corrupt_error),
        Some((format, _)) => Err(corrupt_error(format!("record format {format} is not known to this release"))),
        None => Err(corrupt_error("an empty record")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Records written by the first release.
    #[test]
    fn version_1_records_decode() {
        for line in include_str!("../testdata/records-v1.txt").lines() {
            let mut bytes = vec![1];
            bytes.extend_from_slice(line.as_bytes());
            let entry = decode::<EntryRecord>(&bytes).unwrap().into_entry();
            let encoded = encode(&EntryRecord::from_entry(&entry)).unwrap();
            assert_eq!(encoded, bytes, "the encoding of format 1 has changed");
        }
    }

    #[test]
    fn unknown_and_torn_records_are_errors() {
        assert!(decode::<VoteRecord>(b"").is_err());
        assert!(decode::<VoteRecord>(b"\x02{}").unwrap_err().to_string().contains("format 2"));
        assert!(decode::<VoteRecord>(b"\x01{\"term\":1").is_err());
    }
}
