//! Chooses the way in which each host of a durable attempt is served.

use std::collections::BTreeSet;

use domain::executions::run::remote_work::lost_runner_error;
use tokio_util::sync::CancellationToken;

use super::cleanup::Cleanup;
use super::host::{DurableHost, Ending};
use crate::live_output::LiveOutput;
use crate::remote::exec::{HostSession, UngreetedCommand};
use crate::remote::greeting::Proof;
use crate::remote::host_log::HostLog;
use crate::remote::host_task::{HostRunner, copy_failure};
use crate::remote::leftovers::stop_on_hosts;
use crate::remote::outcome::{CommandEnd, HostOutcome};
use crate::remote::ssh::{Connection, Destination};
use crate::remote::sweep::Sweep;
use crate::remote::upload::UploadError;
use crate::runner::AttemptError;

const FORCED_COMMAND: &str = "The host runs a forced command.";

/// A host's script is left to another node. The sentence says why. It is `None` if this node is stopping.
pub struct Left(pub Option<String>);

pub struct DurableHosts<'a> {
    /// Its scripts are stopped only by a cancellation.
    pub durable: HostRunner<'a>,
    /// For hosts that can't keep a script's state. Their commands end with the node.
    pub plain: HostRunner<'a>,
    pub leave: &'a CancellationToken,
    pub cleanup: &'a Cleanup,
}

impl DurableHosts<'_> {
    pub async fn run(&self, destination: Destination) -> Result<HostOutcome, Left> {
        let task = self.plain.task;
        if task.record.has_lost_command(&destination.key, task.is_step()) {
            return Ok(Box::pin(self.end_lost_command(destination)).await);
        }
        let Ok(route) = &destination.route else { return Ok(Box::pin(self.plain.run(destination)).await) };
        let host = destination.key.as_str();
        if !task.record.has_host(host) {
            return Ok(HostOutcome::unknown_to_first_node(host));
        }
        let proof = &Proof::default();
        let sweep = self.plain.sweep(route, proof);
        match Box::pin(DurableHost::new(&self.durable, host, sweep).run(self.leave, self.cleanup)).await {
            Ending::Ended(outcome) => Ok(*outcome),
            Ending::Left(obstacle) => Err(Left(obstacle)),
            Ending::NotDurable(connection, reason) => {
                Ok(Box::pin(self.fall_back(connection, host, sweep, reason, None)).await)
            }
            Ending::Ungreeted(connection, command) => {
                Ok(Box::pin(self.fall_back(connection, host, sweep, FORCED_COMMAND, Some(command))).await)
            }
        }
    }

    /// Runs a host's command in the plain way, so that it ends with the node. `ungreeted` is the first line, if the
    /// host has answered it without a greeting.
    async fn fall_back(
        &self,
        connection: Connection,
        host: &str,
        sweep: Sweep<'_>,
        mut reason: &'static str,
        ungreeted: Option<Box<UngreetedCommand>>,
    ) -> HostOutcome {
        let HostRunner { run, task, limits, .. } = self.plain;
        run.stop.handover().set_possible(false);
        // A node that has lost the attempt must not stop anything: the processes may be those of its successor.
        if let Err(AttemptError(error)) = task.record.set_plain(run, host).await {
            return HostOutcome::without_output(CommandEnd::Failed(format!("The start can't be recorded: {error}")));
        }
        if let Some(command) = ungreeted {
            let outcome =
                self.await_ungreeted(HostSession { connection: &connection, host, limits, sweep }, *command).await;
            if !sweep.proof.is_given() {
                return HostOutcome { not_durable: Some(reason), ..outcome };
            }
            task.record.set_proven(run, host, true).await;
            reason = "The host doesn't answer before the end of its input.";
        }
        HostOutcome { not_durable: Some(reason), ..self.plain.run_on(connection, host, sweep).await }
    }

    /// Returns the outcome of a forced command. It stands in for a command, but not for anything that needs files.
    async fn await_ungreeted(&self, session: HostSession<'_>, command: UngreetedCommand) -> HostOutcome {
        if self.plain.upload(&self.plain.workspace(crate::remote::DIRECTORY)).is_empty() {
            return session.resume(command, self.plain.log(session.host)).await;
        }
        let outcome = session.resume(command, HostLog::new(&LiveOutput::none(), None)).await;
        let CommandEnd::Exited(code) = outcome.end else { return outcome };
        let error = UploadError::NoShell(code.unsigned_abs(), outcome.stderr.trim_end().to_owned());
        HostOutcome::without_output(copy_failure(&error))
    }

    /// Ends what a lost node has started on a host that can't keep the state.
    async fn end_lost_command(&self, destination: Destination) -> HostOutcome {
        let HostRunner { run, task, .. } = self.plain;
        let node = task.record.node_of(&destination.key);
        let error = node.map_or_else(
            || "The node was lost before the host had answered.".to_owned(),
            |node| lost_runner_error(&node),
        );
        let mut unconfirmed = BTreeSet::from([destination.key.clone()]);
        stop_on_hosts(run, vec![destination], &task.command, &task.removal(), &mut unconfirmed).await;
        HostOutcome {
            may_still_run: !unconfirmed.is_empty(),
            not_durable: Some("The host can't keep the state of a script."),
            ..HostOutcome::without_output(CommandEnd::Abandoned(error))
        }
    }
}
