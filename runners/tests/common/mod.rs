//! Runner pool on a real store and bus, with a scheduler that starts every execution.

use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bus::local::LocalBus;
use bus::{Bus, Event, Job, Queue, Subscription, SubscriptionItem, Topic};
use domain::access::action_token::ActionTokens;
use domain::executions::{self, Call, request};
use domain::{Parts, Rbac, Services, Settings};
use model::{Action, Execution, Id, Object, OutputChunk, Pack, ResultValue, RunnerType, Session, Status, Versioned};
use runners::workflows::{ORQUESTA, WorkflowRunner, Workflows};
use runners::{Registry, RunnerOptions, Worker};
use serde_json::{Value, json};
use store::{Order, Query, Store, StoreExt};
use test_services::{open_store, read_execution};
pub use test_support::object;
use test_support::resources;
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use workflow_state::{SqliteState, WorkflowState};

/// Time for a process to begin or end. Commands that must be killed would run for longer.
pub const PROCESS_TIMEOUT: Duration = Duration::from_secs(10);

pub struct Bed {
    pub services: Arc<Services>,
    pub bus: LocalBus,
    pub tokens: ActionTokens,
    pub session: watch::Sender<Option<Session>>,
    pub cancel: CancellationToken,
    pub pool: Option<JoinHandle<()>>,
    pub directory: tempfile::TempDir,
    scheduler: JoinHandle<()>,
}

fn session(epoch: u64) -> Session {
    Session { node: "n1".to_owned(), epoch }
}

impl Bed {
    pub async fn new() -> Self {
        Self::with(Settings::default(), |_| {}).await
    }

    pub async fn with(settings: Settings, adjust: impl FnOnce(&mut RunnerOptions)) -> Self {
        Self::with_registry(settings, adjust, Registry::default()).await
    }

    pub async fn with_registry(
        settings: Settings,
        adjust: impl FnOnce(&mut RunnerOptions),
        registry: Registry,
    ) -> Self {
        Self::over(settings, adjust, registry, |store| store).await
    }

    /// Starts a pool on the store that `wrap` returns for the real one.
    pub async fn over(
        settings: Settings,
        adjust: impl FnOnce(&mut RunnerOptions),
        registry: Registry,
        wrap: impl FnOnce(Arc<dyn Store>) -> Arc<dyn Store>,
    ) -> Self {
        Self::start(tempfile::tempdir().unwrap(), settings, adjust, wrap, |parts| (Services::new(parts), registry))
            .await
    }

    /// Starts a pool with the core actions and Orquesta, and without periodic work. Nothing follows up on tasks.
    pub async fn with_workflows(
        starts_directly: bool,
        wrap: impl FnOnce(Arc<dyn Store>) -> Arc<dyn Store>,
    ) -> (Self, Arc<dyn WorkflowState>) {
        let directory = tempfile::tempdir().unwrap();
        let options = workflow_state::SqliteOptions::new(directory.path().join("workflow.db"));
        let state: Arc<dyn WorkflowState> = Arc::new(SqliteState::open(options).await.unwrap());
        let pack_dirs = vec![directory.path().to_owned()];
        let settings = Settings { pack_dirs, databases_can_diverge: false, ..Settings::default() };
        let adjust = |options: &mut RunnerOptions| {
            options.starts_directly = starts_directly;
            options.housekeeping = Duration::from_secs(3_600);
        };
        let wire = |parts| {
            let (services, engine) =
                Services::with_workflows(parts, |services| Workflows::new(services, state.clone()));
            (services, Registry::default().with(ORQUESTA, Arc::new(WorkflowRunner::Orquesta(engine))))
        };
        let bed = Self::start(directory, settings, adjust, wrap, wire).await;
        bed.add_core().await;
        for pack in ["core", "test"] {
            bed.add_pack(pack, &bed.directory.path().join(pack)).await;
        }
        (bed, state)
    }

