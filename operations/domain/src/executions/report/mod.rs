//! The events that report the end of an execution.

pub(crate) mod completion_triggers;
pub mod follow_up;
pub(crate) mod item_digest;
pub(crate) mod unconfirmed_hosts;
