//! The MongoDB adapter of [`Store`](::store::Store), for clusters.
//!
//! * [`MongoStore`] is opened with [`MongoOptions`]; the node uses it as a `Store`.
//! * A document is `{_id, rev, body, k_<field>…, w}`: the JSON text as it was given, the declared keys, and the marker
//!   of the commit that wrote it. A transaction that leaves it unchanged increments its field `locks`.
//! * A batch of one write is one operation; a longer or fenced one is a transaction, and under load batches share one
//!   (`commit`). All writes are journaled and confirmed by a majority; reads return only what a majority has.
//!   A conflict is reported only once a majority has its cause (`commit::rejection`).
//!   Under load, reads by id share a request (`reads`).
//! * After a change of primary, a lost connection or a write conflict, operations are retried until the deadline. The
//!   marker shows whether an earlier attempt took effect; where it can't, the result is `Unavailable`.
//! * The server is a replica set, or a sharded cluster (`sharding`).
//!
//! Collections are named `<prefix>.<collection>`, so several clusters can share a database.

mod blobs;
mod commit;
mod documents;
mod error;
mod members;
mod options;
mod queries;
mod reads;
mod round_trip;
mod schema;
mod sharding;
mod store;

pub use error::OpenError;
pub use options::{MongoOptions, TlsFiles};
pub use store::MongoStore;
