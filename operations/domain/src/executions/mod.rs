//! The life of an execution. Each step is one file, and stores its change with a compare-and-set.
//!
//! | step | file | called by |
//! |---|---|---|
//! | admit | [`admission`] | the API, rules, workflows, retries |
//! | schedule | [`schedule`] | the scheduler |
//! | claim | [`claim`](mod@claim) | the runner pool |
//! | finish | [`finish`](mod@finish) | the runner pool, and the workflow engine |
//! | follow up | [`post_run`] | the post-run role |
//!
//! [`draft`] lets a workflow run with a definition that isn't saved. [`secrets`] encrypts what is secret of an execution.
//! [`untrusted`] tells which of its parts have untrusted text. [`authorship`] and [`rights`] limit what users wrote.
//! [`update`](mod@update) stores the changes of all steps. A runner may leave an execution to an outside system
//! ([`external`]).
//! Besides, an execution may be canceled ([`cancel`](mod@cancel)) or paused ([`pause`](mod@pause)), wait for a person
//! ([`inquiry`], [`approval`]), or come from another installation ([`adopt()`]). [`RunningClaims`] tells which nodes run
//! executions.

pub mod admission;
mod ancestors;
pub mod approval;
pub mod approval_settings;
pub mod authorship;
pub mod cancel;
pub mod choices;
pub mod claim;
mod completion_triggers;
mod definition;
pub mod draft;
pub mod external;
pub mod fault;
pub mod files;
pub mod finish;
pub mod hold;
pub mod inquiry;
pub mod mask;
pub mod output;
pub mod pause;
pub mod permits;
pub mod post_run;
pub mod results;
mod retry_policy;
pub mod rights;
mod running_claims;
pub mod schedule;
pub mod secrets;
pub mod steering;
pub mod unfinished;
pub mod untrusted;
pub mod update;
pub mod view;
pub mod waits;
pub mod window;
pub mod workflows;

use std::sync::Arc;

use model::{Execution, Versioned};

pub use admission::{
    AdmittedExecution, Call, Requester, Rerun, RerunOptions, RuleFiring, Task, admit, request, submit,
};
pub use cancel::{CancelOutcome, cancel, mark_canceled, request_workflow_cancel};
pub use claim::{
    add_mistral_workflow, can_restart_workflow, claim, claim_and_finish, detach_from_runner, invalidate_claim,
};
pub use external::{hand_over, is_external, next_check};
pub use finish::{Outcome, adopt, finish, finish_masking};
pub use output::{OutputPosition, append_output};
pub use pause::{apply_requested_status, pause, require_resumable, resume};
pub use retry_policy::RETRY_POLICY;
pub use running_claims::RunningClaims;
pub use schedule::{NextStep, delay, enqueue_for_run, next_step};
pub use update::{change_stored, set_error, update};

/// An execution with its revision, as it is in the store.
pub type StoredExecution = Arc<Versioned<Execution>>;
