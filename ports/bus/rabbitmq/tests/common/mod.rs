//! Buses on the shared broker, or on a test's own.

pub mod proxy;
pub mod two_nodes;
pub mod work;

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use bus::{
    Bus, BusError, Consumer, DeadLetter, Delivery, Event, Job, Listener, Queue, Subscription, SubscriptionItem, Topic,
};
use bus_rabbitmq::{RabbitBus, RabbitOptions};
use model::Id;
use tokio::time::timeout;

pub const TEST_TIMEOUT: Duration = Duration::from_secs(30);

/// Prints the bus's log as `RUST_LOG` says.
pub fn init_log() {
    let filter = tracing_subscriber::EnvFilter::from_default_env();
    let _ = tracing_subscriber::fmt().with_env_filter(filter).with_test_writer().try_init();
}

pub fn id(n: u64) -> Id {
    let mut bytes = [0; 12];
    bytes[4..].copy_from_slice(&n.to_be_bytes());
    Id::from_bytes(bytes)
}

pub fn number(id: Id) -> u64 {
    let bytes = id.as_bytes();
    u64::from_be_bytes(bytes[4..].try_into().unwrap())
}

pub fn job(n: u64) -> Job {
    Job::Execution { id: id(n), hint: None, route: Default::default() }
}

pub fn cancel(n: u64) -> Arc<Event> {
    Arc::new(Event::Cancel { execution: id(n) })
}

pub fn fresh_cluster() -> String {
    format!("test-{:016x}", rand::random::<u64>())
}

/// Options as in a node, with shorter timeouts.
pub fn options(urls: Vec<String>, cluster: &str) -> RabbitOptions {
    let mut options = RabbitOptions::new(urls, cluster, "node");
    options.connect_timeout = Duration::from_secs(3);
    options
}

pub async fn next(consumer: &mut Consumer) -> Delivery {
    timeout(TEST_TIMEOUT, consumer.next()).await.expect("a job").expect("the bus is open")
}

pub async fn received(subscription: &mut Subscription) -> SubscriptionItem {
    timeout(TEST_TIMEOUT, subscription.next()).await.expect("an event").expect("the bus is open")
}

/// A bus that is closed at the end of its test.
///
/// Its queues stay until the broker ends. If a queue is deleted while another bus of the test declares it, RabbitMQ
/// 3.10 loses the supervisor of all dead-letter workers, and with it every queue that has one.
#[derive(Debug)]
pub struct TestBus {
    bus: RabbitBus,
}

impl TestBus {
    /// Opens a bus on the shared broker, in a cluster of its own.
    pub async fn shared(local_first: bool) -> Option<Self> {
        let url = servers::shared::address(servers::shared::RABBITMQ)?;
        let cluster = fresh_cluster();
        let mut options = options(vec![url.clone()], &cluster);
        options.local_first = local_first;
        Some(Self::open(options).await)
    }

    pub async fn open(mut options: RabbitOptions) -> Self {
        // A job that is confirmed after the deadline is also queued locally, and delivered twice.
        options.deadline = TEST_TIMEOUT;
        let bus = RabbitBus::open(options).unwrap();
        bus.ready(TEST_TIMEOUT).await.unwrap();
        Self { bus }
    }

    pub fn handle(&self) -> RabbitBus {
        self.bus.clone()
    }
}

impl Deref for TestBus {
    type Target = RabbitBus;

    fn deref(&self) -> &RabbitBus {
        &self.bus
    }
}

impl Drop for TestBus {
    fn drop(&mut self) {
        let runtime = tokio::runtime::Handle::current();
        tokio::task::block_in_place(|| runtime.block_on(self.bus.close()));
    }
}

#[async_trait]
impl Bus for TestBus {
    fn publish(&self, event: Arc<Event>) {
        self.bus.publish(event);
    }

    fn subscribe(&self, topics: &[Topic]) -> Subscription {
        self.bus.subscribe(topics)
    }

    fn listen(&self) -> Option<Box<dyn Listener>> {
        self.bus.listen()
    }

    async fn enqueue(&self, queue: Queue, job: Job) -> Result<(), BusError> {
        self.bus.enqueue(queue, job).await
    }

    async fn consume(&self, queue: Queue, prefetch: usize) -> Result<Consumer, BusError> {
        self.bus.consume(queue, prefetch).await
    }

    async fn queue_len(&self, queue: Queue) -> Result<usize, BusError> {
        self.bus.queue_len(queue).await
    }

    async fn health_check(&self) -> Result<(), BusError> {
        self.bus.health_check().await
    }

    fn dead_letters(&self) -> Result<Consumer<DeadLetter>, BusError> {
        self.bus.dead_letters()
    }
}
