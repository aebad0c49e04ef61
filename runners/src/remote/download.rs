//! Fetches the files in a host's output directory and may remove its workspace, with one command.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use model::execution::file::{FileLimitError, MAX_FILES, MAX_TOTAL_BYTES, check_limits, safe_name};
use tokio::io::{AsyncBufRead, AsyncBufReadExt, AsyncReadExt, BufReader};
use tokio::time::timeout;

use super::greeting::Proof;
use super::line::Line;
use super::outcome::HostFiles;
use super::ssh::Connection;
use super::step;
use super::upload::BLOCK_BYTES;
use super::workspace::Workspace;
use crate::attempt_files::store_stream;
use crate::runner::{Attempt, AttemptError};

const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(600);
/// Maximum size of a name, and of what the login shell prints when it starts.
const MAX_FIELD_BYTES: u64 = 1 << 20;

pub struct Download<'a> {
    pub run: &'a Attempt<'a>,
    /// The host's name, if it is one of several. The stored names begin with it.
    pub label: Option<&'a str>,
    /// Size of the files of all hosts so far.
    pub total: &'a AtomicU64,
    /// Removes the workspace afterwards.
    pub removes: bool,
}

impl Download<'_> {
    /// Stores the files as output of the execution. After an error, the workspace may be left.
    pub async fn fetch(&self, connection: &Connection, workspace: &Workspace<'_>) -> HostFiles {
        let code = Vec::from_iter(include_str!("download.sh").lines().filter(|line| !line.starts_with('#')));
        let removal = if self.removes { workspace.removal() } else { String::new() };
        let text = format!("set -- {} {BLOCK_BYTES}\n{}\n{removal}", workspace.output(), code.join("\n"));
        let mut files = HostFiles::default();
        let fetch = async {
            let (mut reader, writer) = step::start(connection, &Line::script(&text)).await?.split();
            let read = self.read(&mut BufReader::new(reader.make_reader()), &mut files).await;
            if read.is_err() {
                drop(reader);
                let _ = writer.close().await;
            } else if step::finish(&mut reader, &Proof::default()).await.code != Some(0) {
                tracing::warn!(path = workspace.directory, "files of an action are left behind");
            }
            read
        };
        let late = |_| Err(AttemptError(format!("They didn't arrive within {} seconds.", DOWNLOAD_TIMEOUT.as_secs())));
        let fetched = timeout(DOWNLOAD_TIMEOUT, Box::pin(fetch)).await.unwrap_or_else(late);
        files.error = fetched.err().map(|AttemptError(reason)| format!("The output files can't be stored. {reason}"));
        files
    }

    async fn read(
        &self,
        stream: &mut (impl AsyncBufRead + Send + Unpin),
        files: &mut HostFiles,
    ) -> Result<(), AttemptError> {
        while field(stream).await? != "begin" {}
        let mut conflict = None;
        for count in 0.. {
            let size = field(stream).await?;
            if size == "end" {
                break;
            } else if count == MAX_FILES {
                return Err(FileLimitError::Count.into());
            }
            let name = safe_name(&field(stream).await?);
            let Ok(size) = size.parse::<u64>() else {
                files.skipped.insert(name, format!("{size:.100}"));
                continue;
            };
            check_limits([(name.as_str(), size)])?;
            if self.total.fetch_add(size, Ordering::Relaxed) + size > MAX_TOTAL_BYTES {
                return Err(FileLimitError::Total.into());
            } else if files.stored.contains_key(&name) {
                tokio::io::copy(&mut (&mut *stream).take(size), &mut tokio::io::sink()).await?;
                conflict = Some(AttemptError(format!("Two files would be named \"{name}\".")));
                files.skipped.insert(name, "Another file is stored under this name.".to_owned());
                continue;
            }
            let stored_name = self.label.map_or_else(|| name.clone(), |host| format!("{host}-{name}"));
            files.stored.insert(name, store_stream(self.run, &stored_name, size, stream).await?);
        }
        conflict.map_or(Ok(()), Err)
    }
}

async fn field(stream: &mut (impl AsyncBufRead + Unpin)) -> Result<String, AttemptError> {
    let mut bytes = Vec::new();
    stream.take(MAX_FIELD_BYTES).read_until(0, &mut bytes).await?;
    match bytes.pop() {
        Some(0) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        _ => Err(AttemptError::new("The transfer ended early.")),
    }
}
