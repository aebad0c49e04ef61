//! Events between nodes over a real broker.

use std::sync::Arc;
use std::time::Duration;

use crate::common::{TEST_TIMEOUT, TestBus, cancel, eventually, fresh_cluster, number, options, received};
use bus::{Bus, Event, Subscription, SubscriptionItem, Topic};
use serde_json::json;
use tokio::time::timeout;

fn event_number(event: &Event) -> u64 {
    match event {
        Event::Cancel { execution } => number(*execution),
        Event::Output(chunk) => chunk.seq,
        other => panic!("{other:?}"),
    }
}

async fn is_silent(subscription: &mut Subscription) -> bool {
    timeout(Duration::from_millis(200), subscription.next()).await.is_err()
}

async fn pair() -> Option<(TestBus, TestBus)> {
    let url = servers::shared::address(servers::shared::RABBITMQ)?;
    let cluster = fresh_cluster();
    let one = TestBus::open(options(vec![url.clone()], &cluster)).await;
    Some((one, TestBus::open(options(vec![url], &cluster)).await))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_reach_other_nodes_once_and_in_order() {
    let Some((one, two)) = pair().await else { return };
    let mut here = one.subscribe(&[Topic::Cancel]);
    let mut there = two.subscribe(&[Topic::Cancel, Topic::Content]);
    let mut other = two.subscribe(&[Topic::Execution]);
    const EVENTS: u64 = 1_000;
    for n in 0..EVENTS {
        one.publish(cancel(n));
        if n % 50 == 0 {
            tokio::task::yield_now().await;
        }
    }
    for subscription in [&mut here, &mut there] {
        for n in 0..EVENTS {
            let SubscriptionItem::Event(event) = received(subscription).await else { panic!("lost some") };
            assert_eq!(event_number(&event), n);
        }
        assert!(is_silent(subscription).await);
    }
    two.publish(cancel(7));
    let SubscriptionItem::Event(event) = received(&mut here).await else { panic!() };
    assert_eq!(event_number(&event), 7);
    assert!(is_silent(&mut other).await);
}

/// Events for stream clients wait for others, which are sent at once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn collected_events_keep_their_place_among_urgent_ones() {
    let Some((one, two)) = pair().await else { return };
    let mut there = two.subscribe(&[Topic::Cancel, Topic::Output]);
    let output = |seq: u64| {
        let chunk = json!({
            "id": "070707070707070707070707", "execution_id": "070707070707070707070707", "action_ref": "core.local",
            "runner_ref": "local-shell-cmd", "timestamp": "2026-01-02T03:04:05.000006Z", "output_type": "stdout",
            "data": "x", "seq": seq,
        });
        Arc::new(Event::Output(Arc::new(serde_json::from_value(chunk).unwrap())))
    };
    for n in 0..200 {
        one.publish(if n % 9 == 4 { cancel(n) } else { output(n) });
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    for n in 0..200 {
        let SubscriptionItem::Event(event) = received(&mut there).await else { panic!("lost some") };
        assert_eq!(event_number(&event), n);
    }
}

/// A node that joins late doesn't report the earlier events as lost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn late_node_reports_no_lost_events() {
    let Some(url) = servers::shared::address(servers::shared::RABBITMQ) else { return };
    let cluster = fresh_cluster();
    let one = TestBus::open(options(vec![url.clone()], &cluster)).await;
    for n in 0..100 {
        one.publish(cancel(n));
    }
    let two = TestBus::open(options(vec![url], &cluster)).await;
    let mut there = two.subscribe(&[Topic::Cancel]);
    // Earlier events may still arrive, but no loss is reported.
    one.publish(cancel(1_000));
    loop {
        let SubscriptionItem::Event(event) = received(&mut there).await else { panic!("lost some") };
        if event_number(&event) == 1_000 {
            break;
        }
    }
}

