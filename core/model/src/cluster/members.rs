//! The members of a replicated server, as a node observes them with its own login.

use std::fmt::Display;
use std::time::Duration;

/// Time that a member has for each answer.
pub const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_REASON_CHARS: usize = 200;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberSet {
    pub members: Vec<Member>,
    /// Number of healthy members that the server needs to accept writes.
    pub needed: usize,
    pub caveat: Option<Caveat>,
}

impl MemberSet {
    pub fn with_majority(members: Vec<Member>) -> Self {
        Self { needed: members.len() / 2 + 1, members, caveat: None }
    }

    /// Creates the set of a server that doesn't show its members.
    pub const fn hidden(caveat: Caveat) -> Self {
        Self { members: Vec::new(), needed: 0, caveat: Some(caveat) }
    }

    /// Creates a set from configured addresses. A single one may be that of a proxy.
    pub fn from_addresses(members: Vec<Member>) -> Self {
        Self { caveat: (members.len() == 1).then_some(Caveat::OneAddress), ..Self::with_majority(members) }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    pub name: String,
    /// Members with the same host fail together.
    pub host: String,
    pub fault: Option<MemberFault>,
}

impl Member {
    /// Creates a member that is named after its `host:port`.
    pub fn new(address: impl Into<String>, fault: Option<MemberFault>) -> Self {
        let name: String = address.into();
        let host = name.rsplit_once(':').map_or(name.as_str(), |(host, _)| host).to_owned();
        Self { name, host, fault }
    }
}

/// The reason why a member can't stand in for another. The text follows the member's name.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum MemberFault {
    #[error("is unavailable ({0})")]
    Unavailable(String),
    #[error("responds but isn't replicating")]
    NotReplicating,
    #[error("has fallen behind the primary")]
    Behind,
    #[error("responds but isn't in a cluster with the others")]
    Separate,
    #[error("runs without Patroni")]
    Unmanaged,
}

impl MemberFault {
    pub fn unavailable(reason: impl Display) -> Self {
        Self::Unavailable(reason.to_string().chars().take(MAX_REASON_CHARS).collect())
    }

    pub fn timed_out() -> Self {
        Self::unavailable(format_args!("no response within {PROBE_TIMEOUT:?}"))
    }
}

/// The reason why enough healthy members don't prove that a server survives the loss of one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Caveat {
    /// The node knows one address, which may be a server, a proxy or a managed service.
    OneAddress,
    /// The node sees only the routers of a sharded MongoDB.
    Sharded,
    /// Some members can't become the primary, and may have no vote.
    PassiveMembers,
    /// The members don't report their state to this node.
    Undisclosed,
    /// The node doesn't know what promotes a standby of PostgreSQL.
    UnknownFailover,
    /// Commits don't wait for a standby.
    Asynchronous,
    /// Fewer than two running nodes have this role.
    ScarceRole(&'static str),
}
