//! Sensor container with leases from the test, and with packs in a temporary directory.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use bus::{Change, Event};
use domain::access::action_token::ActionTokens;
use domain::triggers::register_type;
use domain::{Services, Settings};
use model::{Config, Id, Lease, Resource, SensorReport, SensorState, SensorType, Trigger, TriggerInstance, Versioned};
use parking_lot::Mutex;
use runners::python_script::interpreter;
use sensors::{Owned, RespawnOptions, SensorContainer, SensorOptions, SensorStates};
use serde_json::{Value, json};
use store::{Batch, Query, Store, StoreExt};
use test_services::{open_store, single_node};
use test_support::{Deadline, resources};
pub use test_support::{is_alive, object};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

pub const LONG: Duration = Duration::from_secs(3600);

/// Beginning of the tests' sensor files: the imports, and a class with default implementations of all methods.
pub const PRELUDE: &str = "\
import os, sys, time, threading, json
from st2reactor.sensor.base import Sensor, PollingSensor
class Rest:
    def setup(self): pass
    def cleanup(self): pass
    def poll(self): pass
    def add_trigger(self, trigger): pass
    def update_trigger(self, trigger): pass
    def remove_trigger(self, trigger): pass
    def send(self, **payload): self.sensor_service.dispatch(trigger='p.event', payload=payload)
";

pub struct Bed {
    pub services: Arc<Services>,
    pub directory: tempfile::TempDir,
    pub node: Node,
    options: SensorOptions,
}

/// Container, and the sender of its leases.
pub struct Node {
    pub owned: watch::Sender<Owned>,
    pub released: Arc<Mutex<Vec<(String, u64)>>>,
    pub states: SensorStates,
    pub cancel: CancellationToken,
    container: Option<JoinHandle<Option<i32>>>,
}

impl std::ops::Deref for Bed {
    type Target = Node;
    fn deref(&self) -> &Node {
        &self.node
    }
}

impl Bed {
    pub async fn new() -> Option<Self> {
        Self::with(|store| store, |_| {}).await
    }

    pub async fn with(
        wrap: impl FnOnce(Arc<dyn Store>) -> Arc<dyn Store>,
        adjust: impl FnOnce(&mut SensorOptions),
    ) -> Option<Self> {
        if interpreter::resolve(None).await.is_err() {
            reference::skip(reference::Missing::Program("python3"));
            return None;
        }
        let directory = tempfile::tempdir().unwrap();
        let settings = Settings {
            base_path: directory.path().join("base"),
            pack_dirs: vec![directory.path().join("packs")],
            ..Settings::default()
        };
        let store = open_store(directory.path()).await;
        let services = single_node(wrap(Arc::new(store)), settings);
        let mut options = SensorOptions {
            stop_grace: Duration::from_secs(2),
            respawn: RespawnOptions {
                first: Duration::from_millis(100),
                longest: Duration::from_millis(400),
                healthy: Duration::from_secs(10),
            },
            reconcile: Duration::from_millis(300),
            ..SensorOptions::default()
        };
        options.python.sdk_path = runners::sdk::unpack(directory.path()).unwrap();
        adjust(&mut options);
        let node = Node::new(services.clone(), options.clone());
        let bed = Self { services, directory, node, options };
        bed.add_type("p.event", json!({})).await;
        Some(bed)
    }

    pub fn pack(&self, pack: &str) -> PathBuf {
        let path = self.directory.path().join("packs").join(pack);
        std::fs::create_dir_all(path.join("sensors")).unwrap();
        path
    }

    /// Registers a trigger type, and its trigger if it takes no parameters.
    pub async fn add_type(&self, reference: &str, parameters_schema: Value) {
        register_type(&self.services, None, resources::trigger_type(reference, parameters_schema)).await.unwrap();
    }

    /// Adds a sensor `p.<name>` with the class `<name>` in `<name>.py`. `text` follows [`PRELUDE`].
    pub async fn add_sensor(&self, name: &str, text: &str, more: Value) {
        self.write_sensor(name, text);
        self.add_row("p", name, &format!("{name}.py"), more).await;
    }

