//! A server process that can be started, stopped, killed, paused and restarted.

use std::fs::{self, File};
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use nix::errno::Errno;
use nix::sys::signal::{Signal, kill, killpg};
use nix::unistd::Pid;

use crate::process_table::{detached_children, stands_still, start_time};

const STEP: Duration = Duration::from_millis(20);
const STOP: Duration = Duration::from_secs(20);
/// Lines of the log in the error of a failed start. The log is removed with the server, and a stack trace may follow the cause.
const REPORTED_LINES: usize = 60;
/// File beside `pid` with the time at which the process started.
const START_TIME_FILE: &str = "start-time";

/// Returns a new directory for a server of this test process, below the checkout's `target/servers/private`.
pub fn private_dir(name: &str) -> Result<PathBuf> {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let base = match std::env::var_os("SQUALL_TEST_SERVERS_DIR") {
        Some(given) => PathBuf::from(given),
        None => Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target/servers"),
    };
    let count = COUNT.fetch_add(1, Ordering::Relaxed);
    let dir = base.join("private").join(format!("{name}-{}-{count}", std::process::id()));
    fs::create_dir_all(&dir).with_context(|| format!("can't make {}", dir.display()))?;
    Ok(fs::canonicalize(dir)?)
}

/// Polls until `condition` returns `true`.
pub fn wait_for(what: &str, within: Duration, mut condition: impl FnMut() -> Result<bool>) -> Result<()> {
    let end = Instant::now() + within;
    loop {
        // The machine may have stood still since the last call, so only a call that starts after the end decides.
        let last = Instant::now() > end;
        match condition() {
            Ok(true) => return Ok(()),
            Ok(false) if last => bail!("{what}: not within {within:?}"),
            Err(error) if last => return Err(error.context(format!("{what}: not within {within:?}"))),
            _ => std::thread::sleep(STEP),
        }
    }
}

pub(crate) fn listens(port: u16) -> bool {
    let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
    TcpStream::connect_timeout(&address, Duration::from_secs(1)).is_ok()
}

/// A child process that leads its own process group. Its output goes to `<dir>/log`, and its id to `<dir>/pid`.
#[derive(Debug)]
pub struct Process {
    name: &'static str,
    dir: PathBuf,
    child: Option<Child>,
    /// Leave the process and its data alone when this value is dropped.
    kept: bool,
}

impl Process {
    /// Creates a process that isn't started yet. `dir` is the directory for all its files.
    pub fn new(name: &'static str, dir: &Path) -> Self {
        Self { name, dir: dir.to_owned(), child: None, kept: false }
    }

    pub fn dir(&self) -> &Path {
        &self.dir
    }

    pub fn log(&self) -> PathBuf {
        self.dir.join("log")
    }

