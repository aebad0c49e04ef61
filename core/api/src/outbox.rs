//! Messages that haven't reached their receivers.

use model::{Id, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::Empty;
use crate::endpoint::endpoints;

endpoints! {
    ListOutbox: Api GET "/outbox" => Vec<UnsentMessage>;
    RetryMessage { id }: Api POST "/outbox/{id}/retry" => Empty, status: NO_CONTENT;
    DismissMessage { id }: Api DELETE "/outbox/{id}" => Empty, status: NO_CONTENT;
}

/// A message that has failed, or has waited for more than a minute.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct UnsentMessage {
    pub id: Id,
    pub created_at: Timestamp,
    pub status: UnsentStatus,
    /// Null for replies and announcements in the chat.
    pub route: Option<String>,
    /// The route, or the channel of the chat.
    pub receiver: String,
    /// Null for replies and announcements, and unless the caller may send messages through the route.
    pub subject: Option<String>,
    /// Reason why the last attempt failed. Null before the first attempt.
    pub error: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
pub enum UnsentStatus {
    Waiting,
    Undelivered,
}

/// The messages of a route that haven't arrived.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct DeliveryStatus {
    pub waiting: u64,
    /// Messages that were given up.
    pub undelivered: u64,
    pub last_error: Option<String>,
}
