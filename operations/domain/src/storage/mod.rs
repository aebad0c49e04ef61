//! Ways to write to the store that all subjects share.

pub mod conflict_retries;
pub mod lease;
pub mod transaction;
