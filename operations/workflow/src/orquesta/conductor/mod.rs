//! The conductor decides what a workflow does next. It reads no clock, no store and no network. Its decisions are in
//! its [`State`](super::state::State) and in the return values of its methods.
//!
//! If an expression reads a datastore key that isn't fetched yet, it fails like any other. The caller must then drop the
//! conductor, fetch the key, load the last stored state and repeat the call.

mod base;
mod batches;
mod cleanup;
mod data;
mod deadlines;
mod error_places;
mod events;
mod index;
mod item_marks;
mod list_cleanup;
mod outcome;
mod outer_values;
mod rerun;
mod retries;
mod schedule;
mod steps;
#[cfg(test)]
mod tests;
mod transitions;
mod waits;

pub use base::{ConductError, Conductor, Env, Program};
pub(crate) use data::PastKeys;
pub use deadlines::Expired;
pub use events::TaskEvent;
pub use index::Delta;
pub use rerun::{ReachedStep, TaskRerun};
pub use schedule::{ActionRequest, TaskRequest};
