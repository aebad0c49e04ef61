//! Processes in sessions of their own.

use std::collections::BTreeMap;
use std::ffi::{CString, NulError};
use std::io;
use std::os::fd::{OwnedFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use async_trait::async_trait;
use content::SystemUser;
use content::system_user::CONFIGURATION;
use parking_lot::Mutex;
use rustix::process::{Pid, WaitId, WaitIdOptions};

pub use super::pidfd::PidFd;
use super::start::Start;

/// Environment variables, sorted by name.
pub type Environment = BTreeMap<String, String>;

/// Returns this process's environment, without variables that are not valid UTF-8 or that configure the node.
pub fn own_environment() -> Environment {
    let text = |(name, value): (std::ffi::OsString, std::ffi::OsString)| {
        Some((name.into_string().ok()?, value.into_string().ok()?))
    };
    std::env::vars_os().filter_map(text).filter(|(name, _)| !name.starts_with(CONFIGURATION)).collect()
}

/// Program to start, given by its path; the PATH is not searched.
#[derive(Debug, Default)]
pub struct Command {
    pub program: String,
    /// Arguments, beginning with the program's name.
    pub args: Vec<String>,
    pub environment: Environment,
    /// Pairs of a descriptor and its number in the child. All others are closed; standard input is empty by default.
    pub descriptors: Vec<(OwnedFd, RawFd)>,
    /// Control groups that the process joins, given by the files to which it writes `0` for that.
    pub join: Vec<PathBuf>,
    /// Working directory, which the node's own user must be able to enter.
    pub directory: Option<String>,
    /// User of the process, if it isn't the node's own. Only root can change to another one.
    pub user: Option<SystemUser>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Exit {
    Code(i32),
    Signal(i32),
    /// The process has ended, but so has its parent, which knew the status.
    Unknown,
}

impl Exit {
    /// Returns the code in the form of Python's `subprocess`: negative for signals.
    pub const fn code(self) -> Option<i32> {
        match self {
            Self::Code(code) => Some(code),
            Self::Signal(signal) => Some(-signal),
            Self::Unknown => None,
        }
    }

    /// Converts the status that `wait(2)` returns.
    pub const fn from_wait_status(status: i32) -> Self {
        let signal = status & 0x7f;
        if signal == 0 { Self::Code((status >> 8) & 0xff) } else { Self::Signal(signal) }
    }
}

/// Process that can be awaited, whether or not this node is its parent.
#[async_trait]
pub trait Process: Send {
    /// Process id, which is also the id of the process group and session.
    fn pid(&self) -> i32;

    /// Returns the variable, as `NAME=value`, by which a stop finds descendants that have left the session. Without one,
    /// such daemons keep running.
    fn mark(&self) -> Option<&str> {
        None
    }

    /// Waits for the end of the process and returns its exit status. Cancel safe; may be called again.
    async fn exit(&mut self) -> io::Result<Exit>;
}

fn c_strings<T: Into<Vec<u8>>>(texts: impl IntoIterator<Item = T>) -> Result<Vec<CString>, NulError> {
    texts.into_iter().map(CString::new).collect()
}

impl Command {
    /// Makes a node that runs as root start the program as another user.
    pub fn run_as(mut self, user: SystemUser) -> Self {
        self.environment.extend(user.variables());
        self.user = Some(user);
        self
    }

    /// Starts the program as the leader of a new session. Blocks for about half a millisecond.
    pub fn spawn(mut self) -> io::Result<Child> {
        let invalid = |error: NulError| io::Error::new(io::ErrorKind::InvalidInput, error);
        let program = CString::new(self.program).map_err(invalid)?;
        let args = c_strings(self.args).map_err(invalid)?;
        let environment =
            c_strings(self.environment.into_iter().map(|(name, value)| format!("{name}={value}"))).map_err(invalid)?;
        let join = c_strings(self.join.iter().map(|file| file.as_os_str().as_bytes())).map_err(invalid)?;
        let directory = self.directory.map(CString::new).transpose().map_err(invalid)?;
        if !self.descriptors.iter().any(|(_, theirs)| *theirs == 0) {
            self.descriptors.push((std::fs::File::open("/dev/null")?.into(), 0));
        }
        // Source descriptors are 3 or above, so low targets first overwrite no source that is still needed.
        self.descriptors.sort_by_key(|(_, theirs)| *theirs);
        reap_killed();
        let start = Start {
            join: &join,
            directory: directory.as_deref(),
            user: self.user.as_ref(),
            descriptors: &self.descriptors,
            program: &program,
            args: &args,
            environment: &environment,
        };
        let pid = start.run().map_err(name_size_limit)?;
        // The process id is still valid even if the child has ended, because nobody has waited for it.
        let handle = PidFd::open(pid).inspect_err(|_| abandon(pid))?;
        Ok(Child { pid, handle, exit: None, mark: None })
    }
}

fn name_size_limit(error: io::Error) -> io::Error {
    if error.kind() != io::ErrorKind::ArgumentListTooLong {
        return error;
    }
    let advice = "Linux usually limits a command line or an environment variable to 128 KiB. Pass large data in a file, or \
                  to a Python action";
    io::Error::new(error.kind(), format!("{error}: {advice}"))
}

/// Killed children without a supervisor. They are zombies, whose ids stay in use, until they are reaped.
static KILLED: Mutex<Vec<Pid>> = Mutex::new(Vec::new());

/// Kills a child without a supervisor. It may end after this returns.
fn abandon(pid: i32) {
    super::session_signals::kill_session(pid);
    KILLED.lock().extend(Pid::from_raw(pid));
    reap_killed();
}

/// Reaps killed children that have ended; called before each start of a process.
fn reap_killed() {
    let is_there = |pid: &Pid| {
        let ended = rustix::process::waitid(WaitId::Pid(*pid), WaitIdOptions::EXITED | WaitIdOptions::NOHANG);
        matches!(ended, Ok(None))
    };
    KILLED.lock().retain(is_there);
}

/// Child process, in its own session. Killed on drop, unless it has ended.
#[derive(Debug)]
pub struct Child {
    pid: i32,
    handle: PidFd,
    exit: Option<Exit>,
    mark: Option<String>,
}

impl Child {
    /// See [`Process::mark`].
    pub fn set_mark(&mut self, mark: String) {
        self.mark = Some(mark);
    }

    fn reap(&self) -> io::Result<Option<Exit>> {
        // The id isn't reused before the child is reaped.
        let id = WaitId::Pid(Pid::from_raw(self.pid).ok_or(io::ErrorKind::InvalidInput)?);
        let status = rustix::process::waitid(id, WaitIdOptions::EXITED | WaitIdOptions::NOHANG)?;
        Ok(status.map(|status| match (status.exit_status(), status.terminating_signal()) {
            (Some(code), _) => Exit::Code(code),
            (None, Some(signal)) => Exit::Signal(signal),
            (None, None) => Exit::Unknown,
        }))
    }
}

#[async_trait]
impl Process for Child {
    fn pid(&self) -> i32 {
        self.pid
    }

    fn mark(&self) -> Option<&str> {
        self.mark.as_deref()
    }

    async fn exit(&mut self) -> io::Result<Exit> {
        if let Some(exit) = self.exit {
            return Ok(exit);
        }
        self.handle.ended().await?;
        Ok(*self.exit.insert(self.reap()?.unwrap_or(Exit::Unknown)))
    }
}

impl Drop for Child {
    /// Kills the session of a process that nobody supervises any more.
    fn drop(&mut self) {
        if self.exit.is_none() {
            abandon(self.pid);
        }
    }
}
