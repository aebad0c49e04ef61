//! Events between nodes over a real broker.

use std::sync::Arc;
use std::time::Duration;

use crate::common::{TEST_TIMEOUT, TestBus, cancel, fresh_cluster, number, options, received};
use bus::{Bus, Event, Listener, Subscription, SubscriptionItem, Topic};
use futures::StreamExt;
use lapin::options::QueueDeclareOptions;
use lapin::{BasicProperties, Connection};
use parking_lot::Mutex;
use serde_json::{Value, json};
use test_support::{quick_or_full, until};
use tokio::time::timeout;

fn event_number(event: &Event) -> u64 {
    match event {
        Event::Cancel { execution } => number(*execution),
        Event::Output(chunk) => chunk.seq,
        other => panic!("{other:?}"),
    }
}

fn output(seq: u64) -> Arc<Event> {
    let chunk = json!({
        "id": "070707070707070707070707", "execution_id": "070707070707070707070707", "action_ref": "core.local",
        "runner_ref": "local-shell-cmd", "timestamp": "2026-01-02T03:04:05.000006Z", "output_type": "stdout",
        "data": "x", "seq": seq,
    });
    Arc::new(Event::Output(Arc::new(serde_json::from_value(chunk).unwrap())))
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
    let listener = two.listen().unwrap();
    listener.ready().await;
    for n in 0..200 {
        one.publish(if n % 9 == 4 { cancel(n) } else { output(n) });
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    for n in 0..200 {
        let SubscriptionItem::Event(event) = received(&mut there).await else { panic!("lost some") };
        assert_eq!(event_number(&event), n);
    }
}

async fn next_number(subscription: &mut Subscription) -> u64 {
    let SubscriptionItem::Event(event) = received(subscription).await else { panic!("lost some") };
    event_number(&event)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn activity_reaches_a_node_only_while_it_listens() {
    let Some((one, two)) = pair().await else { return };
    let mut there = two.subscribe(&[Topic::Cancel, Topic::Output]);
    let mut output_arrives = async || {
        one.publish(output(1));
        one.publish(cancel(2));
        next_number(&mut there).await == 1 && next_number(&mut there).await == 2
    };
    assert!(!output_arrives().await);
    for _ in 0..5 {
        // The second listener comes while the binding of the first is being removed.
        for _ in 0..2 {
            let listener = two.listen().unwrap();
            listener.ready().await;
            assert!(output_arrives().await);
        }
        until("the output stops", TEST_TIMEOUT, async || !output_arrives().await).await;
    }
}

/// Returns the numbers of the replayed events, and `None` for each gap.
async fn replayed(listener: &dyn Listener) -> Result<Vec<Option<u64>>, bus::BusError> {
    let numbers = Mutex::new(Vec::new());
    let keep = |_, item| match item {
        SubscriptionItem::Event(event) => numbers.lock().push(Some(event_number(&event))),
        SubscriptionItem::Lost(_) => numbers.lock().push(None),
    };
    listener.replay(&keep).await?;
    Ok(numbers.into_inner())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn activity_of_a_stopped_node_is_replayed_for_every_reader() {
    let Some((one, two)) = pair().await else { return };
    let listener = two.listen().unwrap();
    until("the broker keeps activity", TEST_TIMEOUT, async || {
        one.publish(output(0));
        replayed(&*listener).await.is_ok_and(|numbers| numbers.contains(&Some(0)))
    })
    .await;
    (1..500).for_each(|n| one.publish(output(n)));
    until("all is sent", TEST_TIMEOUT, async || replayed(&*listener).await.unwrap().contains(&Some(499))).await;
    drop(one);
    for mut numbers in futures::future::try_join_all([(); 3].map(|()| replayed(&*listener))).await.unwrap() {
        numbers.retain(|number| *number != Some(0));
        assert_eq!(numbers, Vec::from_iter([None].into_iter().chain((1..500).map(Some))));
    }
}

/// Such a node uses only the exchange `events`, and expects consecutive numbers from each sender.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn node_of_an_earlier_release_sends_and_receives_everything() {
    let Some(url) = servers::shared::address(servers::shared::RABBITMQ) else { return };
    let cluster = fresh_cluster();
    let new = TestBus::open(options(vec![url.clone()], &cluster)).await;
    let connection = Connection::connect(&url, Default::default()).await.unwrap();
    let (old, exchange) = (connection.create_channel().await.unwrap(), format!("squall.{cluster}.events"));
    let exclusive = QueueDeclareOptions { exclusive: true, ..Default::default() };
    let queue = old.queue_declare("".into(), exclusive, Default::default()).await.unwrap().name().clone();
    old.queue_bind(queue.clone(), exchange.as_str().into(), "".into(), Default::default(), Default::default())
        .await
        .unwrap();
    let mut inbox = old.basic_consume(queue, "".into(), Default::default(), Default::default()).await.unwrap();
    (0..6).for_each(|n| new.publish(if n % 3 == 1 { cancel(n) } else { output(n) }));
    let (mut numbers, mut next) = (Vec::new(), std::collections::HashMap::new());
    while numbers.len() < 6 {
        let message = timeout(TEST_TIMEOUT, inbox.next()).await.unwrap().unwrap().unwrap();
        let mut batch: Value = serde_json::from_slice(&message.data).unwrap();
        let events: Vec<(Topic, Event)> = serde_json::from_value(batch["events"].take()).unwrap();
        let next = next.entry(message.properties.app_id().as_ref().unwrap().to_string()).or_insert(0);
        assert!(batch["v"] == 1 && batch["first"] == *next, "{batch}");
        *next += events.len();
        numbers.extend(events.iter().map(|(_, event)| event_number(event)));
    }
    assert_eq!(numbers, [0, 1, 2, 3, 4, 5]);

    let mut here = new.subscribe(&[Topic::Cancel, Topic::Output]);
    let body = json!({"v": 1, "first": 0, "events": [["Output", output(6)], ["Cancel", cancel(7)]]}).to_string();
    let properties = BasicProperties::default().with_app_id("old".into());
    old.basic_publish(exchange.into(), "".into(), Default::default(), body.as_bytes(), properties).await.unwrap();
    assert_eq!([next_number(&mut here).await, next_number(&mut here).await], [6, 7]);
    connection.close(200, "done".into()).await.unwrap();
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
    until("a loss is told", TEST_TIMEOUT, async || {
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
        for n in 0..u64::MAX {
            sender.publish(cancel(n));
            tokio::task::yield_now().await;
        }
    };
    let leaving = tokio::spawn(async move {
        for _ in 0..quick_or_full(5, 20) {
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
