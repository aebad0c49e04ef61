//! Ends the processes of an execution on a host, with the rights that they have.

use std::time::Duration;

use model::Id;
use tokio::time::timeout;

use super::command::{Command, Line};
use super::ssh::{Connection, Reuse, Route, SshClient};
use super::step;
use crate::shell::args::quote;

/// Time for a connection in use to start another command. A new one is opened after that.
const SESSION_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for one host, in addition to the grace period.
const SWEEP_TIMEOUT: Duration = Duration::from_secs(30);
/// Exit code of [`Mode::First`] for processes of other users.
const NEEDS_ROOT: u32 = 3;

#[derive(Debug, Clone, Copy)]
pub enum Mode {
    /// Signals nothing unless it may signal all: the user's own processes are what leads to the others.
    First,
    /// Signals what it can.
    Final,
    /// Like `Final`, but also fails if processes that the user can't inspect may belong to the execution.
    WithoutRoot,
}

/// Returns a script for `sh` that succeeds once the execution has no processes. These are the ones with its id in their
/// environment or as a [label](super::command), their descendants and their sessions.
pub fn script(execution: Id, grace: Duration, mode: Mode) -> String {
    script_for("ST2_ACTION_EXECUTION_ID", &execution.to_string(), grace, mode)
}

/// Like [`script`], for the processes that another variable marks.
pub fn script_for(variable: &str, value: &str, grace: Duration, mode: Mode) -> String {
    let mode = match mode {
        Mode::First => "first",
        Mode::Final => "final",
        Mode::WithoutRoot => "without-root",
    };
    let code = include_str!("sweep.sh").lines().map(str::trim).filter(|line| !line.starts_with('#'));
    format!("set -- {} {} {mode} {variable}\n{}", quote(value), grace.as_millis() / 10, Vec::from_iter(code).join("\n"))
}

/// The means to end a command on one host.
#[derive(Clone, Copy)]
pub struct Sweep<'a> {
    pub client: &'a SshClient,
    pub route: &'a Route,
    pub command: &'a Command,
    /// Time between SIGTERM and SIGKILL.
    pub grace: Duration,
}

impl Sweep<'_> {
    /// Returns `true` if the host confirms that no process is left. Logs in again if the connection is lost, or the host
    /// allows only one command on it.
    pub async fn run(&self, connection: &Connection) -> bool {
        let sweep = async {
            match self.run_on(connection).await {
                Some(is_confirmed) => Some(is_confirmed),
                None => self.run_on(&self.connect().await?).await,
            }
        };
        timeout(self.grace + SWEEP_TIMEOUT, Box::pin(sweep)).await == Ok(Some(true))
    }

    pub async fn connect(&self) -> Option<Connection> {
        let connected = timeout(SWEEP_TIMEOUT, Box::pin(self.client.connect(self.route, Reuse::Never))).await.ok()?;
        connected.inspect_err(|error| tracing::warn!(%error, "can't connect to end a remote command")).ok()
    }

    /// Returns `None` if the connection can't be used.
    async fn run_on(&self, connection: &Connection) -> Option<bool> {
        let text = |mode| script(self.command.execution, self.grace, mode);
        // Hosts report users who try sudo without the right to it, so it's only used after the command has used it.
        if !self.command.may_use_sudo() {
            let code = exit_code(connection, Line::script(&text(Mode::First))).await?;
            if code != NEEDS_ROOT {
                return Some(code == 0);
            }
        }
        let shell = if self.command.sudo { "bash" } else { "sh" };
        let as_root = self.command.sudo_on_terminal(&format!("-- {shell} -c {}", quote(&text(Mode::Final))));
        Some(
            exit_code(connection, as_root).await? == 0
                || exit_code(connection, Line::script(&text(Mode::WithoutRoot))).await? == 0,
        )
    }
}

async fn exit_code(connection: &Connection, line: Line) -> Option<u32> {
    let channel = timeout(SESSION_TIMEOUT, step::start(connection, &line)).await.ok()?.ok()?;
    step::finish(&mut channel.split().0).await.code
}
