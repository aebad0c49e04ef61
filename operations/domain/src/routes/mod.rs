//! Routes turn failures, late runs, recoveries and approvals into messages in the outbox.
//!
//! A message is neither an execution nor an event, so one that can't be delivered causes no other.

mod approvals;
mod audience;
mod destination;
mod events;
mod incidents;
mod messages;
mod sending;

pub(crate) use audience::is_watched;
pub use destination::{ResolvedRoute, resolve};
pub(crate) use events::on_completed;
pub use events::on_event;
pub use sending::{send, send_sample};