    pub fn write_sensor(&self, name: &str, text: &str) {
        let path = self.pack("p").join("sensors").join(format!("{name}.py"));
        // Replaces the file atomically. A process that starts meanwhile would otherwise read half of it, and be
        // restarted.
        let whole = path.with_extension("new");
        std::fs::write(&whole, format!("{PRELUDE}{text}")).unwrap();
        std::fs::rename(whole, path).unwrap();
    }

    pub async fn add_row(&self, pack: &str, name: &str, file: &str, more: Value) {
        let path = self.pack(pack).join("sensors").join(file);
        let mut row = json!({
            "id": Id::fresh(self.services.now()), "uid": format!("sensor_type:{pack}:{name}"),
            "ref": format!("{pack}.{name}"), "pack": pack, "name": name,
            "artifact_uri": format!("file://{}", path.display()), "entry_point": format!("sensors.x.{name}"),
            "enabled": true, "trigger_types": ["p.event"],
        });
        for (name, value) in object(more) {
            row[&name] = value;
        }
        let row: SensorType = serde_json::from_value(row).unwrap();
        self.services.store.insert(&row).await.unwrap();
        self.announce::<SensorType>(Change::Create, row.id, &row.reference);
    }

    pub fn announce<T: Resource>(&self, change: Change, id: Id, reference: &str) {
        self.services.catalog.forget::<T>();
        self.services.bus.publish(Arc::new(Event::Content {
            change,
            collection: T::COLLECTION.name.to_owned(),
            id,
            reference: reference.to_owned(),
        }));
    }

    pub async fn change_row(&self, reference: &str, change: impl FnOnce(&mut SensorType)) {
        let mut row =
            self.services.store.find_first::<SensorType>(&Query::eq("ref", reference)).await.unwrap().unwrap();
        change(&mut row.doc);
        let row = self.services.store.update(row).await.unwrap();
        self.announce::<SensorType>(Change::Update, row.id, reference);
    }

    pub async fn set_config(&self, pack: &str, values: Value) {
        let config = Config { id: Id::fresh(self.services.now()), pack: pack.to_owned(), values: object(values) };
        if let Some(old) = self.services.store.find_first::<Config>(&Query::eq("pack", pack)).await.unwrap() {
            self.services.store.remove::<Config>(old.id).await.unwrap();
        }
        self.services.store.insert(&config).await.unwrap();
        self.announce::<Config>(Change::Update, config.id, pack);
    }

    /// Adds a trigger with parameters, as a rule does.
    pub async fn add_trigger(&self, reference: &str, type_ref: &str, parameters: Value) -> Id {
        let (pack, name) = reference.split_once('.').unwrap();
        let parameters = object(parameters);
        let trigger = Trigger {
            id: Id::fresh(self.services.now()),
            uid: Trigger::uid_of(pack, name, &parameters),
            reference: reference.to_owned(),
            pack: pack.to_owned(),
            name: name.to_owned(),
            description: None,
            type_ref: type_ref.to_owned(),
            parameters,
            ref_count: 1,
            restarted_at: None,
            created_at: self.services.now(),
        };
        self.services.store.insert(&trigger).await.unwrap();
        self.announce::<Trigger>(Change::Create, trigger.id, reference);
        trigger.id
    }

    pub async fn until<T>(&self, what: &str, mut look: impl AsyncFnMut() -> Option<T>) -> T {
        let mut deadline = Deadline::after(Duration::from_secs(120));
        loop {
            if let Some(found) = look().await {
                return found;
            }
            deadline.pause(format!("{what}: {:?}", self.states.all())).await;
        }
    }

    /// Waits until the container has acted on all changes so far: it has started a sensor that is added after them.
    pub async fn wait_until_changes_apply(&self) {
        self.add_sensor("Last", "\nclass Last(Rest, Sensor):\n    def run(self): time.sleep(3600)\n", json!({})).await;
        self.own("p.Last", 1, LONG);
        self.running("p.Last").await;
    }

