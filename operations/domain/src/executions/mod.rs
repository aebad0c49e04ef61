//! The life of an execution, by stage. Each step stores its change with a compare-and-set.
//!
//! Each stage uses only those above it in this table.
//!
//! | stage | job |
//! |---|---|
//! | [`record`] | stores and changes it |
//! | [`show`] | presents it, with its secrets masked |
//! | [`pools`] | knows the nodes that can run it |
//! | [`basis`] | says with which code, settings and rights it runs, and decides whether it may start |
//! | [`control`](mod@control) | cancels, pauses and resumes it |
//! | [`report`] | makes the events about its end |
//! | [`wait`] | holds it for a time, a window, permits or a person |
//! | [`admit`](mod@admit) | checks a request, and stores the execution |
//! | [`start`] | carries the decision out before each claim |
//! | [`run`] | claims it, stores its result, and follows up |

pub mod admit;
pub mod basis;
pub mod control;
pub mod pools;
pub mod record;
pub mod report;
pub mod run;
pub mod show;
pub mod start;
pub mod wait;

use std::sync::Arc;

pub use crate::access::rights::Requester;
pub use admit::retry_settings::{RETRY_POLICY, retries_abandoned};
pub use admit::{AdmittedExecution, Call, Rerun, RerunOptions, RuleFiring, Task, admit, request, submit};
pub use control::{Change, Control, ControlOutcome, control};
use model::{Execution, Versioned};
pub use record::update::{change_stored, set_error, update};
pub use run::claim::{
    add_mistral_workflow, can_restart_workflow, claim, claim_and_finish, detach_from_runner, invalidate_claim,
};
pub use run::external::{hand_over, is_external, next_check};
pub use run::finish::{Outcome, adopt, finish, finish_masking};
pub use run::output::{OutputPosition, append_output};
pub use run::running_claims::RunningClaims;
pub use wait::schedule::{NextStep, delay, enqueue_for_run, next_step};

/// An execution with its revision, as it is in the store.
pub type StoredExecution = Arc<Versioned<Execution>>;
