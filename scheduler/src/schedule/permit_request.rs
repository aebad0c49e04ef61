//! Acquires the permits that one execution needs.
//!
//! An execution needs one permit for each of its keys. It requests them in the order of the keys, and keeps the permits
//! that it has while it waits for the next. All executions use the same order, so the one that holds the highest
//! requested key never waits for any of the others, and they can't deadlock. After the coordinator has lost its state,
//! an execution may hold a later key but have lost an earlier one; therefore it releases the later ones whenever it has
//! to wait.

use std::time::Duration;

use coordinator::{AcquireOutcome, AcquireRequest, Coordinator, CoordinatorError, Grant};
use domain::executions::wait::permits::Limit;
use model::{Execution, GrantedPermit, Id, Timestamp};
use tokio::time::Instant;

use super::waiter_cache::CachedExecution;

const COORDINATOR_TIMEOUT: Duration = Duration::from_secs(5);

/// An execution that needs permits, and those that it was granted.
///
/// The coordinator knows both, too: forgetting a request and making it again changes nothing.
#[derive(Debug, Clone)]
pub(super) struct PermitRequest {
    pub execution: Id,
    /// Time of the execution's request. Older ones come first.
    pub requested_at: Timestamp,
    /// Time at which this node began to acquire the permits.
    pub made_at: Instant,
    /// Sorted by rank, without duplicates.
    pub limits: Vec<Limit>,
    /// The permits for the first of the limits.
    pub granted: Vec<GrantedPermit>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Acquired {
    /// The execution has all its permits.
    All,
    /// The coordinator has put the execution into the queue of the next key.
    Queued,
    /// The limit with this index has no free permit, and doesn't let the execution wait. It holds no other permits either.
    Rejected(usize),
}

impl PermitRequest {
    pub(super) fn new(execution: &Execution, mut limits: Vec<Limit>) -> Self {
        limits.sort_by(|a, b| a.rank().cmp(&b.rank()));
        limits.dedup_by(|a, b| a.key == b.key);
        Self {
            execution: execution.id,
            requested_at: execution.start_timestamp,
            made_at: Instant::now(),
            limits,
            granted: Vec::new(),
        }
    }

    pub(super) fn keys(&self) -> Vec<String> {
        self.limits.iter().map(|limit| limit.key.clone()).collect()
    }

    /// Returns the limit whose permit is missing; `None` if the execution has all permits.
    pub(super) fn next_limit(&self) -> Option<&Limit> {
        self.limits.get(self.granted.len())
    }

    /// Returns `true` if a key comes after the one whose permit is missing.
    pub(super) fn needs_later(&self, key: &str) -> bool {
        self.limits.iter().skip(self.granted.len() + 1).any(|limit| limit.key == key)
    }

    /// Adds a permit. Returns `false` if another one is missing.
    pub(super) fn add_grant(&mut self, key: &str, grant: Grant) -> bool {
        let is_next = self.next_limit().is_some_and(|limit| limit.key == key);
        if is_next {
            self.granted.push(GrantedPermit { key: key.to_owned(), slot: grant.slot, token: grant.token });
        }
        is_next
    }

