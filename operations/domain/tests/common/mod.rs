//! Services on a real SQLite store, with the resources that the tests need.

use std::sync::Arc;

use domain::executions::{Call, request};
use domain::secrets::crypto::Crypto;
use domain::{Parts, Rbac, Services, Settings, triggers};
use model::{Action, Execution, Id, Object, RunnerType, TriggerType, Versioned};
use serde_json::{Value, json};
use store::sqlite::{SqliteOptions, SqliteStore};
use store::{Store, StoreExt};

pub struct Bench {
    pub services: Arc<Services>,
    _dir: tempfile::TempDir,
}

pub fn object(value: Value) -> Object {
    value.as_object().cloned().unwrap_or_default()
}

impl Bench {
    pub async fn new() -> Self {
        Self::with(Settings::default()).await
    }

    pub async fn with(settings: Settings) -> Self {
        Self::over(settings, |store| store).await
    }

    /// Creates services whose store is wrapped by `wrap`.
    pub async fn over(settings: Settings, wrap: impl FnOnce(Arc<dyn Store>) -> Arc<dyn Store>) -> Self {
        Self::with_parts(|parts| Parts { store: wrap(parts.store), settings, ..parts }).await
    }

    /// Creates services from the parts of a single node with a key, as `adjust` changes them.
    pub async fn with_parts(adjust: impl FnOnce(Parts) -> Parts) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = SqliteStore::open(SqliteOptions::new(dir.path().join("store.db"))).await.unwrap();
        let crypto = Some(Crypto::from_key_file(&Crypto::generate_key_file()).unwrap());
        let parts = Parts { crypto, ..Parts::single_node(Arc::new(store), Settings::default(), Rbac::Off) };
        let services = Services::new(adjust(parts));
        let bench = Self { services, _dir: dir };
        bench.insert_resources().await;
        bench
    }

    async fn insert_resources(&self) {
        let now = self.services.now();
        let runner = RunnerType {
            id: Id::fresh(now),
            uid: "runner_type:noop".to_owned(),
            name: "noop".to_owned(),
            description: None,
            enabled: true,
            runner_package: None,
            runner_module: "noop_runner".to_owned(),
            query_module: None,
            runner_parameters: Object::new(),
            output_key: None,
            output_schema: Object::new(),
        };
        self.services.store.insert(&runner).await.unwrap();
        self.add_action("noop", json!({})).await;
        self.add_action(
            "greet",
            json!({
                "name": {"type": "string", "required": true},
                "count": {"type": "integer", "default": 1},
                "password": {"type": "string", "secret": true},
                "fixed": {"type": "string", "default": "f", "immutable": true},
            }),
        )
        .await;
        for (name, parameters) in [
            ("event", json!({})),
            ("hook", json!({"type": "object", "properties": {"url": {"type": "string", "required": true}}})),
        ] {
            let trigger_type = TriggerType {
                id: Id::fresh(now),
                uid: format!("trigger_type:t:{name}"),
                reference: format!("t.{name}"),
                pack: "t".to_owned(),
                name: name.to_owned(),
                description: None,
                payload_schema: object(json!({"type": "object", "properties": {"n": {"type": "integer"}}})),
                parameters_schema: object(parameters),
                tags: Vec::new(),
                metadata_file: String::new(),
            };
            triggers::register_type(&self.services, None, trigger_type).await.unwrap();
        }
    }

    pub async fn add_action(&self, name: &str, parameters: Value) {
        let action = Action {
            id: Id::fresh(self.services.now()),
            uid: Action::uid_of("p", name),
            reference: format!("p.{name}"),
            pack: "p".to_owned(),
            name: name.to_owned(),
            title: None,
            description: None,
            enabled: true,
            runner_type: "noop".to_owned(),
            pool: None,
            entry_point: String::new(),
            parameters: object(parameters),
            output_schema: Object::new(),
            tags: Vec::new(),
            notify: Object::new(),
            metadata_file: String::new(),
        };
        self.services.store.insert(&action).await.unwrap();
    }

    pub fn asking(action: &str, parameters: Value) -> Call {
        Call::new("ana", action, object(parameters))
    }

    pub async fn requested(&self) -> Arc<Versioned<Execution>> {
        request(&self.services, Self::asking("p.noop", json!({}))).await.unwrap()
    }

    pub async fn reread(&self, id: Id) -> Versioned<Execution> {
        self.services.store.read::<Execution>(id).await.unwrap().unwrap()
    }
}
