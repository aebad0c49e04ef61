//! Jobs through a real broker: rejections, dead letters, and how nodes share the work.

use std::time::Duration;

use crate::common::{TEST_TIMEOUT, TestBus, fresh_cluster, id, job, next, number, options};
use bus::{Bus, BusError, Change, Consumer, DeadLetter, Delivery, Job, Queue};
use bus_rabbitmq::RabbitBus;
use lapin::options::{
    BasicPublishOptions, ConfirmSelectOptions, ExchangeDeleteOptions, QueueDeclareOptions, QueueDeleteOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Connection, ConnectionProperties};
use model::{Timestamp, TriggerInstance, Versioned};
use serde_json::json;
use test_support::until;
use tokio::time::{sleep, timeout};

fn shared() -> Option<String> {
    servers::shared::address(servers::shared::RABBITMQ)
}

/// Deletes the exchanges and queues of a cluster.
async fn delete_topology(url: &str, cluster: &str) -> lapin::Result<()> {
    let connection = Connection::connect(url, ConnectionProperties::default()).await?;
    let channel = connection.create_channel().await?;
    for queue in ["jobs.rules", "jobs.schedule", "jobs.run", "jobs.postrun", "dead", "health"] {
        channel.queue_delete(format!("squall.{cluster}.{queue}").into(), QueueDeleteOptions::default()).await?;
    }
    for exchange in ["jobs", "dead", "events"] {
        channel
            .exchange_delete(format!("squall.{cluster}.{exchange}").into(), ExchangeDeleteOptions::default())
            .await?;
    }
    Ok(())
}

