//! Records by which the store and the Raft group keep track of each other.

pub mod critical_task;
pub mod duty;
pub mod garbage_clock;
pub mod members;
pub mod node_report;
pub mod node_state;
pub mod node_warning;
pub(crate) mod pool;
pub(crate) mod recovery_attempt;
pub mod redundancy;
pub mod safeguard;

use serde::{Deserialize, Serialize};

use crate::resource::id::Id;
use crate::resource::{index, resource};
use crate::time::Timestamp;

/// The Raft group to which the store belongs. Its nodes write the record again every few seconds, so a revision that
/// stays the same shows that they are gone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreOwner {
    pub id: Id,
    /// Random id on which the members of the group have agreed.
    pub group: String,
    /// The node that wrote the record last, and when.
    pub node: String,
    pub at: Timestamp,
}

impl StoreOwner {
    /// Stands in for a group while `squall restore` replaces the store.
    pub const RESTORE: &str = "restore";

    pub fn singleton_id() -> Id {
        Id::of_content(b"store owner")
    }
}

resource!(StoreOwner: "store_owners", |_owner| {}, []);

/// Copy of the group's record of a removed node, for the group that may replace it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Revocation {
    /// Derived from the other fields.
    pub id: Id,
    pub node: String,
    /// Certificates of the node that were issued before this time, in seconds since 1970, are rejected.
    pub issued_before: u64,
}

impl Revocation {
    pub fn new(node: &str, issued_before: u64) -> Self {
        let id = Id::of_content(format!("revocation {node} {issued_before}").as_bytes());
        Self { id, node: node.to_owned(), issued_before }
    }
}

resource!(Revocation: "revocations", |_revocation| {}, []);

/// Shows that a node takes no new work. The id is derived from the node's name.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cordon {
    pub id: Id,
    pub node: String,
    /// The user who asked for it, and when.
    pub user: String,
    pub at: Timestamp,
}

impl Cordon {
    pub fn derive_id(node: &str) -> Id {
        Id::of_content(format!("cordon {node}").as_bytes())
    }
}

resource!(Cordon: "cordons", |_cordon| {}, []);

/// Keeps the claims of a session valid while the Raft group doesn't renew it. Its node writes the record again within each
/// `ttl_ms`, and recovery ends it before it decides about the claims.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunnerLease {
    /// Derived from the session.
    pub id: Id,
    pub node: String,
    pub epoch: u64,
    pub ttl_ms: u64,
    /// Set by recovery. The lease is never renewed again.
    #[serde(default)]
    pub has_ended: bool,
    /// Time of the last write.
    pub at: Timestamp,
}

impl RunnerLease {
    pub fn derive_id(node: &str, epoch: u64) -> Id {
        Id::of_content(format!("runner lease {node} {epoch}").as_bytes())
    }
}

resource!(RunnerLease: "runner_leases", |lease| { at: Int }, [index(&["at"])]);
