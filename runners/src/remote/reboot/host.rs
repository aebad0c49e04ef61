//! The reboot of one host: read its boot id, store it, request the reboot, and log in until the id has changed.

use std::time::Duration;

use domain::executions::wait::permits::unconfirmed::MIN_LOGIN_INTERVAL;
use model::{Backoff, ConfigDuration};
use serde_json::json;
use tokio::time::{Instant, sleep, timeout};

use super::visit::{HostState, VisitError, Visitor};
use crate::remote::operation::{OUTER_TIMEOUT, Operation};
use crate::remote::outcome::{CommandEnd, HostOutcome, unreachable};
use crate::remote::ssh::{ConnectError, Reuse, Route};

const BOOT_ID_FILE: &str = "/proc/sys/kernel/random/boot_id";
const MIN_BACKOFF: Duration = Duration::from_millis(250);
const MAX_BACKOFF: Duration = Duration::from_secs(2);
/// Timeout of most logins. It is short because TCP retries an unanswered connection at growing intervals, so a long
/// attempt would notice the host's return late.
const SHORT_LOGIN: Duration = Duration::from_secs(10);
/// One in this many logins gets all of `ssh.connect_timeout`, for hosts that are slow to log in to.
const LONG_LOGIN_INTERVAL: u32 = 4;
const REMINDER_INTERVAL: Duration = Duration::from_secs(30);

/// A time limit that has passed.
#[derive(Clone, Copy)]
enum PassedLimit {
    Own,
    /// The time limit of the step or the workflow.
    Outer,
}

pub struct HostReboot<'a> {
    operation: &'a Operation<'a>,
    host: &'a str,
    visitor: Visitor<'a>,
    began: Instant,
    /// Set once the host has accepted the request.
    is_requested: bool,
    /// The reason why the reboot request has failed. The shutdown itself can cause such a failure, so the next login
    /// decides whether it was a refusal.
    refusal: Option<String>,
    /// The last line of the output, and its time.
    said: Option<(&'static str, Instant)>,
}

impl<'a> HostReboot<'a> {
    pub fn new(operation: &'a Operation<'a>, host: &'a str, route: &'a Route) -> Self {
        let visitor = Visitor { run: operation.run, route };
        Self { operation, host, visitor, began: Instant::now(), is_requested: false, refusal: None, said: None }
    }

    pub async fn run(mut self) -> HostOutcome {
        let (old, answer) = match self.operation.record.note(self.host) {
            // The host may be back already, so even a canceled execution checks it once.
            Some(old) => {
                let answer = self.visit(&old, 0).await;
                (old, answer)
            }
            None if self.operation.record.is_restored() => return self.restored(),
            None => match Box::pin(self.begin()).await {
                Ok(begun) => begun,
                Err(end) => return HostOutcome::without_output(end),
            },
        };
        Box::pin(self.wait(&old, answer)).await
    }

    /// Returns the old boot id, and the answer to the request.
    async fn begin(&mut self) -> Result<(String, Result<HostState, VisitError>), CommandEnd> {
        let Self { operation, host, visitor, .. } = *self;
        let read = async {
            let connected = operation.log_in(host, visitor.route, Reuse::Renew).await;
            let connection =
                connected.map_err(|error| CommandEnd::Unreachable(unreachable(host, &error.to_string())))?;
            match visitor.ask(&connection, "", false).await {
                Ok(HostState::Up(boot)) => Ok((connection, boot)),
                Ok(_) => Err(CommandEnd::Failed(format!("The boot id of host {host} is empty."))),
                Err(error) => Err(CommandEnd::Failed(format!("Can't read the boot id of host {host}. {error}."))),
            }
        };
        let (connection, old) = operation.canceled.run_until_cancelled(read).await.ok_or(CommandEnd::Stopped)??;
        let own = tokio::fs::read_to_string(BOOT_ID_FILE).await.unwrap_or_default();
        if own.trim() == old && operation.flag("allow_own_machine") != Some(true) {
            return Err(CommandEnd::Failed(format!(
                "Host {host} is the machine that node {} runs on. To reboot it anyway, set allow_own_machine.",
                operation.run.host.options.hostname
            )));
        }
        operation.store_note(host, &old).await?;
        if operation.canceled.is_cancelled() {
            return Err(CommandEnd::Stopped);
        }
        self.began = Instant::now();
        operation.say(host, &format!("Requesting the reboot. The host has {} to return.", self.limit()));
        let answer = visitor.ask(&connection, &old, true).await;
        Ok((old, answer))
    }