    pub async fn status(&self, reference: &str, what: &str, is: impl Fn(&SensorReport) -> bool) -> SensorReport {
        self.until(what, async || self.states.get(reference).filter(&is)).await
    }

    pub async fn running(&self, reference: &str) -> SensorReport {
        self.status(reference, "it runs", |status| status.state == SensorState::Running).await
    }

    /// Returns the payloads of a trigger's stored events, oldest first.
    pub async fn payloads(&self, trigger: &str) -> Vec<Value> {
        let found: Vec<Versioned<TriggerInstance>> =
            self.services.store.find_all(&Query::eq("trigger", trigger)).await.unwrap();
        let mut found: Vec<_> = found.into_iter().map(|found| found.doc).collect();
        found.sort_by_key(|instance| (instance.occurrence_time, instance.id));
        found.into_iter().map(|instance| instance.payload.into_value()).collect()
    }

    /// Waits for at least `count` events of `p.event`, and returns their payloads.
    pub async fn events(&self, count: usize) -> Vec<Value> {
        self.payloads_once("p.event", count).await
    }

    /// Waits for at least `count` events of a trigger, and returns their payloads. The container's own events are
    /// stored with a delay.
    pub async fn payloads_once(&self, trigger: &str, count: usize) -> Vec<Value> {
        self.until("events", async || {
            let found = self.payloads(trigger).await;
            (found.len() >= count).then_some(found)
        })
        .await
    }

    pub async fn gone(&self, pid: i32) {
        self.until("the process is gone", async || (!is_alive(pid)).then_some(())).await;
    }

    /// Raises the fence, as the next owner does.
    pub async fn depose(&self, reference: &str, epoch: u64) {
        let mut batch = Batch::with_fence(store::Fence { name: format!("sensor:{reference}"), epoch });
        batch.delete::<TriggerInstance>(Id::of_content(b"nothing"), None);
        self.services.store.commit(batch).await.unwrap();
    }

    /// Starts another container on the same store.
    pub fn another_node(&self) -> Node {
        Node::new(self.services.clone(), self.options.clone())
    }

    pub async fn stop(&mut self) {
        self.node.stop().await;
    }

    pub fn text(&self, path: &Path) -> String {
        std::fs::read_to_string(path).unwrap_or_default()
    }
}

impl Node {
    fn new(services: Arc<Services>, options: SensorOptions) -> Self {
        let (owned, on_owned) = watch::channel(Owned::default());
        let released = Arc::new(Mutex::new(Vec::new()));
        let release = {
            let released = released.clone();
            Arc::new(move |reference, epoch| released.lock().push((reference, epoch)))
        };
        let tokens = ActionTokens::new([1; 32]);
        let container = SensorContainer::new(services, options, tokens, on_owned, release);
        let states = container.states();
        let cancel = CancellationToken::new();
        let container = tokio::spawn(container.run(cancel.clone()));
        Self { owned, released, states, cancel, container: Some(container) }
    }

    /// Gives the container a lease, or renews it.
    pub fn own(&self, reference: &str, epoch: u64, for_long: Duration) {
        self.owned.send_modify(|owned| {
            let mut next = BTreeMap::clone(owned);
            next.insert(reference.to_owned(), Lease { epoch, valid_until: Instant::now() + for_long });
            *owned = Arc::new(next);
        });
    }

    pub fn disown(&self, reference: &str) {
        self.owned.send_modify(|owned| {
            let mut next = BTreeMap::clone(owned);
            next.remove(reference);
            *owned = Arc::new(next);
        });
    }

    pub async fn stop(&mut self) {
        self.cancel.cancel();
        if let Some(container) = self.container.take() {
            container.await.unwrap();
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        if let Some(container) = &self.container {
            container.abort();
        }
    }
}
