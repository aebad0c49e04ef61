//! Execution of one command on a connection, with its output, exit status and timeout.

use std::pin::pin;
use std::time::Duration;

use model::OutputType;
use russh::client::Msg;
use russh::{Channel, ChannelMsg, Sig};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::CancellationToken;

use super::command::Line;
use super::connect::Connection;
use super::host_log::HostLog;
use super::outcome::{CommandEnd, HostOutcome};
use crate::process::{Capture, CaptureBudget};
use crate::shell::args::quote;

/// Timeout for signalling the processes of a command on the host.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);

/// Background processes may hold the channel open after the command has ended. Output is then awaited until none has
/// come for `BACKGROUND_OUTPUT_WAIT`, and for at most `LAST_OUTPUT`.
const BACKGROUND_OUTPUT_WAIT: Duration = Duration::from_secs(1);
const LAST_OUTPUT: Duration = Duration::from_secs(60);

/// Maximum time for reading what had already arrived when the timeout expired.
const OVERDUE: Duration = Duration::from_millis(200);

/// Type of stderr data in SSH's protocol.
const STDERR: u32 = 1;

#[derive(Debug, Clone)]
pub struct ExecLimits {
    pub timeout: Duration,
    /// Common deadline of several commands. By default, `timeout` counts from the start of each command.
    pub deadline: Option<Instant>,
    /// Time between SIGTERM and SIGKILL.
    pub grace: Duration,
    pub stdout: CaptureBudget,
    pub stderr: CaptureBudget,
    /// Stops the command when cancelled.
    pub stop: CancellationToken,
}

/// Connection to a host, with the limits of the commands on it.
#[derive(Clone, Copy)]
pub struct HostSession<'a> {
    pub connection: &'a Connection,
    pub host: &'a str,
    pub limits: &'a ExecLimits,
}

impl HostSession<'_> {
    /// Runs a command line and reads its output, some of which may follow the exit status.
    pub async fn execute(&self, line: &Line, live: Option<HostLog<'_>>) -> HostOutcome {
        let limits = self.limits;
        let deadline = limits.deadline.unwrap_or_else(|| Instant::now() + limits.timeout);
        let opened = tokio::select! {
            opened = timeout_at(deadline, open(self.connection, line)) => opened,
            () = limits.stop.cancelled() => return HostOutcome::without_output(CommandEnd::Stopped),
        };
        let channel = match opened {
            Err(_) => return HostOutcome::without_output(CommandEnd::TimedOut(limits.timeout.as_secs())),
            Ok(Err(error)) => return HostOutcome::without_output(self.lost(&error.to_string())),
            Ok(Ok(channel)) => channel,
        };
        let running = RunningCommand {
            session: *self,
            mark: line.mark.as_deref(),
            channel,
            stdout: Capture::with_budget(limits.stdout.clone()),
            stderr: Capture::with_budget(limits.stderr.clone()),
            code: None,
            is_refused: false,
            live,
        };
        let mut outcome = running.finish(deadline).await;
        if line.wants_terminal {
            outcome.stdout = outcome.stdout.replace("\r\n", "\n");
        }
        outcome
    }

    fn lost(&self, cause: &str) -> CommandEnd {
        CommandEnd::Failed(format!("Failed executing command on host {}. {cause}", self.host))
    }
}

async fn open(connection: &Connection, line: &Line) -> Result<Channel<Msg>, russh::Error> {
    let channel = connection.handle.channel_open_session().await?;
    if line.wants_terminal {
        channel.request_pty(false, "vt100", 80, 24, 0, 0, &[]).await?;
    }
    channel.exec(true, line.text.as_bytes()).await?;
    if let Some(input) = &line.stdin {
        channel.data_bytes(input.clone()).await?;
    }
    channel.eof().await?;
    Ok(channel)
}

struct RunningCommand<'a> {
    session: HostSession<'a>,
    mark: Option<&'a str>,
    channel: Channel<Msg>,
    stdout: Capture,
    stderr: Capture,
    code: Option<i32>,
    /// The host refused to run the command.
    is_refused: bool,
    live: Option<HostLog<'a>>,
}

