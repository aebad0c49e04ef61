//! `remote-shell-cmd` and `remote-shell-script`: run commands and scripts on hosts, over SSH.
//!
//! [`ssh`] resolves the hosts and connects to them → [`fan_out`] serves them with limited concurrency, each by the steps
//! of [`host_task`]: [`upload`] fills a [`workspace`], [`exec`] runs the line from [`command`], [`download`] fetches the
//! output files → [`outcome`] combines the results. [`sweep`] ends a command, also that of a lost attempt.
//! [`durable`] runs the same line in a way that outlives the node.
//!
//! [`reboot`] and [`copy`] use the same logins. Each is an `operation`, and holds a `dialog` with its own scripts.

pub mod command;
pub mod copy;
mod dialog;
mod dialog_stream;
pub mod download;
pub mod durable;
pub mod exec;
pub mod fan_out;
mod first_login;
pub mod fish;
pub mod greeting;
pub mod host_log;
pub mod host_task;
mod leftovers;
pub mod line;
mod operation;
pub mod options;
pub mod outcome;
pub mod progress;
pub mod reboot;
mod record;
pub mod script;
mod selector_hints;
pub mod ssh;
pub mod step;
pub mod sudo_call;
pub mod sweep;
pub mod target;
pub mod test_host;
pub mod upload;
pub mod wait_for_ssh;
pub mod workspace;

use std::collections::BTreeSet;
use std::time::Duration;

use async_trait::async_trait;
use domain::executions::admit::durable as durability;
use domain::executions::show::host_results::HostResults;
use model::execution::remote_work::DURABLE_PARAMETER;
use model::{Action, Object};
use serde_json::Value;

use crate::process::spawn::Environment;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::execute::{parameter_variables, script_arguments, text, user_environment};
use crate::shell::step_script::StepScript;
use crate::shell::step_variables;
use command::{Command, Mentions};
use fan_out::on_hosts;
use host_task::HostTask;
use leftovers::stop_on_hosts;
use record::{Content, HostRecord};
use script::Script;
use ssh::{Destination, Reuse};
use workspace::Workspace;

/// Default of the parameters `cwd` and `dir`, the same as in StackStorm.
const DIRECTORY: &str = "/tmp";
const TIMEOUT: u64 = 60;

/// The runners for commands and scripts on hosts.
pub enum RemoteShell {
    Cmd,
    Script,
}

#[async_trait]
impl Runner for RemoteShell {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let (mut command, script) = self.command(run).await?;
        let (mut hosts, parameters) =
            (destinations(run, &run.parameters.runner, "private_key").await?, &run.parameters.runner);
        let earlier = HostResults::before(run.services, run.execution).await?.succeeded;
        hosts.retain(|host| !earlier.contains_key(&host.key));
        let is_durable = is_durable(run);
        run.stop.handover().set_possible(is_durable);
        let digest = script.as_ref().map(|script| script.digest.clone()).unwrap_or_default();
        let content = Content { digest, mentions: command.mentions };
        let record = is_durable.then(|| HostRecord::durable(run, &hosts, content)).transpose()?;
        command.mentions =
            record.as_ref().and_then(HostRecord::content).map_or(command.mentions, |content| content.mentions);
        if hosts.is_empty() {
            return Ok(AttemptOutcome::new(model::Status::Succeeded, earlier));
        }
        user_environment(parameters, &mut command.environment)?;
        let mut variables = parameter_variables(run, false)?;
        if script.as_ref().is_some_and(Script::is_step) {
            step_variables::check(&variables)?;
            variables = step_variables::carriers(&variables);
        }
        command.environment.extend(variables);
        if command.is_raw {
            check_raw(run, &command)?;
        } else {
            command.environment.extend(run.environment(false).await?);
        }
        let timeout = Duration::from_secs(parameters.get("timeout").and_then(Value::as_u64).unwrap_or(TIMEOUT));
        let (parallel, reuse) = (is_parallel(run.action), Reuse::for_attempt(run));
        let record = match record {
            Some(record) => record,
            None => HostRecord::create(run, &hosts).await?,
        };
        let task = HostTask { command, script, timeout, parallel, reuse, is_durable, record };
        let mut outcome = on_hosts(run, hosts, task).await;
        for (host, result) in earlier {
            outcome.result.insert(&host, result);
        }
        Ok(outcome)
    }

    async fn confirm_end(&self, run: &mut Attempt<'_>, hosts: &mut BTreeSet<String>) -> Result<(), AttemptError> {
        leftovers::confirm_end(self, run, hosts).await
    }

    async fn stop_lost_attempt(&self, run: &mut Attempt<'_>, hosts: &mut BTreeSet<String>) -> Result<(), AttemptError> {
        let (command, script) = self.command(run).await?;
        if !command.is_raw {
            let removal = Workspace::removal_of_any(command.execution, script.as_ref());
            stop_on_hosts(
                run,
                destinations(run, &run.parameters.runner, "private_key").await?,
                &command,
                &removal,
                hosts,
            )
            .await;
        }
        Ok(())
    }
}

