//! Executions whose window is closed.

use domain::executions::start;
use model::{Execution, Timestamp};

use super::permit_request::Waiter;
use super::{SchedulerState, StepOutcome, Stored};

impl SchedulerState {
    /// Schedules an execution again when its window opens. Until then, it neither holds nor waits for permits.
    pub(super) fn await_window(&mut self, execution: &Execution, opens_at: Timestamp) {
        if !matches!(self.waiters.get(&execution.id), Some(Waiter::Acquiring { .. })) {
            self.waiters.remove(&execution.id);
        }
        self.services.releases.release(execution.id, execution.waits_for.clone());
        self.has_window_waits = true;
        self.delays.push(execution.id, opens_at);
    }

    pub(super) fn review_window(&mut self, execution: Stored) {
        let services = self.services.clone();
        self.tasks.spawn(async move {
            match start::review_window(&services, &execution).await {
                Ok(reviewed) => StepOutcome::Reschedule(reviewed),
                Err(error) => {
                    tracing::warn!(execution = %execution.id, %error, "can't apply its window; left to recovery");
                    StepOutcome::Nothing
                }
            }
        });
    }
}
