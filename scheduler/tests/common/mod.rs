//! Test environment: services on a real SQLite store and the in-process bus, sample resources, and a runner that only
//! simulates actions.

use std::collections::HashMap;
use std::future::Future;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bus::{Job, LocalBus, LocalBusOptions, Queue};
use domain::executions::run::workflows::WorkflowService;
use domain::executions::{Call, Outcome, claim, finish, request};
use domain::rules::{RuleInput, create};
use domain::triggers::{NewTriggerInstance, dispatch, register_type};
use domain::{Parts, Rbac, Services, Settings};
use model::{
    Claim, Execution, Id, Invocation, Lease, Object, Rule, RuleEnforcement, RunnerInfo, Session, Status,
    TriggerInstance, Versioned,
};
use parking_lot::Mutex;
use scheduler::{RecoverySettings, run_backup_scheduler};
use serde_json::{Value, json};
use store::{Condition, Query, SqliteStore, StoreExt};
use test_services::{insert, open_store, read_execution};
use test_support::resources;
pub use test_support::{TEST_TIMEOUT, eventually, object};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

pub struct Bench {
    pub services: Arc<Services>,
    pub store: Arc<SqliteStore>,
    pub dir: Arc<tempfile::TempDir>,
}

/// Awaits something that takes one of the scheduler's longer intervals, while tokio's clock skips up to ten seconds.
///
/// The clock is paused only for each jump. Otherwise it would run ahead whenever all tasks wait for the store's thread.
pub async fn fast_forward<T>(future: impl Future<Output = T>) -> T {
    let mut future = Box::pin(future);
    for _ in 0..10 {
        if let Ok(value) = tokio::time::timeout(Duration::from_millis(50), &mut future).await {
            return value;
        }
        tokio::time::pause();
        tokio::time::advance(Duration::from_secs(1)).await;
        tokio::time::resume();
    }
    future.await
}

/// A running role; stopped and joined by [`Role::stop`], aborted when dropped.
pub struct Role {
    cancel: CancellationToken,
    task: Option<JoinHandle<()>>,
}

impl Role {
    pub fn start<F: Future<Output = ()> + Send + 'static>(run: impl FnOnce(CancellationToken) -> F) -> Self {
        let cancel = CancellationToken::new();
        Self { task: Some(tokio::spawn(run(cancel.clone()))), cancel }
    }

    pub async fn stop(mut self) {
        self.cancel.cancel();
        self.task.take().unwrap().await.unwrap();
    }

    /// Aborts the role, like a crash.
    pub async fn kill(mut self) {
        let task = self.task.take().unwrap();
        task.abort();
        let _ = task.await;
    }
}

impl Drop for Role {
    fn drop(&mut self) {
        if let Some(task) = &self.task {
            task.abort();
        }
    }
}

/// A lease that lasts for the whole test.
pub fn lease(epoch: u64) -> watch::Receiver<Option<Lease>> {
    let valid_until = Instant::now() + Duration::from_secs(3_600);
    // The lease must stay valid when the sender is gone.
    let (sender, receiver) = watch::channel(Some(Lease { epoch, valid_until }));
    std::mem::forget(sender);
    receiver
}

impl Bench {
    pub async fn new() -> Self {
        Self::with(Settings::default(), LocalBusOptions::default()).await
    }

    pub async fn with(settings: Settings, bus: LocalBusOptions) -> Self {
        let dir = Arc::new(tempfile::tempdir().unwrap());
        let store = Arc::new(open_store(dir.path()).await);
        let services = Services::new(Parts {
            bus: Arc::new(LocalBus::new(bus)),
            ..Parts::single_node(store.clone(), settings, Rbac::Off)
        });
        let bench = Self { services, store, dir };
        bench.insert_resources().await;
        bench
    }

    /// Returns parts with the same store and settings, and a new bus and coordinator.
    pub fn parts(&self) -> Parts {
        Parts::single_node(self.store.clone(), self.services.settings.clone(), Rbac::Off)
    }

    /// Returns a bench on the same store with services of these parts.
    pub fn with_parts(&self, parts: Parts) -> Self {
        Self { services: Services::new(parts), store: self.store.clone(), dir: self.dir.clone() }
    }

    /// Returns services on the same store with a new bus and new caches, as after a restart.
    pub fn restarted(&self) -> Self {
        self.with_parts(self.parts())
    }

    /// Returns services on the same store with another bus.
    pub fn on(&self, bus: Arc<dyn bus::Bus>) -> Self {
        self.with_parts(Parts { bus, ..self.parts() })
    }

    /// Returns services that read and write the same data through another store.
    pub fn through(&self, store: Arc<dyn store::Store>) -> Self {
        self.with_parts(Parts { store, ..self.parts() })
    }

