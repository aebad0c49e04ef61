//! Concurrency policies: which executions of this node need permits, and when they request them.
//!
//! Normally the coordinator publishes the grant of a waiting execution, which then goes on. A check finds what was lost:
//! a release, a grant, or the coordinator's state.

use std::collections::BTreeMap;
use std::time::Duration;

use coordinator::GrantEvent;
use domain::permits::{Limit, ReconcileReport, assign_free_slots, limits_for};
use model::{Execution, Id, Policy, Resource, Status, jittered};
use rand::seq::IteratorRandom;
use store::{Condition, Query, StoreExt};
use tokio::time::Instant;

use super::permit_request::{PermitRequest, Waiter};
use super::permit_steps::{WAITER_CHECK_INTERVAL, acquire_permits, leave_in_store, reconcile_keys, reread};
use super::{SchedulerState, Stored};
use crate::Result;

/// Interval between checks of the waiters.
const CHECK_INTERVAL: Duration = Duration::from_millis(700);
/// Number of keys with waiters that are compared with the store in one check.
const KEYS_PER_CHECK: usize = 32;
/// Number of waiters that request again if the coordinator seems to have lost requests for their key.
const MAX_RESENT_REQUESTS: usize = 100;
/// Waiters are forgotten after this time. Recovery queues executions that still wait more often, so these were
/// canceled. If one wasn't, its grant is handled like that of another node's execution.
const MAX_WAITER_AGE: Duration = WAITER_CHECK_INTERVAL.saturating_mul(2);
/// Time that the requesting node has to use a grant before another node does.
const GRANT_GRACE_PERIOD: Duration = Duration::from_millis(700);

impl SchedulerState {
    /// Acquires the permits of an execution that policies limit, or that waited for policies which are gone.
    pub(super) fn request_permits(&mut self, execution: Stored, limits: Vec<Limit>) {
        let request = PermitRequest::new(&execution, limits);
        let is_overdue = execution.check_at.is_some_and(|at| at <= self.services.now());
        match self.waiters.get(&execution.id) {
            Some(Waiter::Acquiring { .. }) => return,
            // Recovery queues a waiter again once it is overdue. Requesting again then moves its `check_at`.
            Some(Waiter::Queued(known)) if known.limits == request.limits && !is_overdue => return,
            None if self.waiters.len() >= self.settings.max_waiting => {
                self.tasks.spawn(leave_in_store(self.services.clone(), request, execution));
                return;
            }
            _ => {}
        }
        let keys = request.keys();
        let dropped = execution.waits_for.iter().filter(|key| !keys.contains(key)).cloned().collect();
        self.services.releases.release(execution.id, dropped);
        // If many come at once, only the first are kept in memory. The others are read again.
        let known = (self.tasks.len() < self.settings.prefetch).then_some(execution);
        self.acquire(request, known);
    }

    fn acquire(&mut self, request: PermitRequest, known: Option<Stored>) {
        // An execution that has all its permits makes no call.
        let key = request.next_limit().map_or_else(String::new, |limit| limit.key.clone());
        self.waiters.insert(request.execution, Waiter::Acquiring { again: false });
        self.tasks.spawn(acquire_permits(self.services.clone(), request, known, self.turns.next(key)));
    }

    /// Handles the outcome of [`acquire_permits`].
    pub(super) fn on_acquired(&mut self, id: Id, waiter: Option<Waiter>) {
        let was = self.waiters.remove(&id);
        let Some(waiter) = waiter else { return };
        if matches!(was, Some(Waiter::Acquiring { again: true })) {
            self.tasks.spawn(reread(self.services.clone(), id, Vec::new(), Duration::ZERO));
        } else {
            self.waiters.insert(id, waiter);
        }
    }

    pub(super) fn on_grant(&mut self, event: GrantEvent) {
        let GrantEvent::Granted { key, request, grant } = event else {
            self.has_lost_grants = true;
            self.check_at = Instant::now();
            return;
        };
        let Ok(id) = request.parse::<Id>() else { return };
        match self.waiters.get_mut(&id) {
            Some(Waiter::Queued(request)) => {
                if request.add_grant(&key, grant) {
                    let request = request.clone();
                    self.acquire(request, None);
                }
            }
            // The grant may have overtaken the answer to the request.
            Some(Waiter::Acquiring { again }) => *again = true,
            Some(Waiter::Failed(_)) => {}
            None => self.check_foreign_grant(id, key),
        }
    }

    /// Checks later whether the scheduler of an execution has used its grant. If not, this one does.
    fn check_foreign_grant(&mut self, id: Id, key: String) {
        if self.tasks.len() < self.settings.max_waiting {
            self.tasks.spawn(reread(self.services.clone(), id, vec![key], jittered(GRANT_GRACE_PERIOD)));
        }
    }

