//! Checks that messages reach their receivers.

use api::outbox::{ListOutbox, UnsentMessage, UnsentStatus};

use super::Finding;
use crate::api_client::ApiClient;

const TOPIC: &str = "messages";

/// Returns one finding for each receiver that has unsent messages.
pub(super) async fn check(api: &ApiClient) -> Vec<Finding> {
    match api.call(ListOutbox).await {
        Ok(mut messages) => {
            messages.sort_by(|a, b| a.receiver.cmp(&b.receiver));
            messages.chunk_by(|a, b| a.receiver == b.receiver).map(finding).collect()
        }
        Err(error) => {
            vec![Finding::warning(TOPIC, format!("not checked: {error:#}"), "Try again when the node is ready.")]
        }
    }
}

fn finding(messages: &[UnsentMessage]) -> Finding {
    let waiting = messages.iter().filter(|message| message.status == UnsentStatus::Waiting).count();
    let error = messages.iter().rev().find_map(|message| message.error.as_deref());
    let error = error.unwrap_or("No node has tried to send them.");
    Finding::warning(
        TOPIC,
        format!("{} has {waiting} waiting and {} undelivered. {error}", messages[0].receiver, messages.len() - waiting),
        "See `st2 outbox list`. Waiting messages are retried automatically; for the others, use `st2 outbox retry`.",
    )
}
