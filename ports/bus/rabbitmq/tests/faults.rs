//! A broker that stops, hangs, closes connections or accepts no messages: work continues or waits, and accepted jobs
//! are delivered. Each test starts its own broker.

use std::sync::Arc;
use std::time::Duration;

use crate::common;
use crate::common::work::Work;
use crate::common::{TEST_TIMEOUT, cancel, job, next, options, received};
use bus::{Bus, BusError, Queue, Subscription, SubscriptionItem, Topic};
use bus_rabbitmq::{RabbitBus, RabbitOptions};
use servers::Rabbit;
use test_support::until;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};

/// Work continues within a few seconds; a busy machine gets more time.
const PROGRESS_TIMEOUT: Duration = Duration::from_secs(15);

/// Starts a broker; `None` where none is installed.
fn broker() -> Option<Rabbit> {
    common::init_log();
    servers::shared::address(servers::shared::RABBITMQ)?;
    Some(Rabbit::private().unwrap())
}

fn through_the_broker(broker: &Rabbit, node: &str) -> RabbitOptions {
    let mut options = options(vec![broker.url()], "faults");
    options.node = node.to_owned();
    options.local_first = false;
    options
}

async fn open(options: RabbitOptions) -> RabbitBus {
    let bus = RabbitBus::open(options).unwrap();
    bus.ready(TEST_TIMEOUT).await.unwrap();
    bus
}

async fn wait_until_unavailable(bus: &RabbitBus) {
    let began = Instant::now();
    until("the loss is seen", TEST_TIMEOUT, async || bus.health_check().await.is_err()).await;
    let asked = Instant::now();
    let error = bus.health_check().await.unwrap_err();
    assert!(asked.elapsed() < Duration::from_secs(10), "{:?}", asked.elapsed());
    assert!(matches!(&error, BusError::Unavailable(text) if !text.contains("guest")), "{error}");
    println!("not ready after {:?}: {error}", began.elapsed());
}

/// Reads until a loss is reported.
async fn wait_for_lost_events(subscription: &mut Subscription) {
    while !matches!(received(subscription).await, SubscriptionItem::Lost(_)) {}
}

/// Starts two nodes. One sends, both process.
async fn nodes(broker: &Rabbit) -> (RabbitBus, RabbitBus, Work) {
    let (one, two) = (open(through_the_broker(broker, "n1")).await, open(through_the_broker(broker, "n2")).await);
    let work = Work::start(one.clone(), &[one.clone(), two.clone()], Queue::Run);
    work.wait_for_progress(TEST_TIMEOUT).await;
    (one, two, work)
}

