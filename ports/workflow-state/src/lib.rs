//! Durable state of workflows: the port [`WorkflowState`] and its adapters for PostgreSQL (clusters) and SQLite (a
//! single node). The engine in `workflow` runs Orquesta and Mistral workflows and action chains on this port.
//!
//! A workflow is one small [`WorkflowRow`] and separate rows that are read and written individually, so that the work
//! per completed item doesn't grow with the number of items. Bodies are JSON texts that only the engine interprets, so
//! its formats can change without a migration.
//!
//! An engine repeats these steps:
//!
//! 1. [`claim`](WorkflowState::claim) locks a workflow that has messages: statuses of executions, and requests to
//!    pause, resume, cancel or re-run. [`claim_with`](WorkflowState::claim_with) does so for a message that isn't stored
//!    yet.
//! 2. The engine computes the new state and its events without I/O, and [commits](WorkflowTransaction::commit) them with
//!    the messages that it has applied. Each message is applied by exactly one commit. After `Stale`, claim again. After
//!    `TooLarge`, apply fewer messages at once; if a single one is too large, fail the workflow with the error's text.
//!    After `Corrupt`, continue with other workflows: a newer version may be able to read it.
//! 3. It carries out the launches of the commit, which are reserved for it, and
//!    [acknowledges](WorkflowState::ack_outbox) them, alone or with its next commit. After a crash, any node gets them from
//!    [`lease_outbox`](WorkflowState::lease_outbox); launching again finds the existing executions.
//!
//! When there is nothing to claim, it takes launches whose reservation has expired, then waits for a
//! [notification](WorkflowState::wake_receiver), but only a few seconds. The `test_engine` of the contract tests is a
//! small example.

pub mod changes;
pub mod document;
pub mod encrypted;
pub mod error;
pub mod failpoint;
pub mod limits;
pub mod port;
pub mod postgres;
pub mod rows;
mod sql;
pub mod sqlite;

pub use changes::{NewWorkflow, WorkflowChanges};
pub use document::Document;
pub use error::{OpenError, Result, StateError};
pub use port::{Deletion, Export, Reader, Stats, WorkflowState, WorkflowTransaction};
pub use postgres::{PostgresOptions, PostgresState};
pub use rows::*;
pub use sql::transfer::Rows;
pub use sqlite::{SqliteOptions, SqliteState};
