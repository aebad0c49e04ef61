//! Applies a change of policies to the executions that wait.
//!
//! Each scheduler reviews its own waiters, and calls the coordinator only for those whose limits have changed. The
//! waiters of a lost node get the current limits when recovery enqueues them.

use std::sync::Arc;

use domain::Services;
use domain::executions::wait::permits::{limits_for, needs_permits};
use model::{Execution, Id, Policy, Versioned};
use store::{Condition, Query, StoreExt};
use tokio::sync::mpsc;

use super::permit_request::{PermitRequest, Waiter};
use super::{DELAYED_PAGE, SchedulerState, StepOutcome, Stored};
use crate::queue::DEPENDENCY_RETRY_DELAY;

impl SchedulerState {
    pub(super) fn on_policy_change(&mut self) {
        if std::mem::take(&mut self.has_window_waits) || self.has_missing_waiters {
            return self.start_over();
        }
        self.forget_policies();
        let (pages, reviewed) = mpsc::channel(1);
        // An earlier review ends, because nobody receives its pages.
        self.reviewed = reviewed;
        let waiters = self.waiters.iter().filter(|(_, waiter)| waiter.request().is_some());
        self.tasks.spawn(read_waiters(self.services.clone(), waiters.map(|(id, _)| *id).collect(), pages));
    }

    /// Schedules the delayed executions of all nodes again. Those that still wait for the same permits keep their places.
    pub(super) fn start_over(&mut self) {
        self.forget_policies();
        self.read_delayed();
    }

    fn forget_policies(&mut self) {
        self.services.catalog.forget::<Policy>();
        self.counted.clear();
        for waiter in self.waiters.values_mut() {
            if let Waiter::Acquiring { again, .. } = waiter {
                *again = true;
            }
        }
    }

    pub(super) async fn review_waiters(&mut self, page: Vec<Versioned<Execution>>) {
        for execution in page {
            if needs_permits(&execution) && !self.review_waiter(Arc::new(execution)).await {
                // The new queues are in order only if a node requests for the waiters of all nodes, oldest first.
                self.reviewed = mpsc::channel(1).1;
                return self.start_over();
            }
        }
    }

    /// Applies the current limits to a waiter. Returns `false` if it may need a place in another queue.
    async fn review_waiter(&mut self, execution: Stored) -> bool {
        let Ok(limits) = limits_for(&self.services, &execution).await else { return false };
        let current = PermitRequest::new(&execution, limits);
        match self.waiters.get_mut(&execution.id) {
            None => {}
            Some(Waiter::Acquiring { again, .. }) => *again = true,
            Some(Waiter::Queued(known, _) | Waiter::Failed(known)) if known.limits == current.limits => {}
            Some(Waiter::Queued(known, _)) if known.keys() == current.keys() => {
                self.reschedule(execution).await;
            }
            Some(_) => return false,
        }
        true
    }
}

/// Returns `true` if a waiter is known to be queued under the current limits.
pub(super) async fn has_current_limits(services: &Services, waiter: &Waiter) -> bool {
    let Waiter::Queued(request, Some(cached)) = waiter else { return false };
    let limits = limits_for(services, &cached.execution).await;
    limits.is_ok_and(|limits| PermitRequest::new(&cached.execution, limits).limits == request.limits)
}

/// Reads these executions. Ends when nobody receives them any more.
async fn read_waiters(
    services: Arc<Services>,
    ids: Vec<Id>,
    pages: mpsc::Sender<Vec<Versioned<Execution>>>,
) -> StepOutcome {
    for ids in ids.chunks(DELAYED_PAGE) {
        let (query, mut after) = (Query::filter(Condition::IdIn(ids.to_vec())), None);
        while let Ok(room) = pages.reserve().await {
            match services.store.next_page::<Execution>(query.clone(), &mut after).await {
                Ok(Some(page)) => room.send(page),
                Ok(None) => break,
                Err(error) => {
                    tracing::warn!(%error, "can't read the executions that wait for permits; trying again");
                    tokio::time::sleep(DEPENDENCY_RETRY_DELAY).await;
                }
            }
        }
    }
    StepOutcome::Nothing
}