    async fn start(
        directory: tempfile::TempDir,
        mut settings: Settings,
        adjust: impl FnOnce(&mut RunnerOptions),
        wrap: impl FnOnce(Arc<dyn Store>) -> Arc<dyn Store>,
        wire: impl FnOnce(Parts) -> (Arc<Services>, Registry),
    ) -> Self {
        if settings.system_user == Settings::default().system_user {
            // Makes the tests independent of whether this machine has that user.
            settings.system_user = "no-such-user".to_owned();
        }
        settings.base_path = directory.path().join("base");
        let store = open_store(directory.path()).await;
        let bus = LocalBus::default();
        let (services, registry) = wire(Parts {
            bus: Arc::new(bus.clone()),
            ..Parts::single_node(wrap(Arc::new(store)), settings, Rbac::Off)
        });
        let mut options = RunnerOptions {
            kill_grace: Duration::from_millis(300),
            drain_limit: Duration::from_millis(500),
            ..RunnerOptions::default()
        };
        options.python.sdk_path = runners::sdk::unpack(directory.path()).unwrap();
        adjust(&mut options);
        let (session, on_session) = watch::channel(Some(session(1)));
        let tokens = ActionTokens::new([1; 32]);
        let pool = Worker::new(services.clone(), options, tokens.clone(), on_session.into(), registry);
        let cancel = CancellationToken::new();
        let pool = tokio::spawn({
            let cancel = cancel.clone();
            async move { pool.run(cancel).await.unwrap() }
        });
        let scheduler = tokio::spawn(let_all_run(services.clone()));
        let bed = Self { services, bus, tokens, session, cancel, pool: Some(pool), directory, scheduler };
        bed.add_runner_types().await;
        bed
    }