    /// Returns the bench with a workflow engine. The store and the bus stay the same.
    pub fn with_workflows(
        &self,
        engine: Arc<impl WorkflowService + domain::executions::admit::rerun_planner::RerunPlanner + 'static>,
    ) -> Self {
        let parts = Parts { bus: self.services.bus.clone(), ..self.parts() };
        Self {
            services: Services::with_workflows(parts, |_| engine).0,
            store: self.store.clone(),
            dir: self.dir.clone(),
        }
    }

    async fn insert_resources(&self) {
        insert(&self.services, &resources::runner_type("noop")).await;
        self.add_action("p.noop", json!({})).await;
        let greet = json!({
            "name": {"type": "string", "required": true},
            "count": {"type": "integer", "default": 1},
            "password": {"type": "string", "secret": true},
        });
        self.add_action("p.greet", greet).await;
        self.add_type("t.event", json!({})).await;
        let timer = json!({"type": "object", "properties": {
            "unit": {"type": "string"}, "delta": {"type": "integer"}, "date": {"type": "string"},
            "second": {}, "minute": {}, "timezone": {"type": "string"},
        }});
        for name in model::trigger::timer::TYPES {
            self.add_type(name, timer.clone()).await;
        }
    }

    pub async fn add_type(&self, reference: &str, parameters: Value) {
        register_type(&self.services, None, resources::trigger_type(reference, parameters)).await.unwrap();
    }

    pub async fn add_action(&self, reference: &str, parameters: Value) {
        insert(&self.services, &resources::action(reference, "noop", parameters)).await;
    }

    pub async fn add_policy(&self, name: &str, action: &str, policy_type: &str, parameters: Value) {
        insert(&self.services, &resources::policy(name, action, policy_type, parameters)).await;
    }

    pub fn rule(name: &str, trigger: &str, criteria: Value, action: &str, parameters: Value) -> RuleInput {
        let rule = Rule {
            id: Id::from_bytes([0; 12]),
            uid: format!("rule:r:{name}"),
            reference: format!("r.{name}"),
            name: name.to_owned(),
            pack: "r".to_owned(),
            description: None,
            rule_type: Invocation { reference: "standard".to_owned(), parameters: Object::new(), pool: None },
            trigger: String::new(),
            criteria: object(criteria),
            action: Invocation { reference: action.to_owned(), parameters: object(parameters), pool: None },
            enabled: true,
            context: Object::new(),
            tags: Vec::new(),
            metadata_file: String::new(),
            flow: model::FlowControl::default(),
            expect: None,
        };
        RuleInput { rule, trigger_type: trigger.to_owned(), trigger_parameters: Object::new() }
    }

    pub async fn add_rule(&self, input: RuleInput) -> Rule {
        create(&self.services, input).await.unwrap()
    }

    pub async fn add_timer(&self, name: &str, kind: &str, parameters: Value) -> Rule {
        let mut input = Self::rule(name, kind, json!({}), "p.noop", json!({}));
        input.trigger_parameters = object(parameters);
        self.add_rule(input).await
    }

    pub async fn event(&self, payload: Value) -> Arc<Versioned<TriggerInstance>> {
        self.event_of("t.event", payload).await
    }

    pub async fn event_of(&self, trigger: &str, payload: Value) -> Arc<Versioned<TriggerInstance>> {
        let event = NewTriggerInstance {
            trigger: trigger.to_owned(),
            payload: payload.into(),
            occurrence_time: self.services.now(),
            id: None,
            trace_context: None,
            validate: false,
            fence: None,
            only_rule: None,
        };
        dispatch(&self.services, event).await.unwrap().unwrap()
    }

    pub async fn processed(&self, id: Id) -> TriggerInstance {
        eventually("the instance is processed", || async move {
            let found = self.services.store.read::<TriggerInstance>(id).await.unwrap()?.doc;
            found.check_at.is_none().then_some(found)
        })
        .await
    }

    pub async fn executions_of(&self, instance: Id) -> Vec<Execution> {
        let query = Query::eq("trigger_instance", instance);
        docs(self.services.store.find_all::<Execution>(&query).await.unwrap())
    }

    pub async fn records_of(&self, instance: Id) -> Vec<RuleEnforcement> {
        let query = Query::eq("trigger_instance", instance);
        let mut records = docs(self.services.store.find_all::<RuleEnforcement>(&query).await.unwrap());
        records.sort_by(|a, b| a.rule.reference.cmp(&b.rule.reference));
        records
    }

    pub async fn instances_of(&self, trigger: &str) -> Vec<TriggerInstance> {
        docs(self.services.store.find_all::<TriggerInstance>(&Query::eq("trigger", trigger)).await.unwrap())
    }

    pub async fn request(&self, action: &str, parameters: Value) -> Arc<Versioned<Execution>> {
        self.ask(Self::asking(action, parameters)).await
    }

