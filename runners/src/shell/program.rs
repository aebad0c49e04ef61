//! The process of a shell action on the node, from its start to the attempt's outcome.

use std::io::Write;
use std::os::fd::OwnedFd;
use std::time::Duration;

use rustix::fs::Mode;
use tokio::sync::watch;

use super::execute::{text, timeout_seconds};
use super::outcome;
use super::sudo::Line;
use crate::blocking_read;
use crate::process::spawn::Environment;
use crate::process::{AttemptCgroup, Child, Command, Limits, Pipes, ProcessOutcome, supervise};
use crate::runner::{Attempt, AttemptError, AttemptOutcome};

const CWD_CHECK_TIMEOUT: Duration = Duration::from_secs(1);

pub struct Program {
    pub path: String,
    /// Arguments, beginning with the program's name.
    pub args: Vec<String>,
    pub environment: Environment,
}

impl Program {
    pub fn in_shell(shell: &str, command: &str, environment: Environment) -> Self {
        // The shell's error messages begin with this name.
        let name = shell.rsplit('/').next().unwrap_or(shell);
        Self { path: shell.to_owned(), args: [name, "-c", command].map(str::to_owned).into(), environment }
    }
}

/// The control group and the working directory of an attempt's process.
pub struct Surroundings {
    group: Option<AttemptCgroup>,
    pub cwd: Option<String>,
}

impl Surroundings {
    pub async fn prepare(run: &Attempt<'_>) -> Result<Self, AttemptError> {
        let group = run.host.group(run.execution.id.to_string()).await?;
        let cwd = match text(&run.parameters.runner, "cwd") {
            Some(cwd) => Some(run.directory(cwd).await),
            None => None,
        };
        if let Some(cwd) = &cwd {
            check_directory(cwd).await?;
        }
        Ok(Self { group, cwd })
    }

    /// Starts a program with the user and the input of a line.
    pub fn spawn(&self, program: Program, line: &Line) -> std::io::Result<(Child, Pipes)> {
        let (pipes, stdout, stderr) = Pipes::open(line.user.as_ref())?;
        let mut descriptors = vec![(stdout, 1), (stderr, 2)];
        if line.uses_sudo {
            // Lets the user behind sudo open `/dev/stdout` and `/dev/stderr`. Other users can find these pipes only if
            // they may trace the process.
            descriptors.iter().try_for_each(|(pipe, _)| rustix::fs::fchmod(pipe, Mode::from_raw_mode(0o622)))?;
        }
        if let Some(input) = &line.stdin {
            descriptors.push((filled_pipe(input)?, 0));
        }
        let command = Command {
            program: program.path,
            args: program.args,
            environment: program.environment,
            descriptors,
            join: self.group.as_ref().map(AttemptCgroup::join_files).unwrap_or_default(),
            directory: self.cwd.clone(),
            user: line.user.clone(),
        };
        Ok((command.spawn()?, pipes))
    }

    /// Waits for the end of the process. `ending` gets its outcome, the timeout in seconds and the form of the output.
    pub async fn finish(
        self,
        run: &mut Attempt<'_>,
        (mut child, pipes): (Child, Pipes),
        ending: fn(ProcessOutcome, u64, outcome::OutputForm) -> AttemptOutcome,
    ) -> Result<AttemptOutcome, AttemptError> {
        let timeout = timeout_seconds(&run.parameters.runner);
        let limits = Limits {
            timeout: Some(Duration::from_secs(timeout)),
            grace: run.host.options.kill_grace,
            output: run.host.options.output_limit,
        };
        let never_waits = watch::channel(false).1;
        let finished = supervise(&mut child, pipes, limits, &mut run.stop, &run.live, never_waits).await?;
        let by_force = finished.timed_out || finished.stopped.is_some();
        let mut ending = ending(finished, timeout, outcome::OutputForm::of(run));
        if let Some(group) = self.group {
            outcome::out_of_memory(&mut ending, group.end(by_force).await);
        }
        Ok(ending)
    }
}

/// Fails with StackStorm's message if the node can't make `cwd` the working directory.
async fn check_directory(cwd: &str) -> Result<(), AttemptError> {
    let path = cwd.to_owned();
    let check = move || -> std::io::Result<()> {
        if !std::fs::metadata(&path)?.is_dir() {
            return Err(std::io::ErrorKind::NotADirectory.into());
        }
        Ok(rustix::fs::access(&path, rustix::fs::Access::EXEC_OK)?)
    };
    blocking_read::run_with_timeout(CWD_CHECK_TIMEOUT, check).await.map_err(|error| {
        AttemptError(match error.kind() {
            std::io::ErrorKind::NotFound => format!("[Errno 2] No such file or directory: '{cwd}'"),
            std::io::ErrorKind::PermissionDenied => format!("[Errno 13] Permission denied: '{cwd}'"),
            std::io::ErrorKind::NotADirectory => format!("[Errno 20] Not a directory: '{cwd}'"),
            _ => format!("{cwd}: {error}"),
        })
    })
}

/// Returns the reading end of a pipe that holds `input`, which must be short enough for the pipe.
fn filled_pipe(input: &str) -> std::io::Result<OwnedFd> {
    let (reader, mut writer) = std::io::pipe()?;
    if input.len() > 4096 {
        return Err(std::io::Error::new(std::io::ErrorKind::InvalidInput, "the sudo password is too long"));
    }
    writer.write_all(input.as_bytes())?;
    Ok(reader.into())
}
