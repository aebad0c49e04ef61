//! Two nodes as one bus: one sends everything, and the other receives it.

use std::sync::Arc;

use async_trait::async_trait;
use bus::{Bus, BusError, Consumer, DeadLetter, Event, Job, Queue, Source, Subscription, Topic};

use super::{TEST_TIMEOUT, TestBus, fresh_cluster, options};

#[derive(Debug)]
pub struct TwoNodes {
    sender: TestBus,
    receiver: TestBus,
}

impl TwoNodes {
    pub async fn shared(fair_queues: bool) -> Option<Self> {
        let (url, cluster) = (servers::shared::address(servers::shared::RABBITMQ)?, fresh_cluster());
        let open = || {
            let mut options = options(vec![url.clone()], &cluster);
            options.fair_queues = fair_queues;
            options.connect_timeout = TEST_TIMEOUT;
            TestBus::open(options)
        };
        Some(Self { sender: open().await, receiver: open().await })
    }
}

#[async_trait]
impl Bus for TwoNodes {
    fn publish(&self, event: Arc<Event>) {
        self.sender.publish(event);
    }

    fn subscribe(&self, topics: &[Topic]) -> Subscription {
        self.receiver.subscribe(topics)
    }

    async fn enqueue(&self, queue: Queue, mut job: Job) -> Result<(), BusError> {
        // A job without a source would bypass the fair queues.
        let (Job::Execution { route, .. } | Job::TriggerInstance { route, .. }) = &mut job;
        route.source.get_or_insert(Source::new("sender"));
        self.sender.enqueue(queue, job).await
    }

    async fn consume(&self, queue: Queue, prefetch: usize) -> Result<Consumer, BusError> {
        self.receiver.consume(queue, prefetch).await
    }

    async fn queue_len(&self, queue: Queue) -> Result<usize, BusError> {
        self.sender.queue_len(queue).await
    }

    async fn health_check(&self) -> Result<(), BusError> {
        self.sender.health_check().await.and(self.receiver.health_check().await)
    }

    fn dead_letters(&self) -> Result<Consumer<DeadLetter>, BusError> {
        self.receiver.dead_letters()
    }
}
