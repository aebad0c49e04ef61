//! The in-process bus: the contract suite, and tests of its bounds, dead letters and shutdown.

use std::sync::Arc;
use std::time::Duration;

use crate::{Bus, BusError, Event, Job, JobQueue, LocalBus, LocalBusOptions, Queue, SubscriptionItem, Topic};
use model::Id;
use tokio::time::timeout;

mod contract {
    crate::bus_contract!(async { crate::LocalBus::default() });
}

const TEST_TIMEOUT: Duration = Duration::from_secs(20);

fn id(n: u8) -> Id {
    Id::from_bytes([n; 12])
}

fn event(n: u8) -> Arc<Event> {
    Arc::new(Event::Cancel { execution: id(n) })
}

fn job(n: u8) -> Job {
    Job::Execution { id: id(n), hint: None, route: Default::default() }
}

fn small_bus() -> LocalBus {
    LocalBus::new(LocalBusOptions { subscriber_buffer: 3, queue_capacity: 2, ..LocalBusOptions::default() })
}

#[tokio::test]
async fn slow_subscriber_receives_number_of_lost_events() {
    let bus = small_bus();
    let mut slow = bus.subscribe(&[Topic::Cancel]);
    let mut quick = bus.subscribe(&[Topic::Cancel]);
    for n in 0..10 {
        bus.publish(event(n));
        assert!(matches!(quick.next().await, Some(SubscriptionItem::Event(_))));
    }
    assert!(matches!(slow.next().await, Some(SubscriptionItem::Lost(7))));
    for n in 7..10 {
        let Some(SubscriptionItem::Event(event)) = slow.next().await else { panic!() };
        assert!(matches!(&*event, Event::Cancel { execution } if *execution == id(n)));
    }
    bus.publish(event(11));
    assert!(matches!(slow.next().await, Some(SubscriptionItem::Event(_))));
}

#[tokio::test]
async fn full_queue_rejects_jobs_until_one_is_taken() {
    let bus = small_bus();
    bus.enqueue(Queue::Run, job(1)).await.unwrap();
    bus.enqueue(Queue::Run, job(2)).await.unwrap();
    assert_eq!(bus.enqueue(Queue::Run, job(3)).await, Err(BusError::Full("run")));
    bus.enqueue(Queue::Rules, job(4)).await.unwrap();
    let mut consumer = bus.consume(Queue::Run, 2).await.unwrap();
    let first = consumer.next().await.unwrap();
    bus.enqueue(Queue::Run, job(3)).await.unwrap();
    // A requeued job is accepted although the queue is full.
    drop(first);
    assert_eq!(bus.jobs(Queue::Run).waiting(), 3);
    for n in 1..=3 {
        let delivery = consumer.next().await.unwrap();
        assert_eq!(delivery.job.id(), id(n));
        delivery.ack();
    }
    assert_eq!(bus.jobs(Queue::Run).waiting(), 0);
}

async fn has_fewer_than(queue: &JobQueue, count: usize) -> bool {
    timeout(Duration::ZERO, queue.has_fewer_than(count)).await.is_ok()
}

/// An adapter takes the jobs away for which there is no slot, also while a slow consumer has free ones. A job is here
/// until its processing ends, and so long the broker sends no other message for its slot.
#[tokio::test]
async fn jobs_without_a_slot_are_taken_away() {
    let bus = LocalBus::default();
    let queue = bus.jobs(Queue::Run);
    let mut consumer = queue.consume(2).unwrap();
    queue.push(job(1)).unwrap();
    queue.accept(job(2));
    queue.accept(job(3));
    assert_eq!((queue.slots(), queue.free_slots()), (2, 0));
    let stalled = || queue.take_stalled(Duration::ZERO).iter().map(Job::id).collect::<Vec<_>>();
    assert_eq!(stalled(), [id(3)]);
    assert!(stalled().is_empty(), "the consumer has slots for the others");
    queue.accept(job(3));
    let (first, second) = (consumer.next().await.unwrap(), consumer.next().await.unwrap());
    assert!(queue.take_stalled(Duration::from_secs(60)).is_empty(), "it has just come");
    assert!(has_fewer_than(queue, 4).await && !has_fewer_than(queue, 3).await);
    assert_eq!(stalled(), [id(3)]);
    // A requeued job stays here.
    second.requeue();
    let second = consumer.next().await.unwrap();
    assert_eq!(second.job.id(), id(2));
    let running = second.ack_and_hold_slot();
    assert!(has_fewer_than(queue, 3).await && !has_fewer_than(queue, 2).await);
    drop(running);
    assert!(has_fewer_than(queue, 2).await && !has_fewer_than(queue, 1).await);
    first.ack();
    assert!(has_fewer_than(queue, 1).await && !has_fewer_than(queue, 0).await);
    assert_eq!((queue.slots(), queue.free_slots()), (2, 2));
}

