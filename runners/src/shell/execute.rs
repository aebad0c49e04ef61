//! Execution of command lines for the shell runners.

use std::io::Write;
use std::os::fd::OwnedFd;
use std::time::Duration;

use model::Object;
use serde_json::Value;
use tokio::sync::watch;

use super::args::script_variables;
use super::outcome;
use super::sudo::RunAs;
use crate::attempt_files::FileOwner;
use crate::blocking_read;
use crate::process::spawn::Environment;
use crate::process::{AttemptCgroup, Command, Limits, Pipes, supervise};
use crate::runner::{Attempt, AttemptError, AttemptOutcome};

/// Default of the parameter `timeout` in seconds, the same as in StackStorm.
const DEFAULT_TIMEOUT: u64 = 60;

/// Linux's `MAX_ARG_STRLEN`.
const MAX_VARIABLE_BYTES: usize = 128 * 1024;

const CWD_CHECK_TIMEOUT: Duration = Duration::from_secs(1);

/// Runs a command line with the runner parameters `cwd`, `env`, `sudo`, `sudo_password` and `timeout`.
pub async fn execute(run: &mut Attempt<'_>, command: &str, debug: bool) -> Result<AttemptOutcome, AttemptError> {
    let parameters = &run.parameters.runner;
    let sudo = parameters.get("sudo").and_then(Value::as_bool).unwrap_or(false);
    let password = parameters.get("sudo_password").and_then(Value::as_str);
    let timeout = timeout_seconds(parameters);
    let limited = limited_users(run, sudo).await?;
    let users = limited.as_ref().unwrap_or(&run.host.users);
    if !sudo {
        users.check()?;
    }
    let line = users.line(command, sudo, password);
    let mut given = Environment::new();
    user_environment(parameters, &mut given)?;
    given.extend(parameter_variables(run, line.uses_sudo)?);
    let mut environment = run.host.environment.clone();
    users.add_variables(given, sudo, &mut environment);
    run.prepare_files(FileOwner::new(line.user.as_ref(), line.uses_sudo)).await?;
    environment.extend(run.environment(debug).await?);
    if line.uses_sudo {
        users.list_kept_variables(&mut environment);
    }
    let group = run.host.group(run.execution.id.to_string()).await?;
    let cwd = match text(&run.parameters.runner, "cwd") {
        Some(cwd) => Some(run.directory(cwd).await),
        None => None,
    };
    if let Some(cwd) = &cwd {
        check_directory(cwd).await?;
    }
    let (pipes, stdout, stderr) = Pipes::open(line.user.as_ref())?;
    let mut descriptors = vec![(stdout, 1), (stderr, 2)];
    if let Some(input) = &line.stdin {
        descriptors.push((filled_pipe(input)?, 0));
    }
    // The shell's error messages begin with this name.
    let name = line.shell.rsplit('/').next().unwrap_or(line.shell);
    let command = Command {
        program: line.shell.to_owned(),
        args: vec![name.to_owned(), "-c".to_owned(), line.command],
        environment,
        descriptors,
        join: group.as_ref().map(AttemptCgroup::join_files).unwrap_or_default(),
        directory: cwd,
        user: line.user,
    };
    let mut child = command.spawn()?;
    let limits = Limits {
        timeout: Some(Duration::from_secs(timeout)),
        grace: run.host.options.kill_grace,
        output: run.host.options.output_limit,
    };
    let never_waits = watch::channel(false).1;
    let finished = supervise(&mut child, pipes, limits, &mut run.stop, &run.live, never_waits).await?;
    let by_force = finished.timed_out || finished.stopped.is_some();
    let mut ending = outcome::ending(finished, timeout, outcome::OutputForm::of(run));
    if let Some(group) = group {
        outcome::out_of_memory(&mut ending, group.end(by_force).await);
    }
    Ok(ending)
}

/// Returns `true` if the command passes through sudo, which sets its own search path.
pub async fn uses_sudo(run: &Attempt<'_>) -> Result<bool, AttemptError> {
    let sudo = run.parameters.runner.get("sudo").and_then(Value::as_bool).unwrap_or(false);
    let limited = limited_users(run, sudo).await?;
    Ok(limited.as_ref().unwrap_or(&run.host.users).line("", sudo, None).uses_sudo)
}

/// Returns the users for an action that may not have the node's usual ones.
async fn limited_users(run: &Attempt<'_>, sudo: bool) -> Result<Option<RunAs>, AttemptError> {
    let of_team = run.team_user().await?.map(|user| run.host.users.for_team(user));
    let is_limited = sudo && run.host.options.limits_sudo_with_rbac && run.services.rbac.is_on();
    Ok(of_team.or_else(|| is_limited.then(|| run.host.users.with_limited_sudo())))
}

pub fn timeout_seconds(parameters: &Object) -> u64 {
    parameters.get("timeout").and_then(Value::as_u64).unwrap_or(DEFAULT_TIMEOUT)
}

/// Returns the rest of a script's command line, after its path.
pub fn script_arguments(run: &Attempt<'_>) -> String {
    let kwarg_op = run.parameters.runner.get("kwarg_op").and_then(Value::as_str).unwrap_or("--");
    let arguments = super::args::script_arguments(&run.action.parameters, &run.parameters.action, kwarg_op);
    if arguments.is_empty() { arguments } else { format!(" {arguments}") }
}

/// Returns a string parameter, unless it is empty.
pub fn text<'a>(parameters: &'a Object, name: &str) -> Option<&'a str> {
    parameters.get(name).and_then(Value::as_str).filter(|text| !text.is_empty())
}

/// Adds the variables of the parameter `env`. Fails if a value is not a string, or a name is invalid.
pub fn user_environment(parameters: &Object, environment: &mut Environment) -> Result<(), AttemptError> {
    let Some(Value::Object(given)) = parameters.get("env") else { return Ok(()) };
    add_variables(given, environment)
}

/// Returns the variables of the action's own parameters. Fails if a value wouldn't reach the script.
pub fn parameter_variables(run: &Attempt<'_>, passes_sudo: bool) -> Result<Environment, AttemptError> {
    let mut variables = Environment::new();
    add_variables(&script_variables(&run.action.parameters, &run.parameters.action), &mut variables)?;
    for (name, value) in &variables {
        if passes_sudo && value.starts_with("()") {
            return Err(AttemptError(format!("The value of ${name} starts with \"()\", so sudo would drop it.")));
        }
        if name.len() + value.len() + "=\0".len() > MAX_VARIABLE_BYTES {
            return Err(AttemptError(format!("The value of ${name} exceeds Linux's limit of 128 KiB. Use a file.")));
        }
    }
    Ok(variables)
}

fn add_variables(given: &Object, environment: &mut Environment) -> Result<(), AttemptError> {
    for (name, value) in given {
        let Value::String(value) = value else {
            return Err(AttemptError(format!(
                "environment variable {name}: expected str, bytes or os.PathLike object, not {}",
                pycompat::type_name(value)
            )));
        };
        if name.is_empty() || name.contains(['=', '\0']) {
            return Err(AttemptError(format!("illegal environment variable {name:?}")));
        }
        if value.contains('\0') {
            return Err(AttemptError(format!("illegal environment variable {name:?}: its value contains a NUL byte")));
        }
        environment.insert(name.clone(), value.clone());
    }
    Ok(())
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
