//! The events that the plug-in `squall_events.py` sends, one line of JSON each.

use std::os::fd::AsFd;

use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;

use super::jobs::Job;
use crate::runner::AttemptError;

/// The plug-in sends long texts in pieces.
const MAX_EVENT_BYTES: u64 = 1024 * 1024;

#[derive(Debug, Deserialize)]
#[serde(tag = "event", rename_all = "snake_case")]
pub enum Event {
    Heading {
        text: String,
    },
    /// A play begins, or with `serial` its next batch of hosts.
    Batch {
        is_last_play: bool,
    },
    /// Too many hosts of the batch have failed.
    Aborted,
    /// Ansible waits for [`Events::allow_start`]. A task without a job starts no process.
    Started {
        host: String,
        task: String,
        job: Option<Job>,
        /// The address and port of the job's host, unless they depend on the item of a loop.
        address: Option<String>,
    },
    /// The playbook must not run.
    Refused {
        reason: String,
    },
    Stdout {
        host: String,
        text: String,
    },
    Stderr {
        host: String,
        text: String,
    },
    /// May come before or after the end of its task.
    Diff {
        host: String,
        text: String,
    },
    Finished(TaskEnd),
    Recap {
        host: String,
        tasks: TaskCounts,
    },
}

#[derive(Debug, Deserialize)]
pub struct TaskEnd {
    pub host: String,
    pub task: String,
    pub state: TaskState,
    /// One line, if the task has failed.
    pub reason: String,
    /// Exit code, if the task is a command.
    pub code: Option<i64>,
    /// The task goes on in the background (`async` with `poll: 0`).
    pub is_detached: bool,
    /// Its failure ends the playbook on all hosts (`any_errors_fatal`).
    pub is_fatal: bool,
    /// The connection was lost, perhaps after the task had begun.
    pub is_disconnected: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TaskState {
    Ok,
    Changed,
    Skipped,
    /// Skipped because its module can't predict changes.
    Unchecked,
    /// Failed, with `ignore_errors`.
    Ignored,
    Failed,
    Unreachable,
}

/// A host's line in Ansible's recap.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct TaskCounts {
    pub ok: u64,
    pub changed: u64,
    pub unreachable: u64,
    #[serde(alias = "failures")]
    pub failed: u64,
    pub skipped: u64,
    pub rescued: u64,
    pub ignored: u64,
}

/// The node's end of the connection. Once it is dropped, Ansible ends instead of starting another task.
pub struct Events(BufReader<UnixStream>);

impl Events {
    pub fn new(socket: UnixStream) -> Self {
        Self(BufReader::new(socket))
    }

    /// Returns `None` once Ansible has ended, even in the middle of an event.
    pub async fn next(&mut self) -> Result<Option<Event>, AttemptError> {
        let mut line = Vec::new();
        let read = (&mut self.0).take(MAX_EVENT_BYTES).read_until(b'\n', &mut line).await;
        if read.is_err() || (!line.ends_with(b"\n") && (line.len() as u64) < MAX_EVENT_BYTES) {
            return Ok(None);
        }
        serde_json::from_slice(&line).map_err(|error| AttemptError(format!("Ansible sent an invalid event: {error}.")))
    }

    pub async fn allow_start(&mut self) {
        // It fails only if Ansible has ended, which `next` reports.
        let _ = self.0.get_mut().write_all(b"\n").await;
    }
}

impl Drop for Events {
    fn drop(&mut self) {
        // Closing isn't enough, because the process's supervisor has a copy.
        if let Ok(copy) = self.0.get_ref().as_fd().try_clone_to_owned() {
            let _ = std::os::unix::net::UnixStream::from(copy).shutdown(std::net::Shutdown::Both);
        }
    }
}
