//! Results before timers. After an outage of the workflow state, its timers are due at once, while results still have to be
//! delivered again. A timer that overtook them would roll back work that has succeeded.

use std::time::Duration;

use model::Id;
use tokio::time::{Instant, sleep};
use workflow_state::limits::MAX_PAGE;

use super::launcher::Launcher;
use super::{Engine, ORQUESTA, Result, is_timer, message};

/// Time for which a timer waits for the steps that other nodes take in nested workflows.
const STEP_TIMEOUT: Duration = Duration::from_secs(2);
const CHECK_INTERVAL: Duration = Duration::from_millis(50);

impl Engine {
    /// Brings a workflow the results of all work below it that has ended. Returns `false` if its timers have to wait,
    /// because a part of its cleanup is paused.
    pub(super) async fn catch_up(&self, workflow: Id) -> Result<bool> {
        if self.state.head(workflow).await?.is_none_or(|head| head.finished.is_some() || head.engine != ORQUESTA) {
            return Ok(true);
        }
        let nested = self.host.nested_workflows(workflow).await?;
        if nested.iter().any(|nested| nested.holds_cleanup) {
            return Ok(false);
        }
        if self.host.cleanup_awaits_approval(workflow).await? {
            self.state.deliver(workflow, &message::cleanup_waits(self.clock.now())).await?;
        }
        let deadline = Instant::now() + STEP_TIMEOUT;
        for nested in nested.iter().rev() {
            self.host.deliver_results(nested.id).await?;
            self.settle(nested.id, deadline).await?;
        }
        self.host.deliver_results(workflow).await?;
        Ok(true)
    }

    /// Applies a workflow's messages. If it has finished then, so has its execution.
    async fn settle(&self, workflow: Id, deadline: Instant) -> Result<()> {
        while !self.state.inbox(workflow, 1).await?.is_empty() {
            if self.process(Some(workflow)).await? || Instant::now() >= deadline {
                break;
            }
            sleep(CHECK_INTERVAL).await;
        }
        if self.state.head(workflow).await?.is_some_and(|head| head.finished.is_some()) {
            let outbox = self.state.outbox(workflow, MAX_PAGE).await?;
            let launches =
                Vec::from_iter(outbox.into_iter().map(|entry| entry.launch).filter(|entry| !is_timer(entry)));
            self.launch_all(workflow, &launches, Launcher::Relay).await?;
        }
        Ok(())
    }
}