    /// Starts the process and waits until `ready` returns `true`. Only continues one that is there and may be paused.
    pub fn start(
        &mut self,
        command: &mut Command,
        within: Duration,
        mut ready: impl FnMut() -> Result<bool>,
    ) -> Result<()> {
        if self.child.is_some() {
            return self.resume();
        }
        let log = File::options().create(true).append(true).open(self.log())?;
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).process_group(0);
        let child = command.spawn().with_context(|| format!("can't start {}", self.name))?;
        fs::write(self.dir.join(START_TIME_FILE), start_time(child.id() as i32).unwrap_or_default())?;
        fs::write(self.dir.join("pid"), child.id().to_string())?;
        self.child = Some(child);
        let (name, log) = (self.name, self.log());
        let mut ended = None;
        wait_for(&format!("{name} becomes ready (see {})", log.display()), within, || {
            ended = self.child.as_mut().and_then(|child| child.try_wait().ok().flatten());
            if ended.is_some() { Ok(true) } else { ready() }
        })?;
        if let Some(status) = ended {
            self.child = None;
            let text = fs::read_to_string(log).unwrap_or_default();
            let lines: Vec<&str> = text.lines().collect();
            let last = &lines[lines.len().saturating_sub(REPORTED_LINES)..];
            bail!("{name} ended ({status}). The end of its log:\n{}", last.join("\n"));
        }
        Ok(())
    }

    pub fn pid(&self) -> Option<u32> {
        self.child.as_ref().map(Child::id)
    }

    fn signal(&self, signal: Signal) -> Result<()> {
        let Some(pid) = self.pid() else { bail!("{} isn't running", self.name) };
        killpg(Pid::from_raw(pid as i32), signal).with_context(|| format!("{signal} to {}", self.name))
    }

    /// Signals the children that have left the process group, as all of PostgreSQL's do. Returns their ids.
    fn signal_detached_children(&self, signal: Signal) -> Result<Vec<i32>> {
        let children = self.pid().map(detached_children).unwrap_or_default();
        for child in &children {
            match killpg(Pid::from_raw(*child), signal) {
                Ok(()) | Err(Errno::ESRCH) => {}
                Err(error) => return Err(error).with_context(|| format!("{signal} to a child of {}", self.name)),
            }
        }
        Ok(children)
    }

    /// Sends SIGTERM and waits for the end; sends SIGKILL after 20 s.
    pub fn stop(&mut self) -> Result<()> {
        self.end(Signal::SIGTERM)
    }

    /// Like [`stop`](Self::stop), but sends SIGINT, PostgreSQL's "fast" shutdown.
    pub(crate) fn interrupt(&mut self) -> Result<()> {
        self.end(Signal::SIGINT)
    }

    fn end(&mut self, signal: Signal) -> Result<()> {
        if self.child.is_none() {
            return Ok(());
        }
        self.signal(signal)?;
        let ended = wait_for(self.name, STOP, || {
            Ok(self.child.as_mut().is_none_or(|child| matches!(child.try_wait(), Ok(Some(_)))))
        });
        if ended.is_err() {
            return self.kill();
        }
        self.child = None;
        Ok(())
    }

    /// Sends SIGKILL to the process group and to the detached children, and waits for their end.
    pub fn kill(&mut self) -> Result<()> {
        if self.child.is_none() {
            return Ok(());
        }
        // A stopped process keeps its children, and starts no others.
        self.signal(Signal::SIGSTOP)?;
        let children = self.signal_detached_children(Signal::SIGKILL);
        self.signal(Signal::SIGKILL)?;
        if let Some(mut child) = self.child.take() {
            child.wait()?;
        }
        let children = children?;
        wait_for(self.name, STOP, || Ok(children.iter().all(|child| start_time(*child).is_none())))
    }

    /// Sends SIGSTOP to the process group and to the detached children, and returns once all threads have stopped. The
    /// signal takes a moment to reach them, in which they could still answer.
    pub fn pause(&self) -> Result<()> {
        self.signal(Signal::SIGSTOP)?;
        let group = self.pid().unwrap_or_default() as i32;
        wait_for(self.name, STOP, || Ok(stands_still(&[group])))?;
        let children = self.signal_detached_children(Signal::SIGSTOP)?;
        wait_for(self.name, STOP, || Ok(stands_still(&children)))
    }

    /// Continues a paused process and its children (SIGCONT).
    pub fn resume(&self) -> Result<()> {
        self.signal_detached_children(Signal::SIGCONT)?;
        self.signal(Signal::SIGCONT)
    }

    /// Keeps the process running when this value is dropped; [`sweep`] ends it.
    pub fn keep(&mut self) {
        self.kept = true;
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        if self.kept {
            return;
        }
        // Errors are ignored: the test is over, and `sweep` removes leftovers.
        let _ = self.kill();
        let _ = fs::remove_dir_all(&self.dir);
    }
}

/// Ends all processes that were started below `dir` and still run. A process is identified by its id in a file `pid`,
/// and by its start time, so another process that got the same id is left alone. Command line and environment can't
/// tell: Redis overwrites both with its title.
pub fn sweep(dir: &Path) -> Result<()> {
    let mut folders = vec![dir.to_owned()];
    while let Some(folder) = folders.pop() {
        let Ok(entries) = fs::read_dir(&folder) else { continue };
        for entry in entries.flatten() {
            if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                folders.push(entry.path());
            } else if entry.file_name() == "pid" {
                end(&folder, &entry.path())?;
            }
        }
    }
    Ok(())
}

fn end(folder: &Path, file: &Path) -> Result<()> {
    // A test that is just ending removes the file itself.
    let Some(text) = unless_gone(fs::read_to_string(file))? else { return Ok(()) };
    let Ok(pid) = text.trim().parse::<i32>() else { return Ok(()) };
    let started = unless_gone(fs::read_to_string(folder.join(START_TIME_FILE)))?;
    let runs = |pid: i32| started.is_some() && start_time(pid) == started;
    if !runs(pid) {
        unless_gone(fs::remove_file(file))?;
        return Ok(());
    }
    // Paused processes don't react to other signals.
    for group in detached_children(pid as u32).into_iter().chain([pid]) {
        let _ = killpg(Pid::from_raw(group), Signal::SIGCONT);
    }
    let _ = killpg(Pid::from_raw(pid), Signal::SIGTERM);
    if wait_for("end", Duration::from_secs(10), || Ok(!runs(pid))).is_err() {
        let _ = killpg(Pid::from_raw(pid), Signal::SIGKILL);
        let _ = kill(Pid::from_raw(pid), Signal::SIGKILL);
    }
    unless_gone(fs::remove_file(file))?;
    Ok(())
}

/// Returns `None` if the file doesn't exist any more.
fn unless_gone<T>(outcome: io::Result<T>) -> io::Result<Option<T>> {
    match outcome {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        outcome => outcome.map(Some),
    }
}
