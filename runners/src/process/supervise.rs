//! Supervision of a process until it has ended: output, timeout, stop requests, and SIGTERM followed by SIGKILL.

use std::io;
use std::os::fd::OwnedFd;
use std::pin::pin;
use std::time::Duration;

use content::SystemUser;
use model::OutputType;
use nix::errno::Errno;
use nix::fcntl::{FcntlArg, fcntl};
use tokio::io::AsyncReadExt;
use tokio::net::unix::pipe;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::capture::Capture;
use super::members::Members;
use super::pidfd::has_ended;
use super::spawn::{Exit, Process};
use super::watchdog::Watched;
use crate::live_output::LiveOutput;
use crate::stop::{StopReason, StopReceiver};

/// Maximum bytes of a single read; the default capacity of a pipe.
const READ_BYTES: usize = 64 * 1024;

/// Maximum bytes of the first read. Many processes write little or nothing.
const FIRST_READ_BYTES: usize = 1024;

/// Time that output is awaited after the process has ended, if another process holds the pipe open.
const OUTPUT_DRAIN_TIMEOUT: Duration = Duration::from_millis(100);

/// Time that a killed process has to end. One that is blocked on a device may take longer and is left behind.
const KILL_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum extension of the timeout for a process that waits for the node.
const MAX_WAIT: Duration = Duration::from_secs(900);

#[derive(Debug, Clone, Copy)]
pub struct Limits {
    pub timeout: Option<Duration>,
    /// Time between SIGTERM and SIGKILL.
    pub grace: Duration,
    /// Maximum bytes kept of each stream. Further output is read and dropped.
    pub output: usize,
}

/// Reading ends of a process's output.
pub struct Pipes {
    pub stdout: pipe::Receiver,
    pub stderr: pipe::Receiver,
}

impl Pipes {
    /// Creates the pipes, and returns the writing ends for the process: stdout, then stderr. They belong to its `user`,
    /// if that isn't the node's own: otherwise the process couldn't open `/dev/stdout` and `/dev/stderr`.
    pub fn open(user: Option<&SystemUser>) -> io::Result<(Self, OwnedFd, OwnedFd)> {
        let (stdout, theirs_out) = io::pipe()?;
        let (stderr, theirs_err) = io::pipe()?;
        if let Some(user) = user {
            std::os::unix::fs::fchown(&theirs_out, Some(user.uid), None)?;
            std::os::unix::fs::fchown(&theirs_err, Some(user.uid), None)?;
        }
        let pipes = Self {
            stdout: pipe::Receiver::from_owned_fd(stdout.into())?,
            stderr: pipe::Receiver::from_owned_fd(stderr.into())?,
        };
        Ok((pipes, theirs_out.into(), theirs_err.into()))
    }
}

pub struct ProcessOutcome {
    pub exit: Exit,
    pub stdout: Capture,
    pub stderr: Capture,
    pub timed_out: bool,
    /// Set if the process was told to stop before it ended.
    pub stopped: Option<StopReason>,
}

/// Time at which a process times out.
#[derive(Debug, Clone, Copy)]
struct Deadline {
    at: Option<Instant>,
    waited: Waited,
}

/// State of a process's wait for the node. The first wait doesn't count towards the timeout, within [`MAX_WAIT`].
#[derive(Debug, Clone, Copy)]
enum Waited {
    NotYet,
    Since(Instant),
    Over,
}

impl Deadline {
    fn on_wait(&mut self, waits: bool) {
        let now = Instant::now();
        match self.waited {
            Waited::NotYet if waits => {
                self.waited = Waited::Since(now);
                self.at = self.at.map(|deadline| deadline + MAX_WAIT);
            }
            Waited::Since(begin) if !waits => {
                self.waited = Waited::Over;
                let unused = MAX_WAIT.saturating_sub(now - begin);
                self.at = self.at.map(|deadline| deadline.checked_sub(unused).unwrap_or(now));
            }
            _ => {}
        }
    }
}

/// Reads the output of a process and waits until it has ended, timed out or been stopped. `waits` is `true` while the
/// process waits for the node.
pub async fn supervise(
    process: &mut dyn Process,
    pipes: Pipes,
    limits: Limits,
    stop: &mut StopReceiver,
    live: &LiveOutput,
    waits: watch::Receiver<bool>,
) -> io::Result<ProcessOutcome> {
    let _watched = Watched::new(process.pid())
        .inspect_err(|error| tracing::warn!(%error, "the action's process would survive a crash of the node"));
    let Pipes { stdout: mut out, stderr: mut err } = pipes;
    let (mut stdout, mut stderr) = (Capture::new(limits.output), Capture::new(limits.output));
    let mut is_open = true;
    let (exit, timed_out, stopped) = {
        let mut output = pin!(async {
            tokio::try_join!(
                // What was written at about the same time shows stdout first.
                biased;
                copy(&mut out, &mut stdout, OutputType::Stdout, live),
                copy(&mut err, &mut stderr, OutputType::Stderr, live),
            )
        });
        let mut end = pin!(wait(process, limits, stop, waits));
        let end = loop {
            tokio::select! {
                end = &mut end => break end?,
                copied = &mut output, if is_open => is_open = copied.map(|_| false)?,
            }
        };
        if is_open && let Ok(copied) = timeout(OUTPUT_DRAIN_TIMEOUT, output).await {
            is_open = copied.map(|_| false)?;
        }
        end
    };
    if is_open {
        // The pipes may hold output that the process wrote before its end.
        for (kind, pipe, kept) in [(OutputType::Stdout, &out, &mut stdout), (OutputType::Stderr, &err, &mut stderr)] {
            let rest = held(pipe)?;
            kept.push(&rest);
            live.push(kind, &rest);
        }
    }
    Ok(ProcessOutcome { exit, stdout, stderr, timed_out, stopped })
}

