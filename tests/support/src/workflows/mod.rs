//! Databases for the state of workflows, on SQLite and PostgreSQL.

pub mod postgres;
mod rows;
pub mod sqlite;

use std::sync::Arc;

use async_trait::async_trait;
use model::Id;
use workflow_state::WorkflowState;
use workflow_state::postgres::{PostgresOptions, PostgresState};
use workflow_state::sqlite::{SqliteOptions, SqliteState};

pub use rows::{HOLD, at, begin, changes, deliver_all, head, id, message};

/// Tables with a column `workflow`.
const TABLES: &[&str] = &["tasks", "items", "cells", "events", "inbox", "outbox", "documents", "chunks"];

/// Provides workflow states for the tests.
#[async_trait]
pub trait Factory: Send + Sync {
    /// Opens the state for the given node. All nodes share one state, which is empty at first.
    async fn open(&self, node: u32) -> Arc<dyn WorkflowState>;

    /// Returns the number of rows of a workflow in all tables, including the head.
    async fn rows_of(&self, workflow: Id) -> u64;

    /// Closes the connections of some open drains, if the adapter has any.
    async fn disturb(&self);

    /// Returns `true` if [`disturb`](Self::disturb) can release locks that are in use. Two engines may then process a
    /// workflow at once, but only one of them can commit.
    fn takes_locks(&self) -> bool {
        false
    }

    /// Removes all data after a test.
    async fn clean(&self);
}

/// Opens the state at a place: `sqlite PATH` or `postgres URL SCHEMA`.
pub async fn open(place: &str) -> Arc<dyn WorkflowState> {
    let words: Vec<&str> = place.split(' ').collect();
    match words.as_slice() {
        ["sqlite", path] => Arc::new(SqliteState::open(SqliteOptions::new(path)).await.unwrap()),
        ["postgres", url, schema] => {
            let mut options = PostgresOptions::new(*url);
            options.schema = (*schema).to_owned();
            Arc::new(PostgresState::open(options).await.unwrap())
        }
        _ => panic!("{place}"),
    }
}
