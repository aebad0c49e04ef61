//! The cost of concurrency policies doesn't grow with the number of schedulers, and their checks still find what is lost.

use std::sync::Arc;
use std::time::Duration;

use crate::common::{Bench, Role, Seen, eventually, object, run_actions};
use async_trait::async_trait;
use coordinator::{
    AcquireOutcome, AcquireRequest, Coordinator, CoordinatorError, Grant, GrantStream, LocalCoordinator, PermitHolder,
};
use domain::Parts;
use futures::future::join_all;
use model::{Collection, Execution, Id, Policy, Resource, Status};
use parking_lot::Mutex;
use scheduler::{ScheduleSettings, run_scheduler};
use serde_json::json;
use store::{Batch, Document, Query, SqliteStore, Store, StoreExt, WriteOutcome};
use test_services::intercept::{Intercept, Intercepted};

#[derive(Debug, Default)]
struct Counts {
    /// Calls that are an entry each in the Raft log.
    entries: usize,
    commits: usize,
    execution_reads: usize,
    execution_queries: usize,
    checked_keys: Vec<String>,
}

/// The store and the coordinator as one node uses them.
#[derive(Debug, Clone)]
struct Meter {
    store: Arc<SqliteStore>,
    coordinator: LocalCoordinator,
    counts: Arc<Mutex<Counts>>,
    /// The next release of this request is lost.
    lost_release: Arc<Mutex<Option<String>>>,
}

#[async_trait]
impl Intercept for Meter {
    fn inner(&self) -> &dyn Store {
        &*self.store
    }
    async fn commit(&self, batch: Batch) -> store::Result<Vec<WriteOutcome>> {
        self.counts.lock().commits += 1;
        self.store.commit(batch).await
    }
    async fn get(&self, collection: &'static Collection, id: Id) -> store::Result<Option<Document>> {
        self.counts.lock().execution_reads += usize::from(collection.name == Execution::COLLECTION.name);
        self.store.get(collection, id).await
    }
    async fn find(&self, collection: &'static Collection, query: &Query) -> store::Result<Vec<Document>> {
        let found = self.store.find(collection, query).await;
        self.counts.lock().execution_queries += usize::from(collection.name == Execution::COLLECTION.name);
        found
    }
}

#[async_trait]
impl Coordinator for Meter {
    async fn acquire(&self, request: AcquireRequest) -> Result<AcquireOutcome, CoordinatorError> {
        self.counts.lock().entries += 1;
        self.coordinator.acquire(request).await
    }
    async fn release(&self, key: &str, request: &str) -> Result<(), CoordinatorError> {
        self.counts.lock().entries += 1;
        let is_lost = self.lost_release.lock().take_if(|lost| lost.as_str() == request).is_some();
        if is_lost { Ok(()) } else { self.coordinator.release(key, request).await }
    }
    async fn restore(&self, key: &str, limit: u32, holders: &[PermitHolder]) -> Result<(), CoordinatorError> {
        self.counts.lock().entries += 1;
        self.coordinator.restore(key, limit, holders).await
    }
    async fn holders(&self, key: &str) -> Result<Vec<(String, Grant)>, CoordinatorError> {
        self.counts.lock().entries += 1;
        self.coordinator.holders(key).await
    }
    async fn recent_holders(&self, key: &str) -> Result<Vec<(String, Grant)>, CoordinatorError> {
        self.counts.lock().checked_keys.push(key.to_owned());
        self.coordinator.holders(key).await
    }
    fn grants(&self) -> GrantStream {
        self.coordinator.grants()
    }
    async fn health_check(&self) -> Result<(), CoordinatorError> {
        self.coordinator.health_check().await
    }
}

/// A node with a bus of its own, so that it schedules and runs the executions that it accepts.
struct Node {
    bench: Bench,
    meter: Meter,
    scheduler: Role,
    runner: (Role, Arc<Mutex<Seen>>),
}

struct Cluster {
    /// For the test's own reads and writes, which aren't counted.
    bench: Bench,
    coordinator: LocalCoordinator,
    nodes: Vec<Node>,
}

