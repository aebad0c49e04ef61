//! Client of one warm interpreter, which forks processes (see `sdk/python/squall_host/zygote.py`).

use std::io::{self, IoSlice};
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use nix::sys::socket::{AddressFamily, ControlMessage, MsgFlags, SockFlag, SockType, recv, sendmsg, socketpair};
use parking_lot::Mutex;
use tokio::io::unix::AsyncFd;
use tokio::io::{AsyncReadExt, Interest};
use tokio::net::unix::pipe;
use tokio::sync::oneshot;
use tokio::time::{Instant, timeout};

use super::interpreter::Interpreter;
use crate::process::spawn::{Environment, PidFd};
use crate::process::{Child, Command, Exit, Process, kill_session};

/// Descriptor of the control socket in the process at its other end.
pub const CONTROL_FD: RawFd = 3;

/// Timeout for an interpreter to become ready, or to fork.
const START_TIMEOUT: Duration = Duration::from_secs(20);

/// Timeout for an interpreter to end after its socket was closed.
const EXIT_TIMEOUT: Duration = Duration::from_secs(5);

/// Timeout for the exit status of a fork that has ended. If the interpreter itself has ended, that shows at once.
const EXIT_REPORT_TIMEOUT: Duration = Duration::from_secs(30);

/// Maximum number of reports of an interpreter's memory that are read at once.
const MAX_MEMORY_REPORTS: usize = 64;

/// Warm interpreter. It ends when this is dropped.
pub struct Zygote {
    socket: AsyncFd<OwnedFd>,
    pid: i32,
    /// Bytes of memory that the interpreter has last reported.
    memory: Mutex<u64>,
    /// Time when the last fork ended.
    idle_since: Mutex<Instant>,
    /// Dropped with this, to tell the task that reaps the interpreter.
    _in_use: oneshot::Sender<()>,
}

/// Process that a zygote forked.
pub struct Forked {
    pid: i32,
    /// Pipe on which the zygote reports the exit status.
    reports: pipe::Receiver,
    /// Used if the zygote ends before it reports the exit status.
    handle: Option<PidFd>,
    exit: Option<Exit>,
    /// Keeps the interpreter alive at least as long as its forks.
    zygote: Arc<Zygote>,
}

/// Builds the command that starts the SDK's host in `mode`.
pub fn command(interpreter: &Interpreter, sdk: &Path, mode: &str, environment: Environment) -> Command {
    let executable = interpreter.executable.to_string_lossy().into_owned();
    let main = sdk.join("squall_host").join("__main__.py").to_string_lossy().into_owned();
    let mut args = [executable.as_str(), "-u", "-X", "utf8", &main].map(str::to_owned).to_vec();
    let base = interpreter.base_packages.iter().map(|packages| format!("--base-packages={}", packages.display()));
    args.extend(base);
    args.push(mode.to_owned());
    Command { program: executable, args, environment, ..Command::default() }
}

impl Zygote {
    /// Starts an interpreter by its [`command`], and waits until it is ready. The returned future reaps it, and kills it
    /// if it doesn't end after the zygote was dropped.
    pub async fn start(
        mut command: Command,
        preload: &[String],
    ) -> io::Result<(Arc<Self>, impl Future<Output = ()> + Send + use<>)> {
        let flags = SockFlag::SOCK_CLOEXEC | SockFlag::SOCK_NONBLOCK;
        let (ours, theirs) = socketpair(AddressFamily::Unix, SockType::SeqPacket, None, flags)?;
        command.args.push("--report-memory".to_owned());
        command.args.extend_from_slice(preload);
        // The loader resolves all symbols now, and not some of them again in each fork. The SDK removes the variable.
        command.environment.insert("LD_BIND_NOW".to_owned(), "1".to_owned());
        let null: OwnedFd = std::fs::OpenOptions::new().write(true).open("/dev/null")?.into();
        // The interpreter's errors go to the node's log.
        let stderr: OwnedFd = std::os::fd::AsFd::as_fd(&io::stderr()).try_clone_to_owned()?;
        command.descriptors = vec![(null, 1), (stderr, 2), (theirs, CONTROL_FD)];
        let child = command.spawn()?;
        #[expect(deprecated, reason = "the successor is unsafe; an OwnedFd keeps its descriptor as long as it lives")]
        let socket = AsyncFd::new(ours)?;
        let ready = socket.async_io(Interest::READABLE, receive_memory);
        let Ok(memory) = timeout(START_TIMEOUT, ready).await else {
            return Err(io::Error::new(io::ErrorKind::TimedOut, "the interpreter didn't become ready"));
        };
        let memory = memory?.ok_or_else(|| io::Error::other("the interpreter ended before it was ready"))?;
        let (in_use, dropped) = oneshot::channel();
        let zygote = Self {
            socket,
            pid: child.pid(),
            memory: Mutex::new(memory),
            idle_since: Mutex::new(Instant::now()),
            _in_use: in_use,
        };
        Ok((Arc::new(zygote), reap(child, dropped)))
    }

