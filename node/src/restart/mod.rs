//! A restart that ends no action, and that the other nodes of a cluster can bear.
//!
//! `squall restart` and the node talk through two files in the data directory, which works for every role and without a
//! login: the command creates a request, and the node writes its [`Status`].

pub mod command;
mod obstacle;
mod phase;
mod program;
mod turn;
mod waiting;

use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::Result;
use model::{Id, Timestamp};
use serde::{Deserialize, Serialize};

pub use self::program::Program;
pub use self::turn::Turn;
pub use self::waiting::Restarts;
use crate::data_dir::read_if_present;

/// Time in which a node that restarts is expected back.
const START_TIMEOUT: Duration = Duration::from_secs(180);

/// Returns the file that exists while a restart is wanted. It contains the request's id.
fn request_file(data_dir: &Path) -> PathBuf {
    data_dir.join("restart-request")
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Status {
    /// Tells one run of the node from the next.
    started_at: Timestamp,
    /// The latest request that the node has seen.
    request: Option<Id>,
    progress: Progress,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Progress {
    None,
    Refused(String),
    Waiting(String),
    /// The hold, or the wait for the other nodes, has reached its limit.
    Blocked(String),
    Restarting,
}

impl Status {
    fn file(data_dir: &Path) -> PathBuf {
        data_dir.join("restart.json")
    }

    fn read(data_dir: &Path) -> Result<Option<Self>> {
        Ok(read_if_present(&Self::file(data_dir))?.map(|text| serde_json::from_str(&text)).transpose()?)
    }
}
