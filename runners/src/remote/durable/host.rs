//! The stages of a script on one host, over as many connections as it takes.

use std::time::Duration;

use domain::executions::wait::permits::unconfirmed::MIN_LOGIN_INTERVAL;
use model::{Backoff, OutputType};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::cleanup::{Cleanup, HostCleanup};
use super::contact::{LostContact, Reaction};
use super::output::ScriptOutput;
use super::settle::Settled;
use super::started::{Form, StartedScript};
use crate::live_output::STREAM_LIMIT;
use crate::remote::exec::{HostSession, UngreetedCommand};
use crate::remote::first_login;
use crate::remote::host_task::HostRunner;
use crate::remote::outcome::{CommandEnd, HostOutcome, unreachable};
use crate::remote::ssh::{ConnectError, Connection};
use crate::remote::sweep::Sweep;

const MIN_BACKOFF: Duration = Duration::from_millis(100);
const MAX_BACKOFF: Duration = Duration::from_secs(4);
/// Number of cut-off logins that are tolerated before a script starts. After one more, the host counts as unreachable.
const MAX_DROPPED_LOGINS: u32 = 2;
/// Number of bytes of a stream that the host keeps beyond the node's limits.
const OUTPUT_MARGIN: u64 = 64 << 10;

/// The end of this node's work on a host.
pub enum Ending {
    Ended(Box<HostOutcome>),
    /// The script is left to another node. The sentence says why. It is `None` if this node is stopping.
    Left(Option<String>),
    /// The host can't keep the script's state, for the reason in this sentence. Nothing has started.
    NotDurable(Connection, &'static str),
    /// The host has answered the first line with something other than a greeting.
    Ungreeted(Connection, Box<UngreetedCommand>),
}

/// The reason why the work on a connection doesn't lead to the script's end.
pub(super) enum Interruption {
    ConnectionLost,
    /// The script won't start.
    Ended(Box<HostOutcome>),
    NotDurable(&'static str),
    Ungreeted(Box<UngreetedCommand>),
}

pub struct DurableHost<'a> {
    pub(super) runner: &'a HostRunner<'a>,
    host: &'a str,
    sweep: Sweep<'a>,
    /// `None` while it is certain that the script doesn't run.
    pub(super) started: Option<StartedScript>,
    pub(super) form: Form,
    /// See [`StartedScript::refusals`].
    pub(super) refusals: String,
    pub(super) output: ScriptOutput<'a>,
    /// Cancelled once the host has been sent a line.
    pub(super) has_line: CancellationToken,
    pub(super) has_resent: bool,
    /// Set for a kept connection that hasn't yet shown that it is alive.
    pub(super) is_connection_unconfirmed: bool,
    /// The time at which contact was lost, and the delays between the tries since.
    lost: Option<(Instant, Backoff)>,
    dropped_logins: u32,
}

impl<'a> DurableHost<'a> {
    pub fn new(runner: &'a HostRunner<'a>, host: &'a str, sweep: Sweep<'a>) -> Self {
        let started = runner.task.record.started(host);
        let refusals = started.as_ref().map(|script| script.refusals.clone()).unwrap_or_default();
        if started.is_some() {
            sweep.proof.give();
            runner.log(host).push(OutputType::Stderr, refusals.as_bytes());
        }
        Self {
            runner,
            host,
            sweep,
            form: started.as_ref().map_or(Form::first(&runner.task.command), |script| script.form),
            started,
            refusals,
            output: new_output(runner, host, sweep),
            has_line: CancellationToken::new(),
            has_resent: false,
            is_connection_unconfirmed: false,
            lost: None,
            dropped_logins: 0,
        }
    }

    /// Starts or follows the script. Once `leave` is cancelled, it returns without any effect on the host.
    pub async fn run(mut self, leave: &CancellationToken, cleanup: &Cleanup) -> Ending {
        let has_line = self.has_line.clone();
        let proof = self.sweep.proof;
        let left = async {
            leave.cancelled().await;
            // The next node would run a forced command again.
            if has_line.is_cancelled() {
                proof.given().await;
            }
        };
        tokio::select! {
            biased;
            () = left => Ending::Left(None),
            ending = Box::pin(self.until_ended(cleanup)) => ending,
        }
    }

