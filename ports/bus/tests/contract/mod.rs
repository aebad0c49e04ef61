//! Contract suite of [`Bus`]: an adapter calls [`bus_contract!`](crate::bus_contract) with an expression that creates
//! an empty bus.
//!
//! Adapters may lose or repeat messages when something fails. Nothing fails here, so the tests allow neither.

#![expect(clippy::unwrap_used, reason = "test code")]

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::Id;
use tokio::time::{Instant, sleep, timeout};

use crate::{
    Bus, BusError, Change, Consumer, Delivery, Event, Job, Queue, Route, Source, Subscription, SubscriptionItem, Topic,
};

/// Longest time that any step takes, even over a network.
const TEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Time without a message after which a test assumes that none will come.
const QUIET_PERIOD: Duration = Duration::from_millis(80);

fn id(n: u64) -> Id {
    let mut bytes = [0; 12];
    bytes[4..].copy_from_slice(&n.to_be_bytes());
    Id::from_bytes(bytes)
}

fn cancel(n: u64) -> Arc<Event> {
    Arc::new(Event::Cancel { execution: id(n) })
}

fn content(n: u64) -> Arc<Event> {
    let reference = format!("pack.{n}");
    Arc::new(Event::Content { change: Change::Update, collection: "rules".into(), id: id(n), reference })
}

fn announcement(n: u64) -> Arc<Event> {
    let payload = serde_json::json!({ "n": n });
    Arc::new(Event::Announcement { route: "general".into(), payload, trace_context: None })
}

fn job(n: u64) -> Job {
    Job::Execution { id: id(n), hint: None, route: Default::default() }
}

async fn event(subscription: &mut Subscription) -> Arc<Event> {
    match timeout(TEST_TIMEOUT, subscription.next()).await.unwrap().unwrap() {
        SubscriptionItem::Event(event) => event,
        SubscriptionItem::Lost(lost) => panic!("{lost} events were lost"),
    }
}

async fn is_silent(subscription: &mut Subscription) -> bool {
    timeout(QUIET_PERIOD, subscription.next()).await.is_err()
}

async fn delivery(consumer: &mut Consumer) -> Delivery {
    timeout(TEST_TIMEOUT, consumer.next()).await.unwrap().unwrap()
}

async fn is_idle(consumer: &mut Consumer) -> bool {
    timeout(QUIET_PERIOD, consumer.next()).await.is_err()
}

/// Each subscriber gets each event of its topics, in order, from its subscription on.
pub async fn events_reach_every_subscriber(bus: impl Bus) {
    // An event of another process takes a moment to arrive.
    let mut earlier = bus.subscribe(&[Topic::Cancel]);
    bus.publish(cancel(0));
    event(&mut earlier).await;
    let mut both = bus.subscribe(&[Topic::Cancel, Topic::Content, Topic::Cancel]);
    let mut one = bus.subscribe(&[Topic::Cancel]);
    let mut other = bus.subscribe(&[Topic::Announcement]);
    for n in 1..=50 {
        bus.publish(cancel(n));
        bus.publish(content(n));
    }
    for n in 1..=50 {
        assert!(matches!(&*event(&mut both).await, Event::Cancel { execution } if *execution == id(n)));
        assert!(matches!(&*event(&mut both).await, Event::Content { id: which, .. } if *which == id(n)));
        assert!(matches!(&*event(&mut one).await, Event::Cancel { execution } if *execution == id(n)));
    }
    assert!(is_silent(&mut other).await);
    assert!(is_silent(&mut both).await);
    bus.publish(announcement(7));
    let received = event(&mut other).await;
    assert!(matches!(&*received, Event::Announcement { payload, .. } if payload["n"] == 7));
    let mut nothing = bus.subscribe(&[]);
    assert!(is_silent(&mut nothing).await);
}

/// A waiting subscriber is woken; a dropped subscription doesn't disturb the others.
pub async fn subscribers_are_woken(bus: impl Bus + 'static) {
    let bus = Arc::new(bus);
    drop(bus.subscribe(&[Topic::Cancel]));
    let mut subscription = bus.subscribe(&[Topic::Cancel]);
    let waiting = tokio::spawn(async move {
        let mut seen = Vec::new();
        for _ in 0..3 {
            seen.push(event(&mut subscription).await);
        }
        seen.len()
    });
    for n in 0..3 {
        tokio::task::yield_now().await;
        bus.publish(cancel(n));
    }
    assert_eq!(timeout(TEST_TIMEOUT, waiting).await.unwrap().unwrap(), 3);
}

