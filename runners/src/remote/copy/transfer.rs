//! The copy to one host: relay the bytes, compare the checksums, store the note, and commit.

use std::time::Duration;

use bytes::Bytes;
use model::{ConfigDuration, Id};
use parking_lot::Mutex;
use serde_json::json;
use tokio::time::{Instant, timeout};

use super::paths::CopyPaths;
use super::source::{Source, SourceFile};
use crate::remote::dialog::{Dialog, DialogScript, EarlyEnd};
use crate::remote::operation::{OUTER_TIMEOUT, Operation};
use crate::remote::outcome::{CommandEnd, HostOutcome, unreachable};
use crate::remote::ssh::{Connection, Reuse, Route};

const SCRIPT: &str = concat!(include_str!("digest.sh"), include_str!("receive.sh"));
const PROGRESS_INTERVAL: Duration = Duration::from_secs(5);
/// Time for the host to rename the file. A cancellation doesn't interrupt that.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(60);

pub struct Transfer<'a> {
    pub operation: &'a Operation<'a>,
    pub paths: &'a CopyPaths,
    pub source: &'a Source<'a>,
    /// The checksum of the content that the first host was told to commit.
    pub checksum: &'a Mutex<Option<String>>,
    pub host: &'a str,
}

/// `receive.sh` on its connection.
struct Receiver {
    dialog: Dialog,
    _connection: Connection,
}

/// A complete temporary file.
struct ReceivedFile {
    size: u64,
    mode: u32,
    checksum: String,
}

