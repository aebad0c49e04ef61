//! `linux.wait_for_ssh`: waits until a login to a host succeeds. The node does this without Python, with its own SSH
//! client.

use std::time::Duration;

use async_trait::async_trait;
use model::{Object, OutputType, Status};
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::ssh::Reuse;
use crate::python_script::outcome::native_result;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::outcome::timeout_text;

/// Ref of the action that this runner serves.
pub const ACTION: &str = "linux.wait_for_ssh";

/// Defaults of the action's parameters, the same as in StackStorm; in seconds, except for `retries`.
const SSH_TIMEOUT: u64 = 5;
const SLEEP_DELAY: u64 = 20;
const RETRIES: u64 = 10;
const TIMEOUT: u64 = 400;

pub struct WaitForSsh;

#[async_trait]
impl Runner for WaitForSsh {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let parameters = &run.parameters.action;
        let number = |name: &str, default| parameters.get(name).and_then(Value::as_u64).unwrap_or(default);
        let retries = number("retries", RETRIES);
        // The action's parameter has the name of one of the Python runner's, so it counts as the runner's.
        let seconds = run.parameters.runner.get("timeout").and_then(Value::as_u64).unwrap_or(TIMEOUT);
        let login_timeout = Duration::from_secs(number("ssh_timeout", SSH_TIMEOUT));
        let pause = Duration::from_secs(number("sleep_delay", SLEEP_DELAY));
        let options = &run.host.options;
        let mut settings = login(parameters);
        // The action's default user doesn't apply to a registered host.
        if run.execution.selection.is_some() && !run.execution.parameters.has_member("username") {
            settings.remove("username");
        }
        let hosts = super::destinations(run, &settings, "keyfile").await?;
        if hosts.len() > 1 && run.execution.selection.is_some() {
            return Err(AttemptError::new("\"hostname\" selects several hosts. Wait for each of them separately."));
        }
        let host = hosts.into_iter().next().ok_or_else(|| AttemptError::new("No host to wait for."))?;
        let route = host.route?;
        let mut said = String::new();
        let login = async {
            for count in 1..=retries {
                let opening = run.host.ssh.connect(&route, Reuse::Renew);
                let reason = match timeout(login_timeout, opening).await {
                    Ok(Ok(_)) => return Ok(()),
                    // Further attempts can't succeed.
                    Ok(Err(error)) if error.is_host_key() => return Err(error.to_string()),
                    Ok(Err(error)) => error.to_string(),
                    Err(_) => format!("no login within {} s", login_timeout.as_secs()),
                };
                let line = format!("Attempt {count} of {retries}: {reason}\n");
                run.live.push(OutputType::Stdout, line.as_bytes());
                if said.len() < options.output_limit {
                    said.push_str(&line);
                }
                sleep(pause).await;
            }
            Err(format!("Exceeded max retries ({retries})"))
        };
        let handover = run.stop.handover().clone();
        let (status, outcome) = tokio::select! {
            () = handover.requested() => return Ok(handover.leave(None)),
            done = login => match done {
                Ok(()) => (Status::Succeeded, Ok(json!(true))),
                Err(error) => (Status::Failed, Err(error)),
            },
            reason = run.stop.next() => (reason.status(), Err("canceled".to_owned())),
            () = sleep(Duration::from_secs(seconds)) => (Status::Timeout, Err(timeout_text(seconds))),
        };
        Ok(AttemptOutcome::new(status, native_result(outcome, &said)))
    }
}

/// Translates the parameters to those of the remote runners.
fn login(parameters: &Object) -> Object {
    let names = [("hostname", "hosts"), ("port", "port"), ("username", "username"), ("password", "password")];
    let names = names.into_iter().chain([("keyfile", "private_key")]);
    names.filter_map(|(ours, theirs)| Some((theirs.to_owned(), parameters.get(ours)?.clone()))).collect()
}