    /// Acquires the missing permits, one after the other. Each call has its own deadline, because there may be a
    /// thousand.
    pub(super) async fn acquire(&mut self, coordinator: &dyn Coordinator) -> Result<Acquired, CoordinatorError> {
        let request = self.execution.to_string();
        while let Some(Limit { key, threshold, cancel }) = self.next_limit().cloned() {
            let call = AcquireRequest { key: key.clone(), limit: threshold, request: request.clone(), wait: !cancel };
            match in_time(coordinator.acquire(call)).await? {
                AcquireOutcome::Granted(grant) => {
                    self.add_grant(&key, grant);
                }
                AcquireOutcome::Queued => {
                    for later in &self.limits[self.granted.len() + 1..] {
                        in_time(coordinator.release(&later.key, &request)).await?;
                    }
                    return Ok(Acquired::Queued);
                }
                AcquireOutcome::NoneFree => {
                    let index = self.granted.len();
                    self.granted.clear();
                    for other in self.limits.iter().filter(|other| other.key != key) {
                        in_time(coordinator.release(&other.key, &request)).await?;
                    }
                    return Ok(Acquired::Rejected(index));
                }
            }
        }
        Ok(Acquired::All)
    }
}

/// State of an execution that needs permits.
#[derive(Debug)]
pub(super) enum Waiter {
    /// A step acquires its permits.
    Acquiring {
        /// Policies have changed meanwhile, so its limits are checked again afterwards.
        again: bool,
        /// A grant, with its key, that has overtaken the outcome of the step.
        early_grant: Option<(String, Grant)>,
    },
    /// The coordinator has put it into a queue.
    Queued(PermitRequest, Option<CachedExecution>),
    /// The coordinator or the store failed. It requests again once they answer.
    Failed(PermitRequest),
}

impl Waiter {
    pub(super) const fn request(&self) -> Option<&PermitRequest> {
        match self {
            Self::Acquiring { .. } => None,
            Self::Queued(request, _) | Self::Failed(request) => Some(request),
        }
    }
}

pub(super) async fn in_time<T, E: From<CoordinatorError>>(call: impl Future<Output = Result<T, E>>) -> Result<T, E> {
    let late = |_| Err(CoordinatorError::Unavailable("no answer in time".to_owned()).into());
    tokio::time::timeout(COORDINATOR_TIMEOUT, call).await.unwrap_or_else(late)
}

#[cfg(test)]
mod tests {
    use std::sync::LazyLock;

    use coordinator::{GrantEvent, GrantStream, LocalCoordinator, PermitHolder};
    use futures::FutureExt;
    use proptest::prelude::*;
    use tokio::runtime::{Builder, Runtime};

    use super::*;

    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    enum State {
        New,
        Waits,
        Runs,
        Over,
    }

    /// Executions that acquire permits and run, in random order.
    #[derive(Debug)]
    struct World {
        coordinator: LocalCoordinator,
        grants: GrantStream,
        executions: Vec<(PermitRequest, State)>,
        /// The executions in the order in which they went on.
        started: Vec<usize>,
    }

    fn id(n: usize) -> Id {
        Id::derive("test", Timestamp::default(), &[&n.to_string()])
    }

    /// The result of a call of [`LocalCoordinator`], which never waits.
    fn now<T>(call: impl Future<Output = T>) -> T {
        static TIMERS: LazyLock<Runtime> =
            LazyLock::new(|| Builder::new_current_thread().enable_time().build().unwrap());
        let _entered = TIMERS.enter();
        call.now_or_never().unwrap()
    }

    impl World {
        /// Creates an execution for each set of keys.
        fn new(keys: Vec<Vec<Limit>>) -> Self {
            let coordinator = LocalCoordinator::new();
            let request = |(n, mut limits): (usize, Vec<Limit>)| {
                limits.sort_by(|a, b| a.key.cmp(&b.key));
                limits.dedup_by(|a, b| a.key == b.key);
                let (requested_at, made_at) = (Timestamp::from_micros(n as i64), Instant::now());
                (PermitRequest { execution: id(n), requested_at, made_at, limits, granted: Vec::new() }, State::New)
            };
            let executions = keys.into_iter().enumerate().map(request).collect();
            Self { grants: coordinator.grants(), coordinator, executions, started: Vec::new() }
        }

        /// Starts an execution, or ends it.
        fn step(&mut self, n: usize) {
            match self.executions[n].1 {
                State::New => self.acquire(n),
                State::Runs => {
                    self.executions[n].1 = State::Over;
                    for key in self.executions[n].0.keys() {
                        now(self.coordinator.release(&key, &id(n).to_string())).unwrap();
                    }
                }
                State::Waits | State::Over => {}
            }
            self.receive_grants();
        }

