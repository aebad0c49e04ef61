//! Execution of the same task on many hosts, with limited concurrency.

use std::time::Duration;

use futures::StreamExt;
use futures::stream;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::command::Command;
use super::connect::Connection;
use super::exec::{ExecLimits, HostSession};
use super::host_keys::HostKeys;
use super::host_log::HostLog;
use super::outcome::{CommandEnd, HostOutcome, ending, unreachable};
use super::plan::{Destination, Route};
use super::upload::Upload;
use crate::live_output::LiveOutput;
use crate::process::CaptureBudget;
use crate::runner::{Attempt, AttemptOutcome};
use crate::stop::StopReason;

pub struct HostTask {
    pub command: Command,
    pub upload: Option<Upload>,
    pub timeout: Duration,
    /// Runs on several hosts at once. Otherwise the hosts follow one another.
    pub parallel: bool,
}

/// Runs the task on every host and combines their outcomes.
pub async fn on_hosts(run: &mut Attempt<'_>, hosts: Vec<Destination>, task: HostTask) -> AttemptOutcome {
    let options = &run.host.options;
    let ssh = &options.ssh;
    let limits = ExecLimits {
        timeout: task.timeout,
        deadline: None,
        grace: options.kill_grace,
        stdout: CaptureBudget::shared(options.output_limit, hosts.len()),
        stderr: CaptureBudget::shared(options.output_limit, hosts.len()),
        stop: CancellationToken::new(),
    };
    let runner = HostRunner {
        task: &task,
        limits: &limits,
        keys: &run.host.host_keys,
        connect: ssh.connect_timeout.0,
        live: &run.live,
        labels_output: hosts.len() > 1,
    };
    let outcomes =
        hosts.into_iter().enumerate().map(|(at, host)| async move { (at, host.key.clone(), runner.run(host).await) });
    let concurrency = if task.parallel { ssh.max_parallel.max(1) } else { 1 };
    let running = stream::iter(outcomes).buffer_unordered(concurrency).collect::<Vec<_>>();
    tokio::pin!(running);
    let mut stopped: Option<StopReason> = None;
    let mut done = loop {
        tokio::select! {
            done = &mut running => break done,
            reason = run.stop.next() => {
                stopped = Some(reason);
                limits.stop.cancel();
            }
        }
    };
    done.sort_by_key(|(at, ..)| *at);
    let outcomes = done.into_iter().map(|(_, key, outcome)| (key, outcome)).collect();
    let mut ending = ending(outcomes, ssh.allow_partial_failure, ssh.connect_timeout.0.as_secs());
    if let Some(reason) = stopped {
        ending.status = reason.status();
    }
    ending
}

#[derive(Clone, Copy)]
struct HostRunner<'a> {
    task: &'a HostTask,
    limits: &'a ExecLimits,
    keys: &'a HostKeys,
    connect: Duration,
    live: &'a LiveOutput,
    labels_output: bool,
}

impl HostRunner<'_> {
    async fn run(&self, destination: Destination) -> HostOutcome {
        let host = destination.key.as_str();
        let connecting = async { self.connect(host, &destination.route.map_err(|error| error.to_string())?).await };
        let connection = tokio::select! {
            biased;
            () = self.limits.stop.cancelled() => return HostOutcome::without_output(CommandEnd::Stopped),
            connected = connecting => match connected {
                Ok(connection) => connection,
                Err(error) => return HostOutcome::without_output(CommandEnd::Unreachable(error)),
            },
        };
        let session = HostSession { connection: &connection, host, limits: self.limits };
        let Some(upload) = &self.task.upload else { return self.execute(session).await };
        let outcome = match upload.send(session).await {
            Ok(()) => self.execute(session).await,
            Err(outcome) => outcome,
        };
        session.remove(&upload.directory).await;
        outcome
    }

    async fn execute(&self, session: HostSession<'_>) -> HostOutcome {
        let line = self.task.command.line(rand::random());
        let log = Some(HostLog::new(self.live, self.labels_output.then_some(session.host)));
        let Some(file) = &line.file else { return session.execute(&line, log).await };
        let outcome = match session.write_private(file).await {
            Ok(()) => session.execute(&line, log).await,
            Err(outcome) => outcome,
        };
        session.remove(&file.path).await;
        outcome
    }

    async fn connect(&self, host: &str, route: &Route) -> Result<Connection, String> {
        let opening = Connection::open(&route.login, &route.bastions, self.keys);
        let cause = match timeout(self.connect, opening).await {
            Ok(Ok(connection)) => return Ok(connection),
            Ok(Err(error)) => error.to_string(),
            Err(_) => format!("No connection within {} seconds", self.connect.as_secs()),
        };
        Err(unreachable(host, &cause))
    }
}