impl RemoteShell {
    /// Returns the command without its environment, and the script that it calls.
    async fn command(&self, run: &Attempt<'_>) -> Result<(Command, Option<Script>), AttemptError> {
        let parameters = &run.parameters.runner;
        let (line, script) = match self {
            Self::Cmd if run.action.entry_point.is_empty() => {
                (text(parameters, "cmd").unwrap_or_default().to_owned(), None)
            }
            Self::Cmd => {
                return Err(AttemptError(format!(
                    "Action \"{}\" specified \"entry_point\" attribute. Perhaps wanted to use \"remote-shell-script\" \
                     runner?",
                    run.action.name
                )));
            }
            Self::Script => {
                let script = read_script(run).await?;
                (script_arguments(run), Some(script))
            }
        };
        // OpenSSH would drop the connection without giving a reason.
        if line.contains('\0') {
            return Err(AttemptError("The command contains a NUL byte, which no shell accepts.".to_owned()));
        }
        let command = Command {
            execution: run.execution.id,
            cwd: text(parameters, "cwd").unwrap_or(DIRECTORY).to_owned(),
            is_raw: parameters.get("raw").and_then(Value::as_bool).unwrap_or(false),
            may_have_inserted_escapes: fish::may_have_inserted_escapes(&line, as_written(run, &line)),
            quote_cwd: script.is_some(),
            keeps_stderr: run.action.capabilities().conventions().keeps_stderr,
            environment: Environment::new(),
            sudo: parameters.get("sudo").and_then(Value::as_bool).unwrap_or(false),
            sudo_password: text(parameters, "sudo_password").map(str::to_owned),
            mentions: script.as_ref().map_or_else(|| Mentions::find([line.as_bytes()]), |script| script.mentions),
            text: line,
        };
        Ok((command, script))
    }
}

/// Returns `true` if the attempt's scripts are to outlive the node. An attempt that another node began stays durable.
fn is_durable(run: &Attempt<'_>) -> bool {
    run.execution.is_under_way_elsewhere()
        || durability::is_durable(run.services, run.action, run.parameters.runner.get(DURABLE_PARAMETER))
}

/// Returns the command as its author wrote it. That is empty if a workflow, rule or alias has rendered it.
fn as_written<'a>(run: &'a Attempt<'_>, line: &'a str) -> &'a str {
    let context = &run.execution.context;
    let is_direct =
        run.execution.parent.is_none() && context.rule.get().is_none() && context.action_alias.get().is_none();
    let default = run.action.parameters.get("cmd").and_then(|cmd| cmd.get("default")?.as_str());
    default.or_else(|| is_direct.then_some(line)).unwrap_or_default()
}

/// Fails if a raw command comes with something that only a shell on the host could provide.
fn check_raw(run: &Attempt<'_>, command: &Command) -> Result<(), AttemptError> {
    let uses = [
        ("sudo", command.sudo),
        (DURABLE_PARAMETER, is_durable(run)),
        ("cwd", command.cwd != DIRECTORY),
        ("env", !command.environment.is_empty()),
        ("files", !run.files.inputs().is_empty() || command.mentions.output_directory),
    ];
    uses.into_iter().find(|(_, is_used)| *is_used).map_or(Ok(()), |(name, _)| {
        Err(AttemptError(format!("With raw: true, the host gets only the command, so {name} can't be used.")))
    })
}