/// A slow subscriber loses the oldest events and is told how many; it delays no others.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_subscriber_receives_number_of_lost_events() {
    let Some(url) = servers::shared::address(servers::shared::RABBITMQ) else { return };
    let cluster = fresh_cluster();
    let one = TestBus::open(options(vec![url.clone()], &cluster)).await;
    let mut small = options(vec![url], &cluster);
    small.local.subscriber_buffer = 100;
    let two = TestBus::open(small).await;
    let mut slow = two.subscribe(&[Topic::Cancel]);
    let mut quick = two.subscribe(&[Topic::Cancel]);
    let reading = tokio::spawn(async move {
        let (mut received_count, mut lost) = (0, 0);
        loop {
            match timeout(TEST_TIMEOUT, quick.next()).await.unwrap() {
                Some(SubscriptionItem::Event(event)) if event_number(&event) == 2_999 => {
                    return (received_count + 1, lost);
                }
                Some(SubscriptionItem::Event(_)) => received_count += 1,
                Some(SubscriptionItem::Lost(some)) => lost += some,
                None => panic!(),
            }
        }
    });
    for n in 0..3_000 {
        one.publish(cancel(n));
        if n % 20 == 0 {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }
    let (received_count, lost) = timeout(TEST_TIMEOUT, reading).await.unwrap().unwrap();
    assert_eq!(received_count + lost, 3_000, "{lost} lost");
    let SubscriptionItem::Lost(lost) = received(&mut slow).await else { panic!() };
    assert!(lost >= 2_900, "{lost}");
    for n in 2_900..3_000 {
        let SubscriptionItem::Event(event) = received(&mut slow).await else { panic!() };
        assert_eq!(event_number(&event), n);
    }
}

/// When a sender drops events, the receivers report them as lost.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn events_dropped_by_sender_are_reported_as_lost() {
    let Some(url) = servers::shared::address(servers::shared::RABBITMQ) else { return };
    let cluster = fresh_cluster();
    let mut small = options(vec![url.clone()], &cluster);
    small.local.subscriber_buffer = 10;
    let one = TestBus::open(small).await;
    let two = TestBus::open(options(vec![url], &cluster)).await;
    let mut there = two.subscribe(&[Topic::Cancel]);
    // After the first event the receiver knows the sender's event number.
    one.publish(cancel(0));
    assert!(matches!(received(&mut there).await, SubscriptionItem::Event(_)));
    let mut total = 1;
    let mut received_count = 1;
    let mut lost = 0;
    eventually("a loss is told", async || {
        for n in 0..500 {
            one.publish(cancel(n));
        }
        total += 500;
        while received_count + lost < total {
            match timeout(TEST_TIMEOUT, there.next()).await {
                Ok(Some(SubscriptionItem::Event(_))) => received_count += 1,
                Ok(Some(SubscriptionItem::Lost(some))) => lost += some,
                Ok(None) => panic!(),
                Err(_) => panic!("{received_count} heard, {lost} lost of {total}"),
            }
        }
        lost > 0
    })
    .await;
    assert_eq!(received_count + lost, total);
}

/// The client library can deadlock when a connection ends in the middle of a delivery. The deadlock blocks a worker of
/// the runtime for good, so the test then doesn't end.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nodes_leave_in_a_flood_of_events() {
    let Some(url) = servers::shared::address(servers::shared::RABBITMQ) else { return };
    let cluster = fresh_cluster();
    let sender = TestBus::open(options(vec![url.clone()], &cluster)).await;
    let flood = async {
        for n in 0.. {
            sender.publish(cancel(n));
            tokio::task::yield_now().await;
        }
    };
    let leaving = tokio::spawn(async move {
        for _ in 0..20 {
            let receiver = TestBus::open(options(vec![url.clone()], &cluster)).await;
            let mut events = receiver.subscribe(&[Topic::Cancel]);
            while !matches!(received(&mut events).await, SubscriptionItem::Event(_)) {}
        }
    });
    tokio::select! {
        () = flood => {}
        left = leaving => left.unwrap(),
    }
}