impl Transfer<'_> {
    pub async fn run(&self, route: Route) -> HostOutcome {
        let operation = self.operation;
        if operation.record.is_restored() {
            let error =
                "The execution was restored from a backup, so the copy isn't repeated. It may have been completed.";
            return HostOutcome::without_output(CommandEnd::Abandoned(error.to_owned()));
        }
        let may_have_committed = operation.record.note(self.host).is_some();
        let mut receiver = None;
        let copied = match self.copy(&route.for_bulk_data(), &mut receiver).await {
            Err(CommandEnd::Stopped) if operation.is_timed_out_from_above().await => Err(CommandEnd::Overdue(format!(
                "The copy to host {} didn't finish before {OUTER_TIMEOUT}.",
                self.host
            ))),
            copied => copied,
        };
        if let Some(Receiver { dialog, _connection }) = receiver {
            // Ending the script makes the host remove its temporary files.
            dialog.finish().await;
        }
        match copied {
            Ok(ReceivedFile { size, mode, checksum }) => {
                let path = self.paths.destination();
                let line = format!("Copied {} to {path}.", size_text(size));
                let facts = json!({"path": path, "size": size, "mode": format!("{mode:04o}"), "sha256": checksum});
                operation.succeed(self.host, line, facts)
            }
            Err(CommandEnd::Failed(error) | CommandEnd::Unreachable(error) | CommandEnd::Overdue(error))
                if may_have_committed =>
            {
                let error = error.trim_end_matches('.');
                let error = format!("{error}. The node that began this execution may have completed the copy.");
                HostOutcome::without_output(CommandEnd::Abandoned(error))
            }
            Err(end) => HostOutcome::without_output(end),
        }
    }

    async fn copy(&self, route: &Route, receiver: &mut Option<Receiver>) -> Result<ReceivedFile, CommandEnd> {
        let Self { operation, host, .. } = *self;
        let limit = ConfigDuration(operation.timeout);
        let overdue = |_| CommandEnd::Overdue(format!("The copy to host {host} didn't finish within {limit}."));
        let sending = timeout(operation.timeout, Box::pin(self.send(route, receiver)));
        let sent = operation.canceled.run_until_cancelled(sending).await;
        let (file, dialog) = sent.ok_or(CommandEnd::Stopped)?.map_err(overdue)??;
        if *self.checksum.lock().get_or_insert_with(|| file.checksum.clone()) != file.checksum {
            return Err(self.source.failure("It has changed since this execution first copied it"));
        }
        operation.store_note(host, &file.checksum).await?;
        if operation.canceled.is_cancelled() {
            return Err(CommandEnd::Stopped);
        }
        self.commit(dialog).await.map(|()| file)
    }

    /// Fills the temporary file. The caller keeps `receiver`, so that it can end the script after any failure.
    async fn send<'r>(
        &self,
        route: &Route,
        receiver: &'r mut Option<Receiver>,
    ) -> Result<(ReceivedFile, &'r mut Dialog), CommandEnd> {
        let mut file = self.source.open().await?;
        let size = file.size;
        let mode = file.mode;
        let dialog = &mut receiver.insert(self.start_receiver(route, size, mode).await?).dialog;
        dialog.expect_message("ready").await.map_err(|end| self.failure(&end))?;
        let line = format!("Copying {} from {} ({}).", self.paths.source, self.source.host(), size_text(size));
        self.operation.say(self.host, &line);
        self.relay(&mut file, dialog).await?;
        self.operation.say(self.host, "Verifying the checksum.");
        let checksum = file.finish().await?;
        let words = dialog.expect_message("received").await.map_err(|end| self.failure(&end))?;
        if words.first() != Some(&checksum) {
            return Err(CommandEnd::Failed(format!(
                "The checksum on host {} doesn't match that of the source, which may have changed during the copy.",
                self.host
            )));
        }
        Ok((ReceivedFile { size, mode, checksum }, dialog))
    }

    async fn start_receiver(&self, route: &Route, size: u64, mode: u32) -> Result<Receiver, CommandEnd> {
        let Self { operation, host, .. } = *self;
        let connected = operation.log_in(host, route, Reuse::Never).await;
        let connection = connected.map_err(|error| CommandEnd::Unreachable(unreachable(host, &error.to_string())))?;
        // The name includes the host, because several hosts may share the destination directory.
        let prefix = format!(".st2-{}-{}", operation.run.execution.id, Id::of_content(host.as_bytes()));
        let script = DialogScript {
            text: SCRIPT,
            variables: &[
                ("s_directory", &self.paths.directory),
                ("s_name", &self.paths.name),
                ("s_prefix", &prefix),
                ("s_size", &size.to_string()),
                ("s_mode", &format!("{mode:04o}")),
            ],
            sudo: operation.flag("sudo").unwrap_or(false),
            sudo_password: operation.sudo_password(),
            wants_terminal: false,
        };
        let dialog = Dialog::start(&connection, script).await.map_err(|end| self.failure(&end))?;
        Ok(Receiver { dialog, _connection: connection })
    }

    /// Holds one packet at a time. The connections' own buffers keep both hosts busy.
    async fn relay(&self, file: &mut SourceFile<'_>, dialog: &mut Dialog) -> Result<(), CommandEnd> {
        let mut sent = 0;
        let mut reported = Instant::now();
        while sent < file.size {
            let data = file.read(file.size - sent).await?;
            sent += data.len() as u64;
            dialog.send(data).await.map_err(|end| self.failure(&end))?;
            if reported.elapsed() >= PROGRESS_INTERVAL {
                reported = Instant::now();
                let percent = u128::from(sent) * 100 / u128::from(file.size);
                let line = format!("Sent {} of {} ({percent}%).", size_text(sent), size_text(file.size));
                self.operation.say(self.host, &line);
            }
        }
        Ok(())
    }

    async fn commit(&self, dialog: &mut Dialog) -> Result<(), CommandEnd> {
        let committed = async {
            dialog.send(Bytes::from_static(b"commit\n")).await?;
            dialog.expect_message("committed").await
        };
        match timeout(COMMIT_TIMEOUT, committed).await {
            Ok(Ok(_)) => Ok(()),
            Ok(Err(end)) if end.code.is_some() => Err(self.failure(&end)),
            _ => Err(CommandEnd::Abandoned(format!(
                "Host {} didn't confirm the last step. The destination is either unchanged or complete.",
                self.host
            ))),
        }
    }

    fn failure(&self, end: &EarlyEnd) -> CommandEnd {
        CommandEnd::Failed(format!("Can't write {} on host {}. {}.", self.paths.destination(), self.host, end.reason))
    }
}

fn size_text(bytes: u64) -> String {
    let units = [("GiB", 1_u64 << 30), ("MiB", 1 << 20), ("KiB", 1 << 10)];
    match units.into_iter().find(|(_, size)| bytes >= *size) {
        Some((unit, size)) => format!("{:.1} {unit}", bytes as f64 / size as f64),
        None if bytes == 1 => "1 byte".to_owned(),
        None => format!("{bytes} bytes"),
    }
}