    pub const fn pid(&self) -> i32 {
        self.pid
    }

    /// Returns the bytes of memory that the interpreter holds with its preloaded modules, without that of its forks.
    pub fn memory(&self) -> u64 {
        let mut memory = self.memory.lock();
        let reports = (0..MAX_MEMORY_REPORTS).map_while(|_| receive_memory(self.socket.get_ref()).ok().flatten());
        *memory = reports.last().unwrap_or(*memory);
        *memory
    }

    /// Returns the time since the last fork ended; `None` while there are any.
    pub fn idle_for(self: &Arc<Self>) -> Option<Duration> {
        (Arc::strong_count(self) == 1).then(|| self.idle_since.lock().elapsed())
    }

    /// Forks a process with the given descriptors: stdout, stderr, control socket. Fails with
    /// [`io::ErrorKind::BrokenPipe`] if the interpreter has ended.
    pub async fn fork(self: &Arc<Self>, [stdout, stderr, control]: [OwnedFd; 3]) -> io::Result<Forked> {
        let gone = |_| io::Error::new(io::ErrorKind::BrokenPipe, "the interpreter is gone");
        let (reports, theirs) = io::pipe()?;
        let mut reports = pipe::Receiver::from_owned_fd(reports.into())?;
        self.send([stdout, stderr, control, theirs.into()]).await.map_err(gone)?;
        // The process id, or a negative error number.
        let started = match timeout(START_TIMEOUT, reports.read_i32_le()).await {
            Ok(started) => started.map_err(gone)?,
            Err(_) => return Err(io::Error::new(io::ErrorKind::TimedOut, "the interpreter does not fork")),
        };
        if started < 0 {
            return Err(io::Error::from_raw_os_error(-started));
        }
        // This fails if the process has ended, but then its exit status is reported.
        let handle = PidFd::open(started).ok();
        Ok(Forked { pid: started, reports, handle, exit: None, zygote: self.clone() })
    }

    async fn send(&self, descriptors: [OwnedFd; 4]) -> io::Result<()> {
        let raw = descriptors.each_ref().map(AsRawFd::as_raw_fd);
        let request = self.socket.async_io(Interest::WRITABLE, |socket| {
            let rights = [ControlMessage::ScmRights(&raw)];
            sendmsg::<()>(socket.as_raw_fd(), &[IoSlice::new(b"F")], &rights, MsgFlags::MSG_NOSIGNAL, None)
                .map_err(io::Error::from)
        });
        request.await.map(drop)
    }
}

/// Receives a report of the interpreter's memory, without waiting. Returns `None` if the interpreter has ended.
fn receive_memory(socket: &OwnedFd) -> io::Result<Option<u64>> {
    let mut report = [0; 8];
    let length = recv(socket.as_raw_fd(), &mut report, MsgFlags::empty())?;
    Ok((length == report.len()).then_some(u64::from_le_bytes(report)))
}

async fn reap(mut child: Child, dropped: oneshot::Receiver<()>) {
    let exit = tokio::select! {
        exit = child.exit() => exit.ok(),
        _ = dropped => timeout(EXIT_TIMEOUT, child.exit()).await.ok().and_then(Result::ok),
    };
    let pid = child.pid();
    match exit {
        Some(Exit::Code(0)) => tracing::debug!(pid, "a warm Python interpreter ended"),
        Some(exit) => {
            metrics::counter!("squall_python_interpreters_lost_total").increment(1);
            tracing::warn!(pid, ?exit, "a warm Python interpreter was lost");
        }
        None => tracing::warn!(pid, "a warm Python interpreter didn't exit; killing it"),
    }
}

#[async_trait]
impl Process for Forked {
    fn pid(&self) -> i32 {
        self.pid
    }

    async fn exit(&mut self) -> io::Result<Exit> {
        if let Some(exit) = self.exit {
            return Ok(exit);
        }
        // Cancel safe, because the status is written at once.
        let mut report = std::pin::pin!(self.reports.read_i32_le());
        let status = match &self.handle {
            None => report.await.ok(),
            // The process's end is noticed even if the zygote hangs.
            Some(handle) => tokio::select! {
                biased;
                status = &mut report => status.ok(),
                _ = handle.ended() => timeout(EXIT_REPORT_TIMEOUT, report).await.ok().and_then(Result::ok),
            },
        };
        if let (None, Some(handle)) = (status, &self.handle) {
            handle.ended().await?;
        }
        Ok(*self.exit.insert(status.map_or(Exit::Unknown, Exit::from_wait_status)))
    }
}

impl Drop for Forked {
    /// Kills the session of a process that nobody supervises any more.
    fn drop(&mut self) {
        if self.exit.is_none() {
            kill_session(self.pid);
        }
        *self.zygote.idle_since.lock() = Instant::now();
    }
}
