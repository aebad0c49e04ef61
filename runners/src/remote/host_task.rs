//! The steps on one host: connect, upload, run the command, download, clean up.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::command::Command;
use super::download::Download;
use super::exec::{ExecLimits, HostSession};
use super::greeting::Proof;
use super::host_log::HostLog;
use super::line::Line;
use super::outcome::{CommandEnd, HostFiles, HostOutcome, unreachable};
use super::record::HostRecord;
use super::script::Script;
use super::ssh::{Connection, Destination, Reuse, Route};
use super::sudo_call::SudoCall;
use super::sweep::Sweep;
use super::upload::{Content, Upload, UploadError};
use super::workspace::{self, IN_MEMORY, Workspace, WorkspacePaths};
use crate::runner::Attempt;

/// Time after which a host that hasn't greeted is recorded as such.
const GREETING_DELAY: Duration = Duration::from_secs(2);
const MAX_BYTES_IN_MEMORY: u64 = 16 * 1024 * 1024;

pub struct HostTask {
    pub command: Command,
    pub script: Option<Script>,
    pub timeout: Duration,
    /// Runs on several hosts at once. Otherwise the hosts follow one another.
    pub parallel: bool,
    pub reuse: Reuse,
    /// Set if the scripts [outlive the node](super::durable).
    pub is_durable: bool,
    pub record: HostRecord,
}

impl HostTask {
    pub fn is_step(&self) -> bool {
        self.script.as_ref().is_some_and(Script::is_step)
    }

    /// Returns the command that removes all files of the attempt from a host.
    pub fn removal(&self) -> String {
        Workspace::removal_of_any(self.command.execution, self.script.as_ref())
    }
}

pub fn copy_failure(error: &UploadError) -> CommandEnd {
    CommandEnd::Failed(format!("Failed copying content to remote boxes. {error}"))
}

#[derive(Clone, Copy)]
pub struct HostRunner<'a> {
    pub run: &'a Attempt<'a>,
    pub task: &'a HostTask,
    pub limits: &'a ExecLimits,
    /// Set if there are several hosts, whose names then mark their output and files.
    pub has_labels: bool,
    /// Size of the files that the hosts have returned.
    pub downloaded: &'a AtomicU64,
}

impl<'a> HostRunner<'a> {
    pub async fn run(&self, Destination { key, route }: Destination) -> HostOutcome {
        let (client, host) = (&self.run.host.ssh, key.as_str());
        let not_reached = |error| HostOutcome::without_output(CommandEnd::Unreachable(error));
        let route = match route {
            Ok(route) => route,
            Err(error) => return not_reached(error.to_string()),
        };
        let connecting = Box::pin(client.connect(&route, self.task.reuse));
        let connection = match self.limits.stop.run_until_cancelled(connecting).await {
            Some(Ok(connection)) => connection,
            Some(Err(error)) => return not_reached(unreachable(host, &error.to_string())),
            None => return HostOutcome::without_output(CommandEnd::Stopped),
        };
        self.run_on(connection, host, self.sweep(&route, &Proof::default())).await
    }

