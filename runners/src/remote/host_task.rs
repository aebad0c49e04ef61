//! The steps on one host: connect, upload, run the command, download, clean up.

use std::sync::atomic::AtomicU64;
use std::time::Duration;

use tokio::time::timeout;

use super::command::Command;
use super::download::Download;
use super::exec::{ExecLimits, HostSession};
use super::host_log::HostLog;
use super::outcome::{CommandEnd, HostOutcome, unreachable};
use super::script::Script;
use super::ssh::{Destination, Reuse};
use super::step;
use super::sweep::Sweep;
use super::upload::{Content, Upload};
use super::workspace::Workspace;
use crate::runner::Attempt;

pub struct HostTask {
    pub command: Command,
    pub script: Option<Script>,
    pub timeout: Duration,
    /// Runs on several hosts at once. Otherwise the hosts follow one another.
    pub parallel: bool,
    pub reuse: Reuse,
}

pub struct HostRunner<'a> {
    pub run: &'a Attempt<'a>,
    pub task: &'a HostTask,
    pub limits: &'a ExecLimits,
    /// Set if there are several hosts, whose names then mark their output and files.
    pub has_labels: bool,
    /// Size of the files that the hosts have returned.
    pub downloaded: AtomicU64,
}

impl HostRunner<'_> {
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
        let sweep =
            Sweep { client, route: &route, command: &self.task.command, grace: self.run.host.options.kill_grace };
        let outcome = self.serve(HostSession { connection: &connection, host, limits: self.limits, sweep }).await;
        if matches!(outcome.end, CommandEnd::Exited(_)) && outcome.files.error.is_none() {
            client.keep(connection);
        }
        outcome
    }

    async fn serve(&self, session: HostSession<'_>) -> HostOutcome {
        let (HostTask { command, script, .. }, connection) = (self.task, session.connection);
        let script_directory = script.as_ref().map(|script| script.directory.as_str());
        let workspace = Workspace::new(command.execution, self.run.files.input_placeholder(), script_directory);
        let upload = self.upload(&workspace);
        if upload.is_empty() {
            return self.execute(session, &workspace).await;
        }
        let sent = self.limits.apply(upload.send(connection, &workspace.directory)).await.and_then(|sent| {
            sent.map_err(|error| CommandEnd::Failed(format!("Failed copying content to remote boxes. {error}")))
        });
        if let Err(end) = sent {
            workspace.remove(connection, session.host).await;
            return HostOutcome::without_output(end);
        }
        let mut outcome = self.execute(session, &workspace).await;
        let renewed =
            if connection.is_closed() && !outcome.may_still_run { session.sweep.connect().await } else { None };
        let connection = renewed.as_ref().unwrap_or(connection);
        let has_ended =
            matches!(outcome.end, CommandEnd::Exited(_) | CommandEnd::TimedOut(_)) && !outcome.may_still_run;
        if command.mentions.output_directory && has_ended {
            let download = Download { run: self.run, label: self.label(session.host), total: &self.downloaded };
            if let Some(files) = self.limits.stop.run_until_cancelled(download.fetch(connection, &workspace)).await {
                outcome.files = files;
                if outcome.files.error.is_none() {
                    return outcome;
                }
            }
        }
        workspace.remove(connection, session.host).await;
        outcome
    }

    fn upload(&self, workspace: &Workspace<'_>) -> Upload<'_> {
        let (command, mut upload) = (&self.task.command, Upload::default());
        if let Some(script) = &self.task.script {
            script.add_to(&mut upload);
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

    /// Runs the command, on a terminal if sudo refuses to start it without one.
    async fn execute(&self, session: HostSession<'_>, workspace: &Workspace<'_>) -> HostOutcome {
        let (command, log) = (&self.task.command, || HostLog::new(&self.run.live, self.label(session.host)));
        let line = command.line(workspace, false);
        let outcome = session.execute(&line, log()).await;
        if command.sudo && !line.wants_terminal && outcome.end == CommandEnd::Exited(1) {
            // A command that has begun has removed the file. The first message may have been in any language.
            let check = format!(
                "test -f {} && LC_ALL=C sudo -n -E -- bash -c : 2>&1 | grep -q 'must have a tty'",
                workspace.environment()
            );
            if timeout(self.limits.timeout, step::succeeds(session.connection, &check)).await == Ok(true) {
                return session.execute(&command.line(workspace, true), log()).await;
            }
        }
        outcome
    }

    fn label<'a>(&self, host: &'a str) -> Option<&'a str> {
        self.has_labels.then_some(host)
    }
}
