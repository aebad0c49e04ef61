//! Orquesta: workflow definitions, their inspection, and the conductor, which decides what runs next. These modules do
//! no I/O and read no clock.
//!
//! A workflow is loaded with [`spec::Document::load`], checked with [`inspect::inspect`], and started with
//! [`Program::new`] and [`Conductor::create`]. Calls of [`Conductor::next_tasks`] and [`Conductor::task_event`]
//! alternate until it has completed, then [`Conductor::render_output`] renders the output. Between any two calls, the
//! conductor can be stored (as [`State`], or by the changes from [`Conductor::take_delta`]) and loaded again.

pub mod conductor;
pub mod context;
pub mod contexts;
pub mod graph;
pub mod identity;
pub mod inspect;
pub mod machines;
pub mod spec;
pub mod state;
pub mod status;

pub use conductor::{ActionRequest, ConductError, Conductor, Delta, Env, Program, TaskEvent, TaskRequest, TaskRerun};
pub use context::{Context, merge};
pub use contexts::{Contexts, Link, ListId};
pub use graph::{Edge, Graph, Node, NodeId};
pub use identity::Identity;
pub use inspect::{FaultCause, InspectionFault, inspect};
pub use spec::{
    Assignment, COMMANDS, CleanupSection, Definition, Document, Join, LoadError, Retry, Task, Transition, WithItems,
};
pub use state::{ErrorEntry, Items, RetryState, StagedTask, State, TaskState, VERSION};
pub use status::{Status, StatusCounts};
