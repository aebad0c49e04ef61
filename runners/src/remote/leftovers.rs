//! The processes that an attempt has left on its hosts.

use std::collections::BTreeSet;

use domain::executions::wait::permits::unconfirmed::{self, MIN_LOGIN_INTERVAL};
use futures::{StreamExt, stream};
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::command::Command;
use super::greeting::Proof;
use super::record::Entry;
use super::ssh::Destination;
use super::sweep::Sweep;
use super::workspace::{self, Workspace};
use super::{RemoteShell, destinations};
use crate::runner::{Attempt, AttemptError};
use crate::stop::StopReason;

/// Ends a lost attempt's command, and removes its files. Each host that confirms the end is removed from `unconfirmed`.
/// Failed logins are retried, because the same fault may have cut off both the lost node and the hosts.
pub async fn stop_on_hosts(
    run: &Attempt<'_>,
    mut hosts: Vec<Destination>,
    command: &Command,
    removal: &str,
    unconfirmed: &mut BTreeSet<String>,
) {
    let began = Instant::now();
    let leftovers = Leftovers { run, command, removal, recorded: Entry::of(run.execution), goal: Goal::Stop };
    loop {
        hosts = leftovers.visit_all(hosts, unconfirmed).await;
        let is_node_leaving = run.stop.reason().is_some_and(|reason| reason != StopReason::Cancel);
        if hosts.is_empty()
            || is_node_leaving
            || began.elapsed() + MIN_LOGIN_INTERVAL > run.services.settings.confirmation_timeout
        {
            return;
        }
        sleep(MIN_LOGIN_INTERVAL).await;
    }
}

/// Asks the hosts of a completed execution whether any of its processes is left. A host that has none is removed from
/// `unconfirmed`, and the execution's files there are deleted.
pub async fn confirm_end(
    runner: &RemoteShell,
    run: &Attempt<'_>,
    unconfirmed: &mut BTreeSet<String>,
) -> Result<(), AttemptError> {
    let (command, script) = runner.command(run).await?;
    if command.is_raw {
        return Ok(());
    }
    let removal = &Workspace::removal_of_any(command.execution, script.as_ref());
    let mut hosts = destinations(run, &run.parameters.runner, "private_key").await?;
    // The order varies between checks, so that hosts that never answer don't always starve the same other hosts.
    let first = usize::try_from(run.services.now().as_micros()).unwrap_or_default() % hosts.len().max(1);
    hosts.rotate_left(first);
    let leftovers =
        Leftovers { run, command: &command, removal, recorded: Entry::of(run.execution), goal: Goal::Confirm };
    leftovers.visit_all(hosts, unconfirmed).await;
    Ok(())
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Goal {
    Stop,
    /// Signals nothing.
    Confirm,
}

enum VisitOutcome {
    Ended,
    Unconfirmed,
    /// The login has failed, or the connection was lost.
    Unreachable,
}

struct Leftovers<'a> {
    run: &'a Attempt<'a>,
    command: &'a Command,
    /// The line that removes the attempt's files.
    removal: &'a str,
    recorded: BTreeSet<Entry>,
    goal: Goal,
}

impl Leftovers<'_> {
    /// Takes the hosts that confirm the end out of `unconfirmed`, and returns those that couldn't be reached.
    async fn visit_all(&self, mut hosts: Vec<Destination>, unconfirmed: &mut BTreeSet<String>) -> Vec<Destination> {
        hosts.retain(|host| {
            unconfirmed.contains(&host.key) && !self.recorded.contains(&Entry::Unproven { unproven: host.key.clone() })
        });
        let visit = |host: Destination| async move { (Box::pin(self.visit(&host)).await, host) };
        let concurrency = self.run.host.options.ssh.max_parallel.max(1);
        let mut visits = stream::iter(hosts.into_iter().map(visit)).buffer_unordered(concurrency);
        let mut unreachable = Vec::new();
        while let Some((outcome, host)) = visits.next().await {
            match outcome {
                VisitOutcome::Ended => {
                    unconfirmed.remove(&host.key);
                }
                VisitOutcome::Unconfirmed => {}
                VisitOutcome::Unreachable => unreachable.push(host),
            }
        }
        unreachable
    }

    async fn visit(&self, host: &Destination) -> VisitOutcome {
        let Self { run, command, goal, .. } = *self;
        // A changed route may lead to another machine, where the lack of processes proves nothing.
        let fingerprint = host.fingerprint(run.execution.id);
        let is_same_route = fingerprint.is_some_and(|route| self.recorded.contains(&Entry::Route(route)));
        let Some(route) = host.route.as_ref().ok().filter(|_| is_same_route || goal == Goal::Stop) else {
            return VisitOutcome::Unconfirmed;
        };
        let proof = &Proof::default();
        let sweep = Sweep { client: &run.host.ssh, route, command, proof, grace: run.host.options.kill_grace };
        let Some(connection) = sweep.connect().await else { return VisitOutcome::Unreachable };
        let has_ended = match goal {
            Goal::Stop => sweep.run(&connection).await,
            Goal::Confirm => sweep.has_ended(&connection).await,
        };
        if !proof.is_given() {
            self.record_unproven(&host.key).await;
            return VisitOutcome::Unconfirmed;
        }
        if has_ended || goal == Goal::Stop {
            workspace::remove(&connection, &host.key, self.removal).await;
        }
        match has_ended {
            true if is_same_route => VisitOutcome::Ended,
            false if connection.is_closed() => VisitOutcome::Unreachable,
            _ => VisitOutcome::Unconfirmed,
        }
    }

    /// Keeps later checks from running a forced command again.
    async fn record_unproven(&self, host: &str) {
        let entry = json!(Entry::Unproven { unproven: host.to_owned() });
        if let Err(error) = unconfirmed::add_detail(self.run.services, self.run.execution.id, &entry).await {
            tracing::warn!(host, %error, "can't record that a host may have a forced command");
        }
    }
}
