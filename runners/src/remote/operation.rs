//! The common part of reboots and copies: work that the node itself does on each host, and that any node can continue.
//!
//! Before the step that changes a host, the node stores a note in a write that its claim fences. A node that adopts the
//! attempt serves every host again, and reads from the notes what may have happened there.

use std::time::Duration;

use domain::Feature;
use domain::executions::show::host_results::HostResults;
use futures::{StreamExt, stream};
use model::{JsonMap, OutputType, Status};
use serde_json::Value;
use tokio::sync::OnceCell;
use tokio_util::sync::CancellationToken;

use super::fan_out::{combine, is_canceled_by_timeout};
use super::first_login;
use super::host_log::HostLog;
use super::outcome::{CommandEnd, HostOutcome};
use super::progress::Progress;
use super::record::{Content, HostRecord};
use super::ssh::{ConnectError, Connection, Destination, Reuse, Route};
use crate::runner::{Attempt, AttemptError, AttemptOutcome};
use crate::shell::execute::text;
use crate::stop::StopReason;

/// Keeps deadlines within the range of clocks.
const MAX_TIMEOUT: Duration = Duration::from_secs(365 * 86_400);
/// The name of the limit that [`Operation::is_timed_out_from_above`] reports, in errors.
pub const OUTER_TIMEOUT: &str = "the timeout of its step or workflow";

pub struct Operation<'a> {
    pub run: &'a Attempt<'a>,
    pub record: HostRecord,
    /// The time limit for each host.
    pub timeout: Duration,
    /// Cancelled when the execution is.
    pub canceled: CancellationToken,
    is_canceled_by_timeout: OnceCell<bool>,
    hosts: Vec<Destination>,
    /// The results that a re-run on the failed hosts takes over.
    earlier: JsonMap,
}

impl<'a> Operation<'a> {
    pub async fn new(run: &'a Attempt<'a>) -> Result<Self, AttemptError> {
        // An older node may have admitted the execution.
        if !run.execution.is_under_way_elsewhere() {
            run.services.require(Feature::REBOOT_AND_COPY)?;
        }
        let parameters = &run.parameters.runner;
        let seconds = parameters.get("timeout").and_then(Value::as_u64).filter(|seconds| *seconds > 0);
        let seconds = seconds.ok_or_else(|| AttemptError::new("\"timeout\" must be at least one second."))?;
        let mut hosts = super::destinations(run, parameters, "private_key").await?;
        let earlier = HostResults::before(run.services, run.execution).await?.succeeded;
        hosts.retain(|host| !earlier.contains_key(&host.key));
        let record = HostRecord::durable(run, &hosts, Content::default())?;
        run.live.continue_stored();
        let timeout = Duration::from_secs(seconds).min(MAX_TIMEOUT);
        Ok(Self {
            run,
            record,
            timeout,
            canceled: CancellationToken::new(),
            is_canceled_by_timeout: OnceCell::new(),
            hosts,
            earlier,
        })
    }

    /// Returns `true` if the timeout of a step or a workflow has canceled the execution.
    ///
    /// Each host then gets the same outcome as if [`Self::timeout`] had expired, because either limit may expire first
    /// if they are equal.
    pub async fn is_timed_out_from_above(&self) -> bool {
        self.canceled.is_cancelled()
            && *self.is_canceled_by_timeout.get_or_init(|| is_canceled_by_timeout(self.run)).await
    }

    pub fn flag(&self, parameter: &str) -> Option<bool> {
        self.run.parameters.runner.get(parameter).and_then(Value::as_bool)
    }

    pub fn sudo_password(&self) -> Option<&str> {
        text(&self.run.parameters.runner, "sudo_password")
    }

    /// Logs in to a host on which the operation has changed nothing.
    pub async fn log_in(&self, host: &str, route: &Route, reuse: Reuse) -> Result<Connection, ConnectError> {
        first_login::connect(self.run, &self.record, host, route, reuse).await
    }

    /// Adds a line to the live output.
    pub fn say(&self, host: &str, line: &str) {
        let mut log = HostLog::new(&self.run.live, (self.hosts.len() > 1).then_some(host));
        log.push(OutputType::Stdout, format!("{line}\n").as_bytes());
        log.finish();
    }

    /// Returns the outcome of a host that has succeeded, with a line for people and facts for later steps.
    pub fn succeed(&self, host: &str, line: String, facts: Value) -> HostOutcome {
        self.say(host, &line);
        let facts = if let Value::Object(facts) = facts { facts } else { model::Object::new() };
        HostOutcome { stdout: line, facts, ..HostOutcome::without_output(CommandEnd::Exited(0)) }
    }

    /// Stores a host's note. The error is the host's outcome.
    pub async fn store_note(&self, host: &str, note: &str) -> Result<(), CommandEnd> {
        let until = self.run.services.now().saturating_add(self.timeout);
        let stored = Box::pin(self.record.set_note(self.run, host, note, until)).await;
        stored.map_err(|AttemptError(error)| CommandEnd::Failed(format!("The start can't be recorded: {error}")))
    }

    /// Runs `serve` for each host, and combines the outcomes. If this node stops, it drops the work, and another node
    /// continues it.
    pub async fn on_hosts<F: Future<Output = HostOutcome>>(
        &self,
        max_parallel: usize,
        serve: impl Fn(String, Route) -> F,
    ) -> AttemptOutcome {
        let run = self.run;
        let progress = Progress::new(run, &self.record, self.hosts.len());
        let serve_host = |at: usize| {
            let Destination { key, route } = &self.hosts[at];
            let progress = &progress;
            let serve = &serve;
            async move {
                progress.on_start(key);
                let outcome = match route {
                    Err(error) => HostOutcome::without_output(CommandEnd::Unreachable(error.to_string())),
                    Ok(_) if !self.record.has_host(key) => HostOutcome::unknown_to_first_node(key),
                    Ok(route) => Box::pin(serve(key.clone(), route.clone())).await,
                };
                progress.on_end(key, &outcome);
                (at, key.clone(), outcome)
            }
        };
        let concurrency = max_parallel.min(run.host.options.ssh.max_parallel).max(1);
        let served = stream::iter(0..self.hosts.len()).map(serve_host).buffer_unordered(concurrency);
        let mut running = Box::pin(progress.store_during(served.collect::<Vec<_>>()));
        let handover = run.stop.handover();
        let mut stop = run.stop.clone();
        let mut done = loop {
            tokio::select! {
                biased;
                reason = stop.next() => match reason {
                    StopReason::Cancel => self.canceled.cancel(),
                    StopReason::Shutdown | StopReason::SessionLost => return handover.leave(None),
                },
                () = handover.requested(), if handover.is_possible() => return handover.leave(None),
                done = &mut running => break done,
            }
        };
        if let Some(left) = first_login::leave_if_unanswered(run, &self.record, false) {
            return left;
        }
        done.sort_by_key(|(at, ..)| *at);
        let outcomes = Vec::from_iter(done.into_iter().map(|(_, key, outcome)| (key, outcome)));
        if outcomes.is_empty() {
            return AttemptOutcome::new(Status::Succeeded, self.earlier.clone());
        }
        let is_stopped = outcomes.iter().any(|(_, outcome)| outcome.end == CommandEnd::Stopped);
        let mut ending = combine(run, outcomes, false).await;
        if is_stopped {
            ending.status = Status::Canceled;
        }
        for (host, result) in self.earlier.clone() {
            ending.result.insert(&host, result);
        }
        ending
    }
}