/// Dropping the future of `next` loses nothing.
pub async fn receiving_is_cancel_safe(bus: impl Bus) {
    let mut subscription = bus.subscribe(&[Topic::Cancel]);
    let mut consumer = bus.consume(Queue::Run, 1).await.unwrap();
    for n in 0..30 {
        assert!(timeout(Duration::from_micros(50), subscription.next()).await.is_err());
        assert!(timeout(Duration::from_micros(50), consumer.next()).await.is_err());
        bus.publish(cancel(n));
        bus.enqueue(Queue::Run, job(n)).await.unwrap();
        assert!(matches!(&*event(&mut subscription).await, Event::Cancel { execution } if *execution == id(n)));
        let delivery = delivery(&mut consumer).await;
        assert_eq!(delivery.job.id(), id(n));
        delivery.ack();
    }
}

/// A single consumer gets the jobs of a queue in order; queues don't affect each other.
pub async fn jobs_arrive_in_order(bus: impl Bus) {
    for (queue, base) in Queue::ALL.into_iter().zip([0, 100, 200, 300]) {
        for n in 0..20 {
            bus.enqueue(queue, job(base + n)).await.unwrap();
        }
    }
    for (queue, base) in Queue::ALL.into_iter().zip([0, 100, 200, 300]) {
        let mut consumer = bus.consume(queue, 4).await.unwrap();
        for n in 0..20 {
            let delivery = delivery(&mut consumer).await;
            assert_eq!(delivery.job.id(), id(base + n));
            delivery.ack();
        }
        assert!(is_idle(&mut consumer).await);
    }
    let mut consumer = bus.consume(Queue::Rules, 1).await.unwrap();
    bus.enqueue(Queue::Rules, Job::TriggerInstance { id: id(9), hint: None, route: Default::default() }).await.unwrap();
    assert!(matches!(delivery(&mut consumer).await.job, Job::TriggerInstance { id: which, .. } if which == id(9)));
}

/// At most `prefetch` deliveries are unacknowledged; an acknowledgement makes room for the next one.
pub async fn prefetch_limits_open_deliveries(bus: impl Bus) {
    for n in 0..6 {
        bus.enqueue(Queue::Run, job(n)).await.unwrap();
    }
    let mut consumer = bus.consume(Queue::Run, 2).await.unwrap();
    let (first, second) = (delivery(&mut consumer).await, delivery(&mut consumer).await);
    assert!(is_idle(&mut consumer).await);
    second.ack();
    let third = delivery(&mut consumer).await;
    assert_eq!(third.job.id(), id(2));
    assert!(is_idle(&mut consumer).await);
    // Another consumer still has room.
    let mut other = bus.consume(Queue::Run, 1).await.unwrap();
    assert_eq!(delivery(&mut other).await.job.id(), id(3));
    first.ack();
    third.ack();
}

/// A dropped delivery goes to the next consumer, before later jobs.
pub async fn dropped_deliveries_are_requeued(bus: impl Bus) {
    for n in 0..4 {
        bus.enqueue(Queue::Schedule, job(n)).await.unwrap();
    }
    let mut consumer = bus.consume(Queue::Schedule, 1).await.unwrap();
    drop(delivery(&mut consumer).await);
    let again = delivery(&mut consumer).await;
    assert_eq!(again.job.id(), id(0));
    drop(consumer);
    // A delivery outlives its consumer.
    drop(again);
    let mut consumer = bus.consume(Queue::Schedule, 1).await.unwrap();
    for n in 0..4 {
        let delivery = delivery(&mut consumer).await;
        assert_eq!(delivery.job.id(), id(n));
        delivery.ack();
    }
    assert!(is_idle(&mut consumer).await);
}

/// Each job is acknowledged once, although some consumers abandon `next` and some drop deliveries.
pub async fn job_goes_to_one_consumer(bus: impl Bus + 'static) {
    const JOBS: u64 = 2_000;
    let bus = Arc::new(bus);
    let (done, mut results) = tokio::sync::mpsc::unbounded_channel();
    let mut consumers = tokio::task::JoinSet::new();
    for worker in 0..8_u64 {
        let (bus, done) = (Arc::clone(&bus), done.clone());
        consumers.spawn(async move {
            let mut consumer = bus.consume(Queue::Run, 3).await.unwrap();
            for turn in 0_u64.. {
                let wait = Duration::from_micros(if turn % 5 == 0 { 20 } else { 50_000 });
                let Ok(next) = timeout(wait, consumer.next()).await else { continue };
                let Some(delivery) = next else { return };
                if (turn + worker) % 7 == 0 {
                    drop(delivery);
                    continue;
                }
                tokio::task::yield_now().await;
                let _ = done.send(delivery.job.id());
                delivery.ack();
            }
        });
    }
    for n in 0..JOBS {
        bus.enqueue(Queue::Run, job(n)).await.unwrap();
        if n % 16 == 0 {
            tokio::task::yield_now().await;
        }
    }
    let mut seen = BTreeSet::new();
    while seen.len() < JOBS as usize {
        let which = timeout(TEST_TIMEOUT, results.recv()).await.unwrap().unwrap();
        assert!(seen.insert(which), "{which} twice");
    }
    consumers.shutdown().await;
    assert!(timeout(QUIET_PERIOD, results.recv()).await.map_or(true, |more| more.is_none()));
}

