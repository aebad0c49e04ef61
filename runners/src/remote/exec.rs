//! Execution of one command on a connection, with its output, exit status and timeout.

use std::collections::VecDeque;
use std::pin::pin;
use std::time::Duration;

use futures::future::OptionFuture;
use model::OutputType;
use russh::client::Msg;
use russh::{Channel, ChannelMsg, Sig};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::sync::CancellationToken;

use super::greeting::{GREETINGS_PER_LINE, GreetingFilter};
use super::host_log::HostLog;
use super::line::Line;
use super::outcome::{CommandEnd, HostOutcome};
use super::ssh::Connection;
use super::step;
use super::sweep::Sweep;
use crate::process::{Capture, CaptureBudget};

/// Time for the host to report the end of a command whose processes are gone.
const EXIT_TIMEOUT: Duration = Duration::from_secs(3);

/// Time for a command that is stopped at its start to greet.
const GREETING_TIMEOUT: Duration = Duration::from_secs(5);

/// Background processes may hold the channel open after the command has ended. Output is then awaited until none has
/// come for `BACKGROUND_OUTPUT_WAIT`, and for at most `LAST_OUTPUT`.
const BACKGROUND_OUTPUT_WAIT: Duration = Duration::from_secs(1);
const LAST_OUTPUT: Duration = Duration::from_secs(60);

/// Maximum time for reading what had already arrived when the timeout expired.
const OVERDUE: Duration = Duration::from_millis(200);

/// Dropbear drops the connection for a longer command.
const MAX_DROPBEAR_BYTES: usize = 9000;

/// Type of stderr data in SSH's protocol.
pub const STDERR: u32 = 1;
const STREAMS: [OutputType; 2] = [OutputType::Stdout, OutputType::Stderr];

#[derive(Debug, Clone)]
pub struct ExecLimits {
    pub timeout: Duration,
    pub stdout: CaptureBudget,
    pub stderr: CaptureBudget,
    /// Stops the command when cancelled.
    pub stop: CancellationToken,
}

impl ExecLimits {
    /// Runs a step before the command, unless it times out or the execution is stopped.
    pub async fn apply<T>(&self, step: impl Future<Output = T>) -> Result<T, CommandEnd> {
        let done = self.stop.run_until_cancelled(timeout(self.timeout, Box::pin(step))).await;
        done.ok_or(CommandEnd::Stopped)?.map_err(|_| CommandEnd::TimedOut(self.timeout.as_secs()))
    }
}

/// A line that a host has answered with something other than a greeting. Its input is still open.
pub struct UngreetedCommand {
    pub channel: Channel<Msg>,
    /// The messages so far.
    pub early: VecDeque<ChannelMsg>,
}

/// Connection to a host, with the limits of the command on it.
#[derive(Clone, Copy)]
pub struct HostSession<'a> {
    pub connection: &'a Connection,
    pub host: &'a str,
    pub limits: &'a ExecLimits,
    pub sweep: Sweep<'a>,
}

impl HostSession<'_> {
    /// Runs a command line and reads its output, some of which may follow the exit status.
    pub async fn execute(&self, line: &Line, live: HostLog<'_>) -> HostOutcome {
        let limits = self.limits;
        let deadline = Instant::now() + limits.timeout;
        let channel = match limits.apply(self.connection.open_session()).await {
            Err(end) => return HostOutcome::without_output(end),
            Ok(Err(error)) => return HostOutcome::without_output(self.lost(&error.to_string())),
            Ok(Ok(channel)) => channel,
        };
        // A line for sudo doesn't greet, because the upload before it has already greeted.
        let greets = !self.sweep.command.is_raw && !self.sweep.command.sudo;
        let running = RunningCommand::new(*self, channel, greets, live);
        let mut outcome = Box::pin(running.run(Some(line), deadline)).await;
        if line.wants_terminal {
            outcome.stdout = outcome.stdout.replace("\r\n", "\n");
        }
        outcome
    }

    /// Ends the input of a command, and reads its output.
    pub async fn resume(
        &self,
        UngreetedCommand { channel, early }: UngreetedCommand,
        live: HostLog<'_>,
    ) -> HostOutcome {
        let _ = timeout(EXIT_TIMEOUT, channel.eof()).await;
        let running = RunningCommand { early, ..RunningCommand::new(*self, channel, true, live) };
        Box::pin(running.run(None, Instant::now() + self.limits.timeout)).await
    }

    /// Waits for a command whose connection is lost. It may be restarting the host's network, so only its timeout or a
    /// stop ends it. Also returns `true` if it may still run.
    async fn outlast(&self, deadline: Instant) -> (CommandEnd, bool) {
        let unconfirmed = (self.lost("The connection was lost."), true);
        if !self.sweep.proof.is_given() {
            return if self.connection.is_closed() {
                unconfirmed
            } else {
                (self.lost("The host sent no exit code."), true)
            };
        }
        match self.limits.stop.run_until_cancelled(timeout_at(deadline, self.sweep.watch())).await {
            Some(Ok(true)) => {
                (self.lost("The connection was lost. The command has ended, with an unknown result."), false)
            }
            Some(Err(_)) if self.sweep.run(self.connection).await => {
                (CommandEnd::TimedOut(self.limits.timeout.as_secs()), false)
            }
            Some(_) => unconfirmed,
            None => (CommandEnd::Stopped, !self.sweep.run(self.connection).await),
        }
    }

    fn lost(&self, cause: &str) -> CommandEnd {
        CommandEnd::Failed(format!("Failed executing command on host {}. {cause}", self.host))
    }
}

