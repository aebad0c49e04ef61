//! The outbox while the duty passes from node to node, and while the service takes no messages.

use std::time::Duration;

use chatops::stand_in::{Fault, KINDS, LOCKED_THREAD};
use chatops::{ServiceKind, services};
use futures::future::join_all;
use model::Secret;
use reqwest::StatusCode;
use serde_json::json;

use crate::common::bed::{Bed, TEST_TIMEOUT, fence};

#[tokio::test]
async fn fail_over_neither_drops_nor_doubles_a_message() {
    join_all([ServiceKind::Slack, ServiceKind::Mattermost, ServiceKind::Webhook].map(lose_nodes)).await;
}

/// Each node is lost with a message that the service has accepted without telling the node, or accepts afterwards.
async fn lose_nodes(kind: ServiceKind) {
    let bed = Bed::new(kind).await;
    let channel = bed.service.channel();
    for number in [1, 2, 2, 3, 4] {
        bed.add(number, channel).await;
    }
    for (epoch, fault) in [(1, Fault::LostResponse), (2, Fault::Late)] {
        bed.service.add_fault(fault);
        let node = bed.node();
        tokio::select! {
            () = node.run(fence(epoch)) => panic!("{kind:?}: the node has the duty"),
            () = bed.service.faults_made() => {}
        }
    }
    bed.send_all(3).await;
    bed.service.late_messages_taken().await;
    let expected: Vec<String> = (1..=4).map(|number| format!("{number} to {channel}")).collect();
    assert_eq!(bed.texts().await, expected, "{kind:?}");
}

#[tokio::test]
async fn former_holder_of_the_duty_stops() {
    let bed = Bed::new(ServiceKind::Slack).await;
    bed.add(1, "C1").await;
    bed.send_all(7).await;
    bed.add(2, "C1").await;
    tokio::time::timeout(TEST_TIMEOUT, bed.node().run(fence(6))).await.expect("it goes on");
}

#[tokio::test]
async fn messages_keep_their_order_after_a_pause() {
    let bed = Bed::new(ServiceKind::Webhook).await;
    for number in [1, 2] {
        bed.add(number, "busy").await;
    }
    bed.service.add_fault(Fault::RateLimit);
    bed.send_all(1).await;
    assert_eq!(bed.texts().await, ["1 to busy", "2 to busy"]);
}

#[tokio::test]
async fn channel_whose_address_is_silent_delays_no_other() {
    let mut bed = Bed::new(ServiceKind::Webhook).await;
    // It takes connections, and never answers.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut options = bed.service.options("ana");
    options.channels.insert("silent".to_owned(), Secret::new(format!("http://{}", silent.local_addr().unwrap())));
    bed.adapter = services::open(ServiceKind::Webhook, &options).unwrap();
    for (number, channel) in [(1, "silent"), (2, "ops"), (3, "silent")] {
        bed.add(number, channel).await;
    }
    let node = bed.node();
    tokio::select! {
        () = node.run(fence(1)) => panic!("the node has the duty"),
        // A request without an answer takes longer.
        posted = tokio::time::timeout(Duration::from_secs(12), bed.service.posted(1)) => {
            assert_eq!(posted.expect("it waits")[0].text, "2 to ops");
        }
    }
}

/// Such messages are left if the chat was turned off.
#[tokio::test]
async fn message_older_than_a_day_isnt_sent() {
    let mut bed = Bed::new(ServiceKind::Webhook).await;
    bed.add(1, "ops").await;
    bed.now = bed.now.saturating_sub(Duration::from_secs(25 * 3600));
    bed.add(2, "ops").await;
    bed.send_all(1).await;
    assert_eq!(bed.texts().await, ["1 to ops"]);
}

#[tokio::test]
async fn message_that_slack_rejects_is_reported_and_blocks_nothing() {
    let attachments = json!({"slack": {"attachments": vec![json!({"text": "x"}); 101]}});
    for (thread, extra, error) in [
        (Some(LOCKED_THREAD), json!({}), "restricted_action_thread_locked"),
        (None, attachments, "too_many_attachments"),
    ] {
        let bed = Bed::new(ServiceKind::Slack).await;
        let context = json!({"thread": thread, "name": "U1"});
        bed.add_payload(1, json!({"channel": "C1", "message": "done", "context": context, "extra": extra})).await;
        bed.add(2, "C1").await;
        bed.send_all(1).await;
        let notice = format!("<@U1>: A message could not be delivered (chat.postMessage: {error}).");
        assert_eq!(bed.texts().await, ["2 to C1", notice.as_str()]);
    }
}

/// The service's answer doesn't show that it will never accept these messages.
#[tokio::test]
async fn messages_that_keep_failing_are_reported_and_block_nothing() {
    let statuses = [StatusCode::INTERNAL_SERVER_ERROR, StatusCode::FORBIDDEN].into_iter().cycle();
    join_all(KINDS.into_iter().zip(statuses).map(|(kind, status)| async move {
        let bed = Bed::new(kind).await;
        let channel = bed.service.channel();
        bed.service.set_failing(Some(("faulty", status)));
        for number in [1, 2] {
            bed.add_payload(number, json!({"channel": channel, "message": "faulty"})).await;
        }
        for number in [3, 4] {
            bed.add(number, channel).await;
        }
        let node = bed.node();
        let posted = tokio::select! {
            () = node.run(fence(1)) => panic!("{kind:?}: the node has the duty"),
            posted = bed.service.posted(3) => posted,
        };
        let texts: Vec<&str> = posted.iter().take(3).map(|posted| posted.text.as_str()).collect();
        let notice = format!("A message could not be delivered ({status}: ).");
        assert_eq!(texts, [format!("3 to {channel}"), format!("4 to {channel}"), notice], "{kind:?}");
    }))
    .await;
}

#[tokio::test]
async fn outage_of_an_hour_neither_drops_nor_reorders_messages() {
    let bed = Bed::new(ServiceKind::Webhook).await;
    bed.service.set_failing(Some(("", StatusCode::SERVICE_UNAVAILABLE)));
    for number in [1, 2, 3] {
        bed.add(number, "ops").await;
    }
    let outage = async {
        // Four attempts with the first message, and one with each of the others.
        for failures in 1..=6 {
            bed.service.failed(failures).await;
            bed.clock.skip(Duration::from_secs(15 * 60));
        }
        bed.service.set_failing(None);
    };
    tokio::join!(outage, bed.send_all(1));
    assert_eq!(bed.texts().await, ["1 to ops", "2 to ops", "3 to ops"]);
}

#[tokio::test]
async fn rejected_notice_gets_no_notice() {
    let bed = Bed::new(ServiceKind::Webhook).await;
    bed.service.set_failing(Some(("", StatusCode::GONE)));
    bed.add(1, "ops").await;
    bed.send_all(1).await;
    assert_eq!(bed.stored().await.len(), 2);
}

#[tokio::test]
async fn notice_about_a_private_message_reveals_nothing() {
    let bed = Bed::new(ServiceKind::Teams).await;
    bed.add_payload(1, json!({"channel": "ops", "message": "secret", "user": "zoe", "whisper": true})).await;
    bed.send_all(1).await;
    assert_eq!(bed.texts().await, ["A private message could not be delivered."]);
}
