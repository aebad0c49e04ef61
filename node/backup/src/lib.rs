//! Backups of single nodes and clusters.
//!
//! An archive is a `tar.gz` of a single node's data directory, whichever installation it comes from. Databases on
//! servers are copied through their ports into SQLite files, and back. So any archive restores to any installation.
//!
//! [`stage`] unpacks and checks the whole archive before it changes anything. From the first change to the last, the
//! data directory and the store are marked, so that no node starts on half of a restore.

mod archive;
mod cordons;
mod create;
mod documents;
mod interrupted;
mod keys;
mod layout;
mod nested;
mod permits;
mod progress;
mod restore;
pub mod resumption;
mod scratch;
mod sealed;
mod servers;
mod swap;
mod virtualenvs;

use std::path::PathBuf;
use std::sync::Arc;

use store::Store;
use workflow_state::WorkflowState;

pub use create::{Created, create};
pub use interrupted::PausedWorkflow;
pub use layout::{DIVERGED, INCOMPLETE};
pub use progress::Progress;
pub use restore::{Losses, RestoreOptions, Restored, Staged, stage};

/// Places where an installation has its data.
#[derive(Debug, Clone)]
pub struct Installation {
    pub data_dir: PathBuf,
    /// The node is part of a cluster, whose Raft group outlives a restore.
    pub is_cluster: bool,
    /// File of the datastore's key, if it is configured to be outside of the data directory.
    pub key_file: Option<PathBuf>,
    /// `None` if the store is a file in the data directory.
    pub store: Option<Arc<dyn Store>>,
    /// `None` if the state of workflows is a file in the data directory.
    pub workflows: Option<Arc<dyn WorkflowState>>,
}

async fn blocking<T: Send + 'static>(work: impl FnOnce() -> anyhow::Result<T> + Send + 'static) -> anyhow::Result<T> {
    tokio::task::spawn_blocking(work).await?
}
