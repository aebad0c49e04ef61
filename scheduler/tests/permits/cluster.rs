//! Three schedulers on one store, with a bus that loses messages and a coordinator that counts its failures.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use async_trait::async_trait;
use bus::{Bus, BusError, Consumer, DeadLetter, Event, Job, LocalBus, Queue, Subscription, Topic};
use coordinator::{
    AcquireOutcome, AcquireRequest, Coordinator, CoordinatorError, Grant, GrantStream, LocalCoordinator, PermitHolder,
};
use domain::{Parts, Rbac, Services, Settings};
use model::{Execution, Permit, Session, Status, SystemClock};
use scheduler::{RecoverySettings, ScheduleSettings, run_backup_scheduler, run_scheduler};
use store::{Query, StoreExt};
use tokio::sync::watch;

use crate::common::{Bench, Role, eventually, lease};

/// Random numbers by xorshift\*.
#[derive(Debug)]
pub struct Random(AtomicU64);

impl Random {
    fn seeded(name: &str) -> Arc<Self> {
        let seed: u64 =
            std::env::var("SQUALL_TEST_SEED").ok().and_then(|text| text.parse().ok()).unwrap_or_else(rand::random);
        println!("{name}: SQUALL_TEST_SEED={seed}");
        Arc::new(Self(AtomicU64::new(seed | 1)))
    }

    pub fn below(&self, bound: u64) -> u64 {
        let next = |mut x: u64| {
            x ^= x >> 12;
            x ^= x << 25;
            x ^ (x >> 27)
        };
        let before = self.0.try_update(Ordering::SeqCst, Ordering::SeqCst, |x| Some(next(x))).unwrap();
        (next(before).wrapping_mul(0x2545_f491_4f6c_dd1d) >> 33) % bound
    }
}

/// A bus that loses some messages.
#[derive(Debug)]
pub struct LossyBus {
    inner: Arc<LocalBus>,
    random: Arc<Random>,
    /// One in this many messages is lost; 0 means none.
    pub one_of: AtomicU64,
}

impl LossyBus {
    fn loses(&self) -> bool {
        let one_of = self.one_of.load(Ordering::Relaxed);
        one_of > 0 && self.random.below(one_of) == 0
    }
}

#[async_trait]
impl Bus for LossyBus {
    fn publish(&self, event: Arc<Event>) {
        if !self.loses() {
            self.inner.publish(event);
        }
    }
    fn subscribe(&self, topics: &[Topic]) -> Subscription {
        self.inner.subscribe(topics)
    }
    async fn enqueue(&self, queue: Queue, job: Job) -> Result<(), BusError> {
        if self.loses() { Ok(()) } else { self.inner.enqueue(queue, job).await }
    }
    async fn consume(&self, queue: Queue, prefetch: usize) -> Result<Consumer, BusError> {
        self.inner.consume(queue, prefetch).await
    }
    async fn queue_len(&self, queue: Queue) -> Result<usize, BusError> {
        Bus::queue_len(self.inner.as_ref(), queue).await
    }
    async fn health_check(&self) -> Result<(), BusError> {
        self.inner.health_check().await
    }
    fn dead_letters(&self) -> Result<Consumer<DeadLetter>, BusError> {
        self.inner.dead_letters()
    }
}

/// A coordinator that counts the requests and checks that have failed.
#[derive(Debug)]
struct CountingCoordinator {
    inner: LocalCoordinator,
    failures: Arc<AtomicU64>,
}

impl CountingCoordinator {
    fn count<T>(&self, outcome: Result<T, CoordinatorError>) -> Result<T, CoordinatorError> {
        self.failures.fetch_add(u64::from(outcome.is_err()), Ordering::SeqCst);
        outcome
    }
}

#[async_trait]
impl Coordinator for CountingCoordinator {
    async fn acquire(&self, request: AcquireRequest) -> Result<AcquireOutcome, CoordinatorError> {
        self.count(self.inner.acquire(request).await)
    }
    async fn release(&self, key: &str, request: &str) -> Result<(), CoordinatorError> {
        self.inner.release(key, request).await
    }
    async fn restore(&self, key: &str, limit: u32, holders: &[PermitHolder]) -> Result<(), CoordinatorError> {
        self.inner.restore(key, limit, holders).await
    }
    async fn holders(&self, key: &str) -> Result<Vec<(String, Grant)>, CoordinatorError> {
        self.count(self.inner.holders(key).await)
    }
    fn grants(&self) -> GrantStream {
        self.inner.grants()
    }
    async fn health_check(&self) -> Result<(), CoordinatorError> {
        self.inner.health_check().await
    }
}