    /// Schedules all delayed executions again, because policies may have changed. Those that still wait for the same
    /// permits keep their places.
    pub(super) fn start_over(&mut self) {
        self.services.catalog.forget::<Policy>();
        self.counted.clear();
        for waiter in self.waiters.values_mut() {
            if let Waiter::Acquiring { again } = waiter {
                *again = true;
            }
        }
        self.read_delayed();
    }

    /// Counts executions that have been running since before their policies were created. Done once for each action,
    /// and again when policies change.
    pub(super) async fn count_running(&mut self, action: &str) -> Result<()> {
        if self.counted.contains(action) {
            return Ok(());
        }
        let busy = Condition::In("status", vec![Status::Scheduled.into(), Status::Running.into()]);
        // For a single value, SQLite would search the index by action, which holds its whole history.
        let query = Query::filter(busy)
            .and(Condition::Ge("action", action.into()))
            .and(Condition::Le("action", action.into()))
            .limit(self.settings.max_waiting as u64);
        let mut keys = BTreeMap::new();
        let ids = self.services.store.ids(Execution::COLLECTION, &query).await?;
        let (query, mut after) = (Query::filter(Condition::IdIn(ids)), None);
        while let Some(page) = self.services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            for execution in page {
                if !execution.permits.is_empty() || execution.status.is_completed() {
                    continue;
                }
                let limits = limits_for(&self.services, &execution).await?;
                assign_free_slots(&self.services, execution.id, &limits).await?;
                keys.extend(limits.into_iter().map(|limit| (limit.key, limit.threshold)));
            }
        }
        if !keys.is_empty() {
            self.tasks.spawn(reconcile_keys(self.services.clone(), keys.into_iter().collect(), false));
        }
        self.counted.insert(action.to_owned());
        Ok(())
    }

    // --- checks ------------------------------------------------------------------------------------------------

    pub(super) fn needs_check(&self) -> bool {
        let has_work = self.has_lost_grants || self.has_missing_waiters;
        !self.is_checking && (has_work || !self.waiters.is_empty() || !self.turns.is_empty())
    }

    /// Compares keys for which executions wait with the store; after a loss of grants all of them.
    pub(super) fn check_waiters(&mut self) {
        self.is_checking = true;
        self.turns.prune();
        self.waiters.retain(|_, waiter| waiter.request().is_none_or(|known| known.made_at.elapsed() < MAX_WAITER_AGE));
        if self.has_missing_waiters && self.waiters.len() <= self.settings.max_waiting / 2 {
            self.has_missing_waiters = false;
            self.read_delayed();
        }
        let limits = self.waiters.values().filter_map(|waiter| waiter.request()?.next_limit());
        let keys: BTreeMap<&str, u32> = limits.map(|limit| (limit.key.as_str(), limit.threshold)).collect();
        let had_lost_grants = std::mem::take(&mut self.has_lost_grants);
        let count = if had_lost_grants { keys.len() } else { KEYS_PER_CHECK };
        let keys =
            keys.into_iter().map(|(key, limit)| (key.to_owned(), limit)).choose_multiple(&mut rand::rng(), count);
        self.tasks.spawn(reconcile_keys(self.services.clone(), keys, had_lost_grants));
    }

    pub(super) fn on_checked(&mut self, reports: Option<Vec<(String, ReconcileReport)>>, had_lost_grants: bool) {
        self.is_checking = false;
        self.check_at = Instant::now() + jittered(CHECK_INTERVAL);
        let Some(reports) = reports else {
            self.has_lost_grants |= had_lost_grants;
            return;
        };
        if had_lost_grants {
            self.waiters.retain(|_, waiter| waiter.request().is_none());
            return self.start_over();
        }
        self.request_again(usize::MAX, |waiter| matches!(waiter, Waiter::Failed(_)));
        for (key, report) in reports {
            if !report.may_lack_waiters && report.granted.is_empty() {
                continue;
            }
            self.request_again(MAX_RESENT_REQUESTS, |waiter| match waiter {
                Waiter::Queued(request) if request.next_limit().is_some_and(|limit| limit.key == key) => {
                    report.may_lack_waiters || report.granted.contains(&request.execution)
                }
                _ => false,
            });
            for id in report.granted {
                if !self.waiters.contains_key(&id) {
                    self.check_foreign_grant(id, key.clone());
                }
            }
        }
    }

    /// Acquires the permits of these waiters from the first, in the order of their requests.
    fn request_again(&mut self, limit: usize, which: impl Fn(&Waiter) -> bool) {
        let waiters = self.waiters.values().filter(|waiter| which(waiter));
        let mut requests: Vec<PermitRequest> = waiters.filter_map(Waiter::request).cloned().collect();
        requests.sort_by_key(|request| (request.requested_at, request.execution));
        for mut request in requests.into_iter().take(limit) {
            request.granted.clear();
            self.acquire(request, None);
        }
    }
}
