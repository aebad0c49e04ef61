//! The life of an execution, by stage. Each step stores its change with a compare-and-set.
//!
//! | stage | job | called by |
//! |---|---|---|
//! | [`admit`](mod@admit) | checks a request, and stores the execution | the API, rules, workflows, retries |
//! | [`wait`] | decides when it may start | the scheduler |
//! | [`run`] | claims it, stores its result, and follows up | the runner pool, the workflow engine, the post-run role |
//! | [`control`](mod@control) | cancels, pauses and resumes it | the API, rules, workflows |
//! | [`show`] | presents it, with its secrets masked | the API, the stream |
//!
//! All stages share the stored [`record`], and the [`pools`] of nodes that run executions.

pub mod admit;
pub mod control;
pub mod pools;
pub mod record;
pub mod run;
pub mod show;
pub mod wait;

use std::sync::Arc;

use model::{Execution, Versioned};

pub use admit::{AdmittedExecution, Call, Requester, Rerun, RerunOptions, RuleFiring, Task, admit, request, submit};
pub use control::{Change, Control, ControlOutcome, control};
pub use record::update::{change_stored, set_error, update};
pub use run::claim::{
    add_mistral_workflow, can_restart_workflow, claim, claim_and_finish, detach_from_runner, invalidate_claim,
};
pub use run::external::{hand_over, is_external, next_check};
pub use run::finish::{Outcome, adopt, finish, finish_masking};
pub use run::output::{OutputPosition, append_output};
pub use run::retry_policy::RETRY_POLICY;
pub use run::running_claims::RunningClaims;
pub use wait::schedule::{NextStep, delay, enqueue_for_run, next_step};

/// An execution with its revision, as it is in the store.
pub type StoredExecution = Arc<Versioned<Execution>>;
