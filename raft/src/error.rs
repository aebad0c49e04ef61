//! Errors of the group, as callers see them.

use std::path::PathBuf;

use crate::state::CommandError;

#[derive(Debug, thiserror::Error)]
pub enum RaftError {
    /// An option is out of range.
    #[error("raft option '{name}': {reason}")]
    Option { name: &'static str, reason: String },
    /// The data directory belongs to another node or cluster, or its identity can't be read.
    #[error("{path}: {reason}", path = path.display())]
    Identity { path: PathBuf, reason: String },
    /// A certificate, key or authority can't be used.
    #[error("{path}: {reason}", path = path.display())]
    Certificate { path: PathBuf, reason: String },
    #[error("the node-to-node listener: {0}")]
    Listen(String),
    /// The log can't be read or written (full disk, I/O error, damaged file, file in use).
    #[error("raft storage: {0}")]
    Storage(String),
    /// The call must go to the leader, which is another node or not known.
    #[error("not the leader{}", leader.as_ref().map(|name| format!(", the leader is {name}")).unwrap_or_default())]
    NotLeader { leader: Option<String> },
    /// An operator's call has waited in vain for a leader that answers.
    #[error("no leader answered within {seconds} s ({reason}); check that a majority of the voters is running")]
    NoLeader { seconds: u64, reason: String },
    /// There was no reply in time. The command may have been applied; every command can be repeated safely.
    #[error("no answer from the raft group within {0} ms")]
    Timeout(u64),
    #[error("this node has no session in the raft group")]
    NoSession,
    /// The state machine rejected the command.
    #[error("{0}")]
    Refused(#[from] CommandError),
    #[error("some members can't read commands of version {needs} yet (agreed: {agreed}); upgrade them first")]
    NotAgreed { needs: u16, agreed: u16 },
    #[error("the raft group rejected this node: {0}")]
    NotAdmitted(String),
    /// An operator's request was rejected, or didn't reach the node.
    #[error("{0}")]
    Admin(String),
    /// This node was removed from the group. It can join again as a new node, with an empty data directory and a new
    /// certificate.
    #[error(
        "this node was removed from the raft group; to join again it needs an empty raft data directory and a new \
         certificate"
    )]
    Removed,
    #[error("the raft group is stopped")]
    Stopped,
}

impl RaftError {
    /// Returns `true` if the same call may succeed later without an intervention.
    pub fn is_retryable(&self) -> bool {
        match self {
            Self::Storage(_)
            | Self::NotLeader { .. }
            | Self::NoLeader { .. }
            | Self::Timeout(_)
            | Self::NoSession
            | Self::NotAgreed { .. }
            | Self::Admin(_)
            | Self::NotAdmitted(_) => true,
            Self::Refused(refusal) => refusal.is_retryable(),
            Self::Option { .. }
            | Self::Identity { .. }
            | Self::Certificate { .. }
            | Self::Listen(_)
            | Self::Removed
            | Self::Stopped => false,
        }
    }
}
