//! The consensus group: its members, the assignment of duties and sensors, and the values that all nodes agree on.
//!
//! There is one [`RaftGroup`] per node. A single node is a group of one, with the same log, state machine and leases.
//!
//! * [`state`]: the replicated state as a deterministic state machine: sessions, duties, sensors, permits, agreed
//!   values.
//! * `storage`: log, vote and snapshots in one redb file, written by one thread with group commit.
//! * [`group`]: the handle, which is also a coordinator of permits, and its tasks, which maintain a session, publish
//!   leases, expire sessions, and reopen the log after a storage failure.
//! * [`identity`]: the node and cluster to which a data directory belongs.
//! * `network`: gRPC over mutual TLS between nodes. `join`: how nodes bootstrap a group, or find and join one.
//! * [`pki`]: the cluster's own certificate authority, node certificates, join tokens. [`admin`]: calls of operators to
//!   a node.
//!
//! For clusters ([`ClusterOptions`]), `squall cluster init-ca` is [`pki::init_ca`], `cert` is [`pki::issue`], `token`
//! is [`pki::mint_token`], and `status`, `remove` and `transfer` are [`admin::status`], [`admin::remove`] and
//! [`admin::transfer`]. Every node accepts every call, and forwards what only the leader can do.
//!
//! Duties and sensors are held as follows. A node registers a **session** (a log entry, with an epoch higher than any
//! before). The state machine assigns duties and sensors to sessions. The node renews its session by a call to the
//! leader, which confirms its leadership and extends the session's deadlines by its own clock, without writing to the
//! log. The node may use its duties and sensors until *the time at which it sent the last accepted renewal + lease −
//! margin*. The leader suspends the session (a log entry, which moves duties and sensors to other nodes) no earlier
//! than one lease after it *accepted* that renewal, and ends the session after its longer TTL. So the old holder stops
//! before the next one begins; `group::deadlines` gives the full argument.
//!
//! openraft and redb appear in no public signature, so callers don't depend on them.

pub mod admin;
pub mod error;
pub mod group;
pub mod identity;
mod join;
mod network;
pub mod options;
pub mod pki;
pub mod port;
pub mod state;
mod storage;
mod types;

pub use error::RaftError;
pub use group::{RaftGroup, Status};
pub use options::{ClusterOptions, Options, TlsFiles};
pub use types::SupportedVersions;