struct RunningCommand<'a> {
    session: HostSession<'a>,
    channel: Channel<Msg>,
    /// Messages that were taken from the channel before.
    early: VecDeque<ChannelMsg>,
    stdout: Capture,
    stderr: Capture,
    /// One for each of [`STREAMS`], until all greetings have come.
    filters: Option<[GreetingFilter<'a>; 2]>,
    code: Option<i32>,
    /// The host refused to run the command.
    is_refused: bool,
    is_closed: bool,
    /// Set once reading no longer waits for the live output, which then misses what it has no room for.
    is_stopping: bool,
    live: HostLog<'a>,
}

impl<'a> RunningCommand<'a> {
    fn new(session: HostSession<'a>, channel: Channel<Msg>, greets: bool, live: HostLog<'a>) -> Self {
        Self {
            session,
            channel,
            early: VecDeque::new(),
            stdout: Capture::with_budget(session.limits.stdout.clone()),
            stderr: Capture::with_budget(session.limits.stderr.clone()),
            filters: greets.then(|| STREAMS.map(|_| GreetingFilter::new(session.sweep.proof))),
            code: None,
            is_refused: false,
            is_closed: false,
            is_stopping: false,
            live,
        }
    }

    /// `line` is `None` if it has been sent already.
    async fn run(mut self, line: Option<&Line>, deadline: Instant) -> HostOutcome {
        let limits = self.session.limits;
        let text = line.map_or("", |line| &line.text);
        let run = async {
            // If the connection is lost meanwhile, reading tells.
            let sent = timeout_at(deadline, OptionFuture::from(line.map(|line| step::send(&self.channel, line)))).await;
            sent.is_ok() && self.read_output(deadline).await
        };
        let end = tokio::select! {
            biased;
            in_time = run => (!in_time).then_some(CommandEnd::TimedOut(limits.timeout.as_secs())),
            () = limits.stop.cancelled() => Some(CommandEnd::Stopped),
        };
        if end.is_none()
            && self.greetings() == 0
            && self.filters.iter().flatten().any(|filter| filter.is_rejection_of(text))
        {
            return HostOutcome::without_output(CommandEnd::RejectedByShell);
        }
        let (end, may_still_run) = match (end, self.code) {
            (Some(end), _) => (end, !self.is_refused && !self.kill().await),
            (None, Some(code)) => (CommandEnd::Exited(code), false),
            (None, None) if self.is_refused => (self.session.lost("The host refused to run the command."), false),
            (None, None) if text.len() > MAX_DROPBEAR_BYTES && !self.session.sweep.proof.is_given() => (
                self.session
                    .lost("The connection was lost. The command may be too long for the SSH server: use a script."),
                true,
            ),
            (None, None) => Box::pin(self.session.outlast(deadline)).await,
        };
        self.stop_filtering();
        self.live.finish();
        let (stdout, stderr) = (self.stdout.into_text(), self.stderr.into_text());
        HostOutcome { stdout, stderr, may_still_run, ..HostOutcome::without_output(end) }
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
        self.live.room().await;
        let last = Instant::now() + LAST_OUTPUT;
        while Instant::now() < last {
            match timeout(BACKGROUND_OUTPUT_WAIT, self.next()).await {
                // Time in which live output waits for the node's store doesn't count as silence of the host.
                Ok(true) => self.live.room().await,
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

    /// Reads a message, once live output has room. Returns `false` if the channel is closed. Cancel safe.
    async fn next(&mut self) -> bool {
        if self.code.is_none() {
            self.live.room().await;
        }
        self.receive().await
    }

    async fn receive(&mut self) -> bool {
        if self.is_closed {
            return false;
        }
        let message = match self.early.pop_front() {
            Some(message) => Some(message),
            None => self.channel.wait().await,
        };
        match message {
            Some(ChannelMsg::Data { data }) => self.output(OutputType::Stdout, &data),
            Some(ChannelMsg::ExtendedData { data, ext: STDERR }) => self.output(OutputType::Stderr, &data),
            Some(ChannelMsg::ExitStatus { exit_status }) => {
                self.code = Some(i32::try_from(exit_status).unwrap_or(-1));
            }
            Some(ChannelMsg::ExitSignal { .. }) => self.code = Some(-1),
            Some(ChannelMsg::Failure) => self.is_refused = true,
            Some(ChannelMsg::Close) | None => self.is_closed = true,
            Some(_) => {}
        }
        !self.is_closed
    }

    fn output(&mut self, kind: OutputType, data: &[u8]) {
        let Some([stdout, stderr]) = &mut self.filters else { return self.keep(kind, data) };
        let filter = if kind == OutputType::Stderr { stderr } else { stdout };
        let data = filter.push(data);
        self.keep(kind, &data);
        if self.greetings() >= GREETINGS_PER_LINE {
            self.stop_filtering();
        }
    }

    fn greetings(&self) -> usize {
        self.filters.iter().flatten().map(GreetingFilter::greetings).sum()
    }

    fn stop_filtering(&mut self) {
        for (mut filter, kind) in self.filters.take().into_iter().flatten().zip(STREAMS) {
            self.keep(kind, &filter.finish());
        }
    }

    fn keep(&mut self, kind: OutputType, data: &[u8]) {
        if data.is_empty() {
            return;
        }
        let kept = if kind == OutputType::Stderr { &mut self.stderr } else { &mut self.stdout };
        kept.push(data);
        if !self.is_stopping || self.live.has_room() {
            self.live.push(kind, data);
        }
    }

    /// Ends the command, and keeps its output until then. Returns `true` if the host confirms that nothing is left.
    async fn kill(&mut self) -> bool {
        self.is_stopping = true;
        let proof = self.session.sweep.proof;
        if self.filters.is_some() {
            let _ = timeout(GREETING_TIMEOUT, async { while !proof.is_given() && self.receive().await {} }).await;
        }
        let (is_proven, is_swept) = (proof.is_given(), self.sweep().await);
        if is_swept && self.ends_within(EXIT_TIMEOUT).await {
            return true;
        }
        // For hosts that can't be swept, and for a command that had yet to begin. OpenSSH ignores these for root.
        for signal in [Sig::TERM, Sig::KILL] {
            let is_sent = matches!(timeout(EXIT_TIMEOUT, self.channel.signal(signal)).await, Ok(Ok(())));
            if !is_sent || self.ends_within(self.session.sweep.grace).await {
                break;
            }
        }
        let is_confirmed = (is_swept || !is_proven) && self.sweep().await && self.ends_within(EXIT_TIMEOUT).await;
        let _ = timeout(EXIT_TIMEOUT, self.channel.close()).await;
        is_confirmed
    }

    /// Runs a sweep. Output that isn't read meanwhile would block the connection.
    async fn sweep(&mut self) -> bool {
        let session = self.session;
        if !session.sweep.proof.is_given() {
            return false;
        }
        let mut sweep = pin!(session.sweep.run(session.connection));
        tokio::select! {
            is_swept = &mut sweep => is_swept,
            () = async { while self.receive().await {} } => sweep.await,
        }
    }

    async fn ends_within(&mut self, time: Duration) -> bool {
        timeout(time, async { while self.receive().await {} }).await.is_ok()
    }
}
