//! Adapter for clusters, on PostgreSQL.
//!
//! * A [`WorkflowTransaction`](crate::WorkflowTransaction) is an open transaction with a lock on the head's row. The
//!   lock ends with the connection, even if the node crashes.
//! * Nodes notify each other with NOTIFY ([`cluster_wake`]).
//! * The tables have their own schema, which [`startup`] creates.

mod cluster_wake;
mod commit;
mod export;
mod options;
mod pool;
mod session;
mod startup;
mod state;
mod transaction;

pub use options::{PostgresOptions, TlsOptions};
pub use startup::FORMAT;
pub use state::PostgresState;
