//! Execution of command lines for the shell runners.

use model::Object;
use serde_json::Value;

use super::args::script_variables;
use super::outcome;
use super::program::{Program, Surroundings};
use super::sudo::{Line, RunAs};
use crate::attempt_files::FileOwner;
use crate::process::spawn::Environment;
use crate::runner::{Attempt, AttemptError, AttemptOutcome};

/// Default of the parameter `timeout` in seconds, the same as in StackStorm.
const DEFAULT_TIMEOUT: u64 = 60;

/// Linux's `MAX_ARG_STRLEN`.
const MAX_VARIABLE_BYTES: usize = 128 * 1024;

/// Runs a command line with the runner parameters `cwd`, `env`, `sudo`, `sudo_password` and `timeout`.
pub async fn execute(run: &mut Attempt<'_>, command: &str, debug: bool) -> Result<AttemptOutcome, AttemptError> {
    let account = Account::of(run).await?;
    let line = account.line(command);
    let mut given = Environment::new();
    user_environment(&run.parameters.runner, &mut given)?;
    given.extend(parameter_variables(run, line.uses_sudo)?);
    let environment = account.prepare(run, &line, given, debug).await?;
    let surroundings = Surroundings::prepare(run).await?;
    let process = surroundings.spawn(Program::in_shell(line.shell, &line.command, environment), &line)?;
    surroundings.finish(run, process, outcome::ending).await
}

/// The user that an attempt runs as, according to the runner parameters `sudo` and `sudo_password`.
pub struct Account {
    users: RunAs,
    sudo: bool,
    password: Option<String>,
}

impl Account {
    pub async fn of(run: &Attempt<'_>) -> Result<Self, AttemptError> {
        let parameters = &run.parameters.runner;
        let sudo = parameters.get("sudo").and_then(Value::as_bool).unwrap_or(false);
        let users = limited_users(run, sudo).await?.unwrap_or_else(|| run.host.users.clone());
        if !sudo {
            users.check()?;
        }
        Ok(Self { users, sudo, password: text(parameters, "sudo_password").map(str::to_owned) })
    }

    pub fn line(&self, command: &str) -> Line {
        self.users.line(command, self.sudo, self.password.as_deref())
    }

    /// Gives the attempt's files to the user of a line, and returns its environment, with the `given` variables.
    pub async fn prepare(
        &self,
        run: &mut Attempt<'_>,
        line: &Line,
        given: Environment,
        debug: bool,
    ) -> Result<Environment, AttemptError> {
        let mut environment = run.host.environment.clone();
        self.users.add_variables(given, self.sudo, &mut environment);
        run.prepare_files(FileOwner::new(line.user.as_ref(), line.uses_sudo)).await?;
        environment.extend(run.environment(debug).await?);
        if line.uses_sudo {
            self.users.list_kept_variables(&mut environment);
        }
        Ok(environment)
    }
}

/// Returns `true` if the command passes through sudo, which sets its own search path.
pub async fn uses_sudo(run: &Attempt<'_>) -> Result<bool, AttemptError> {
    let sudo = run.parameters.runner.get("sudo").and_then(Value::as_bool).unwrap_or(false);
    let limited = limited_users(run, sudo).await?;
    Ok(limited.as_ref().unwrap_or(&run.host.users).line("", sudo, None).uses_sudo)
}

/// Returns the restricted set of users for an action, or `None` if the node's usual users apply.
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