/// With many waiting consumers, each single job wakes one of them.
pub async fn every_job_wakes_a_consumer(bus: impl Bus + 'static) {
    let bus = Arc::new(bus);
    let (done, mut results) = tokio::sync::mpsc::unbounded_channel();
    let mut consumers = tokio::task::JoinSet::new();
    for _ in 0..16 {
        let (bus, done) = (Arc::clone(&bus), done.clone());
        consumers.spawn(async move {
            let mut consumer = bus.consume(Queue::PostRun, 1).await.unwrap();
            while let Some(delivery) = consumer.next().await {
                let _ = done.send(delivery.job.id());
                delivery.ack();
            }
        });
    }
    for n in 0..300 {
        bus.enqueue(Queue::PostRun, job(n)).await.unwrap();
        assert_eq!(timeout(TEST_TIMEOUT, results.recv()).await.unwrap(), Some(id(n)));
    }
    consumers.shutdown().await;
}

/// The health check succeeds on a working bus.
pub async fn check_succeeds(bus: impl Bus) {
    let deadline = Instant::now() + TEST_TIMEOUT;
    // A check may time out after a second, and a busy disk may take longer.
    while let Err(error) = bus.health_check().await {
        assert!(matches!(error, BusError::Unavailable(_)) && Instant::now() < deadline, "{error}");
        sleep(Duration::from_millis(20)).await;
    }
}

/// Behind a flood, the jobs of another source are among the next, and each source keeps its order.
pub async fn sources_take_turns(bus: impl Bus) {
    const FLOOD: u64 = 10_000;
    for n in 0..FLOOD + 20 {
        let route = Route { source: Some(Source::new(n < FLOOD)), ..Route::default() };
        bus.enqueue(Queue::Run, Job::Execution { id: id(n), hint: None, route }).await.unwrap();
    }
    assert!(bus.queue_len(Queue::Run).await.unwrap() >= FLOOD as usize);
    let mut consumer = bus.consume(Queue::Run, 60).await.unwrap();
    let mut running = Vec::new();
    for _ in 0..60 {
        running.push(delivery(&mut consumer).await.ack_and_hold_slot());
    }
    let order: Vec<Id> = running.iter().map(|delivery| delivery.job.id()).collect();
    assert!(order[..10].contains(&id(FLOOD)), "{order:?}");
    let (flood, other): (Vec<Id>, Vec<Id>) = order.into_iter().partition(|job| *job < id(FLOOD));
    assert_eq!(flood, Vec::from_iter((0..40).map(id)));
    assert_eq!(other, Vec::from_iter((FLOOD..FLOOD + 20).map(id)));
}

/// Generates the contract tests: `bus_contract!(async { MyBus::connect().await })`, evaluated for each test. After
/// `optional`, the expression yields an `Option`, and `None` skips the test (its server isn't available).
/// `@delivery` is the same without the test of fairness.
#[macro_export]
macro_rules! bus_contract {
    (optional $bus:expr) => {
        $crate::bus_contract!(@all $bus);
    };
    ($bus:expr) => {
        $crate::bus_contract!(@all async { ::core::option::Option::Some($bus.await) });
    };
    (@all $bus:expr) => {
        $crate::bus_contract!(@delivery $bus);
        $crate::bus_contract!(@each $bus, [sources_take_turns]);
    };
    (@delivery $bus:expr) => {
        $crate::bus_contract!(@each $bus, [
            events_reach_every_subscriber, subscribers_are_woken, receiving_is_cancel_safe, jobs_arrive_in_order,
            prefetch_limits_open_deliveries, dropped_deliveries_are_requeued, job_goes_to_one_consumer,
            every_job_wakes_a_consumer, check_succeeds,
        ]);
    };
    (@each $bus:expr, [$($name:ident),* $(,)?]) => {
        $(
            #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
            async fn $name() {
                let ::core::option::Option::Some(bus) = $bus.await else { return };
                $crate::contract::$name(bus).await;
            }
        )*
    };
}