    async fn until_ended(&mut self, cleanup: &Cleanup) -> Ending {
        loop {
            if self.is_out_of_reach() {
                return self.ended(restored(self.host), true);
            }
            let cause = match self.connect().await {
                None => return self.ended(CommandEnd::Stopped, false),
                Some(Ok(connection)) => match Box::pin(self.visit(&connection)).await {
                    Ok(settled) => return self.conclude(connection, settled, cleanup),
                    Err(Interruption::ConnectionLost) => "The connection was lost".to_owned(),
                    Err(Interruption::Ended(outcome)) => {
                        return self.conclude(connection, Settled { outcome, channel: None }, cleanup);
                    }
                    Err(Interruption::NotDurable(reason)) => {
                        cleanup.add(self.host_cleanup());
                        return Ending::NotDurable(connection, reason);
                    }
                    Err(Interruption::Ungreeted(command)) => return Ending::Ungreeted(connection, command),
                },
                Some(Err(error)) => {
                    self.dropped_logins += 1;
                    let may_pass = error.is_cut_off() && self.dropped_logins <= MAX_DROPPED_LOGINS;
                    if !may_pass && self.started.is_none() {
                        return self.ended(CommandEnd::Unreachable(unreachable(self.host, &error.to_string())), false);
                    }
                    if error.is_refusal() {
                        // If failed logins were more frequent, OpenSSH would ban the node.
                        sleep(MIN_LOGIN_INTERVAL).await;
                    }
                    error.to_string()
                }
            };
            if let Some(ending) = self.lose_contact(cause.trim_end_matches('.')).await {
                return ending;
            }
        }
    }

    /// Returns `true` if a script may have started after the backup from which the attempt comes.
    fn is_out_of_reach(&self) -> bool {
        self.started.is_none() && self.runner.task.record.is_restored()
    }

    /// Returns `None` if the execution is stopped before the script has started.
    async fn connect(&mut self) -> Option<Result<Connection, ConnectError>> {
        let Sweep { client, route, proof, .. } = self.sweep;
        let HostRunner { run, task, .. } = *self.runner;
        if self.started.is_some() {
            return Some(Box::pin(client.connect(route, task.reuse)).await);
        }
        let stop = &self.runner.limits.stop;
        // Only a host that has greeted has a spare channel. A launch can be repeated, so it is its own test of the connection.
        if let Some(kept) = (!stop.is_cancelled()).then(|| client.take_with_spare(route, task.reuse)).flatten() {
            proof.give();
            self.is_connection_unconfirmed = true;
            return Some(Ok(kept));
        }
        stop.run_until_cancelled(first_login::connect(run, &task.record, self.host, route, task.reuse)).await
    }

    /// Does all that is left to do on this connection.
    async fn visit(&mut self, connection: &Connection) -> Result<Settled, Interruption> {
        let session = HostSession { connection, host: self.host, limits: self.runner.limits, sweep: self.sweep };
        loop {
            if self.is_out_of_reach() {
                let outcome = HostOutcome { may_still_run: true, ..self.take_output().finish(restored(self.host)) };
                return Err(Interruption::Ended(Box::new(outcome)));
            }
            let mut channel = match self.started.clone() {
                Some(script) => self.attach(session, &script).await?,
                None => Box::pin(self.launch(session)).await?,
            };
            let script = self.started.clone().ok_or(Interruption::ConnectionLost)?;
            let (followed, ()) = tokio::join!(self.follow(session, &mut channel, &script), connection.open_spare());
            let Some(conclusion) = followed? else {
                channel.close().await;
                self.started = None;
                continue;
            };
            if let Some(done) = Box::pin(self.settle(session, channel, &script, conclusion)).await? {
                return Ok(done);
            }
        }
    }

