//! Concurrency policies: which executions of this node need permits, and when they request them.
//!
//! Normally the coordinator publishes the grant of a waiting execution, which then goes on. A check finds what was lost:
//! a release, a grant, or the coordinator's state.

use std::collections::{BTreeMap, HashSet};
use std::time::Duration;

use coordinator::{Grant, GrantEvent};
use domain::executions::record::unfinished;
use domain::executions::wait::permits::{Limit, ReconcileReport, assign_free_slots, limits_for};
use model::{Execution, Id, Resource, jittered};
use rand::seq::IteratorRandom;
use store::{Condition, Query, StoreExt};
use tokio::time::Instant;

use super::key_checks::KeyCheck;
use super::permit_request::{PermitRequest, Waiter};
use super::permit_steps::{WAITER_CHECK_INTERVAL, acquire_permits, compare_keys, leave_in_store, reread};
use super::policy_changes::has_current_limits;
use super::recent_grants::RecentGrant;
use super::waiter_cache::CachedExecution;
use super::{SchedulerState, StepOutcome, Stored};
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
/// Time from the end of a grant's grace period to its check, which the grants that become due meanwhile share.
const GRANT_CHECK_DELAY: Duration = Duration::from_millis(200);

impl SchedulerState {
    /// Acquires the permits of an execution that policies limit, or that waited for policies which are gone.
    pub(super) fn request_permits(&mut self, execution: Stored, limits: Vec<Limit>) {
        let request = PermitRequest::new(&execution, limits);
        let is_overdue = execution.check_at.is_some_and(|at| at <= self.services.now());
        match self.waiters.get(&execution.id) {
            Some(Waiter::Acquiring { .. }) => return,
            // Recovery queues a waiter again once it is overdue. Requesting again then moves its `check_at`.
            Some(Waiter::Queued(known, _)) if known.limits == request.limits && !is_overdue => return,
            None if self.waiters.len() >= self.settings.max_waiting => {
                self.tasks.spawn(leave_in_store(self.services.clone(), request, execution));
                return;
            }
            _ => {}
        }
        let keys = request.keys();
        let dropped = execution.waits_for.iter().filter(|key| !keys.contains(key)).cloned().collect();
        self.services.releases.release(execution.id, dropped);
        let cached = self.cache.keep(execution);
        self.acquire(request, cached);
    }

    fn acquire(&mut self, request: PermitRequest, cached: Option<CachedExecution>) {
        // An execution that has all its permits makes no call.
        let key = request.next_limit().map_or_else(String::new, |limit| limit.key.clone());
        self.waiters.insert(request.execution, Waiter::Acquiring { again: false, early_grant: None });
        self.tasks.spawn(acquire_permits(self.services.clone(), request, cached, self.turns.next(key)));
    }

    /// Handles the outcome of [`acquire_permits`].
    pub(super) async fn on_acquired(&mut self, id: Id, waiter: Option<Waiter>) {
        let was = self.waiters.remove(&id);
        let Some(waiter) = waiter else { return };
        if matches!(was, Some(Waiter::Acquiring { again: true, .. }))
            && !has_current_limits(&self.services, &waiter).await
        {
            self.tasks.spawn(reread(self.services.clone(), id));
            return;
        }
        self.waiters.insert(id, waiter);
        if let Some(Waiter::Acquiring { early_grant: Some((key, grant)), .. }) = was {
            self.use_grant(id, &key, grant);
        }
    }

    pub(super) fn on_grant(&mut self, event: GrantEvent) {
        let GrantEvent::Granted { key, request, grant } = event else {
            self.has_lost_grants = true;
            self.check_at = Instant::now();
            return;
        };
        let Ok(id) = request.parse::<Id>() else { return };
        self.use_grant(id, &key, grant);
        self.check_later(RecentGrant { execution: id, key, token: Some(grant.token) });
    }

    /// Lets an execution go on if it waits for this grant on this node.
    fn use_grant(&mut self, id: Id, key: &str, grant: Grant) {
        match self.waiters.get_mut(&id) {
            Some(Waiter::Queued(request, cached)) => {
                if request.add_grant(key, grant) {
                    let (request, cached) = (request.clone(), cached.take());
                    self.acquire(request, cached);
                }
            }
            Some(Waiter::Acquiring { early_grant, .. }) => *early_grant = Some((key.to_owned(), grant)),
            Some(Waiter::Failed(_)) | None => {}
        }
    }

    /// Checks later whether the scheduler of an execution has used its grant. If not, this one does.
    fn check_later(&mut self, grant: RecentGrant) {
        self.has_lost_grants |= !self.recent_grants.push(grant, Instant::now());
    }

