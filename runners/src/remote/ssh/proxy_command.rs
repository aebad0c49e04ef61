//! Processes of `ProxyCommand`.

use std::io;
use std::process::Stdio;
use std::sync::Arc;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process_group};
use tokio::io::AsyncReadExt as _;
use tokio::process::{Child, ChildStderr, Command};
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::transport::Transport;
use crate::process::spawn::own_environment;

/// Commands such as `ssh -W` each log in to the same gateway, and sshd accepts only ten such logins at once.
const MAX_STARTING: usize = 8;
/// A command that takes longer, perhaps because its host is down, no longer counts as starting.
const START_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_STDERR_BYTES: u64 = 2_048;
const STDERR_TIMEOUT: Duration = Duration::from_secs(2);

pub struct ProxyCommands {
    starting: Arc<Semaphore>,
}

/// A command through which a login is in progress.
pub struct StartingCommand {
    stderr: JoinHandle<String>,
    /// A command may close its output before it writes the reason, so it must outlive the transport.
    group: Arc<ProcessGroup>,
    _turn: AbortOnDropHandle<()>,
}

/// Ends a command, and the processes that it has started, on drop.
struct ProcessGroup(Child);

impl Default for ProxyCommands {
    fn default() -> Self {
        Self { starting: Arc::new(Semaphore::new(MAX_STARTING)) }
    }
}

impl ProxyCommands {
    pub async fn start(&self, line: &str) -> io::Result<(Transport, StartingCommand)> {
        let permit = self.starting.clone().acquire_owned().await.map_err(io::Error::other)?;
        let mut child = Command::new("/bin/sh")
            .args(["-c", &format!("exec {line}")])
            .env_clear()
            .envs(own_environment())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .process_group(0)
            .kill_on_drop(true)
            .spawn()?;
        let (Some(stdin), Some(stdout), Some(stderr)) = (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(io::Error::other("the ProxyCommand has no pipes"));
        };
        let turn = tokio::spawn(async move {
            sleep(START_TIMEOUT).await;
            drop(permit);
        });
        let (stderr, group) = (tokio::spawn(read_start(stderr)), Arc::new(ProcessGroup(child)));
        let command = StartingCommand { stderr, group: group.clone(), _turn: AbortOnDropHandle::new(turn) };
        Ok((Transport::new(tokio::io::join(stdout, stdin), group), command))
    }
}

impl StartingCommand {
    /// Returns the start of the error output, once the command has ended.
    pub async fn stderr(mut self) -> String {
        if let Ok(read) = timeout(STDERR_TIMEOUT, &mut self.stderr).await {
            return read.unwrap_or_default();
        }
        drop(self.group);
        timeout(STDERR_TIMEOUT, self.stderr).await.ok().and_then(Result::ok).unwrap_or_default()
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // The child hasn't been waited for, so its id can't belong to another process yet.
        if let Some(group) = self.0.id().and_then(|id| Pid::from_raw(id.try_into().ok()?)) {
            let _ = kill_process_group(group, Signal::TERM);
        }
    }
}

/// Returns the start of the output, and discards the rest so that the command never blocks.
async fn read_start(mut stderr: ChildStderr) -> String {
    let mut start = Vec::new();
    let _ = (&mut stderr).take(MAX_STDERR_BYTES).read_to_end(&mut start).await;
    let _ = tokio::io::copy(&mut stderr, &mut tokio::io::sink()).await;
    String::from_utf8_lossy(&start).trim().to_owned()
}
