//! Commands that the API can't run at once.

use crate::common;
use std::sync::Arc;
use std::time::Duration;

use chatops::stand_in::{StandIn, start_api};
use chatops::{ChatOps, ServiceKind};
use domain::Services;
use domain::access::action_token::ActionTokens;
use model::OutboxMessage;
use reqwest::StatusCode;
use serde_json::Value;
use store::{Query, StoreExt};
use tokio::sync::watch;

const TEST_TIMEOUT: Duration = Duration::from_secs(60);

/// Writes a command to a node whose API gives these answers. Returns the text of the response.
async fn command(services: &Arc<Services>, answers: &[(StatusCode, Duration)]) -> Value {
    let service = StandIn::start(ServiceKind::Webhook).await;
    let (signature, body) = service.write("1", "!deploy web").unwrap();
    let (options, tokens) = (service.options("ana"), ActionTokens::new([0; 32]));
    let (_, duty) = watch::channel(None);
    let chat = ChatOps::new(services.clone(), ServiceKind::Webhook, options, start_api(answers).await, tokens, duty);
    let mut response = chat.unwrap().receiver().receive(&signature, body.as_bytes()).await.unwrap();
    response["text"].take()
}

/// A node that was lost with the command may still be working on it.
#[tokio::test]
async fn command_in_progress_elsewhere_is_answered() {
    let (conflict, created) = ((StatusCode::CONFLICT, Duration::ZERO), (StatusCode::CREATED, Duration::ZERO));
    assert_eq!(command(&common::services().await, &[conflict, created]).await, "on it");
}

#[tokio::test]
async fn late_reply_goes_to_the_outbox() {
    let services = common::services().await;
    let late = (StatusCode::CREATED, Duration::from_secs(5));
    assert_eq!(command(&services, &[late]).await, "This is taking longer than usual.");
    let reply = async {
        loop {
            if let Some(reply) = services.store.find_first::<OutboxMessage>(&Query::all()).await.unwrap() {
                break reply;
            }
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    assert_eq!(tokio::time::timeout(TEST_TIMEOUT, reply).await.unwrap().payload["message"], "on it");
}