/// The broker keeps the messages of a closed queue, and delivers them again when the connection ends. If they were returned
/// at once, they would come here again and again, until they are dead letters.
#[tokio::test]
async fn closed_queue_acknowledges_nothing() {
    let bus = LocalBus::default();
    let queue = bus.jobs(Queue::Run);
    let mut consumer = queue.consume(2).unwrap();
    queue.accept(job(1));
    queue.accept(job(2));
    let held = consumer.next().await.unwrap();
    bus.close();
    queue.accept(job(3));
    drop(held);
    assert!(!has_fewer_than(queue, 3).await);
    assert!(consumer.next().await.is_none());
}

/// Requeued jobs are delivered again without limit. A job that only fails becomes a dead letter, and later jobs are
/// delivered.
#[tokio::test]
async fn job_that_always_fails_becomes_dead_letter() {
    let bus = LocalBus::default();
    let mut dead_letters = bus.dead_letters().unwrap();
    let mut consumer = bus.consume(Queue::Rules, 1).await.unwrap();
    bus.enqueue(Queue::Rules, Job::TriggerInstance { id: id(1), hint: None, route: Default::default() }).await.unwrap();
    bus.enqueue(Queue::Rules, job(2)).await.unwrap();
    for _ in 0..100 {
        consumer.next().await.unwrap().requeue();
    }
    let mut tries = 0;
    let next = loop {
        let delivery = timeout(TEST_TIMEOUT, consumer.next()).await.unwrap().unwrap();
        if delivery.job.id() == id(2) {
            break delivery;
        }
        tries += 1;
        assert!(tries < 100, "it comes for ever");
    };
    assert!(tries > 1, "one failure is not the end");
    next.ack();
    // A dropped dead letter is delivered again.
    for _ in 0..2 {
        let letter = timeout(TEST_TIMEOUT, dead_letters.next()).await.unwrap().unwrap();
        assert_eq!(letter.job.queue, Some(Queue::Rules));
        assert!(matches!(letter.job.job, Some(Job::TriggerInstance { id: which, .. }) if which == id(1)));
    }
    timeout(TEST_TIMEOUT, dead_letters.next()).await.unwrap().unwrap().ack();
    let waiting = tokio::spawn(async move { dead_letters.next().await.is_none() });
    tokio::task::yield_now().await;
    bus.close();
    assert!(timeout(TEST_TIMEOUT, waiting).await.unwrap().unwrap());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn close_ends_subscriptions_and_consumers() {
    let bus = small_bus();
    let mut subscription = bus.subscribe(&[Topic::Cancel, Topic::Output]);
    bus.publish(event(1));
    let mut waiting = bus.consume(Queue::Rules, 1).await.unwrap();
    let waiting = tokio::spawn(async move { waiting.next().await.is_none() });
    let mut busy = bus.consume(Queue::Run, 1).await.unwrap();
    bus.enqueue(Queue::Run, job(1)).await.unwrap();
    let held = busy.next().await.unwrap();
    let busy = tokio::spawn(async move { busy.next().await.is_none() });
    tokio::task::yield_now().await;
    bus.close();
    assert!(timeout(TEST_TIMEOUT, waiting).await.unwrap().unwrap());
    assert!(timeout(TEST_TIMEOUT, busy).await.unwrap().unwrap());
    drop(held);
    // Events published before are still delivered.
    assert!(matches!(subscription.next().await, Some(SubscriptionItem::Event(_))));
    assert!(subscription.next().await.is_none());
    assert!(bus.subscribe(&[Topic::Cancel]).next().await.is_none());
    bus.publish(event(2));
    assert_eq!(bus.enqueue(Queue::Run, job(2)).await, Err(BusError::Closed));
    assert!(matches!(bus.consume(Queue::Run, 1).await, Err(BusError::Closed)));
    assert_eq!(bus.health_check().await, Err(BusError::Closed));
    assert_eq!(bus.jobs(Queue::Run).waiting(), 0);
}

/// Catches polling and similar slowness, with a wide margin; it is not a benchmark.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn messages_are_delivered_quickly() {
    let bus = LocalBus::default();
    let began = std::time::Instant::now();
    for _ in 0..100_000 {
        bus.publish(event(1));
    }
    assert!(began.elapsed() < Duration::from_secs(5), "{:?}", began.elapsed());
    let mut consumer = bus.consume(Queue::Run, 64).await.unwrap();
    let sender = tokio::spawn({
        let bus = bus.clone();
        async move {
            for _ in 0..20_000 {
                while bus.enqueue(Queue::Run, job(1)).await.is_err() {
                    tokio::task::yield_now().await;
                }
            }
        }
    });
    for _ in 0..20_000 {
        timeout(TEST_TIMEOUT, consumer.next()).await.unwrap().unwrap().ack();
    }
    sender.await.unwrap();
    println!("100,000 unheard events and 20,000 jobs: {:?}", began.elapsed());
    assert!(began.elapsed() < Duration::from_secs(20), "{:?}", began.elapsed());
}