impl Cluster {
    async fn new(size: usize, settings: ScheduleSettings) -> Self {
        let (bench, coordinator) = (Bench::new().await, LocalCoordinator::new());
        let node = |_| {
            let (store, coordinator) = (bench.store.clone(), coordinator.clone());
            let meter = Meter { store, coordinator, counts: Arc::default(), lost_release: Arc::default() };
            let (store, coordinator) = (Arc::new(Intercepted(meter.clone())), Arc::new(meter.clone()));
            let bench = bench.with_parts(Parts { store, coordinator, ..bench.parts() });
            let scheduler = Role::start(|cancel| run_scheduler(bench.services.clone(), settings.clone(), cancel));
            Node { runner: run_actions(&bench.services, 8, Duration::ZERO), bench, meter, scheduler }
        };
        let nodes = (0..size).map(node).collect();
        let cluster = Self { bench, coordinator, nodes };
        cluster.until_all("have read the delayed executions", |counts| counts.execution_queries > 0).await;
        cluster
    }

    async fn until_all(&self, what: &str, condition: impl Fn(&Counts) -> bool) {
        let is_met = || self.nodes.iter().all(|node| condition(&node.meter.counts.lock()));
        eventually(&format!("all nodes {what}"), || async { is_met().then_some(()) }).await;
    }

    /// Waits until each node has checked a policy's key this many more times.
    async fn until_checked(&self, policy: Id, times: usize) {
        self.nodes.iter().for_each(|node| node.meter.counts.lock().checked_keys.clear());
        let key = policy.to_string();
        let is_checked = |counts: &Counts| counts.checked_keys.iter().filter(|found| **found == key).count() >= times;
        self.until_all("have checked the key", is_checked).await;
    }

    async fn until_count(&self, status: Status, count: u64) {
        let what = format!("{count} are {status}");
        eventually(&what, || async { (self.bench.count(status).await == count).then_some(()) }).await;
    }

    /// Returns the entries, commits and reads of executions since the last call.
    fn take_counts(&self) -> (usize, usize, usize) {
        let all = self.nodes.iter().map(|node| std::mem::take(&mut *node.meter.counts.lock()));
        all.fold((0, 0, 0), |sum, node| (sum.0 + node.entries, sum.1 + node.commits, sum.2 + node.execution_reads))
    }

    async fn add_policy(&self, name: &str, action: &str, threshold: u32) -> Id {
        self.bench.add_policy(name, action, "action.concurrency", json!({"threshold": threshold})).await;
        self.bench.store.find_first::<Policy>(&Query::eq("name", name)).await.unwrap().unwrap().id
    }

    async fn set_threshold(&self, id: Id, threshold: u32) {
        let mut policy = self.bench.store.read::<Policy>(id).await.unwrap().unwrap();
        policy.doc.parameters = object(json!({"threshold": threshold}));
        self.bench.store.update(policy).await.unwrap();
        self.publish(id);
    }

    fn publish(&self, policy: Id) {
        self.nodes.iter().for_each(|node| node.bench.services.publish_change::<Policy>(policy));
    }

    /// Requests executions on all nodes in turn.
    async fn request_many(&self, action: &str, count: usize) {
        join_all(self.nodes.iter().cycle().take(count).map(|node| node.bench.request(action, json!({})))).await;
    }

    async fn request(&self, node: usize, until: Status) -> Id {
        let id = self.nodes[node].bench.request("p.noop", json!({})).await.id;
        self.bench.becomes(id, until).await.id
    }

    fn hold(&self, is_held: bool) {
        self.nodes.iter().for_each(|node| node.runner.1.lock().held = is_held);
    }

    async fn assert_run_in_order(&self, ids: &[Id]) {
        let mut ends = Vec::new();
        for id in ids {
            ends.push(self.bench.becomes(*id, Status::Succeeded).await.end_timestamp);
        }
        assert!(ends.is_sorted(), "{ends:?}");
    }
}

async fn assert_costs(size: usize) {
    // No node takes over from another one that is only slow.
    let settings = ScheduleSettings { grant_grace_period: Duration::from_secs(600), ..ScheduleSettings::default() };
    let cluster = Cluster::new(size, settings).await;
    cluster.bench.add_action("p.blocked", json!({})).await;
    let blocking = cluster.add_policy("none", "p.blocked", 0).await;
    cluster.add_policy("one", "p.noop", 1).await;
    let unrelated = cluster.add_policy("unrelated", "p.greet", 1).await;
    cluster.request_many("p.blocked", 300).await;
    cluster.until_count(Status::Delayed, 300).await;
    cluster.until_checked(blocking, 1).await;
    assert_eq!(cluster.take_counts(), (300, 600, 0), "requests that wait");

    cluster.set_threshold(unrelated, 2).await;
    cluster.until_checked(blocking, 3).await;
    assert_eq!(cluster.take_counts(), (0, 0, 0), "the edit of an unrelated policy");

    cluster.hold(true);
    cluster.request(0, Status::Running).await;
    cluster.request_many("p.noop", 99).await;
    cluster.until_count(Status::Delayed, 399).await;
    cluster.hold(false);
    cluster.until_count(Status::Succeeded, 100).await;
    cluster.until_checked(blocking, 2).await;
    // Request, wait, admit, claim and finish. The first one doesn't wait.
    let (entries, commits, reads) = cluster.take_counts();
    assert_eq!((commits, reads), (5 * 100 - 1, 0));
    // A check that coincides with the first handover may look closer.
    assert!((200..=200 + 2 * size).contains(&entries), "{entries} entries for 100 executions on {size} nodes");
}

