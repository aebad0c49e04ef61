//! Ends the processes of an execution on a host, with the rights that they have, or waits for their end.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::command::Command;
use super::greeting::Proof;
use super::line::Line;
use super::ssh::{Connection, Reuse, Route, SshClient};
use super::step;
use crate::shell::args::quote;

/// Time for a connection in use to start another command. A new one is opened after that.
const SESSION_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for one host, in addition to the grace period.
const SWEEP_TIMEOUT: Duration = Duration::from_secs(30);
/// Exit code of [`Mode::First`] for processes of other users.
const NEEDS_ROOT: u32 = 3;
/// Exit code of [`Purpose::Watch`] if processes are left.
const STILL_RUNNING: u32 = 4;
/// Time after which a watch is renewed, so that none outlasts its node for long.
const WATCH_INTERVAL: Duration = Duration::from_secs(300);
/// Time for a host to accept a login again after a lost connection.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(60);
const MIN_RECONNECT_BACKOFF: Duration = Duration::from_millis(500);
const MAX_RECONNECT_BACKOFF: Duration = Duration::from_secs(10);

#[derive(Debug, Clone, Copy)]
pub enum Purpose {
    /// Ends the processes, with this time between SIGTERM and SIGKILL.
    End(Duration),
    /// Waits up to this long for them to end by themselves.
    Watch(Duration),
}

#[derive(Debug, Clone, Copy)]
pub enum Mode {
    /// Signals nothing unless it may signal all: the user's own processes are what leads to the others.
    First,
    /// Signals what it can.
    Final,
    /// Like `Final`, but also fails if processes that the user can't inspect may belong to the execution.
    WithoutRoot,
}

/// Returns a script for `sh` that succeeds once no marked process is left. These are the ones with the variable in their
/// environment or as a [label](super::command), their descendants and their sessions.
pub fn script(variable: &str, value: &str, purpose: Purpose, mode: Mode) -> String {
    format!("{}\n{}", arguments(variable, value, purpose, mode), code())
}

/// Returns the part of a [`script`] that is always the same.
pub fn code() -> String {
    Vec::from_iter(include_str!("sweep.sh").lines().map(str::trim).filter(|line| !line.starts_with('#'))).join("\n")
}

/// Returns the first command of a [`script`].
pub fn arguments(variable: &str, value: &str, purpose: Purpose, mode: Mode) -> String {
    let (purpose, time) = match purpose {
        Purpose::End(grace) => ("end", grace),
        Purpose::Watch(time) => ("watch", time),
    };
    let mode = match mode {
        Mode::First => "first",
        Mode::Final => "final",
        Mode::WithoutRoot => "without-root",
    };
    format!("set -- {} {} {mode} {variable} {purpose}", quote(value), time.as_millis() / 10)
}

/// The means to end a command on one host.
#[derive(Clone, Copy)]
pub struct Sweep<'a> {
    pub client: &'a SshClient,
    pub route: &'a Route,
    pub command: &'a Command,
    /// Only the sweep of a lost attempt begins without it.
    pub proof: &'a Proof,
    /// Time between SIGTERM and SIGKILL.
    pub grace: Duration,
}

impl Sweep<'_> {
    /// Returns `true` if the host confirms that no process is left. Logs in again if the connection is lost, or the host
    /// allows only one command on it.
    pub async fn run(&self, connection: &Connection) -> bool {
        let purpose = Purpose::End(self.grace);
        let sweep = async {
            match self.run_on(connection, purpose).await {
                _ if !self.proof.is_given() => None,
                Some(code) => Some(code),
                None => self.run_on(&self.connect().await?, purpose).await,
            }
        };
        timeout(self.grace + SWEEP_TIMEOUT, Box::pin(sweep)).await == Ok(Some(0))
    }

    /// Logs in again and waits until no process is left. Returns `false` if the host doesn't come back, or can't tell.
    /// The caller sets the deadline.
    pub async fn watch(&self) -> bool {
        while let Ok(connection) = timeout(RECONNECT_TIMEOUT, self.reconnect()).await {
            match self.run_on(&connection, Purpose::Watch(WATCH_INTERVAL)).await {
                Some(STILL_RUNNING) => {}
                None if connection.is_closed() => {}
                code => return code == Some(0),
            }
        }
        false
    }

    /// Returns `true` if the host confirms that no process is left. Signals none, and doesn't wait.
    pub async fn has_ended(&self, connection: &Connection) -> bool {
        timeout(SWEEP_TIMEOUT, Box::pin(self.run_on(connection, Purpose::Watch(Duration::ZERO)))).await == Ok(Some(0))
    }

    async fn reconnect(&self) -> Connection {
        let mut delay = MIN_RECONNECT_BACKOFF;
        loop {
            sleep(delay).await;
            if let Some(connection) = self.connect().await {
                return connection;
            }
            delay = MAX_RECONNECT_BACKOFF.min(delay * 2);
        }
    }

    pub async fn connect(&self) -> Option<Connection> {
        let connected = timeout(SWEEP_TIMEOUT, Box::pin(self.client.connect(self.route, Reuse::Never))).await.ok()?;
        connected.inspect_err(|error| tracing::warn!(%error, "can't log in again to the host of a command")).ok()
    }

    /// Returns the script's exit code; `None` if the connection can't be used.
    async fn run_on(&self, connection: &Connection, purpose: Purpose) -> Option<u32> {
        let text = |mode| script(Command::MARK, &self.command.execution.to_string(), purpose, mode);
        // Hosts report users who try sudo without the right to it, so it's only used after the command has used it.
        if !self.command.may_use_sudo() {
            let code = self.exit_code(connection, Line::script(&text(Mode::First))).await?;
            if code != NEEDS_ROOT {
                return Some(code);
            }
        }
        match self.exit_code(connection, self.command.script_as_root(&text(Mode::Final))).await? {
            code @ (0 | STILL_RUNNING) => Some(code),
            _ => self.exit_code(connection, Line::script(&text(Mode::WithoutRoot))).await,
        }
    }

    async fn exit_code(&self, connection: &Connection, line: Line) -> Option<u32> {
        let channel = timeout(SESSION_TIMEOUT, step::start(connection, &line)).await.ok()?.ok()?;
        step::finish(&mut channel.split().0, self.proof).await.code.filter(|_| self.proof.is_given())
    }
}