    /// Counts executions that have been running since before their policies were created or changed. Done once for
    /// each action, and again when policies change.
    pub(super) async fn count_running(&mut self, action: &str) -> Result<()> {
        if self.counted.contains(action) {
            return Ok(());
        }
        // For a single value, SQLite would search the index by action, which holds its whole history.
        let query = unfinished::with_status(unfinished::under_way())
            .and(Condition::Ge("action", action.into()))
            .and(Condition::Le("action", action.into()))
            .limit(self.settings.max_waiting as u64);
        let mut keys = BTreeMap::new();
        let ids = self.services.store.ids(Execution::COLLECTION, &query).await?;
        let (query, mut after) = (Query::filter(Condition::IdIn(ids)), None);
        while let Some(page) = self.services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            for execution in page {
                let mut limits = limits_for(&self.services, &execution).await?;
                limits.retain(|limit| execution.permits.iter().all(|held| held.key != limit.key));
                if limits.is_empty() || execution.status.is_completed() {
                    continue;
                }
                assign_free_slots(&self.services, execution.id, &limits).await?;
                keys.extend(limits.into_iter().map(|limit| (limit.key, limit.threshold)));
            }
        }
        if !keys.is_empty() {
            let services = self.services.clone();
            self.tasks.spawn(async move {
                compare_keys(&services, keys.into_iter().collect(), Vec::new()).await;
                StepOutcome::Nothing
            });
        }
        self.counted.insert(action.to_owned());
        Ok(())
    }

    // --- checks ------------------------------------------------------------------------------------------------

    pub(super) fn needs_check(&self) -> bool {
        let has_work = self.has_lost_grants || self.has_missing_waiters || self.recent_grants.next_due().is_some();
        !self.is_checking && (has_work || !self.waiters.is_empty() || !self.turns.is_empty())
    }

    /// Compares keys with the store.
    pub(super) fn check_waiters(&mut self) {
        self.is_checking = true;
        self.turns.prune();
        self.waiters.retain(|_, waiter| waiter.request().is_none_or(|known| known.made_at.elapsed() < MAX_WAITER_AGE));
        if self.has_missing_waiters && self.waiters.len() <= self.settings.max_waiting / 2 {
            self.has_missing_waiters = false;
            self.read_delayed();
        }
        let (services, started_at) = (self.services.clone(), Instant::now());
        let (doubtful, routine) = self.keys_to_check(started_at);
        let had_lost_grants = std::mem::take(&mut self.has_lost_grants);
        self.tasks.spawn(async move {
            let reports = compare_keys(&services, doubtful, routine).await;
            StepOutcome::Checked { reports, had_lost_grants, started_at }
        });
    }

    /// Selects the keys whose grants are due, and some of those for which executions wait; after a loss of grants all
    /// of them. Returns the arguments of [`compare_keys`].
    fn keys_to_check(&self, now: Instant) -> (Vec<(String, u32)>, Vec<KeyCheck>) {
        let limits = self.waiters.values().filter_map(|waiter| waiter.request()?.next_limit());
        let awaited: BTreeMap<&str, u32> = limits.map(|limit| (limit.key.as_str(), limit.threshold)).collect();
        let count = if self.has_lost_grants { awaited.len() } else { KEYS_PER_CHECK };
        let has_doubts =
            self.has_lost_grants || self.waiters.values().any(|waiter| matches!(waiter, Waiter::Failed(_)));
        let mut routine: BTreeMap<&str, Option<u32>> =
            self.recent_grants.due_keys(now).map(|key| (key, None)).collect();
        let mut doubtful = Vec::new();
        for (key, threshold) in awaited.into_iter().sample(&mut rand::rng(), count) {
            if has_doubts {
                routine.remove(key);
                doubtful.push((key.to_owned(), threshold));
            } else {
                routine.insert(key, Some(threshold));
            }
        }
        let fresh = self.recent_grants.first_fresh_tokens(now);
        let routine = routine.into_iter().map(|(key, threshold)| KeyCheck {
            key: key.to_owned(),
            threshold,
            first_fresh_token: fresh.get(key).copied(),
        });
        (doubtful, routine.collect())
    }

    pub(super) fn on_checked(
        &mut self,
        reports: Option<Vec<(String, ReconcileReport)>>,
        had_lost_grants: bool,
        started_at: Instant,
    ) {
        self.is_checking = false;
        self.check_at = Instant::now() + jittered(CHECK_INTERVAL);
        let Some(reports) = reports else {
            self.has_lost_grants |= had_lost_grants;
            return;
        };
        let due = self.recent_grants.take_due(started_at);
        self.take_over_unused_grants(&reports, &due);
        if let Some(due_at) = self.recent_grants.next_due() {
            self.check_at = self.check_at.min(due_at + jittered(GRANT_CHECK_DELAY));
        }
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
                Waiter::Queued(request, _) if request.next_limit().is_some_and(|limit| limit.key == key) => {
                    let may_be_lost = report.may_lack_waiters && request.made_at <= started_at;
                    may_be_lost || report.granted.contains(&request.execution)
                }
                // Requesting again releases the key, which the waiter holds out of order.
                Waiter::Queued(request, _) => report.granted.contains(&request.execution) && request.needs_later(&key),
                _ => false,
            });
        }
    }

    /// Schedules the executions of other nodes that haven't used their grants within the grace period.
    fn take_over_unused_grants(&mut self, reports: &[(String, ReconcileReport)], due: &HashSet<Id>) {
        let fresh = self.recent_grants.executions();
        for (key, report) in reports {
            for &id in &report.granted {
                if self.waiters.contains_key(&id) || fresh.contains(&id) {
                    continue;
                }
                if due.contains(&id) && self.tasks.len() < self.settings.max_waiting {
                    self.tasks.spawn(reread(self.services.clone(), id));
                } else {
                    self.check_later(RecentGrant { execution: id, key: key.clone(), token: None });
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