async fn assert_recovery(nodes: [&RabbitBus; 2], work: Work) {
    for node in nodes {
        let began = Instant::now();
        node.ready(TEST_TIMEOUT).await.unwrap();
        println!("ready again after {:?}", began.elapsed());
    }
    work.wait_for_progress(TEST_TIMEOUT).await;
    let sent = work.finish(TEST_TIMEOUT).await;
    println!("{} accepted, {} refused, longest {:?}", sent.accepted.len(), sent.refused, sent.longest);
    assert_eq!(sent.refused, 0);
    // Events reach the other node again.
    let mut there = nodes[1].subscribe(&[Topic::Cancel]);
    until("events are heard", TEST_TIMEOUT, async || {
        nodes[0].publish(cancel(1));
        matches!(timeout(Duration::from_millis(100), there.next()).await, Ok(Some(SubscriptionItem::Event(_))))
    })
    .await;
    for node in nodes {
        node.close().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_continue_after_broker_restart() {
    let Some(mut broker) = broker() else { return };
    let (one, two, work) = nodes(&broker).await;
    let mut there = two.subscribe(&[Topic::Cancel]);
    broker.process.stop().unwrap();
    wait_until_unavailable(&one).await;
    // The nodes continue with their local jobs.
    println!("went on after {:?}", work.wait_for_progress(PROGRESS_TIMEOUT).await);
    // Subscribers are told repeatedly that they miss events.
    for _ in 0..2 {
        wait_for_lost_events(&mut there).await;
    }
    broker.start().unwrap();
    assert_recovery([&one, &two], work).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_continue_after_broker_is_killed() {
    let Some(mut broker) = broker() else { return };
    let (one, two, work) = nodes(&broker).await;
    for _ in 0..2 {
        // RabbitMQ loses quorum queues that were created just before it is killed: their only member returns as a new
        // one and waits for the others.
        sleep(Duration::from_secs(3)).await;
        broker.process.kill().unwrap();
        println!("went on after {:?}", work.wait_for_progress(PROGRESS_TIMEOUT).await);
        broker.start().unwrap();
        one.ready(TEST_TIMEOUT).await.unwrap();
    }
    assert_recovery([&one, &two], work).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_continue_after_connections_are_closed() {
    let Some(broker) = broker() else { return };
    let (one, two, work) = nodes(&broker).await;
    let mut here = one.subscribe(&[Topic::Cancel]);
    for _ in 0..3 {
        broker.ctl(&["close_all_connections", "maintenance"]).unwrap();
        wait_for_lost_events(&mut here).await;
        work.wait_for_progress(PROGRESS_TIMEOUT).await;
    }
    assert_recovery([&one, &two], work).await;
}

/// After SIGSTOP, connections stay open but nothing arrives.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_continue_while_broker_hangs() {
    let Some(broker) = broker() else { return };
    let (one, two, work) = nodes(&broker).await;
    broker.process.pause().unwrap();
    wait_until_unavailable(&one).await;
    println!("went on after {:?}", work.wait_for_progress(PROGRESS_TIMEOUT).await);
    sleep(Duration::from_secs(12)).await;
    work.wait_for_progress(PROGRESS_TIMEOUT).await;
    broker.process.resume().unwrap();
    assert_recovery([&one, &two], work).await;
}

/// A memory alarm blocks publishers, but not consumers.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_continue_while_broker_blocks_publishers() {
    let Some(broker) = broker() else { return };
    let (one, two) = (open(through_the_broker(&broker, "n1")).await, open(through_the_broker(&broker, "n2")).await);
    for n in 0..10 {
        one.enqueue(Queue::Run, job(1_000_000 + n)).await.unwrap();
    }
    broker.ctl(&["set_vm_memory_high_watermark", "0.00001"]).unwrap();
    until("the alarm is raised", TEST_TIMEOUT, async || !broker.ctl(&["list_queues", "name"]).unwrap().is_empty())
        .await;
    wait_until_unavailable(&one).await;
    // Jobs that wait on the broker are delivered.
    let mut consumer = two.consume(Queue::Run, 2).await.unwrap();
    for _ in 0..10 {
        next(&mut consumer).await.ack();
    }
    drop(consumer);
    let work = Work::start(one.clone(), std::slice::from_ref(&one), Queue::Run);
    println!("went on after {:?}", work.wait_for_progress(PROGRESS_TIMEOUT).await);
    broker.ctl(&["set_vm_memory_high_watermark", "0.8"]).unwrap();
    assert_recovery([&one, &two], work).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn subscribers_miss_events_during_an_alarm() {
    let Some(broker) = broker() else { return };
    let bus = open(through_the_broker(&broker, "n1")).await;
    for (setting, too_low, enough) in
        [("set_vm_memory_high_watermark", "0.00001", "0.8"), ("set_disk_free_limit", "1000000GB", "1MB")]
    {
        broker.ctl(&[setting, too_low]).unwrap();
        wait_until_unavailable(&bus).await;
        let mut subscription = bus.subscribe(&[Topic::Cancel]);
        for _ in 0..2 {
            wait_for_lost_events(&mut subscription).await;
        }
        broker.ctl(&[setting, enough]).unwrap();
        bus.ready(TEST_TIMEOUT).await.unwrap();
    }
    bus.close().await;
}

/// A channel may hang although the connection's heartbeats continue.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_continue_after_broker_ignores_a_call() {
    let Some(broker) = broker() else { return };
    let dropped = Arc::new(Notify::new());
    let urls = vec![common::proxy::without_cancel_calls(&broker.url(), dropped.clone()).await];
    let bus = open(RabbitOptions { urls, ..through_the_broker(&broker, "n1") }).await;
    let mut first = bus.consume(Queue::Run, 1).await.unwrap();
    bus.enqueue(Queue::Run, job(1)).await.unwrap();
    next(&mut first).await.ack();
    // The broker is to send more messages at once, for which its consumer is canceled.
    let mut second = bus.consume(Queue::Run, 1).await.unwrap();
    timeout(TEST_TIMEOUT, dropped.notified()).await.expect("the consumer is canceled");
    bus.enqueue(Queue::Run, job(2)).await.unwrap();
    next(&mut second).await.ack();
    bus.close().await;
}

/// The node starts before the broker, and doesn't wait for it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_starts_without_broker() {
    let Some(mut broker) = broker() else { return };
    broker.process.stop().unwrap();
    let bus = RabbitBus::open(options(vec![broker.url()], "faults")).unwrap();
    wait_until_unavailable(&bus).await;
    let mut consumer = bus.consume(Queue::Run, 1).await.unwrap();
    bus.enqueue(Queue::Run, job(1)).await.unwrap();
    bus.enqueue(Queue::Run, job(2)).await.unwrap();
    bus.enqueue(Queue::Rules, job(3)).await.unwrap();
    next(&mut consumer).await.ack();
    let held = next(&mut consumer).await;
    assert_eq!(bus.queue_len(Queue::Rules).await.unwrap(), 1);
    broker.start().unwrap();
    bus.ready(TEST_TIMEOUT).await.unwrap();
    // A job that no local consumer takes is available to all nodes again.
    let other = open(through_the_broker(&broker, "n2")).await;
    let mut rules = other.consume(Queue::Rules, 1).await.unwrap();
    next(&mut rules).await.ack();
    // So is a job that was taken and dropped.
    drop(consumer);
    drop(held);
    let mut run = other.consume(Queue::Run, 1).await.unwrap();
    next(&mut run).await.ack();
    bus.close().await;
    other.close().await;
}

/// Runs with `SQUALL_TEST_RABBITMQ_VERSION=3.9` or `3.8` only.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "requires the old server of `make test-versions`"]
async fn server_that_is_too_old_is_rejected() {
    let broker = Rabbit::private().unwrap();
    let bus = RabbitBus::open(options(vec![broker.url()], "faults")).unwrap();
    let error = bus.ready(Duration::from_secs(10)).await.unwrap_err();
    assert!(error.to_string().contains("need RabbitMQ 3.10 or later"), "{error}");
    bus.close().await;
}

/// A full local queue gives an error and never blocks.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_local_queue_rejects_jobs() {
    let Some(_) = servers::shared::address(servers::shared::RABBITMQ) else { return };
    let port = servers::free_port();
    let mut options = options(vec![format!("amqp://guest:guest@127.0.0.1:{port}/%2f")], "faults");
    options.local.queue_capacity = 5;
    // Waiting for a confirm would take this long.
    options.deadline = TEST_TIMEOUT;
    let bus = RabbitBus::open(options).unwrap();
    for n in 0..5 {
        bus.enqueue(Queue::Run, job(n)).await.unwrap();
    }
    let began = Instant::now();
    assert!(matches!(bus.enqueue(Queue::Run, job(9)).await, Err(BusError::Unavailable(_))));
    assert!(began.elapsed() < Duration::from_secs(5));
    for n in 0..10_000 {
        bus.publish(cancel(n));
    }
    let mut consumer = bus.consume(Queue::Run, 1).await.unwrap();
    next(&mut consumer).await.requeue();
    next(&mut consumer).await.ack();
    bus.enqueue(Queue::Run, job(9)).await.unwrap();
    timeout(TEST_TIMEOUT, bus.close()).await.unwrap();
}
