//! `core.test_host`: tests the login to a registered host. The result has the checks, whatever the status.

use std::time::Duration;

use async_trait::async_trait;
use domain::executions::admit::hosts::PermittedHosts;
use domain::hosts::last_tests;
use model::host::login_test::{LoginCheck, LoginStep, LoginTest};
use model::host::selector::Selector;
use model::{Host, Object, Status, Team};
use serde_json::{Value, json};
use tokio::time::timeout;

use super::greeting::Proof;
use super::line::Line;
use super::ssh::{Connection, RegisteredHosts};
use super::step;
use crate::python_script::outcome::native_result;
use crate::runner::{Attempt, AttemptError, AttemptOutcome, Runner};
use crate::shell::execute::text;
use crate::worker::until_store_answers;

const SUDO_TIMEOUT: Duration = Duration::from_secs(10);
/// Time for which a login waits for earlier failures to be forgotten. The one with the node's key is meant to fail, so it
/// gives up first.
const MAX_LOGIN_DELAY: Duration = Duration::from_secs(15);
const MAX_NODE_KEY_DELAY: Duration = Duration::from_secs(8);

pub struct TestHost;

#[async_trait]
impl Runner for TestHost {
    async fn run(&self, run: &mut Attempt<'_>) -> Result<AttemptOutcome, AttemptError> {
        let name = text(&run.parameters.action, "name").unwrap_or_default();
        let host = domain::hosts::read(run.services, Selector::host_in(name).unwrap_or(name)).await?.doc;
        let mut stop = run.stop.clone();
        let tested = tokio::select! {
            tested = Box::pin(test(run, &host)) => tested?,
            reason = stop.next() => return Ok(AttemptOutcome::new(reason.status(), Value::Null)),
        };
        let record = || last_tests::record(run.services, &host, &tested);
        if let Some(Err(error)) = until_store_answers(&run.stop, record).await {
            tracing::warn!(%error, host = host.name, "the test of the login can't be recorded");
        }
        // Workflows branch on the result, which a failed task would keep them from.
        let must_succeed = run.parameters.action.get("must_succeed").and_then(Value::as_bool);
        Ok(outcome(&host, &tested, must_succeed.unwrap_or(run.execution.parent.is_none())))
    }
}

fn outcome(host: &Host, tested: &LoginTest, must_succeed: bool) -> AttemptOutcome {
    let Some(check) = tested.failure().filter(|_| must_succeed) else {
        return AttemptOutcome::new(Status::Succeeded, native_result(Ok(json!(tested)), ""));
    };
    let message = check.message.replace('\n', " ");
    let mut result =
        native_result(Err(format!("The test of {} failed ({}): {message}", host.name, check.step.label())), "");
    result["result"] = json!(tested);
    AttemptOutcome::new(Status::Failed, result)
}

async fn test(run: &Attempt<'_>, host: &Host) -> Result<LoginTest, AttemptError> {
    let mut checks = Vec::new();
    let login = log_in(run, host, MAX_LOGIN_DELAY, &mut checks).await?;
    if let Some(check) = checks.iter_mut().find(|check| check.step == LoginStep::HostKey)
        && let Some(key) = domain::hosts::read(run.services, &host.name).await?.host_keys.first()
    {
        check.message =
            format!("{} is trusted{}", key.fingerprint, if host.host_keys.is_empty() { " from now on" } else { "" });
    }
    match &login {
        Ok(connection) => checks.push(check_sudo(connection).await),
        Err(failed) => checks.push(failed.clone()),
    }
    if login.is_ok() && host.key.is_some() {
        checks.push(check_node_key(run, host).await?);
    } else if login.is_ok() {
        checks.extend(check_protection(run, host).await?);
        checks.extend(check_teams(run, host).await?);
    }
    Ok(LoginTest { node: run.host.options.hostname.clone(), succeeded: login.is_ok(), checks })
}

