//! The persistence port: documents by id and declared keys, changed by atomic batches of compare-and-set writes.
//!
//! * [`Store`] is the port; [`sqlite`] is the embedded adapter. Every adapter passes `contract`.
//! * [`Batch`] is one atomic change; [`Query`] finds documents by the keys that their collection declares.
//! * [`StoreExt`] reads and writes typed resources.
//!
//! The store is the source of truth: nothing is acknowledged to a client before [`Store::commit`] has returned.

pub mod batch;
pub mod chunks;
#[cfg(feature = "contract")]
#[path = "../tests/contract/mod.rs"]
pub mod contract;
pub mod error;
pub mod histogram;
pub mod keys;
pub mod limits;
pub mod port;
pub mod query;
pub mod sqlite;
mod unreadable;

pub use batch::{Batch, Fence, Write, WriteOutcome};
pub use error::{Result, StoreError};
pub use histogram::{Histogram, StepCount};
pub use port::{Document, Format, Store, StoreExt};
pub use query::{Condition, Order, PARSED_PAGE_BYTES, Query};
pub use sqlite::{LockError, OpenError, SqliteOptions, SqliteStore};
