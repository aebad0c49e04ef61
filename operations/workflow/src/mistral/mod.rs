//! Mistral workflows (DSL version 2): definitions, their inspection, their translation to Orquesta, and running
//! workflows. These modules do no I/O.
//!
//! * [`Workbook`] is the parsed file, [`Plan`] the graph of one of its workflows.
//! * [`Instance`] is a running workflow. The engine (`crate::engine`) stores it in the workflow state, so that another
//!   node can continue it.
//! * [`inspect()`] finds the faults of a definition, [`convert()`] translates it.

mod convert;
mod definition;
mod functions;
mod index;
mod inline;
mod inspect;
mod instance;
mod invocations;
mod joins;
mod marks;
mod outcomes;
mod pack_calls;
mod plan;
mod records;
mod requests;
mod rerun;
mod scope;
mod standard_actions;
mod state;
mod tasks;
mod translation;
mod variables;

pub use convert::{Conversion, convert};
pub use definition::{
    AdHocAction, COMMANDS, Call, MainWorkflowError, Policies, Publication, Retry, Target, Task, Workbook, Workflow,
    is_mistral,
};
pub use inline::inline_warnings;
pub use inspect::inspect;
pub use instance::{Instance, Unstored};
pub use pack_calls::PackCall;
pub use plan::Plan;
pub use records::failure_result;
pub use standard_actions::is_standard_action;
pub use state::{ActiveExecution, AppliedPolicy, Begin, Caller, Control, Invocation, Stage, Successor, TaskInstance};

/// Fails with a message for the author of the workflow.
type Result<T, E = String> = std::result::Result<T, E>;
