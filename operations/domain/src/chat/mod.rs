//! The link between the gateway and the chat, which don't depend on each other.

pub mod aliases;

use std::sync::Arc;

use async_trait::async_trait;
use serde_json::Value;

/// Receives the messages that a chat service sends as HTTP requests.
#[async_trait]
pub trait ChatReceiver: Send + Sync + std::fmt::Debug {
    /// Does what the message in a request asks for, and returns the body of the response. Returns `None` if the service
    /// hasn't signed the request; `signature` is its header `Authorization`.
    async fn receive(self: Arc<Self>, signature: &str, body: &[u8]) -> Option<Value>;
}