async fn dead_letter(dead_letters: &mut Consumer<DeadLetter>) -> Delivery<DeadLetter> {
    timeout(TEST_TIMEOUT, dead_letters.next()).await.unwrap().unwrap()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn job_that_always_fails_becomes_dead_letter() {
    let Some(url) = shared() else { return };
    for local_first in [true, false] {
        let mut options = options(vec![url.clone()], &fresh_cluster());
        options.local.max_failures = 3;
        options.local_first = local_first;
        let bus = TestBus::open(options).await;
        let mut dead_letters = bus.dead_letters().unwrap();
        let mut consumer = bus.consume(Queue::Schedule, 2).await.unwrap();
        bus.enqueue(Queue::Schedule, job(1)).await.unwrap();
        bus.enqueue(Queue::Schedule, job(2)).await.unwrap();
        let (mut poison, mut good, mut given_up) = (0, 0, None);
        while given_up.is_none() || good == 0 {
            let delivery = tokio::select! {
                first = dead_letter(&mut dead_letters), if given_up.is_none() => {
                    given_up = Some(first);
                    continue;
                }
                delivery = next(&mut consumer) => delivery,
            };
            if delivery.job.id() == id(1) {
                poison += 1;
                drop(delivery);
            } else {
                good += 1;
                delivery.ack();
            }
        }
        assert!((4..=5).contains(&poison) && good == 1, "{poison} {good}");
        let given_up = given_up.unwrap();
        assert_eq!(given_up.job.queue, Some(Queue::Schedule));
        assert!(matches!(given_up.job.job, Some(Job::Execution { id: which, .. }) if which == id(1)));
        assert_eq!(given_up.job.reason, "it exceeded the limit of delivery attempts");
        // A dropped dead letter is delivered again, also more often than RabbitMQ 4 returns a message by default.
        drop(given_up);
        for _ in 0..25 {
            drop(dead_letter(&mut dead_letters).await);
        }
        let again = dead_letter(&mut dead_letters).await;
        assert!(matches!(again.job.job, Some(Job::Execution { id: which, .. }) if which == id(1)));
        again.ack();
        let quiet_period = Duration::from_millis(1_500);
        let (dead_letter, delivery) =
            tokio::join!(timeout(quiet_period, dead_letters.next()), timeout(quiet_period, consumer.next()));
        assert!(dead_letter.is_err() && delivery.is_err(), "both jobs are done with");
    }
}

/// Jobs that are requeued, for example while the store is unavailable, never become dead letters.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn requeued_job_never_becomes_dead_letter() {
    let Some(url) = shared() else { return };
    for local_first in [true, false] {
        let mut options = options(vec![url.clone()], &fresh_cluster());
        options.local.max_failures = 2;
        options.local_first = local_first;
        let bus = TestBus::open(options).await;
        let mut consumer = bus.consume(Queue::Run, 1).await.unwrap();
        bus.enqueue(Queue::Run, job(1)).await.unwrap();
        bus.enqueue(Queue::Run, job(2)).await.unwrap();
        for _ in 0..20 {
            next(&mut consumer).await.requeue();
        }
        // The consumer is dropped before its job is requeued; the next consumer gets the job.
        let delivery = next(&mut consumer).await;
        drop(consumer);
        delivery.requeue();
        let mut consumer = bus.consume(Queue::Run, 2).await.unwrap();
        let mut seen = Vec::new();
        for _ in 0..2 {
            let delivery = next(&mut consumer).await;
            seen.push(number(delivery.job.id()));
            delivery.ack();
        }
        seen.sort_unstable();
        assert_eq!(seen, [1, 2]);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unreadable_message_becomes_dead_letter() {
    let Some(url) = shared() else { return };
    let cluster = fresh_cluster();
    let bus = TestBus::open(options(vec![url.clone()], &cluster)).await;
    let mut consumer = bus.consume(Queue::Rules, 1).await.unwrap();
    let connection = Connection::connect(&url, ConnectionProperties::default()).await.unwrap();
    let channel = connection.create_channel().await.unwrap();
    channel.confirm_select(ConfirmSelectOptions::default()).await.unwrap();
    let publish = async |body: &[u8], properties: BasicProperties| {
        let options = BasicPublishOptions { mandatory: true, immediate: false };
        let exchange = format!("squall.{cluster}.jobs");
        let published = channel.basic_publish(exchange.into(), "rules".into(), options, body, properties).await;
        assert_eq!(published.unwrap().await.unwrap(), lapin::Confirmation::Ack(None));
    };
    publish(b"\xff not json", BasicProperties::default()).await;
    let properties = BasicProperties::default().with_type("trigger_instance".into());
    publish(br#"{"v":2,"what":"ever"}"#, properties.with_message_id(id(7).to_string().into())).await;
    publish(format!(r#"{{"v":1,"kind":"trigger_instance","id":"{}"}}"#, id(8)).as_bytes(), BasicProperties::default())
        .await;
    let delivery = next(&mut consumer).await;
    assert!(matches!(delivery.job, Job::TriggerInstance { id: which, hint: None, .. } if which == id(8)));
    delivery.ack();
    let mut dead_letters = bus.dead_letters().unwrap();
    let mut jobs = Vec::new();
    for _ in 0..2 {
        let letter = dead_letter(&mut dead_letters).await;
        assert_eq!((letter.job.queue, letter.job.reason), (Some(Queue::Rules), "the message could not be read"));
        jobs.push(letter.job.job.clone());
        letter.ack();
    }
    assert!(matches!(&jobs[..], [None, Some(Job::TriggerInstance { id: which, .. })] if *which == id(7)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_queue_rejects_jobs_until_one_is_taken() {
    let Some(url) = shared() else { return };
    let mut options = options(vec![url], &fresh_cluster());
    options.max_queue_length = 10;
    let bus = TestBus::open(options).await;
    let mut accepted = 0;
    let refused = loop {
        match bus.enqueue(Queue::PostRun, job(accepted)).await {
            Ok(()) => accepted += 1,
            Err(error) => break error,
        }
        assert!(accepted < 100);
    };
    assert_eq!(refused, BusError::Full("postrun"));
    assert!((10..20).contains(&accepted), "{accepted}");
    // Other queues are not affected.
    bus.enqueue(Queue::Run, job(0)).await.unwrap();
    until("all are counted", TEST_TIMEOUT, async || bus.queue_len(Queue::PostRun).await.unwrap() == accepted as usize)
        .await;
    let mut consumer = bus.consume(Queue::PostRun, 5).await.unwrap();
    for n in 0..accepted {
        let delivery = next(&mut consumer).await;
        assert_eq!(delivery.job.id(), id(n));
        delivery.ack();
    }
    until("none is left", TEST_TIMEOUT, async || bus.queue_len(Queue::PostRun).await.unwrap() == 0).await;
    bus.enqueue(Queue::PostRun, job(0)).await.unwrap();
}

/// Hints are sent with the job, also through the broker.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hints_are_sent_through_the_broker() {
    let Some(bus) = TestBus::shared(false).await else { return };
    let doc = json!({
        "id": id(3), "trigger": "core.st2.webhook", "payload": {"a": Change::Create}, "status": "pending",
        "occurrence_time": Timestamp::default(),
    });
    let doc: TriggerInstance = serde_json::from_value(doc).unwrap();
    let mut large = doc.clone();
    large.payload = json!("x".repeat(70_000)).into();
    for (doc, travels) in [(doc, true), (large, false)] {
        let sent = std::sync::Arc::new(Versioned { rev: 9, doc });
        bus.enqueue(
            Queue::Rules,
            Job::TriggerInstance { id: id(3), hint: Some(sent.clone()), route: Default::default() },
        )
        .await
        .unwrap();
        let mut consumer = bus.consume(Queue::Rules, 1).await.unwrap();
        let delivery = next(&mut consumer).await;
        let Job::TriggerInstance { hint, .. } = &delivery.job else { panic!() };
        assert_eq!(hint.as_ref(), travels.then_some(&sent));
        delivery.ack();
    }
}

/// Two nodes: jobs go to local consumers first, then to any node with room.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_go_to_any_node_with_free_slots() {
    let Some(url) = shared() else { return };
    let cluster = fresh_cluster();
    let one = TestBus::open(options(vec![url.clone()], &cluster)).await;
    let two = TestBus::open(options(vec![url], &cluster)).await;
    let mut here = one.consume(Queue::Run, 2).await.unwrap();
    one.enqueue(Queue::Run, job(1)).await.unwrap();
    one.enqueue(Queue::Run, job(2)).await.unwrap();
    let held = [next(&mut here).await, next(&mut here).await];
    // A job that waited here for a moment goes through the broker and arrives later.
    let mut numbers = held.each_ref().map(|delivery| number(delivery.job.id()));
    numbers.sort_unstable();
    assert_eq!(numbers, [1, 2]);
    // From now on jobs can go to either node.
    let mut there = two.consume(Queue::Run, 2).await.unwrap();
    for n in 3..20 {
        one.enqueue(Queue::Run, job(n)).await.unwrap();
    }
    // `here` is full: messages that the broker had already sent there move on.
    let mut seen = Vec::new();
    for _ in 3..20 {
        let delivery = next(&mut there).await;
        seen.push(number(delivery.job.id()));
        sleep(Duration::from_millis(5)).await;
        delivery.ack();
    }
    seen.sort_unstable();
    assert_eq!(seen, (3..20).collect::<Vec<_>>());
    // With free slots, the first node gets jobs again.
    for delivery in held {
        delivery.ack();
    }
    let mut here_again = false;
    let mut seen = std::collections::BTreeSet::new();
    for n in 30.. {
        assert!(n < 130, "a node with room gets nothing");
        two.enqueue(Queue::Run, job(n)).await.unwrap();
        two.enqueue(Queue::Run, job(1000 + n)).await.unwrap();
        for _ in 0..2 {
            let delivery = tokio::select! {
                delivery = next(&mut here) => {
                    here_again = true;
                    delivery
                }
                delivery = next(&mut there) => delivery,
            };
            assert!(seen.insert(number(delivery.job.id())), "once each");
            delivery.ack();
        }
        if here_again {
            break;
        }
    }
}

/// Queues that were deleted while a node runs are declared again, and its consumers continue.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deleted_queues_are_declared_again() {
    let Some(url) = shared() else { return };
    let cluster = fresh_cluster();
    let mut options = options(vec![url.clone()], &cluster);
    options.local_first = false;
    let bus = TestBus::open(options).await;
    let mut consumer = bus.consume(Queue::Run, 4).await.unwrap();
    bus.enqueue(Queue::Run, job(0)).await.unwrap();
    next(&mut consumer).await.ack();
    delete_topology(&url, &cluster).await.unwrap();
    for n in 1..20 {
        bus.enqueue(Queue::Run, job(n)).await.unwrap();
    }
    let mut seen = std::collections::BTreeSet::new();
    while seen.len() < 19 {
        let delivery = next(&mut consumer).await;
        seen.insert(number(delivery.job.id()));
        delivery.ack();
    }
    bus.ready(TEST_TIMEOUT).await.unwrap();
}

/// RabbitMQ 3.10 may reject the messages of one channel forever, and no others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_health_check_opens_another_connection() {
    let Some(url) = shared() else { return };
    let cluster = fresh_cluster();
    let connection = Connection::connect(&url, ConnectionProperties::default()).await.unwrap();
    let channel = connection.create_channel().await.unwrap();
    // The bus uses the queue as it is.
    let mut full = FieldTable::default();
    full.insert("x-max-length".into(), 0_i32.into());
    full.insert("x-overflow".into(), AMQPValue::LongString("reject-publish".into()));
    let durable = QueueDeclareOptions { durable: true, ..Default::default() };
    channel.queue_declare(format!("squall.{cluster}.health").into(), durable, full).await.unwrap();
    let bus = RabbitBus::open(options(vec![url], &cluster)).unwrap();
    for expected in ["the broker refused the message", "the connection ended"] {
        let is_told = async || bus.health_check().await.is_err_and(|error| error.to_string().contains(expected));
        until(expected, TEST_TIMEOUT, is_told).await;
    }
    bus.close().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn close_ends_consumers_and_keeps_jobs() {
    let Some(url) = shared() else { return };
    let cluster = fresh_cluster();
    let mut through_the_broker = options(vec![url], &cluster);
    through_the_broker.local_first = false;
    // The messages that wait here are returned, but not again and again.
    through_the_broker.local.max_failures = 3;
    let first = TestBus::open(through_the_broker.clone()).await;
    let mut consumer = first.consume(Queue::Run, 5).await.unwrap();
    let mut idle = first.consume(Queue::Rules, 1).await.unwrap();
    let mut subscription = first.subscribe(&[bus::Topic::Cancel]);
    for n in 0..5 {
        first.enqueue(Queue::Run, job(n)).await.unwrap();
    }
    let held = next(&mut consumer).await;
    let waiting = tokio::spawn(async move { idle.next().await.is_none() });
    first.handle().close().await;
    assert!(timeout(TEST_TIMEOUT, waiting).await.unwrap().unwrap());
    assert!(timeout(TEST_TIMEOUT, consumer.next()).await.unwrap().is_none());
    assert!(timeout(TEST_TIMEOUT, subscription.next()).await.unwrap().is_none());
    drop(held);
    assert_eq!(first.enqueue(Queue::Run, job(9)).await, Err(BusError::Closed));
    assert_eq!(first.health_check().await, Err(BusError::Closed));
    assert!(matches!(first.consume(Queue::Run, 1).await, Err(BusError::Closed)));

    let second = TestBus::open(through_the_broker).await;
    let mut consumer = second.consume(Queue::Run, 1).await.unwrap();
    let mut seen = Vec::new();
    for _ in 0..5 {
        let delivery = next(&mut consumer).await;
        seen.push(number(delivery.job.id()));
        delivery.ack();
    }
    seen.sort_unstable();
    assert_eq!(seen, [0, 1, 2, 3, 4]);
}

/// Accepted jobs count against the prefetch for as long as they run.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn full_node_receives_no_further_jobs() {
    let Some(url) = shared() else { return };
    for max_ack_delay in [Duration::from_secs(60), Duration::from_millis(300)] {
        let mut options = options(vec![url.clone()], &fresh_cluster());
        options.max_ack_delay = max_ack_delay;
        let busy = TestBus::open(options.clone()).await;
        let mut consumer = busy.consume(Queue::Run, 4).await.unwrap();
        let mut slots = Vec::new();
        for number in 0..4 {
            busy.enqueue(Queue::Run, job(number)).await.unwrap();
            slots.push(next(&mut consumer).await.ack_and_hold_slot());
        }
        // The messages are acknowledged by now, and still no further job may arrive here.
        sleep(3 * max_ack_delay.min(Duration::from_millis(300))).await;
        let idle = TestBus::open(options).await;
        let mut other = idle.consume(Queue::Run, 4).await.unwrap();
        let mut kept = Vec::new();
        for number in 4..8 {
            busy.enqueue(Queue::Run, job(number)).await.unwrap();
            kept.push(next(&mut other).await.ack_and_hold_slot());
        }
        // Both nodes are full; the next job goes to the first one with a free slot.
        busy.enqueue(Queue::Run, job(8)).await.unwrap();
        assert!(timeout(Duration::from_millis(300), consumer.next()).await.is_err());
        slots.pop();
        let delivery = next(&mut consumer).await;
        assert_eq!(delivery.job.id(), id(8));
        delivery.ack();
    }
}

/// A node runs only part of its own executions while other nodes have free slots.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn executions_are_shared_with_other_nodes() {
    let Some(url) = shared() else { return };
    let options = options(vec![url.clone()], &fresh_cluster());
    let (one, two) = (TestBus::open(options.clone()).await, TestBus::open(options).await);
    let mut here = one.consume(Queue::Run, 8).await.unwrap();
    let mut there = two.consume(Queue::Run, 8).await.unwrap();
    let mut kept = Vec::new();
    let (mut at_one, mut at_two) = (0, 0);
    for number in 0..12 {
        one.enqueue(Queue::Run, job(number)).await.unwrap();
        tokio::select! {
            delivery = here.next() => { at_one += 1; kept.push(delivery.unwrap().ack_and_hold_slot()); }
            delivery = there.next() => { at_two += 1; kept.push(delivery.unwrap().ack_and_hold_slot()); }
            () = sleep(TEST_TIMEOUT) => panic!("job {number} doesn't come"),
        }
    }
    println!("{at_one} here, {at_two} there");
    assert!(at_one <= 8 && at_two >= 4, "{at_one} {at_two}");
}

/// The jobs of a pool wait for its first node, and never enter the queue that all releases consume.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn jobs_of_a_pool_reach_only_its_nodes() {
    let Some(url) = shared() else { return };
    let mut options = options(vec![url], &fresh_cluster());
    let outside = TestBus::open(options.clone()).await;
    let mut idle = outside.consume(Queue::Run, 8).await.unwrap();
    options.pools = ["a", "b"].map(|name| name.parse().unwrap()).into();
    for (n, pool) in (0..).zip(&options.pools) {
        let route = bus::Route { pool: pool.clone(), source: None };
        outside.enqueue(Queue::Run, Job::Execution { id: id(n), hint: None, route }).await.unwrap();
        until("it waits", TEST_TIMEOUT, async || outside.handle().pool_queue_len(pool).await.unwrap() == 1).await;
    }
    let inside = TestBus::open(options).await;
    let mut consumer = inside.consume(Queue::Run, 8).await.unwrap();
    inside.enqueue(Queue::Run, job(2)).await.unwrap();
    assert_eq!(next(&mut idle).await.ack_and_hold_slot().job.id(), id(2));
    let mut pools = [next(&mut consumer).await, next(&mut consumer).await].map(|got| got.job.route().pool.to_string());
    pools.sort();
    assert_eq!(pools, ["a", "b"]);
}

/// Two nodes hold back the jobs of a source each, and a third one works.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn floods_on_different_nodes_take_turns_and_are_counted() {
    let Some(url) = shared() else { return };
    let options = options(vec![url], &fresh_cluster());
    let senders = [TestBus::open(options.clone()).await, TestBus::open(options.clone()).await];
    let worker = TestBus::open(options).await;
    for (sender, numbers) in senders.iter().zip([0..10_000, 10_000..10_040]) {
        let route = bus::Route { source: Some(bus::Source::new(numbers.start)), ..Default::default() };
        for n in numbers {
            sender.enqueue(Queue::Rules, Job::Execution { id: id(n), hint: None, route: route.clone() }).await.unwrap();
        }
    }
    until("held jobs are counted", TEST_TIMEOUT, async || worker.queue_len(Queue::Rules).await.unwrap() == 10_040)
        .await;
    let mut consumer = worker.consume(Queue::Rules, 1).await.unwrap();
    let (mut flood, mut other) = (0, 0);
    while other < 40 {
        let delivery = next(&mut consumer).await;
        *(if number(delivery.job.id()) < 10_000 { &mut flood } else { &mut other }) += 1;
        delivery.ack();
        assert!(flood < 1_000, "only {other} jobs of the other source were delivered");
    }

    // A node that stops hands over a last round. Recovery must not wait for the rest.
    senders[0].handle().close().await;
    let is_last_round = async || (200..1_000).contains(&worker.queue_len(Queue::Rules).await.unwrap());
    until("only the broker's jobs are counted", TEST_TIMEOUT, is_last_round).await;
}
