//! SQLite databases for tests, each in its own directory.

use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use model::Id;
use rusqlite::Connection;
use workflow_state::WorkflowState;
use workflow_state::sqlite::{SqliteOptions, SqliteState};

use super::Factory;

pub struct Database {
    folder: tempfile::TempDir,
    state: tokio::sync::OnceCell<Arc<SqliteState>>,
}

impl Default for Database {
    fn default() -> Self {
        Self::new()
    }
}

impl Database {
    pub fn new() -> Self {
        Self { folder: tempfile::tempdir().unwrap(), state: tokio::sync::OnceCell::new() }
    }

    pub fn path(&self) -> PathBuf {
        self.folder.path().join("workflow.db")
    }

    pub async fn state(&self) -> Arc<SqliteState> {
        let open = async || {
            let mut options = SqliteOptions::new(self.path());
            // Most tests don't need writes to survive a power failure.
            options.durable = false;
            Arc::new(SqliteState::open(options).await.unwrap())
        };
        Arc::clone(self.state.get_or_init(open).await)
    }

    /// Opens a connection outside of the adapter.
    pub fn connect(&self) -> Connection {
        Connection::open(self.path()).unwrap()
    }
}

#[async_trait]
impl Factory for Database {
    /// SQLite has only one node, so all numbers give the same state.
    async fn open(&self, _node: u32) -> Arc<dyn WorkflowState> {
        self.state().await
    }

    async fn rows_of(&self, workflow: Id) -> u64 {
        let counts: Vec<_> =
            super::TABLES.iter().map(|table| format!("(SELECT count(*) FROM {table} WHERE workflow = $1)")).collect();
        let sql = format!("SELECT (SELECT count(*) FROM workflows WHERE id = $1) + {}", counts.join(" + "));
        self.connect().query_one(&sql, [workflow.to_string()], |row| row.get::<_, i64>(0)).unwrap() as u64
    }

    async fn disturb(&self) {}

    async fn clean(&self) {
        if let Some(state) = self.state.get() {
            state.close().await;
        }
    }
}
