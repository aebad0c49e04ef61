//! Carries out the launches of commits.

use std::collections::BTreeMap;

use budget::Budget;
use futures::{FutureExt as _, StreamExt as _, stream};
use model::{GuardOutcome, Id, Timestamp};
use workflow_state::OutboxEntry;

use super::storage::{Loader, is_order, is_timer};
use super::{ChildExecutionRequest, Effect, Engine, HostError, LaunchOutcome, Result, message};

/// Maximum number of launches that are carried out before they are removed from the outbox.
const OUTBOX_ACK_BATCH: usize = 512;
const MAX_CONCURRENT_LAUNCHES: usize = 64;
/// Maximum number of outbox entries that a relay takes at once.
const RELAY_BATCH: u32 = 100;

/// The origin of launches that are carried out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Launcher {
    /// The step that has committed them. If another step follows, its commit may remove them from the outbox.
    Step { has_next: bool },
    /// A relay, which has found them in the outbox.
    Relay,
}

impl Engine {
    /// Carries out launches whose reservation has expired. Returns `false` if there were none.
    pub(super) async fn relay(&self) -> Result<bool> {
        // Long before their reservation expires.
        let old = self.clock.now().saturating_sub(self.options.hold / 4);
        self.acknowledge(self.acknowledgements.take_since(old)).await?;
        let leased = self.state.lease_outbox(self.clock.now(), self.options.hold, RELAY_BATCH).await?;
        let found = !leased.is_empty();
        let mut by_workflow: BTreeMap<Id, Vec<OutboxEntry>> = BTreeMap::new();
        for entry in leased {
            by_workflow.entry(entry.workflow).or_default().push(entry.launch);
        }
        for (workflow, mut launches) in by_workflow {
            if launches.iter().any(is_timer) {
                let is_ready = Box::pin(self.catch_up(workflow)).await.unwrap_or_else(|error| {
                    tracing::warn!(%workflow, %error, "postponing a timer");
                    false
                });
                // Timers that stay in the outbox are leased again.
                launches.retain(|launch| is_ready || !is_timer(launch));
            }
            self.launch_all(workflow, &launches, Launcher::Relay).await?;
        }
        Ok(found)
    }

    /// Removes launches of several workflows from the outbox.
    pub(super) async fn acknowledge(&self, launches: Vec<(Id, Vec<Id>)>) -> Result<()> {
        let entries = launches.iter().flat_map(|(workflow, launches)| launches.iter().map(|id| (*workflow, *id)));
        let entries: Vec<(Id, Id)> = entries.collect();
        for batch in entries.chunks(OUTBOX_ACK_BATCH) {
            self.state.ack_outboxes(batch).await?;
        }
        Ok(())
    }

    /// Carries out launches and removes them from the outbox. Failed ones stay there for a relay.
    pub(super) async fn launch_all(&self, workflow: Id, launches: &[OutboxEntry], launcher: Launcher) -> Result<()> {
        // Consecutive orders are launched concurrently; other entries are carried out one by one, in order.
        let groups = launches.chunk_by(|one, next| is_order(one) && is_order(next));
        let batches: Vec<&[OutboxEntry]> = groups.flat_map(|group| group.chunks(OUTBOX_ACK_BATCH)).collect();
        let mut done = Vec::new();
        for batch in batches {
            if done.len() + batch.len() > OUTBOX_ACK_BATCH {
                self.state.ack_outbox(workflow, &std::mem::take(&mut done)).await?;
            }
            tracing::trace!(%workflow, count = batch.len(), "launching");
            let attempt =
                |launch| Budget::unit(self.launch(workflow, launch, launcher)).map(move |done| (launch, done)).boxed();
            let attempts: Vec<_> = batch.iter().map(attempt).collect();
            let mut attempts = stream::iter(attempts).buffer_unordered(MAX_CONCURRENT_LAUNCHES);
            while let Some((OutboxEntry { id, kind, .. }, outcome)) = attempts.next().await {
                match outcome {
                    Ok(()) => done.push(*id),
                    Err(error) => tracing::warn!(%workflow, launch = %id, kind, %error, "retrying a launch"),
                }
            }
        }
        if launcher != (Launcher::Step { has_next: true })
            || !self.acknowledgements.add(workflow, &done, self.clock.now())
        {
            self.state.ack_outbox(workflow, &done).await?;
        }
        Ok(())
    }

    async fn launch(&self, workflow: Id, launch: &OutboxEntry, launcher: Launcher) -> Result<()> {
        match Loader::new(&*self.state, workflow).effect(launch).await? {
            Effect::Launch(order) => {
                let outcome = match launcher {
                    Launcher::Step { .. } => self.host.launch(workflow, &order).await?,
                    Launcher::Relay => self.launch_again(workflow, &order).await?,
                };
                let (reason, is_known) = match outcome {
                    LaunchOutcome::Requested => return Ok(()),
                    LaunchOutcome::Refused(reason) => (reason, true),
                    LaunchOutcome::Unknown(reason) => (reason, false),
                };
                let refused = message::refused(order.id, &reason, is_known, self.clock.now());
                self.state.deliver(workflow, &refused).await?;
            }
            Effect::Report(report) => self.host.report(workflow, &report).await?,
            Effect::Control(request) => self.host.forward(workflow, &request).await?,
            Effect::Timer(timer) => {
                // A timeout usually outlasts its workflow, and a step would move the time at which that finished.
                if self.state.head(workflow).await?.is_none_or(|head| head.finished.is_some()) {
                    return Ok(());
                }
                let due = message::timer(launch.id, timer, self.clock.now());
                self.state.deliver(workflow, &due).await?;
            }
            Effect::Note(..) => {}
        }
        Ok(())
    }

    /// Requests an execution that another attempt has left behind, maybe by crashing its node.
    async fn launch_again(&self, workflow: Id, order: &ChildExecutionRequest) -> Result<LaunchOutcome> {
        let mut outcome = Err(HostError("the launch may have crashed another node".to_owned()));
        let launching = async { outcome = self.host.launch(workflow, order).await };
        match self.host.guard(order.id, Timestamp::default(), launching.boxed()).await? {
            GuardOutcome::GivenUp(reason) => Ok(LaunchOutcome::Refused(format!("The task can't start: {reason}."))),
            GuardOutcome::Done(()) | GuardOutcome::Postponed => Ok(outcome?),
        }
    }
}