async fn log_in(
    run: &Attempt<'_>,
    host: &Host,
    max_delay: Duration,
    checks: &mut Vec<LoginCheck>,
) -> Result<Result<Connection, LoginCheck>, AttemptError> {
    let parameters = Object::from_iter([("hosts".to_owned(), Selector::Host(&host.name).to_string().into())]);
    let permitted = PermittedHosts::of_test(run.services, run.execution, host).await?;
    let registered = RegisteredHosts::new(run.services, &permitted, &parameters).await?;
    let destination =
        run.host.ssh.destinations(&parameters, &registered, None, &run.execution.id.to_string()).await?.pop();
    let destination = destination.ok_or_else(|| AttemptError::new("No host to test."))?;
    Ok(Box::pin(run.host.ssh.diagnose(host, destination.route, max_delay, checks)).await)
}

async fn check_sudo(connection: &Connection) -> LoginCheck {
    // Like the runners, it asks for a terminal, which `requiretty` needs.
    let line = Line { wants_terminal: true, ..Line::script("sudo -n bash -c true") };
    let exit_code = async {
        let channel = step::start(connection, &line).await.ok()?;
        step::finish(&mut channel.split().0, &Proof::default()).await.code
    };
    let reason = match timeout(SUDO_TIMEOUT, exit_code).await {
        Ok(Some(0)) => return LoginStep::Sudo.ok("Works without a password"),
        Ok(Some(127)) => "sudo isn't installed",
        Ok(Some(_)) => "sudo asks for a password, or doesn't allow this user to run bash",
        _ => "The host didn't answer the command",
    };
    LoginStep::Sudo.warning(
        reason,
        "This matters only for actions with sudo. Give the user a NOPASSWD rule in sudoers, or pass sudo_password.",
    )
}

/// Warns if a policy protects a host that the test has reached with the node's own key.
async fn check_protection(run: &Attempt<'_>, host: &Host) -> Result<Option<LoginCheck>, AttemptError> {
    let policies = run.services.catalog.host_policies().await?;
    Ok(policies.iter().find(|policy| policy.protects(host)).map(|policy| {
        LoginStep::NodeKey.warning(
            format!(
                "The host has no stored key, and accepts the node's own key. Any run that has that key can get around the \
                 policy {}: under another name of the host, or through a playbook's own inventory",
                policy.reference
            ),
            format!(
                "Authorize a key from `st2 ssh-key create NAME` on the host, and run `st2 host set {} --key NAME`. Then \
                 remove the node's key from its authorized_keys.",
                host.name
            ),
        )
    }))
}

/// Warns of the teams that have a host without a stored key, but can't use the node's keys as the test has done.
async fn check_teams(run: &Attempt<'_>, host: &Host) -> Result<Option<LoginCheck>, AttemptError> {
    let teams = run.services.rbac.teams().await?;
    let has_host = |team: &&Team| host.selectors().any(|selector| team.hosts.contains(&selector.to_string()));
    let refused = teams.iter().filter(has_host).map(|team| team.name.as_str());
    let refused = Vec::from_iter(refused.filter(|team| !run.host.options.ssh.lends_credentials_to(Some(team))));
    let teams = match refused[..] {
        [] => return Ok(None),
        [team] => format!("team {team}"),
        _ => format!("teams {}", refused.join(", ")),
    };
    Ok(Some(LoginStep::NodeKey.warning(
        format!(
            "The host has no stored key, so this test used the node's own key. The runs of {teams} can't use that key, and \
             will be refused unless they pass a private key or a password"
        ),
        format!(
            "An administrator can give the host a stored key with `st2 host set {} --key NAME`, or list the {teams} in \
             ssh.teams.",
            host.name
        ),
    )))
}

async fn check_node_key(run: &Attempt<'_>, host: &Host) -> Result<LoginCheck, AttemptError> {
    Ok(match log_in(run, &Host { key: None, ..host.clone() }, MAX_NODE_KEY_DELAY, &mut Vec::new()).await? {
        Ok(_) => LoginStep::NodeKey.warning(
            "The host also accepts the node's own key, so its plain address works without any right on the host",
            "Remove the node's key from its authorized_keys, unless playbooks or other actions still need it.",
        ),
        Err(failed) if failed.step == LoginStep::Login => {
            LoginStep::NodeKey.ok("The node's own key doesn't work there, so only the stored key gives access")
        }
        Err(failed) => LoginStep::NodeKey.warning(
            format!("It is unknown whether the host accepts the node's own key. {}", failed.message),
            failed.advice.unwrap_or_default(),
        ),
    })
}