impl RunningCommand<'_> {
    async fn finish(mut self, deadline: Instant) -> HostOutcome {
        let limits = self.session.limits;
        let end = tokio::select! {
            biased;
            () = limits.stop.cancelled() => Some(CommandEnd::Stopped),
            in_time = self.read_output(deadline) => (!in_time).then_some(CommandEnd::TimedOut(limits.timeout.as_secs())),
        };
        if end.is_some() {
            self.kill().await;
        }
        if let Some(live) = self.live.take() {
            live.finish();
        }
        let unknown = if self.is_refused { "The host refused to run the command." } else { "The connection was lost." };
        let end = end.or(self.code.map(CommandEnd::Exited)).unwrap_or_else(|| self.session.lost(unknown));
        HostOutcome { end, stdout: self.stdout.into_text(), stderr: self.stderr.into_text() }
    }

    /// Reads the output until the host closes the channel, or only background processes hold it open. Returns `false` if
    /// the command goes on at the deadline.
    async fn read_output(&mut self, deadline: Instant) -> bool {
        let in_time = {
            let mut ended = pin!(async { while self.code.is_none() && self.next().await {} });
            // A command that ended in time is not reported as timed out if this node reads its end late.
            timeout_at(deadline, &mut ended).await.is_ok() || timeout(OVERDUE, ended).await.is_ok()
        };
        if self.code.is_none() {
            return in_time;
        }
        self.room().await;
        let last = Instant::now() + LAST_OUTPUT;
        while Instant::now() < last {
            match timeout(BACKGROUND_OUTPUT_WAIT, self.next()).await {
                // Time in which live output waits for the node's store doesn't count as silence of the host.
                Ok(true) => self.room().await,
                Ok(false) => return true,
                Err(_) => break,
            }
        }
        // Without a signal, so that background processes continue.
        if let Err(error) = self.channel.close().await {
            tracing::debug!(%error, "the channel was closed already");
        }
        true
    }

    /// Waits until live output has room.
    async fn room(&self) {
        if let Some(live) = &self.live {
            live.room().await;
        }
    }

    /// Reads a message, once live output has room. Returns `false` if the channel is closed. Cancel safe.
    async fn next(&mut self) -> bool {
        if self.code.is_none() {
            self.room().await;
        }
        match self.channel.wait().await {
            Some(ChannelMsg::Data { data }) => self.output(OutputType::Stdout, &data),
            Some(ChannelMsg::ExtendedData { data, ext: STDERR }) => self.output(OutputType::Stderr, &data),
            Some(ChannelMsg::ExitStatus { exit_status }) => {
                self.code = Some(i32::try_from(exit_status).unwrap_or(-1));
            }
            Some(ChannelMsg::ExitSignal { .. }) => self.code = Some(-1),
            Some(ChannelMsg::Failure) => self.is_refused = true,
            Some(ChannelMsg::Close) | None => return false,
            Some(_) => {}
        }
        true
    }

    fn output(&mut self, kind: OutputType, data: &[u8]) {
        let kept = if kind == OutputType::Stderr { &mut self.stderr } else { &mut self.stdout };
        kept.push(data);
        if let Some(live) = &mut self.live {
            live.push(kind, data);
        }
    }

    /// Stops the command: sends SIGTERM to the processes of its session, SIGKILL after the grace period, and finally
    /// closes the channel, which hangs up the processes of a terminal. Output until then is kept.
    ///
    /// Some hosts ignore signals on the channel (OpenSSH for sessions of root), so a second command sends them too.
    async fn kill(&mut self) {
        for (signal, name) in [(Sig::TERM, "TERM"), (Sig::KILL, "KILL")] {
            if self.channel.signal(signal).await.is_err() {
                return;
            }
            if let Some(mark) = self.mark {
                let _ = timeout(KILL_TIMEOUT, sweep(self.session.connection, mark, name)).await;
            }
            if timeout(self.session.limits.grace, async { while self.next().await {} }).await.is_ok() {
                return;
            }
        }
        let _ = self.channel.close().await;
    }
}

/// Signals the sessions of all processes whose environment contains `mark`. Requires Linux's `/proc` on the host.
async fn sweep(connection: &Connection, mark: &str, signal: &str) -> Result<(), russh::Error> {
    let text = format!(
        "for e in /proc/[0-9]*/environ; do grep -qzxF {} \"$e\" || continue; p=${{e%/environ}}; \
         s=$(sed 's/.*) //' \"$p/stat\" | cut -d' ' -f4); kill -s {signal} \"${{p#/proc/}}\"; \
         [ \"${{s:-0}}\" -gt 1 ] && kill -s {signal} -- \"-$s\"; done 2>/dev/null",
        quote(mark)
    );
    let mut channel = connection.handle.channel_open_session().await?;
    channel.exec(true, format!("exec /bin/sh -c {}", quote(&text)).into_bytes()).await?;
    channel.eof().await?;
    while !matches!(channel.wait().await, Some(ChannelMsg::Close) | None) {}
    Ok(())
}
