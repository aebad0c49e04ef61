//! Waiting for the end of a process, whether or not it is a child of this one.
//!
//! A pidfd becomes readable when its process has ended. Linux has them since 5.3, and takes flags for them since 5.10, so
//! none is passed. Where the kernel lacks them or a container forbids them, the process is checked at each SIGCHLD, and at
//! an interval, because only a parent gets that signal.

use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::time::Duration;

use nix::poll::{PollFd, PollFlags, PollTimeout};
use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, WaitId, WaitIdOptions, pidfd_open};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;
use tokio::signal::unix::{SignalKind, signal};

use super::stat::Stat;

/// Interval between checks of a process without a pidfd.
const CHECK_INTERVAL: Duration = Duration::from_millis(250);

/// Handle of a process that stays valid when the process id is reused: a pidfd, or a substitute for one.
#[derive(Debug)]
pub struct PidFd(Handle);

#[derive(Debug)]
enum Handle {
    Descriptor(AsyncFd<OwnedFd>),
    /// The start time distinguishes the process from a later one with its id. It is `None` if `/proc` hides the process.
    Polled {
        pid: Pid,
        started_at: Option<u64>,
    },
}

impl PidFd {
    /// Opens a handle. Fails with `ESRCH` if the process no longer exists.
    pub fn open(pid: i32) -> io::Result<Self> {
        let pid = Pid::from_raw(pid).ok_or(io::ErrorKind::InvalidInput)?;
        match pidfd_open(pid, PidfdFlags::empty()) {
            #[expect(deprecated, reason = "the successor is unsafe; an OwnedFd keeps its descriptor while it lives")]
            Ok(fd) => Ok(Self(Handle::Descriptor(AsyncFd::with_interest(fd, Interest::READABLE)?))),
            Err(_) if is_gone(pid) => Err(Errno::SRCH.into()),
            Err(_) => Ok(Self(Handle::Polled { pid, started_at: Stat::read(pid).map(|stat| stat.started_at) })),
        }
    }

    /// Waits until the process has ended. Cancel safe.
    pub async fn ended(&self) -> io::Result<()> {
        match &self.0 {
            Handle::Descriptor(fd) => fd.readable().await.map(drop),
            Handle::Polled { pid, started_at } => {
                // Subscribes before the first check, so that no signal is missed.
                let mut children = signal(SignalKind::child())?;
                while !has_ended_without_pidfd(*pid, *started_at) {
                    let _ = tokio::time::timeout(CHECK_INTERVAL, children.recv()).await;
                }
                Ok(())
            }
        }
    }
}

/// Returns `true` if the process has ended, even if it has not been reaped yet.
pub fn has_ended(pid: i32) -> bool {
    let Some(pid) = Pid::from_raw(pid) else { return true };
    let Ok(handle) = pidfd_open(pid, PidfdFlags::empty()) else { return has_ended_without_pidfd(pid, None) };
    let mut ended = [PollFd::new(handle.as_fd(), PollFlags::POLLIN)];
    matches!(nix::poll::poll(&mut ended, PollTimeout::ZERO), Ok(1..))
}

fn has_ended_without_pidfd(pid: Pid, started_at: Option<u64>) -> bool {
    let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG | WaitIdOptions::NOWAIT;
    if let Ok(status) = rustix::process::waitid(WaitId::Pid(pid), options) {
        return status.is_some();
    }
    // The process is not a child of this one.
    match Stat::read(pid) {
        Some(stat) => stat.has_ended || started_at.is_some_and(|started_at| started_at != stat.started_at),
        None => is_gone(pid),
    }
}

fn is_gone(pid: Pid) -> bool {
    rustix::process::test_kill_process(pid) == Err(Errno::SRCH)
}
