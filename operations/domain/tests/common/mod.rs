//! Services on a real SQLite store, with the resources that the tests need.

use std::sync::Arc;

use domain::executions::{Call, request};
use domain::secrets::crypto::Crypto;
use domain::{Parts, Rbac, Services, Settings, triggers};
use model::{Execution, Id, TriggerType, Versioned};
use serde_json::{Value, json};
use store::{Store, StoreExt};
use test_services::{insert, open_store, read_execution};
pub use test_support::object;
use test_support::resources;

pub struct Bench {
    pub services: Arc<Services>,
    _dir: tempfile::TempDir,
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
        let store = open_store(dir.path()).await;
        let crypto = Some(Crypto::from_key_file(&Crypto::generate_key_file()).unwrap());
        let parts = Parts { crypto, ..Parts::single_node(Arc::new(store), Settings::default(), Rbac::Off) };
        let services = Services::new(adjust(parts));
        let bench = Self { services, _dir: dir };
        bench.insert_resources().await;
        bench
    }

    async fn insert_resources(&self) {
        insert(&self.services, &resources::runner_type("noop")).await;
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
                payload_schema: object(json!({"type": "object", "properties": {"n": {"type": "integer"}}})),
                ..resources::trigger_type(&format!("t.{name}"), parameters)
            };
            triggers::register_type(&self.services, None, trigger_type).await.unwrap();
        }
    }

    pub async fn add_action(&self, name: &str, parameters: Value) {
        self.services.store.insert(&resources::action(&format!("p.{name}"), "noop", parameters)).await.unwrap();
    }

    pub fn asking(action: &str, parameters: Value) -> Call {
        Call::new("ana", action, object(parameters))
    }

    pub async fn requested(&self) -> Arc<Versioned<Execution>> {
        request(&self.services, Self::asking("p.noop", json!({}))).await.unwrap()
    }

    pub async fn reread(&self, id: Id) -> Versioned<Execution> {
        read_execution(&self.services, id).await
    }
}
