//! An outbox with its chat service.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use chatops::service::ChatService;
use chatops::stand_in::StandIn;
use chatops::{ChatSender, ServiceKind, services};
use domain::{Parts, Rbac, Services, Settings};
use model::resource::to_object;
use model::{Clock, OutboxMessage, SystemClock, Timestamp, Versioned};
use outbox::Outbox;
use serde_json::{Value, json};
use store::{Fence, Query, StoreExt};
use test_support::until;

pub const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// The system's time, plus the seconds that a test has skipped.
#[derive(Debug, Default)]
pub struct SkippingClock(AtomicU64);

impl SkippingClock {
    pub fn skip(&self, time: Duration) {
        self.0.fetch_add(time.as_secs(), Ordering::SeqCst);
    }
}

impl Clock for SkippingClock {
    fn now(&self) -> Timestamp {
        SystemClock.now().saturating_add(Duration::from_secs(self.0.load(Ordering::SeqCst)))
    }
}

/// A chat service, and the store with the outbox.
pub struct Bed {
    pub service: StandIn,
    pub adapter: Arc<dyn ChatService>,
    services: Arc<Services>,
    pub clock: Arc<SkippingClock>,
    pub now: Timestamp,
}

impl Bed {
    pub async fn new(kind: ServiceKind) -> Self {
        let service = StandIn::start(kind).await;
        let adapter = services::open(kind, &service.options("ana")).unwrap();
        let (store, clock) = (store::SqliteStore::temporary().await.unwrap(), Arc::new(SkippingClock::default()));
        let parts = Parts::single_node(Arc::new(store), Settings::default(), Rbac::Off);
        let services = Services::new(Parts { clock: clock.clone(), ..parts });
        Self { service, adapter, services, clock, now: SystemClock.now() }
    }

    /// Returns the outbox as another node sees it.
    pub fn node(&self) -> Outbox {
        Outbox::new(self.services.clone(), ChatSender(self.adapter.clone()))
    }

    /// Adds the message "`number` to `channel`". Messages are sent in the order of their numbers.
    pub async fn add(&self, number: i64, channel: &str) {
        self.add_payload(number, json!({"channel": channel, "message": format!("{number} to {channel}")})).await;
    }

    /// Adds a message with these parameters of an announcement.
    pub async fn add_payload(&self, number: i64, payload: Value) {
        let created_at = Timestamp::from_micros(self.now.as_micros() + number);
        let message = OutboxMessage::reply_to(&number.to_string(), to_object(&payload), created_at);
        self.node().add(&message).await.unwrap();
    }

    /// Runs a node until all messages are marked.
    pub async fn send_all(&self, epoch: u64) {
        let is_done = async || self.stored().await.iter().all(|message| message.is_done);
        let node = self.node();
        tokio::select! {
            () = node.run(fence(epoch)) => panic!("the node has the duty"),
            () = until("all messages are marked", TEST_TIMEOUT, is_done) => {}
        }
    }

    pub async fn stored(&self) -> Vec<Versioned<OutboxMessage>> {
        self.services.store.find_all::<OutboxMessage>(&Query::all()).await.unwrap()
    }

    pub async fn texts(&self) -> Vec<String> {
        self.service.posted(0).await.into_iter().map(|posted| posted.text).collect()
    }
}

pub fn fence(epoch: u64) -> Fence {
    Fence { name: "chatops".to_owned(), epoch }
}