/// `login` has the parameters of the remote runners, and `key_parameter` is the action's name for their `private_key`.
async fn destinations(
    run: &Attempt<'_>,
    login: &Object,
    key_parameter: &str,
) -> Result<Vec<Destination>, AttemptError> {
    check_key_file(run, login, key_parameter).await?;
    let (registered, list) =
        (ssh::RegisteredHosts::of_attempt(run, login).await?, text(login, "hosts").unwrap_or_default());
    if !registered.have_keys_for(list)
        && let Err(AttemptError(refusal)) = check_node_credentials(run, login)
    {
        let hints = selector_hints::find(run, list.split(',').map(str::trim).collect()).await;
        return Err(AttemptError(refusal + hints.values().next().map_or("", String::as_str)));
    }
    let team = run.execution.context.server.acting_team.as_deref();
    run.host.ssh.destinations(login, &registered, team, &run.execution.id.to_string()).await
}

/// Fails if a team names a key file: the node would read it with its own rights, whoever owns it. `parameter` is the
/// action's name for the login's `private_key`.
async fn check_key_file(run: &Attempt<'_>, login: &Object, parameter: &str) -> Result<(), AttemptError> {
    let is_file = text(login, "private_key").is_some_and(|key| !model::secrets::is_private_key(key));
    if is_file
        && run.execution.context.server.acting_team.is_present()
        && (run.execution.parameters.has_member(parameter)
            || run.services.rbac.teams().await?.of_pack(&run.action.pack).is_some())
    {
        return Err(AttemptError(format!(
            "A team can't name a key file of the node. The value of {parameter} isn't the text of a private key, so it \
             counts as a path. Pass the key itself, from a secret setting or from a datastore key that you decrypt."
        )));
    }
    Ok(())
}

/// Fails if a team would log in with the node's keys or agent, and `ssh.teams` doesn't list it.
fn check_node_credentials(run: &Attempt<'_>, login: &Object) -> Result<(), AttemptError> {
    let Some(team) = run.execution.context.server.acting_team.as_deref() else { return Ok(()) };
    let has_own = text(login, "password").is_some() || text(login, "private_key").is_some();
    if has_own || run.host.options.ssh.lends_credentials_to(Some(team)) {
        return Ok(());
    }
    Err(AttemptError(format!(
        "Team \"{team}\" can't use the node's SSH keys. Pass a private key or a password, or ask an administrator to add \
         the team to ssh.teams, or to register the host with a stored key."
    )))
}

/// Reads the action's script, to be copied into a directory of this execution.
async fn read_script(run: &Attempt<'_>) -> Result<Script, AttemptError> {
    if let Some(step) = StepScript::of(run.action) {
        return Ok(Script::of_step(&step));
    }
    let parent = text(&run.parameters.runner, "dir").map(|dir| dir.trim_end_matches('/').to_owned());
    let parent = parent.filter(|parent| parent != DIRECTORY);
    match read_files(run, parent.clone()).await {
        Err(_) if run.execution.is_under_way_elsewhere() => Ok(Script::missing(parent)),
        read => read,
    }
}

async fn read_files(run: &Attempt<'_>, parent: Option<String>) -> Result<Script, AttemptError> {
    let file = run.entry_file(&run.pack_directory().await?)?;
    let collected = tokio::task::spawn_blocking(move || {
        Script::collect(&file, parent).map_err(|error| AttemptError(format!("{}: {error}", file.display())))
    });
    collected.await?
}

/// Returns `true` unless the action itself declares `parallel` with the default `false`, for example for rolling
/// restarts. The runner type's own default is also `false`, and StackStorm doesn't allow overriding it, but it would
/// make 200 hosts wait for one another.
fn is_parallel(action: &Action) -> bool {
    let default = action.parameters.get("parallel").and_then(|schema| schema.get("default"));
    default != Some(&Value::Bool(false))
}
