//! A host that keeps executions in memory, and engines that use it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use expr::{DecryptError, KeyLookup, KeyRequest};
use futures::future::BoxFuture;
use model::{Clock, GuardOutcome, Id, Object, SystemClock, Timestamp};
use parking_lot::Mutex;
use serde_json::{Value, json};
pub use test_support::workflows::id;
use test_support::workflows::sqlite::Database;
use workflow::engine::{
    Begin, ChildExecutionRequest, ControlRequest, DatastoreValues, Engine, HostError, LaunchOutcome, Options,
    StatusReport, WorkflowHost, message,
};
use workflow::orquesta::{Document, Status};
use workflow_state::{Message, WorkflowState};

/// Host that keeps executions in memory. If `fail_every` is set, every n-th call fails.
#[derive(Debug, Default)]
pub struct World {
    pub orders: Mutex<BTreeMap<Id, ChildExecutionRequest>>,
    pub reports: Mutex<Vec<StatusReport>>,
    pub control_requests: Mutex<Vec<ControlRequest>>,
    pub calls: Mutex<u32>,
    pub fail_every: u32,
    /// Makes results that aren't part of messages unavailable.
    pub without_results: bool,
    /// Gives up all work that is tried again, as if it had crashed nodes.
    pub gives_up: Mutex<bool>,
    /// Tasks whose ids belong to the executions of other tasks, as if the state had been restored.
    pub diverged_tasks: Mutex<Vec<String>>,
}

impl World {
    fn call(&self) -> Result<(), HostError> {
        let mut calls = self.calls.lock();
        *calls += 1;
        if self.fail_every > 0 && calls.is_multiple_of(self.fail_every) {
            return Err(HostError("not now".to_owned()));
        }
        Ok(())
    }

    pub fn end(&self) -> Option<StatusReport> {
        self.reports.lock().iter().find(|report| report.status.is_completed()).cloned()
    }
}

#[async_trait]
impl WorkflowHost for World {
    async fn launch(&self, _: Id, order: &ChildExecutionRequest) -> Result<LaunchOutcome, HostError> {
        if order.action == "no.such" {
            // Such a reason may quote a parameter of any size.
            return Ok(LaunchOutcome::Refused("Action \"no.such\" cannot be found. ".repeat(50_000)));
        }
        let known = self.orders.lock().insert(order.id, order.clone());
        assert!(known.is_none_or(|known| known == *order), "an id was used for two orders");
        // The call may fail although it took effect.
        self.call()?;
        Ok(LaunchOutcome::Requested)
    }

    async fn has_diverged(&self, orders: &[&ChildExecutionRequest]) -> Result<bool, HostError> {
        Ok(orders.iter().any(|order| self.diverged_tasks.lock().contains(&order.task)))
    }

    async fn report(&self, _: Id, report: &StatusReport) -> Result<(), HostError> {
        assert!(report.revision > 0, "a report has no place among others");
        self.call()?;
        self.reports.lock().push(report.clone());
        Ok(())
    }

    async fn forward(&self, _: Id, request: &ControlRequest) -> Result<(), HostError> {
        self.control_requests.lock().push(request.clone());
        Ok(())
    }

    async fn result(&self, execution: Id) -> Result<model::Json, HostError> {
        if self.without_results {
            return Err(HostError("not now".to_owned()));
        }
        Ok(json!({"of": execution}).into())
    }

    async fn fetch_keys(&self, _: &Object, keys: &[KeyRequest]) -> Result<DatastoreValues, HostError> {
        // Returns additional keys, so that the limit is reached in a few rounds.
        let with_others = |key: &KeyRequest| {
            let KeyRequest { scope, name } = key.clone();
            (0..100).map(move |n| KeyRequest { scope, name: format!("{name}{}", "'".repeat(n)) })
        };
        let answer = KeyLookup::Value { value: "x".to_owned(), secret: false };
        Ok(keys.iter().flat_map(with_others).map(|key| (key, answer.clone())).collect())
    }

    async fn guard(&self, _: Id, _: Timestamp, future: BoxFuture<'_, ()>) -> Result<GuardOutcome<()>, HostError> {
        if *self.gives_up.lock() {
            return Ok(GuardOutcome::GivenUp("it crashes nodes".to_owned()));
        }
        future.await;
        Ok(GuardOutcome::Done(()))
    }

    fn decrypt(&self, _: &str) -> Result<String, DecryptError> {
        Err(DecryptError::NoKey)
    }
}

pub fn now() -> Timestamp {
    SystemClock.now()
}

pub fn begin(text: &str, inputs: Value) -> Begin {
    let Value::Object(inputs) = inputs else { panic!("inputs are a mapping") };
    Begin {
        id: id(1),
        execution: id(2),
        document: Document::load(text).unwrap(),
        context: Object::new(),
        inputs,
        untrusted: Default::default(),
        has_secrets: false,
    }
}

pub fn engine(state: &Arc<dyn WorkflowState>, world: &Arc<World>, cached: usize) -> Arc<Engine> {
    let options =
        Options { hold: Duration::from_millis(200), look_every: Duration::from_millis(100), cache_bytes: cached << 20 };
    Arc::new(Engine::new(state.clone(), world.clone(), Arc::new(SystemClock), options))
}

/// Creates a database, and an engine on it that caches `cached` MiB of workflows.
pub async fn setup(world: World, cached: usize) -> (Database, Arc<dyn WorkflowState>, Arc<World>, Arc<Engine>) {
    let database = Database::new();
    let state: Arc<dyn WorkflowState> = database.state().await;
    let world = Arc::new(world);
    let engine = engine(&state, &world, cached);
    (database, state, world, engine)
}

/// Delivers a result for each order, some of them twice, until the workflow has completed.
pub async fn play(
    engine: &Engine,
    world: &World,
    result: impl Fn(&ChildExecutionRequest) -> (Status, Value),
) -> StatusReport {
    let deadline = Instant::now() + Duration::from_secs(60);
    let mut done: BTreeMap<Id, ()> = BTreeMap::new();
    loop {
        if let Some(end) = world.end() {
            return end;
        }
        assert!(Instant::now() < deadline, "stuck: {:?}", world.reports.lock());
        let open: Vec<ChildExecutionRequest> =
            world.orders.lock().values().filter(|order| !done.contains_key(&order.id)).cloned().collect();
        if open.is_empty() {
            engine.process_one().await.unwrap();
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        for order in open.into_iter().rev() {
            let (status, result) = result(&order);
            let message = message::status(order.id, 1, status, Some(&result), now());
            engine.deliver(id(1), &message).await.unwrap();
            if order.item.is_some_and(|item| item % 2 == 0) {
                engine.deliver(id(1), &message).await.unwrap();
            }
            done.insert(order.id, ());
        }
    }
}

/// Returns a message with the status of an execution.
pub fn told(world: &World, task: &str, item: Option<u32>, status: Status) -> Message {
    let orders = world.orders.lock();
    let order = orders.values().find(|order| order.task == task && order.item == item).unwrap();
    message::status(order.id, 1, status, Some(&json!(1)), now())
}