/// Reads a stream until it ends, as fast as its live output is stored. Cancel safe.
async fn copy(source: &mut pipe::Receiver, kept: &mut Capture, kind: OutputType, live: &LiveOutput) -> io::Result<()> {
    let mut bytes = Vec::with_capacity(FIRST_READ_BYTES);
    loop {
        live.room().await;
        if source.read_buf(&mut bytes).await? == 0 {
            return Ok(());
        }
        kept.push(&bytes);
        live.push(kind, &bytes);
        bytes.clear();
        bytes.reserve(READ_BYTES);
    }
}

/// Waits until the process has ended. If it times out or must stop, all its [`Members`] get SIGTERM, and those that
/// outlast the grace period get SIGKILL.
///
/// Returns its exit status, `true` if it timed out, and the reason if it was stopped.
async fn wait(
    process: &mut dyn Process,
    limits: Limits,
    stop: &mut StopReceiver,
    mut waits: watch::Receiver<bool>,
) -> io::Result<(Exit, bool, Option<StopReason>)> {
    let pid = process.pid();
    let mut deadline = Deadline { at: limits.timeout.map(|timeout| Instant::now() + timeout), waited: Waited::NotYet };
    let mut stopped = loop {
        tokio::select! {
            biased;
            () = sleep_until(deadline.at.unwrap_or_else(Instant::now)), if deadline.at.is_some() => {
                if !has_ended(pid) {
                    break None;
                }
                // The process ended in time, but this node notices it late.
                deadline.at = None;
            }
            reason = stop.next() => break Some(reason),
            exit = process.exit() => return Ok((exit?, false, None)),
            Ok(()) = waits.changed() => deadline.on_wait(*waits.borrow_and_update()),
        }
    };
    let timed_out = stopped.is_none();
    let mut members = Members::of(process)?;
    if stopped != Some(StopReason::SessionLost) {
        members.terminate().await;
        let mut grace = pin!(sleep(limits.grace));
        let mut ended = pin!(async {
            process.exit().await?;
            members.ended().await;
            io::Result::Ok(())
        });
        while stopped != Some(StopReason::SessionLost) {
            tokio::select! {
                ended = &mut ended => {
                    ended?;
                    break;
                }
                reason = stop.next() => stopped = Some(reason),
                () = &mut grace => break,
            }
        }
    }
    members.kill().await;
    let exit = timeout(KILL_TIMEOUT, process.exit()).await.unwrap_or_else(|_| {
        tracing::error!(pid, "the process survived SIGKILL and is left running");
        Ok(Exit::Signal(libc::SIGKILL))
    })?;
    Ok((exit, timed_out, stopped))
}

/// Reads what a pipe holds now: at most its capacity, because another process may go on writing.
fn held(source: &pipe::Receiver) -> io::Result<Vec<u8>> {
    let capacity = usize::try_from(fcntl(source, FcntlArg::F_GETPIPE_SZ)?).unwrap_or(READ_BYTES);
    let mut bytes = vec![0; capacity];
    let mut length = 0;
    while length < capacity {
        match nix::unistd::read(source, &mut bytes[length..]) {
            Ok(0) | Err(Errno::EAGAIN) => break,
            Ok(read) => length += read,
            Err(Errno::EINTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
    bytes.truncate(length);
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)] // a panic fails the test

    use std::io::Write;

    use super::*;

    #[test]
    fn time_that_a_process_waits_for_the_node_is_not_its_own() {
        let begin = Instant::now();
        let at = begin + Duration::from_secs(5);
        let mut deadline = Deadline { at: Some(at), waited: Waited::NotYet };
        deadline.on_wait(true);
        assert_eq!(deadline.at, Some(at + MAX_WAIT));
        deadline.on_wait(false);
        let later = deadline.at.unwrap() - at;
        assert!(later <= begin.elapsed(), "{later:?}");
        deadline.on_wait(true);
        assert_eq!(deadline.at, Some(at + later), "only once");
    }

    #[tokio::test]
    async fn pipe_content_is_read_without_blocking() {
        let (Pipes { stdout, stderr, .. }, out, err) = Pipes::open(None).unwrap();
        std::fs::File::from(out.try_clone().unwrap()).write_all(&[b'x'; 60_000]).unwrap();
        // `out` is still open here, as if a daemon held it.
        assert_eq!(held(&stdout).unwrap().len(), 60_000);
        assert_eq!(held(&stdout).unwrap().len(), 0);
        drop((out, err));
        assert_eq!(held(&stderr).unwrap().len(), 0);
    }
}
