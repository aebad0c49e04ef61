//! Workflow languages, and the engine that runs them.
//!
//! [`source`] tells the languages apart. [`orquesta`], [`mistral`] and [`chain`] decide what happens next, without I/O. The
//! [`engine`] applies their decisions durably, through the port [`workflow_state::WorkflowState`].

pub mod chain;
pub mod engine;
pub mod mistral;
pub mod orquesta;
pub mod source;
pub mod steps;