        fn acquire(&mut self, n: usize) {
            let (request, state) = &mut self.executions[n];
            *state = match now(request.acquire(&self.coordinator)).unwrap() {
                Acquired::All => State::Runs,
                Acquired::Queued => State::Waits,
                Acquired::Rejected(_) => State::Over,
            };
            if *state == State::Runs {
                self.started.push(n);
            }
            for limit in &self.executions[n].0.limits {
                let running = self.holders(&limit.key).len();
                assert!(running <= limit.threshold as usize, "{running} run under {limit:?}");
            }
        }

        fn receive_grants(&mut self) {
            while let Some(Some(event)) = self.grants.next().now_or_never() {
                let GrantEvent::Granted { key, request, grant } = event else { continue };
                let n = (0..self.executions.len()).find(|n| id(*n).to_string() == request).unwrap();
                if self.executions[n].1 == State::Waits && self.executions[n].0.add_grant(&key, grant) {
                    self.acquire(n);
                }
            }
        }

        /// The running executions under a key, with their slots.
        fn holders(&self, key: &str) -> Vec<PermitHolder> {
            let running = self.executions.iter().filter(|(_, state)| *state == State::Runs);
            let holder = |(request, _): &(PermitRequest, State)| {
                let held = request.granted.iter().find(|held| held.key == key)?;
                Some(PermitHolder { request: request.execution.to_string(), slot: held.slot })
            };
            running.filter_map(holder).collect()
        }

        /// The coordinator loses a key. It is told which executions run, and those that wait request again some time.
        fn lose(&mut self, limit: &Limit) {
            now(self.coordinator.restore(&limit.key, limit.threshold, &self.holders(&limit.key))).unwrap();
            while self.grants.next().now_or_never().is_some() {}
            for (request, state) in &mut self.executions {
                if *state == State::Waits {
                    *state = State::New;
                    request.granted.clear();
                }
            }
        }

        /// Runs everything that is left.
        fn finish(&mut self) {
            while self.executions.iter().any(|(_, state)| *state != State::Over) {
                let next = self.executions.iter().position(|(_, state)| matches!(state, State::New | State::Runs));
                let next = next.unwrap_or_else(|| panic!("they wait for each other: {self:#?}"));
                self.step(next);
            }
        }
    }

    fn limit(key: usize, cancel: bool) -> Limit {
        Limit { key: format!("k{key}"), threshold: 1 + key as u32 % 3, cancel }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(200))]
        /// At most `threshold` executions of a key run, and all run in the end, whatever the coordinator loses.
        #[test]
        fn thresholds_hold_and_nobody_deadlocks(
            keys in prop::collection::vec(prop::collection::vec(0usize..4, 0..4), 1..40),
            steps in prop::collection::vec((any::<prop::sample::Index>(), prop::option::weighted(0.05, 0usize..4)), 0..300),
            cancel in any::<bool>(),
        ) {
            let limits = |keys: Vec<usize>| keys.into_iter().map(|key| limit(key, cancel && key == 0)).collect();
            let mut world = World::new(keys.into_iter().map(limits).collect());
            for (execution, lost) in steps {
                match lost {
                    Some(key) => world.lose(&limit(key, false)),
                    None => world.step(execution.index(world.executions.len())),
                }
            }
            world.finish();
        }

        /// Executions under one key run in the order of their requests.
        #[test]
        fn permits_are_granted_in_order(threshold in 1u32..4, ends in prop::collection::vec(any::<bool>(), 40)) {
            let limit = Limit { key: "k".to_owned(), threshold, cancel: false };
            let mut world = World::new(vec![vec![limit]; ends.len()]);
            for (n, ends) in ends.into_iter().enumerate() {
                world.step(n);
                let running = world.executions.iter().position(|(_, state)| *state == State::Runs);
                if let Some(running) = running.filter(|_| ends) {
                    world.step(running);
                }
            }
            world.finish();
            prop_assert_eq!(world.started, (0..40).collect::<Vec<_>>());
        }
    }
}