    async fn wait(mut self, old: &str, mut answer: Result<HostState, VisitError>) -> HostOutcome {
        let canceled = &self.operation.canceled;
        let mut backoff = Backoff::new(MIN_BACKOFF, MAX_BACKOFF);
        let mut logins = 0_u32;
        let mut outer_limit = None;
        loop {
            let own_limit = (self.began.elapsed() >= self.operation.timeout).then_some(PassedLimit::Own);
            if let Some(outcome) = self.judge(old, &answer, own_limit.or(outer_limit)) {
                return outcome;
            }
            // If failed logins were more frequent, OpenSSH would ban the node.
            let is_rejected = matches!(&answer, Err(VisitError::Login(error)) if error.is_refusal());
            let delay = if is_rejected { MIN_LOGIN_INTERVAL } else { backoff.next_delay() };
            logins = logins.wrapping_add(1);
            let mut next = Box::pin(async {
                sleep(delay).await;
                self.visit(old, logins).await
            });
            answer = match canceled.run_until_cancelled(&mut next).await {
                Some(answer) => answer,
                // As with the host's own timeout, the current login is the last one, and decides the outcome.
                None if self.operation.is_timed_out_from_above().await => {
                    outer_limit = Some(PassedLimit::Outer);
                    next.await
                }
                None => return self.stopped(),
            };
        }
    }

    fn stopped(&self) -> HostOutcome {
        let stdout = "A reboot can't be withdrawn, so the host may still restart.".to_owned();
        self.operation.say(self.host, &stdout);
        HostOutcome { stdout, may_still_run: true, ..HostOutcome::without_output(CommandEnd::Stopped) }
    }

    /// Logs in, and repeats the request unless the host has answered it.
    async fn visit(&self, old: &str, number: u32) -> Result<HostState, VisitError> {
        let connecting = self.visitor.connect();
        let connection = if number.is_multiple_of(LONG_LOGIN_INTERVAL) {
            connecting.await?
        } else {
            timeout(SHORT_LOGIN, connecting).await.map_err(|_| ConnectError::TimedOut(SHORT_LOGIN))??
        };
        let requests = !self.is_requested
            && self.refusal.is_none()
            && !self.operation.canceled.is_cancelled()
            && !self.operation.record.is_restored();
        self.visitor.ask(&connection, old, requests).await
    }

    /// Returns the outcome, or `None` if the wait goes on.
    fn judge(
        &mut self,
        old: &str,
        answer: &Result<HostState, VisitError>,
        passed: Option<PassedLimit>,
    ) -> Option<HostOutcome> {
        let host = self.host;
        let end = match (answer, &self.refusal) {
            (Ok(HostState::Up(boot)), _) if boot != old => {
                let facts = json!({"boot_id": boot, "previous_boot_id": old});
                return Some(self.operation.succeed(
                    host,
                    "The host has rebooted, and accepts logins.".to_owned(),
                    facts,
                ));
            }
            (Ok(HostState::Refused(reason)), _) => {
                self.refusal = Some(reason.clone());
                return None;
            }
            (Ok(_), Some(reason)) => CommandEnd::Failed(format!("Host {host} refused the reboot. {reason}.")),
            (Ok(HostState::Up(_)), None) if !self.is_requested && self.operation.record.is_restored() => {
                return Some(self.restored());
            }
            (Ok(HostState::Up(_)), None) if !self.is_requested && self.operation.canceled.is_cancelled() => {
                CommandEnd::Stopped
            }
            (Ok(_), None) if passed.is_some() => {
                let when = match passed {
                    Some(PassedLimit::Outer) => format!("at {OUTER_TIMEOUT}"),
                    _ => format!("after {}", self.limit()),
                };
                let error = format!(
                    "Host {host} never went down. It accepted the reboot, but still has its old boot id {when}."
                );
                return Some(HostOutcome {
                    may_still_run: true,
                    ..HostOutcome::without_output(CommandEnd::Overdue(error))
                });
            }
            (Ok(_), None) => {
                self.is_requested = true;
                self.report("Waiting for the host to go down.");
                return None;
            }
            (Err(error), _) if passed.is_some() => {
                let when = match passed {
                    Some(PassedLimit::Outer) => format!("before {OUTER_TIMEOUT}"),
                    _ => format!("within {} after its reboot", self.limit()),
                };
                let error = error.to_string();
                CommandEnd::Overdue(format!(
                    "Host {host} didn't come back {when}. Last login: {}.",
                    error.trim_end_matches('.')
                ))
            }
            (Err(_), _) => {
                self.report("The host is down. Waiting for it to accept a login.");
                return None;
            }
        };
        Some(HostOutcome::without_output(end))
    }

    /// Says what the node is waiting for, if that has changed or was said long ago.
    fn report(&mut self, line: &'static str) {
        match self.said {
            Some((last, at)) if last == line && at.elapsed() < REMINDER_INTERVAL => return,
            Some((last, _)) if last == line => {
                let waited = ConfigDuration::secs(self.began.elapsed().as_secs());
                self.operation.say(self.host, &format!("{line} ({waited} so far)"));
            }
            _ => self.operation.say(self.host, line),
        }
        self.said = Some((line, Instant::now()));
    }

    const fn limit(&self) -> ConfigDuration {
        ConfigDuration(self.operation.timeout)
    }

    fn restored(&self) -> HostOutcome {
        HostOutcome::without_output(CommandEnd::Abandoned(format!(
            "The execution was restored from a backup, so it doesn't reboot host {}. That may have happened after the backup.",
            self.host
        )))
    }
}
