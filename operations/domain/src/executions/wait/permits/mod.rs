//! Permits of concurrency policies, in the store and in the coordinator. At any instant at most *threshold* executions
//! of a policy key run.
//!
//! The coordinator decides which execution runs next, but the store enforces the limit. One commit stores an
//! execution's [`model::Permit`]s and lets it run ([`admit()`]), and each permit occupies a slot that no other can have.
//! So even if the coordinator forgets or repeats a grant, no more executions run than there are slots. The commit of a
//! completed status deletes the permits, and [`PermitReleaser`] releases them in the coordinator. [`reconcile()`] makes
//! both sides of a key agree again after a lost release or a loss of the coordinator's state.
//!
//! Only the permits of hosts can [outlast their holder](kept_locks).

mod admit;
mod deadlocks;
pub mod host_locks;
pub mod kept_locks;
mod limits;
mod reconcile;
mod releases;
pub mod unconfirmed;
pub mod withheld_hosts;

use coordinator::CoordinatorError;

use crate::DomainError;

pub(crate) use admit::require_held;
pub use admit::{AdmitOutcome, admit, assign_free_slots, mark_waiting, needs_permits};
pub use deadlocks::break_deadlock;
pub use limits::{Limit, limits_for};
pub use reconcile::{ReconcileReport, reconcile, reconcile_all};
pub use releases::PermitReleaser;

#[derive(Debug, thiserror::Error)]
pub enum PermitError {
    #[error(transparent)]
    Domain(#[from] DomainError),
    #[error(transparent)]
    Coordinator(#[from] CoordinatorError),
}

impl From<store::StoreError> for PermitError {
    fn from(error: store::StoreError) -> Self {
        Self::Domain(error.into())
    }
}