/// Three nodes that share store, bus and coordinator. Each has its own caches and its own releaser of permits.
pub struct Cluster {
    pub bench: Bench,
    pub bus: Arc<LossyBus>,
    pub coordinator: LocalCoordinator,
    pub coordinator_failures: Arc<AtomicU64>,
    pub nodes: Vec<Bench>,
    pub schedulers: Vec<Option<Role>>,
    pub random: Arc<Random>,
}

impl Cluster {
    pub async fn new(name: &str) -> Self {
        let random = Random::seeded(name);
        let settings = Settings { redrive_after: Duration::from_millis(500), ..Settings::default() };
        let bench = Bench::with(settings.clone(), bus::LocalBusOptions::default()).await;
        let inner = Arc::new(LocalBus::default());
        let bus = Arc::new(LossyBus { inner, random: random.clone(), one_of: AtomicU64::new(0) });
        let coordinator = LocalCoordinator::new();
        let coordinator_failures = Arc::<AtomicU64>::default();
        let node = |_| {
            let (store, clock) = (bench.store.clone(), Arc::new(SystemClock));
            let coordinator =
                Arc::new(CountingCoordinator { inner: coordinator.clone(), failures: coordinator_failures.clone() });
            let services = Services::new(Parts {
                bus: bus.clone(),
                coordinator,
                clock,
                ..Parts::single_node(store.clone(), settings.clone(), Rbac::Off)
            });
            Bench { services, store, dir: bench.dir.clone() }
        };
        let nodes: Vec<Bench> = (0..3).map(node).collect();
        let mut cluster = Self { bench, bus, coordinator, coordinator_failures, nodes, schedulers: Vec::new(), random };
        cluster.schedulers = (0..3).map(|n| Some(cluster.scheduler(n))).collect();
        cluster
    }

    pub fn scheduler(&self, node: usize) -> Role {
        Role::start(|cancel| run_scheduler(self.nodes[node].services.clone(), ScheduleSettings::default(), cancel))
    }

    pub fn backup(&self) -> Role {
        let settings = RecoverySettings {
            interval: Duration::from_millis(100),
            backoff: Duration::from_millis(300),
            max_backoff: Duration::from_millis(1_000),
            ..RecoverySettings::default()
        };
        let own = Session { node: "n1".to_owned(), epoch: 1 };
        let session = watch::channel(Some(own.clone())).1;
        let (services, live) = (self.nodes[0].services.clone(), Arc::new(move || Some(vec![own.clone()])));
        Role::start(|cancel| run_backup_scheduler(services, settings, lease(1), session, live, cancel))
    }

    pub async fn kill(&mut self, node: usize) {
        if let Some(role) = self.schedulers[node].take() {
            role.kill().await;
        }
    }

    pub fn revive(&mut self) {
        for node in 0..self.schedulers.len() {
            if self.schedulers[node].is_none() {
                self.schedulers[node] = Some(self.scheduler(node));
            }
        }
    }

    pub async fn all_over(&self, count: u64) {
        let patience = Instant::now() + Duration::from_secs(60);
        loop {
            let mut over = 0;
            for status in Status::ALL.into_iter().filter(|status| status.is_completed()) {
                over += self.bench.count(status).await;
            }
            if over == count {
                return;
            }
            if Instant::now() > patience {
                let open = self.bench.store.find_all::<Execution>(&Query::all()).await.unwrap();
                let open: Vec<_> = open.iter().filter(|e| !e.status.is_completed()).take(5).collect();
                panic!("{over} of {count} are over; open: {open:#?}");
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    /// Waits until neither the store nor the coordinator has a permit.
    pub async fn nothing_is_held(&self, keys: &[String]) {
        // The store updates its count shortly after a commit.
        eventually("the store has no permits", || async { (self.bench.total::<Permit>().await == 0).then_some(()) })
            .await;
        for key in keys {
            eventually("the coordinator knows no holders", || async {
                self.coordinator.holders(key).await.unwrap().is_empty().then_some(())
            })
            .await;
        }
    }
}