    fn conclude(&self, connection: Connection, Settled { outcome, channel }: Settled, cleanup: &Cleanup) -> Ending {
        let is_reusable = matches!(outcome.end, CommandEnd::Exited(_)) && outcome.files.error.is_none();
        // The shell that waits for the result to be stored may end while the next task opens its channel.
        let is_free = is_reusable && channel.is_some() && connection.keeps_idle_channels();
        let connection = if is_free { self.sweep.client.keep(connection) } else { Some(connection) };
        if !outcome.may_still_run && self.sweep.proof.is_given() {
            cleanup.add(HostCleanup { channel, connection, is_reusable, ..self.host_cleanup() });
        }
        Ending::Ended(outcome)
    }

    fn host_cleanup(&self) -> HostCleanup {
        HostCleanup {
            host: self.host.to_owned(),
            route: self.sweep.route.clone(),
            channel: None,
            connection: None,
            is_reusable: false,
        }
    }

    /// Waits until the next try. Returns the ending if there is to be none.
    async fn lose_contact(&mut self, cause: &str) -> Option<Ending> {
        let runner = self.runner;
        let host = self.host;
        let (since, backoff) =
            self.lost.get_or_insert_with(|| (Instant::now(), Backoff::new(MIN_BACKOFF, MAX_BACKOFF)));
        let delay = backoff.next_delay();
        let contact = LostContact {
            duration: since.elapsed(),
            is_started: self.started.is_some(),
            is_canceled: runner.limits.stop.is_cancelled(),
            is_overdue: self.started.as_ref().is_some_and(|script| script.deadline < runner.run.services.now()),
            is_only_host: !runner.has_labels,
        };
        let obstacle = format!("Waiting for host {host}, where the script may still be running. {cause}.");
        match contact.decide() {
            Reaction::Retry => {}
            Reaction::Wait => runner.task.record.set_obstacle(runner.run, host, Some(obstacle)).await,
            Reaction::Leave => return Some(Ending::Left(Some(obstacle))),
            Reaction::GiveUp => {
                let end = if contact.is_canceled {
                    CommandEnd::Stopped
                } else if contact.is_started {
                    CommandEnd::Abandoned(format!(
                        "The result is unknown: host {host} stayed unreachable until the script's time limit. {cause}."
                    ))
                } else {
                    CommandEnd::Unreachable(unreachable(host, cause))
                };
                return Some(self.ended(end, contact.is_started));
            }
        }
        sleep(delay).await;
        None
    }

    pub(super) async fn regain_contact(&mut self) {
        self.lost = None;
        self.runner.task.record.set_obstacle(self.runner.run, self.host, None).await;
    }

    fn ended(&mut self, end: CommandEnd, may_still_run: bool) -> Ending {
        Ending::Ended(Box::new(HostOutcome { may_still_run, ..self.take_output().finish(end) }))
    }

    pub(super) fn take_output(&mut self) -> ScriptOutput<'a> {
        std::mem::replace(&mut self.output, new_output(self.runner, self.host, self.sweep))
    }

    pub(super) fn output_limit(&self) -> u64 {
        output_limit(self.runner)
    }
}

/// Returns the end of a script whose state a restored attempt can't find.
pub(super) fn restored(host: &str) -> CommandEnd {
    CommandEnd::Abandoned(format!(
        "The result is unknown: the execution was restored from a backup, and host {host} has no state of its script. It \
         has probably ended after the backup."
    ))
}

fn new_output<'a>(runner: &'a HostRunner<'a>, host: &'a str, sweep: Sweep<'a>) -> ScriptOutput<'a> {
    let proof = (!runner.task.command.sudo).then_some(sweep.proof);
    ScriptOutput::new(runner.limits, output_limit(runner), proof, runner.log(host))
}

/// Returns the size up to which the host keeps each stream: all that the result and the log can take.
fn output_limit(runner: &HostRunner<'_>) -> u64 {
    STREAM_LIMIT.max(runner.run.host.options.output_limit as u64).saturating_add(OUTPUT_MARGIN)
}
