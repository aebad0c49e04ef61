//! Contract of the port for chat services: every adapter passes it against a stand-in of its service.

use std::sync::Arc;
use std::time::Duration;

use chatops::service::{ChatService, Delivery, IncomingMessage, OutgoingMessage, SendError};
use chatops::stand_in::{Fault, KINDS, OTHER_TEAM_TOKEN, RETRY_AFTER_SECONDS, StandIn, teams_authorization};
use chatops::{ChatOptions, ServiceKind, services};
use model::{Clock, Object, Secret, SystemClock};

const TEST_TIMEOUT: Duration = Duration::from_secs(30);

async fn start(kind: ServiceKind) -> (StandIn, Arc<dyn ChatService>) {
    let service = StandIn::start(kind).await;
    let adapter = services::open(kind, &service.options("ana")).unwrap();
    (service, adapter)
}

fn message(service: &StandIn, id: &str) -> OutgoingMessage {
    OutgoingMessage {
        id: id.to_owned(),
        channel: service.channel().to_owned(),
        thread: None,
        recipient: None,
        text: format!("text of {id}"),
        extra: Object::new(),
        can_mention: false,
        created_at: SystemClock.now(),
    }
}

#[tokio::test]
async fn messages_of_people_arrive() {
    for kind in KINDS {
        let (service, adapter) = start(kind).await;
        let request = service.write("1.5", "!run date");
        let message = match &request {
            Some((signature, body)) => {
                assert_eq!(adapter.receive("HMAC AAAA", body.as_bytes()), None, "{kind:?}: not signed");
                adapter.receive(signature, body.as_bytes()).unwrap()
            }
            None => {
                let mut connection = adapter.connect().await.unwrap().unwrap();
                let next = tokio::time::timeout(TEST_TIMEOUT, connection.next()).await;
                let Delivery { message, receipt } = next.unwrap().unwrap();
                if let Some(receipt) = receipt {
                    connection.acknowledge(&receipt).await.unwrap();
                }
                service.acknowledged().await;
                message
            }
        };
        let expected = IncomingMessage {
            id: "1.5".to_owned(),
            channel: service.channel().to_owned(),
            thread: None,
            user: service.person().to_owned(),
            name: message.name.clone(),
            text: "!run date".to_owned(),
            // Teams sends only what mentions the bot.
            is_addressed: kind == ServiceKind::Teams,
        };
        assert_eq!(message, expected, "{kind:?}");
        assert_eq!(adapter.mention(&message.name), service.mention(), "{kind:?}");
    }
}

#[tokio::test]
async fn messages_are_posted_and_recognised() {
    for kind in KINDS {
        let (service, adapter) = start(kind).await;
        adapter.send(&message(&service, "m1")).await.unwrap();
        let posted = service.posted(1).await;
        assert_eq!(posted[0].text, "text of m1", "{kind:?}");

        service.add_fault(Fault::LostResponse);
        let lost = message(&service, "m2");
        let error = adapter.send(&lost).await.unwrap_err();
        assert!(matches!(error, SendError::Transient(_)), "{kind:?}: {error}");
        if !adapter.has_received(&lost).await.unwrap() {
            adapter.send(&lost).await.unwrap();
        }
        // Teams can't be asked, and doesn't recognise repeated messages.
        let count = if kind == ServiceKind::Teams { 3 } else { 2 };
        assert_eq!(service.posted(2).await.len(), count, "{kind:?}");
        assert!(!adapter.has_received(&message(&service, "m3")).await.unwrap(), "{kind:?}");
    }
}

#[tokio::test]
async fn rate_limits_are_reported() {
    for kind in KINDS {
        let (service, adapter) = start(kind).await;
        service.add_fault(Fault::RateLimit);
        let expected = Err(SendError::RateLimited(Duration::from_secs(RETRY_AFTER_SECONDS)));
        assert_eq!(adapter.send(&message(&service, "m1")).await, expected, "{kind:?}");
    }
}

#[tokio::test]
async fn private_message_isnt_posted_to_a_channel_of_teams() {
    let (service, adapter) = start(ServiceKind::Teams).await;
    let private = OutgoingMessage { recipient: Some("zoe".to_owned()), ..message(&service, "m1") };
    assert!(matches!(adapter.send(&private).await, Err(SendError::Permanent(_))));
    assert!(service.posted(0).await.is_empty());
}

/// The message waits until the address is corrected.
#[tokio::test]
async fn redirected_message_isnt_lost() {
    for kind in KINDS {
        let (service, adapter) = start(kind).await;
        service.add_fault(Fault::Redirect);
        let error = adapter.send(&message(&service, "m1")).await.unwrap_err();
        assert!(matches!(error, SendError::Transient(_)), "{kind:?}: {error}");
    }
}

#[tokio::test]
async fn rejected_credentials_may_be_repaired() {
    for kind in [ServiceKind::Slack, ServiceKind::Mattermost, ServiceKind::Webhook] {
        let service = StandIn::start(kind).await;
        let options = ChatOptions { token: Some(Secret::new("old")), ..service.options("ana") };
        let adapter = services::open(kind, &options).unwrap();
        let error = adapter.send(&message(&service, "m1")).await.unwrap_err();
        assert!(matches!(error, SendError::Transient(_)), "{kind:?}: {error}");
    }
}

#[tokio::test]
async fn each_team_signs_with_its_own_token() {
    let (service, adapter) = start(ServiceKind::Teams).await;
    let (signature, body) = service.write("1", "help").unwrap();
    let of_other_team = teams_authorization(OTHER_TEAM_TOKEN, &body);
    assert!(adapter.receive(&signature, body.as_bytes()).is_some());
    assert!(adapter.receive(&of_other_team, body.as_bytes()).is_some());
    assert_eq!(adapter.receive(&teams_authorization("dW5rbm93bg==", &body), body.as_bytes()), None);

    let mut options = ChatOptions { token: None, ..service.options("ana") };
    let adapter = services::open(ServiceKind::Teams, &options).unwrap();
    assert!(adapter.receive(&of_other_team, body.as_bytes()).is_some());
    assert_eq!(adapter.receive(&signature, body.as_bytes()), None);
    for invalid in ["", "not base64"] {
        options.team_tokens.insert("dev".to_owned(), Secret::new(invalid));
        assert!(
            services::open(ServiceKind::Teams, &options).unwrap_err().to_string().contains("`chatops.team_tokens.dev`")
        );
    }
}