    pub async fn ask(&self, asked: Call) -> Arc<Versioned<Execution>> {
        request(&self.services, asked).await.unwrap()
    }

    pub fn asking(action: &str, parameters: Value) -> Call {
        Call::new("ana", action, object(parameters))
    }

    pub async fn read(&self, id: Id) -> Execution {
        read_execution(&self.services, id).await.doc
    }

    pub async fn becomes(&self, id: Id, status: Status) -> Execution {
        eventually(&format!("{id} is {status}"), || async move {
            let found = self.read(id).await;
            (found.status == status).then_some(found)
        })
        .await
    }

    pub async fn count(&self, status: Status) -> u64 {
        self.services.store.count_all::<Execution>(&Query::eq("status", status)).await.unwrap()
    }

    pub async fn total<T: model::Resource>(&self) -> u64 {
        self.services.store.count_all::<T>(&Query::all()).await.unwrap()
    }

    pub async fn pending_postruns(&self) -> u64 {
        self.services.store.count_all::<Execution>(&Query::filter(Condition::Present("postrun"))).await.unwrap()
    }
}

pub fn docs<T>(found: Vec<Versioned<T>>) -> Vec<T> {
    found.into_iter().map(|found| found.doc).collect()
}

pub fn statuses(execution: &Execution) -> Vec<&'static str> {
    execution.log.iter().map(|entry| entry.status.as_str()).collect()
}

/// Starts recovery, which reads few documents at a time and fills queues only a little.
pub fn recovery(services: &Arc<Services>) -> Role {
    let settings = RecoverySettings {
        interval: Duration::from_millis(50),
        page: 5,
        queue_below: 5,
        ..RecoverySettings::default()
    };
    let own = Session { node: "n1".to_owned(), epoch: 1 };
    let session = watch::channel(Some(own.clone())).1;
    let live = Arc::new(move || Some(vec![own.clone()]));
    Role::start(|cancel| run_backup_scheduler(services.clone(), settings, lease(1), session, live, cancel))
}

pub fn holder(session: u64) -> (Claim, RunnerInfo) {
    (Claim { node: "n1".to_owned(), session }, RunnerInfo { hostname: "n1".to_owned(), pid: 1 })
}

/// Observations of [`run_actions`].
#[derive(Debug, Default)]
pub struct Seen {
    /// Number of running executions, by action.
    pub running: HashMap<String, usize>,
    /// Maximum number that ran at a time, by action.
    pub most: HashMap<String, usize>,
    pub starts: HashMap<Id, usize>,
    /// While a test sets this to `true`, no execution ends.
    pub held: bool,
}

/// Takes executions from the run queue, lets each "run" for `time`, and completes it with the status in its parameter
/// `end`, or as succeeded.
pub fn run_actions(services: &Arc<Services>, slots: usize, time: Duration) -> (Role, Arc<Mutex<Seen>>) {
    let seen = Arc::new(Mutex::new(Seen::default()));
    let (services, shared) = (services.clone(), seen.clone());
    let role = Role::start(move |cancel| async move {
        let mut jobs = services.bus.consume(Queue::Run, slots).await.unwrap();
        let mut tasks = tokio::task::JoinSet::new();
        loop {
            let delivery = tokio::select! {
                () = cancel.cancelled() => return,
                Some(_) = tasks.join_next(), if !tasks.is_empty() => continue,
                delivery = jobs.next() => delivery,
            };
            let Some(delivery) = delivery else { return };
            let (services, seen) = (services.clone(), shared.clone());
            tasks.spawn(async move {
                run_one(&services, &delivery.job, time, &seen).await;
                delivery.ack();
            });
        }
    });
    (role, seen)
}

async fn run_one(services: &Services, job: &Job, time: Duration, seen: &Mutex<Seen>) {
    let Job::Execution { id, hint, .. } = job else { return };
    let known = match hint {
        Some(hint) => (**hint).clone(),
        None => services.store.read::<Execution>(*id).await.unwrap().unwrap(),
    };
    let (holder, info) = holder(1);
    let Ok(claimed) = claim(services, &known, holder, info).await else { return };
    {
        let mut seen = seen.lock();
        *seen.starts.entry(claimed.id).or_default() += 1;
        let running = seen.running.entry(claimed.action.clone()).or_default();
        *running += 1;
        let running = *running;
        let most = seen.most.entry(claimed.action.clone()).or_default();
        *most = running.max(*most);
    }
    tokio::time::sleep(time).await;
    while seen.lock().held {
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    let status = claimed.parameters.member("end").as_deref().and_then(Value::as_str).and_then(Status::parse);
    *seen.lock().running.get_mut(&claimed.action).unwrap() -= 1;
    let outcome =
        Outcome { status: status.unwrap_or(Status::Succeeded), result: json!({"n": 1}).into(), context: Object::new() };
    let _ = finish(services, &claimed, outcome).await;
}
