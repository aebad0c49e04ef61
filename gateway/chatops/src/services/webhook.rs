//! Any other chat, by signed HTTP requests in both directions.

use async_trait::async_trait;
use model::Secret;
use serde_json::{Value, json};

use super::Channels;
use crate::http;
use crate::service::{ChatService, IncomingMessage, OutgoingMessage, SendError};

const MAX_LENGTH: usize = 16_000;

#[derive(Debug)]
pub struct Webhook {
    channels: Channels,
    /// Key of the signatures in both directions.
    token: Secret,
}

impl Webhook {
    pub fn new(channels: Channels, token: Secret) -> Self {
        Self { channels, token }
    }
}

#[async_trait]
impl ChatService for Webhook {
    fn name(&self) -> &'static str {
        "webhook"
    }

    fn max_length(&self) -> usize {
        MAX_LENGTH
    }

    fn receive(&self, signature: &str, body: &[u8]) -> Option<IncomingMessage> {
        if !http::is_signed(self.token.reveal().as_bytes(), signature, body) {
            return None;
        }
        let message: Value = serde_json::from_slice(body).ok()?;
        let text = |name: &str| message[name].as_str().map(str::to_owned);
        Some(IncomingMessage {
            id: text("id")?,
            channel: text("channel")?,
            thread: text("thread"),
            user: text("user")?,
            name: text("name").or_else(|| text("user"))?,
            text: text("text")?.trim().to_owned(),
            is_addressed: message["is_addressed"] == true,
        })
    }

    async fn send(&self, message: &OutgoingMessage) -> Result<(), SendError> {
        let OutgoingMessage { id, channel, thread, recipient, text, extra, can_mention, .. } = message;
        let body = json!({
            "id": id, "channel": channel, "thread": thread, "recipient": recipient, "text": text, "extra": extra,
            "mentions": can_mention,
        });
        let body = body.to_string();
        let signature = http::sign(self.token.reveal().as_bytes(), body.as_bytes());
        // The receiver recognises a repeated message by its id.
        let headers = [("authorization", signature.as_str()), ("idempotency-key", id.as_str())];
        self.channels.post(message, &headers, body).await.map(drop)
    }
}
