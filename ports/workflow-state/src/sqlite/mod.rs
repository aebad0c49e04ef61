//! Adapter for a single node, on an SQLite file of its own.
//!
//! * One thread writes with group commit ([`writer`]); a few connections read.
//! * The write-ahead log uses `synchronous=FULL`, so acknowledged writes survive a power failure, except changes of the
//!   outbox that relays repeat.
//! * One process can open the database ([`store::sqlite::DatabaseLock`]); within it, a set contains the locked workflows
//!   ([`database`]).

mod commit;
mod database;
mod head_cache;
mod session;
mod state;
mod writer;

pub use state::{FORMAT, SqliteOptions, SqliteState};
