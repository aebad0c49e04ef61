//! One login to a host that is being rebooted.

use std::time::Duration;

use tokio::time::timeout;

use crate::remote::dialog::{Dialog, DialogScript, EarlyEnd};
use crate::remote::ssh::{ConnectError, Connection, Reuse, Route};
use crate::runner::Attempt;
use crate::shell::execute::text;

/// A host that goes down may never close its connections.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(30);
/// Higher exit codes mean that a signal has ended the request, as the shutdown itself does.
const MAX_REFUSAL_CODE: u32 = 128;

#[derive(Debug, PartialEq, Eq)]
pub enum HostState {
    /// The host is up, with this boot id. If that is still the old one, no reboot has been requested.
    Up(String),
    /// It still has the old boot id, and has accepted the request.
    Requested,
    /// sudo or `reboot` has failed, for this reason.
    Refused(String),
}

#[derive(Debug, thiserror::Error)]
pub enum VisitError {
    #[error(transparent)]
    Login(#[from] ConnectError),
    #[error("{0}")]
    NoAnswer(String),
}

#[derive(Clone, Copy)]
pub struct Visitor<'a> {
    pub run: &'a Attempt<'a>,
    pub route: &'a Route,
}

impl Visitor<'_> {
    /// Also closes the connections that are kept for later tasks, which the reboot would leave dead.
    pub async fn connect(self) -> Result<Connection, ConnectError> {
        Box::pin(self.run.host.ssh.connect(self.route, Reuse::Renew)).await
    }

    pub async fn visit(self, old: &str, requests: bool) -> Result<HostState, VisitError> {
        self.ask(&self.connect().await?, old, requests).await
    }

    /// Returns the host's state. If `requests` is set and the host's boot id is still `old`, first requests the reboot.
    pub async fn ask(self, connection: &Connection, old: &str, requests: bool) -> Result<HostState, VisitError> {
        let asked = async {
            match self.exchange(connection, old, requests, false).await {
                Err(end) if requests && end.reason.contains("must have a tty") => {
                    self.exchange(connection, old, requests, true).await
                }
                answer => answer,
            }
        };
        let silent = |_| VisitError::NoAnswer(format!("No answer within {} seconds", ANSWER_TIMEOUT.as_secs()));
        match timeout(ANSWER_TIMEOUT, Box::pin(asked)).await.map_err(silent)? {
            Ok(message) => match message.split_once(' ') {
                Some(("up", boot)) if !boot.is_empty() => Ok(HostState::Up(boot.to_owned())),
                Some(("requested", _)) => Ok(HostState::Requested),
                _ => Err(VisitError::NoAnswer(format!("The host sent the unexpected answer \"{message}\""))),
            },
            Err(EarlyEnd { code: Some(1..=MAX_REFUSAL_CODE), reason }) if requests => Ok(HostState::Refused(reason)),
            Err(end) => Err(VisitError::NoAnswer(end.reason)),
        }
    }

    async fn exchange(
        self,
        connection: &Connection,
        old: &str,
        requests: bool,
        wants_terminal: bool,
    ) -> Result<String, EarlyEnd> {
        let execution = self.run.execution.id.to_string();
        let requests = requests.to_string();
        let script = DialogScript {
            text: include_str!("reboot.sh"),
            variables: &[("s_execution", &execution), ("s_old", old), ("s_requests", &requests)],
            sudo: false,
            sudo_password: text(&self.run.parameters.runner, "sudo_password"),
            wants_terminal,
        };
        Dialog::start(connection, script).await?.message().await
    }
}
