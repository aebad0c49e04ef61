//! A login that reports each of its steps, with advice for the one that fails.

use std::time::Duration;

use model::Host;
use model::host::login_test::{LoginCheck, LoginStep};
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::host_keys::HostKeyError;
use super::penalties::Server;
use super::plan::RouteError;
use super::{ConnectError, Connection, NoRoute, Reuse, Route, SshClient, Via};

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);
/// Short, because a person waits for the answer.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(15);
const JUMP_HOST_ADVICE: &str = "Check that the jump host is up, and check its entry in the node's ssh configuration. To log in \
    there, the node needs an IdentityFile or ssh.key_file: a stored key is never offered to a jump host.";
const BAN_ADVICE: &str = "If sshd's log there says \"penalty\", wait, and correct the logins that fail. To prevent bans, list the \
    node in PerSourcePenaltyExemptList. Otherwise, check the port, sshd's MaxStartups, and any firewall or proxy in between.";

impl SshClient {
    /// Logs in anew, and adds the steps that have succeeded to `checks`. The error is the step that has failed.
    /// After failed tests of the same server, it first waits for up to `max_delay`, so that the node isn't banned.
    pub async fn diagnose(
        &self,
        host: &Host,
        route: Result<Route, NoRoute>,
        max_delay: Duration,
        checks: &mut Vec<LoginCheck>,
    ) -> Result<Connection, LoginCheck> {
        let route = route.map_err(|NoRoute { cause, .. }| match cause {
            RouteError::JumpHost { .. } | RouteError::Loop => LoginStep::JumpHost.failed(cause, JUMP_HOST_ADVICE),
            RouteError::Credential(_) | RouteError::Withheld(_) => LoginStep::Login.failed(cause, login_advice(host)),
            RouteError::Config(_) | RouteError::InvalidBastion(_) => {
                LoginStep::Name.failed(cause, "Correct the node's ssh configuration.")
            }
        })?;
        let (resolved, server) = resolve(&route).await?;
        checks.push(resolved);
        if !self.penalties.reserve(&server, max_delay).await {
            return Err(LoginStep::Connection.failed(
                "Not tried, because too many other tests are using this SSH server, and it might ban the node",
                "Test the accounts of one machine one at a time.",
            ));
        }
        let opened = self.dialer.open_within(&route, LOGIN_TIMEOUT).await;
        self.penalties.settle(&server, opened.as_ref().err());
        let opened = opened.map_err(|error| explain(host, &error));
        let key = host.key.as_ref().map_or("the node's credentials".to_owned(), |key| format!("the stored key {key}"));
        let jump = if let Via::JumpHost(hop) = &route.via {
            Some(LoginStep::JumpHost.ok(format!("Logged in to {hop}")))
        } else {
            None
        };
        let passed = jump.into_iter().chain([
            LoginStep::Connection.ok(format!("Connected to {}, port {}", route.host, route.port)),
            LoginStep::HostKey.ok("The host's key is trusted"),
            LoginStep::Login.ok(format!("Logged in as {} with {key}", route.user)),
        ]);
        checks.extend(passed.filter(|check| opened.as_ref().err().is_none_or(|failed| check.step < failed.step)));
        Ok(Connection::new(opened?, route, Reuse::Never))
    }
}

async fn resolve(route: &Route) -> Result<(LoginCheck, Server), LoginCheck> {
    let name = route.host.as_str();
    if !matches!(route.via, Via::Tcp(_)) {
        return Ok((LoginStep::Name.ok(format!("The jump host or tunnel resolves {name}")), Server::new(route, name)));
    }
    let reason = match timeout(LOOKUP_TIMEOUT, lookup_host((name, route.port))).await {
        Ok(Ok(found)) => {
            let addresses = Vec::from_iter(found.map(|found| found.ip().to_string()));
            // DNS may rotate them.
            let server = Server::new(route, addresses.iter().min().map_or(name, String::as_str));
            return Ok((LoginStep::Name.ok(format!("The address is {}", addresses.join(" or "))), server));
        }
        Ok(Err(error)) => error.to_string(),
        Err(_) => "DNS doesn't answer".to_owned(),
    };
    let advice = "Correct the host's address. If only a jump host knows it, add ProxyJump for this address to the node's ssh configuration.";
    Err(LoginStep::Name.failed(format!("The node can't resolve {name}: {reason}"), advice))
}

fn login_advice(host: &Host) -> String {
    match &host.key {
        Some(key) => format!(
            "Check the host's user, and add the public half of the key {key} to that user's ~/.ssh/authorized_keys."
        ),
        None => "Give the host a stored key, or authorize the node's key for its user.".to_owned(),
    }
}

fn explain(host: &Host, error: &ConnectError) -> LoginCheck {
    let is_jump_host = matches!(error, ConnectError::JumpHost { .. });
    match error.root() {
        ConnectError::Dropped if is_jump_host => LoginStep::JumpHost.failed(error, BAN_ADVICE),
        ConnectError::Dropped => LoginStep::Connection.failed(error, BAN_ADVICE),
        _ if is_jump_host => LoginStep::JumpHost.failed(error, JUMP_HOST_ADVICE),
        ConnectError::HostKey(HostKeyError::Untrusted { .. }) => LoginStep::HostKey.failed(
            error,
            "Unless the host is new or was reinstalled, somebody may be intercepting the connection. On the host, \
             `cat /etc/ssh/ssh_host_*_key.pub | ssh-keygen -lf -` prints its real fingerprints.",
        ),
        ConnectError::HostKey(_) => LoginStep::HostKey.failed(error, "Check the node's file of known hosts."),
        ConnectError::Refused { .. }
        | ConnectError::OutdatedCertificate(_)
        | ConnectError::Expelled
        | ConnectError::Agent(_) => LoginStep::Login.failed(error, login_advice(host)),
        _ => LoginStep::Connection
            .failed(error, "Check the host's address and port, its SSH server, and any firewall in between."),
    }
}