    pub fn sweep<'b>(&'b self, route: &'b Route, proof: &'b Proof) -> Sweep<'b> {
        let host = self.run.host;
        Sweep { client: &host.ssh, route, command: &self.task.command, proof, grace: host.options.kill_grace }
    }

    pub async fn run_on(&self, connection: Connection, host: &str, sweep: Sweep<'_>) -> HostOutcome {
        let ended = CancellationToken::new();
        let serve = async {
            let _ends = ended.clone().drop_guard();
            self.serve(HostSession { connection: &connection, host, limits: self.limits, sweep }).await
        };
        let (outcome, ()) = tokio::join!(serve, self.record_proof(host, sweep.proof, &ended));
        if matches!(outcome.end, CommandEnd::Exited(_)) && outcome.files.error.is_none() {
            sweep.client.keep(connection);
        }
        outcome
    }

    /// Keeps a node that takes over from running a forced command again. Other hosts greet at once, and cost no write.
    pub async fn record_proof(&self, host: &str, proof: &Proof, ended: &CancellationToken) {
        let _ = timeout(GREETING_DELAY, ended.run_until_cancelled(proof.given())).await;
        if !proof.is_given() && !self.task.command.is_raw {
            self.task.record.set_proven(self.run, host, false).await;
            ended.run_until_cancelled(proof.given()).await;
            self.task.record.set_proven(self.run, host, proof.is_given()).await;
        }
    }

    async fn serve(&self, session: HostSession<'_>) -> HostOutcome {
        let (command, connection) = (&self.task.command, session.connection);
        let mut workspace = self.workspace(super::DIRECTORY);
        if command.is_raw || self.upload(&workspace).is_empty() {
            return self.execute(session, &workspace).await;
        }
        if let Err(outcome) = self.send_files(session, &mut workspace).await {
            return *outcome;
        }
        let mut outcome = self.execute(session, &workspace).await;
        let renewed =
            if connection.is_closed() && !outcome.may_still_run { session.sweep.connect().await } else { None };
        let connection = renewed.as_ref().unwrap_or(connection);
        if command.mentions.output_directory
            && outcome.end.has_files()
            && !outcome.may_still_run
            && let Some(files) = self.fetch_files(HostSession { connection, ..session }, &workspace, true).await
        {
            outcome.files = files;
            if outcome.files.error.is_none() {
                return outcome;
            }
        }
        workspace::remove(connection, session.host, &workspace.removal()).await;
        outcome
    }

    /// Creates the workspace on the host. The error is the host's outcome.
    pub async fn send_files(
        &self,
        session: HostSession<'_>,
        workspace: &mut Workspace<'a>,
    ) -> Result<(), Box<HostOutcome>> {
        let sent = self.limits.apply(self.fill_workspace(session, workspace)).await;
        let has_answered =
            matches!(sent, Ok(Err(UploadError::Failed(..) | UploadError::Taken(_) | UploadError::NoShell(..))));
        let Err(end) = sent.and_then(|sent| sent.map_err(|error| copy_failure(&error))) else { return Ok(()) };
        let is_proven = session.sweep.proof.is_given();
        // For a durable attempt, the directory may by now belong to a node that has adopted the attempt.
        if is_proven && !has_answered && !self.task.is_durable {
            workspace::remove(session.connection, session.host, &workspace.removal()).await;
        }
        // The upload may have started a forced command.
        Err(Box::new(HostOutcome { may_still_run: !is_proven && !has_answered, ..HostOutcome::without_output(end) }))
    }

    /// Stores the output files. If `removes` is set, it then removes the workspace. Returns `None` if the execution is
    /// stopped meanwhile.
    pub async fn fetch_files(
        &self,
        session: HostSession<'_>,
        workspace: &Workspace<'_>,
        removes: bool,
    ) -> Option<HostFiles> {
        let download = Download { run: self.run, label: self.label(session.host), total: self.downloaded, removes };
        self.limits.stop.run_until_cancelled(Box::pin(download.fetch(session.connection, workspace))).await
    }

    pub fn workspace(&self, parent: &str) -> Workspace<'a> {
        Workspace::new(
            parent,
            self.task.command.execution,
            self.run.files.input_placeholder(),
            self.task.script.as_ref(),
        )
    }

    /// Returns the workspace that any node has created earlier.
    pub fn workspace_at(&self, paths: &WorkspacePaths) -> Workspace<'a> {
        self.workspace(super::DIRECTORY).at(paths)
    }

    /// Uploads the files to the first directory that takes them, and sets `workspace` to it. Returns the first error if none does.
    async fn fill_workspace(&self, session: HostSession<'_>, workspace: &mut Workspace<'a>) -> Result<(), UploadError> {
        let (connection, proof, mut result) = (session.connection, session.sweep.proof, Ok(()));
        let fits_memory = self.upload(workspace).size <= MAX_BYTES_IN_MEMORY;
        for parent in Vec::from_iter(Workspace::parents(self.task.script.as_ref())) {
            if parent == IN_MEMORY && !fits_memory && result.is_err() {
                break;
            }
            *workspace = self.workspace(parent);
            let mut sent = self.upload(workspace).send(connection, workspace, proof).await;
            if matches!(sent, Err(UploadError::Taken(_))) {
                workspace.rename_script_directory();
                sent = self.upload(workspace).send(connection, workspace, proof).await;
            }
            match sent {
                Err(UploadError::Failed(..) | UploadError::Taken(_)) => result = result.and(sent),
                _ => return sent,
            }
        }
        result
    }

    pub fn upload(&self, workspace: &Workspace<'_>) -> Upload<'a> {
        let (command, mut upload) = (&self.task.command, Upload::default());
        if let Some((script, directory)) = self.task.script.as_ref().zip(workspace.script_directory()) {
            script.add_to(&mut upload, directory);
        }
        for (index, file) in self.run.files.inputs().iter().enumerate() {
            let directory = format!("{}/{index}", workspace.input());
            upload.add_directory(&directory);
            upload.add_file(&format!("{directory}/{}", file.name), Content::File(&file.path, file.size));
        }
        if command.mentions.output_directory {
            upload.add_directory(&workspace.output());
        }
        if command.sudo {
            upload.add_file(&workspace.environment(), Content::Bytes(command.assignments(workspace)));
        }
        upload
    }

    /// Runs the command. It is sent again, in another form, only if the host has shown that it hasn't begun.
    async fn execute(&self, session: HostSession<'_>, workspace: &Workspace<'_>) -> HostOutcome {
        let command = &self.task.command;
        let log = || self.log(session.host);
        if command.is_raw {
            return session.execute(&Line::verbatim(command.text.clone()), log()).await;
        }
        if !command.sudo {
            let outcome = session.execute(&command.for_login_shell(workspace), log()).await;
            return match outcome.end {
                CommandEnd::RejectedByShell => session.execute(&command.for_sh(workspace), log()).await,
                _ => outcome,
            };
        }
        let mut call = SudoCall {
            needs_terminal: command.sudo_password.is_none() && !command.keeps_stderr,
            resets_environment: false,
        };
        loop {
            let outcome = session.execute(&command.for_sudo(workspace, call), log()).await;
            if outcome.end != CommandEnd::Exited(1) {
                return outcome;
            }
            let refusal = timeout(self.limits.timeout, call.check(session.connection, workspace)).await;
            match refusal.ok().flatten().and_then(|refusal| call.next(&refusal, &outcome)) {
                Some(next) => call = next,
                None => return outcome,
            }
        }
    }

    pub fn log<'b>(&'b self, host: &'b str) -> HostLog<'b> {
        HostLog::new(&self.run.live, self.label(host))
    }

    fn label<'b>(&self, host: &'b str) -> Option<&'b str> {
        self.has_labels.then_some(host)
    }
}
