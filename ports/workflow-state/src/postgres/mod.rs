//! Adapter for clusters, on PostgreSQL.
//!
//! * A [`WorkflowTransaction`](crate::WorkflowTransaction) is an open transaction with a lock on the head's row. The
//!   lock ends with the connection, even if the node crashes.
//! * Nodes notify each other with NOTIFY ([`cluster_wake`]).
//! * The tables have their own schema, which [`startup`] creates.
//! * Connections follow the primary ([`hosts`]), and no commit succeeds whose wait for a standby was canceled
//!   ([`warnings`]).

mod cluster_wake;
mod commit;
mod durability;
mod export;
mod hosts;
mod members;
mod options;
mod pool;
mod session;
mod startup;
mod state;
mod transaction;
mod url;
mod warnings;

pub use durability::Durability;
pub use members::PostgresMembers;
pub use options::{PostgresOptions, TlsOptions};
pub use startup::FORMAT;
pub use state::PostgresState;
