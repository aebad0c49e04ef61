//! Routes turn failures, late runs, recoveries and approvals into messages in the outbox.
//!
//! A message is neither an execution nor an event, so one that can't be delivered causes no other.

pub(crate) mod approvals;
pub(crate) mod audience;
mod coverage;
mod destination;
pub(crate) mod incidents;
mod items;
pub(crate) mod messages;
pub mod node_warnings;
pub(crate) mod redundancy;
mod sending;

pub(crate) use audience::is_watched;
pub use audience::reports_failures;
pub use coverage::ActionCoverage;
pub use destination::{ResolvedRoute, resolve};
pub use incidents::end_calm_incidents;
pub(crate) use incidents::on_completed;
pub use sending::{send, send_sample};