#[tokio::test]
async fn costs_are_the_same_with_more_schedulers() {
    join_all([2, 9].map(assert_costs)).await;
}

#[tokio::test]
async fn grants_that_were_used_cost_other_schedulers_no_entries() {
    let mut cluster = Cluster::new(4, ScheduleSettings::default()).await;
    let policy = cluster.add_policy("one", "p.noop", 1).await;
    let key = policy.to_string();
    // Another node passes the permit on before the schedulers get to run.
    let ids = [0, 1, 2].map(|n| Id::of_content(&[n]).to_string());
    for request in ids.clone() {
        cluster.coordinator.acquire(AcquireRequest { key: key.clone(), limit: 1, request, wait: true }).await.unwrap();
    }
    for request in &ids {
        cluster.coordinator.release(&key, request).await.unwrap();
    }
    cluster.until_checked(policy, 1).await;
    assert_eq!(cluster.take_counts(), (0, 0, 0));

    // One that isn't used is taken over, although the other schedulers have no waiters.
    cluster.hold(true);
    let ids = [cluster.request(0, Status::Running).await, cluster.request(3, Status::Delayed).await];
    cluster.nodes.remove(3).scheduler.kill().await;
    cluster.hold(false);
    cluster.assert_run_in_order(&ids).await;
}

#[tokio::test]
async fn checks_find_a_lost_release_and_a_forgotten_waiter() {
    let cluster = Cluster::new(3, ScheduleSettings::default()).await;
    let key = cluster.add_policy("one", "p.noop", 1).await.to_string();
    cluster.hold(true);
    let mut ids = vec![cluster.request(0, Status::Running).await];
    for node in [1, 2, 0] {
        ids.push(cluster.request(node, Status::Delayed).await);
    }
    *cluster.nodes[1].meter.lost_release.lock() = Some(ids[1].to_string());
    cluster.coordinator.release(&key, &ids[3].to_string()).await.unwrap();
    cluster.hold(false);
    cluster.assert_run_in_order(&ids).await;
}

#[tokio::test]
async fn waiters_of_all_nodes_keep_their_order_when_their_policy_changes() {
    for is_replaced in [false, true] {
        let cluster = Cluster::new(3, ScheduleSettings::default()).await;
        let policy = cluster.add_policy("none", "p.noop", 0).await;
        let mut ids = Vec::new();
        for n in 0..12 {
            ids.push(cluster.request(n % 3, Status::Delayed).await);
        }
        cluster.until_checked(policy, 1).await;
        if is_replaced {
            cluster.bench.store.remove::<Policy>(policy).await.unwrap();
            cluster.publish(cluster.add_policy("one", "p.noop", 1).await);
        } else {
            cluster.set_threshold(policy, 1).await;
        }
        cluster.assert_run_in_order(&ids).await;
    }
}

#[tokio::test]
async fn running_execution_counts_under_a_new_key() {
    let cluster = Cluster::new(2, ScheduleSettings::default()).await;
    let former = cluster.add_policy("former", "p.noop", 1).await;
    cluster.hold(true);
    let ids = [cluster.request(0, Status::Running).await, cluster.request(1, Status::Delayed).await];
    cluster.bench.store.remove::<Policy>(former).await.unwrap();
    let current = cluster.add_policy("current", "p.noop", 1).await;
    cluster.publish(current);
    let waits = || async { (cluster.bench.read(ids[1]).await.waits_for == [current.to_string()]).then_some(()) };
    eventually("the second one waits for the new key", waits).await;
    cluster.hold(false);
    cluster.assert_run_in_order(&ids).await;
}