    /// Registers the runner types, as the node does when it starts.
    async fn add_runner_types(&self) {
        for declaration in runners::registry::declarations() {
            self.add_type(declaration).await;
        }
        // The node provides its runner, so this crate has no declaration.
        self.add_type(r#"{"name": "orquesta", "runner_module": "orquesta_runner", "output_key": "output"}"#).await;
    }

    /// Registers a runner type by its declaration.
    pub async fn add_type(&self, declaration: &str) {
        let declared = RunnerType::from_declaration(declaration, self.services.now()).unwrap();
        self.services.store.insert(&declared).await.unwrap();
    }

    pub async fn add_action(&self, reference: &str, runner: &str, entry_point: &str, parameters: Value) {
        let action = Action { entry_point: entry_point.to_owned(), ..resources::action(reference, runner, parameters) };
        self.services.store.insert(&action).await.unwrap();
    }

    /// Adds the actions `core.noop`, `core.local`, `core.local_sudo` and `core.http`.
    pub async fn add_core(&self) {
        self.add_action("core.noop", "noop", "", json!({})).await;
        self.add_action("core.local", "local-shell-cmd", "", json!({"cmd": {"type": "string", "required": true}}))
            .await;
        let sudo = json!({"cmd": {"required": true}, "sudo": {"default": true, "immutable": true}});
        self.add_action("core.local_sudo", "local-shell-cmd", "", sudo).await;
        let http = json!({
            "method": {"type": "string"}, "body": {"type": "string"}, "params": {"type": "object"},
            "timeout": {"type": "number", "default": 60},
        });
        self.add_action("core.http", "http-request", "", http).await;
    }

    /// Adds a Python action `test.<name>` with a single declared parameter, `n`.
    pub async fn add_python(&self, name: &str, text: &str) {
        let path = self.directory.path().join("test");
        std::fs::create_dir_all(path.join("actions")).unwrap();
        std::fs::write(path.join(format!("actions/{name}.py")), text).unwrap();
        self.add_pack("test", &path).await;
        let parameters = json!({"n": {"type": "integer", "default": 1}});
        self.add_action(&format!("test.{name}"), "python-script", &format!("{name}.py"), parameters).await;
    }

    /// Adds a workflow that runs an action in a sequence of tasks, and returns its ref.
    pub async fn add_sequence(&self, name: &str, action: &str, input: &Value, tasks: u64) -> String {
        let task = |number: u64| {
            let mut task = object(json!({ "action": action }));
            task.extend((*input != json!({})).then(|| ("input".to_owned(), input.clone())));
            task.extend((number < tasks).then(|| ("next".to_owned(), json!([{"do": format!("t{}", number + 1)}]))));
            (format!("t{number}"), Value::Object(task))
        };
        let definition = json!({"version": 1.0, "tasks": Object::from_iter((1..=tasks).map(task))});
        let (actions, reference) = (self.directory.path().join("test/actions"), format!("test.{name}"));
        std::fs::create_dir_all(&actions).unwrap();
        std::fs::write(actions.join(name), format!("{definition:#}")).unwrap();
        self.add_action(&reference, "orquesta", name, json!({})).await;
        reference
    }

    pub fn events(&self) -> Events {
        Events(self.bus.subscribe(&[Topic::Execution]))
    }

    pub async fn add_pack(&self, name: &str, path: &Path) {
        if self.services.catalog.pack(name).await.unwrap().is_some() {
            return;
        }
        let pack: Pack = serde_json::from_value(json!({
            "id": Id::fresh(self.services.now()), "uid": format!("pack:{name}"), "ref": name, "name": name,
            "description": "", "version": "1.0.0", "author": "a", "path": path,
        }))
        .unwrap();
        self.services.store.insert(&pack).await.unwrap();
    }

    pub async fn request(&self, action: &str, parameters: Value) -> Arc<Versioned<Execution>> {
        let asking = Call::new("ana", action, object(parameters));
        request(&self.services, asking).await.unwrap()
    }

    pub async fn read(&self, id: Id) -> Versioned<Execution> {
        read_execution(&self.services, id).await
    }

    pub async fn wait(&self, id: Id, what: &str, condition: impl Fn(&Execution) -> bool) -> Versioned<Execution> {
        let deadline = Instant::now() + Duration::from_secs(20);
        loop {
            let execution = self.read(id).await;
            if condition(&execution) {
                return execution;
            }
            assert!(Instant::now() < deadline, "{what}: {execution:?}");
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
    }

    pub async fn completed(&self, id: Id) -> Versioned<Execution> {
        self.wait(id, "completes", |execution| execution.status.is_completed()).await
    }

    /// Runs an action, and returns its status and result.
    pub async fn run(&self, action: &str, parameters: Value) -> (Status, Value) {
        let requested = self.request(action, parameters).await;
        let done = self.completed(requested.id).await;
        (done.status, self.result(&done).await)
    }

    pub async fn result(&self, execution: &Execution) -> Value {
        match execution.result.clone() {
            None => Value::Null,
            Some(ResultValue::Inline(value)) => value,
            Some(ResultValue::Blob { blob, .. }) => {
                serde_json::from_slice(&self.services.store.get_blob(blob).await.unwrap().unwrap()).unwrap()
            }
        }
    }

    pub async fn output(&self, id: Id) -> String {
        let query = Query::eq("execution_id", id).order(Order::Asc("seq"));
        let chunks = self.services.store.find_all::<OutputChunk>(&query).await.unwrap();
        chunks.iter().map(|chunk| chunk.data.as_str()).collect()
    }

    pub async fn stop_pool(&mut self) {
        self.cancel.cancel();
        if let Some(pool) = self.pool.take() {
            pool.await.unwrap();
        }
    }
}

impl Drop for Bed {
    fn drop(&mut self) {
        self.scheduler.abort();
        if let Some(pool) = &self.pool {
            pool.abort();
        }
    }
}

/// The published changes of executions.
pub struct Events(Subscription);

impl Events {
    /// Returns the statuses of an execution's next events, up to one that meets the condition.
    pub async fn until(&mut self, id: Id, condition: impl Fn(&Execution) -> bool) -> Vec<Status> {
        let mut statuses = Vec::new();
        loop {
            let next = tokio::time::timeout(Duration::from_secs(20), self.0.next()).await;
            let Ok(Some(SubscriptionItem::Event(event))) = next else { panic!("no event after {statuses:?}") };
            if let Event::Execution(_, execution) = &*event
                && execution.id == id
            {
                statuses.push(execution.status);
                if condition(execution) {
                    return statuses;
                }
                assert!(!execution.status.is_completed(), "{execution:?}");
            }
        }
    }
}

async fn let_all_run(services: Arc<Services>) {
    let bus: Arc<dyn Bus> = services.bus.clone();
    let mut queue = bus.consume(Queue::Schedule, 64).await.unwrap();
    while let Some(delivery) = queue.next().await {
        if let Job::Execution { hint: Some(execution), .. } = &delivery.job {
            executions::enqueue_for_run(&services, execution.clone()).await;
        }
        delivery.ack();
    }
}
