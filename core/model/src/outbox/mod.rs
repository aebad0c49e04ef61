//! Messages to people: replies and announcements in a chat, and the notifications of routes.

mod destination;
mod mail_server;
mod notification;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use self::destination::{Destination, MailDestination, WebhookDestination, WebhookFormat, is_loopback};
pub use self::mail_server::{MailEncryption, MailServer};
pub use self::notification::{Fact, Notification, NotificationKind};
use crate::execution::Execution;
use crate::resource::id::Id;
use crate::resource::names::named_enum;
use crate::resource::{Object, index, resource};
use crate::route::Route;
use crate::time::Timestamp;

/// The longest time for which a message waits to be part of a summary.
pub const MAX_SUMMARY_DELAY: std::time::Duration = std::time::Duration::from_secs(300);

named_enum! {
    /// The part of the outbox that one node sends.
    pub enum Lane {
        /// Messages to the chat service, whose credentials only nodes with the role `chatops` need.
        Chat = "chat",
        /// Mail and webhooks.
        Direct = "direct",
    }
}

impl Lane {
    /// Returns the key that has the creation time of this lane's waiting messages.
    pub const fn waiting_key(self) -> &'static str {
        match self {
            Self::Chat => "waiting_since",
            Self::Direct => "direct_since",
        }
    }
}

/// A message in the outbox. It is stored before it is sent, and kept for a while afterwards, so that a step which is
/// repeated doesn't send it again.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OutboxMessage {
    pub id: Id,
    pub created_at: Timestamp,
    /// Messages to one channel keep their order, and a route counts as a channel. Empty for some private messages.
    pub channel: String,
    /// The announcement whose parameters are the message. They aren't copied, because they may contain secrets.
    pub execution: Option<Id>,
    /// A reply in the chat, in the form of an announcement's parameters.
    #[serde(default, skip_serializing_if = "Object::is_empty")]
    pub payload: Object,
    /// The mentions that an author wrote. Others notify nobody.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub mentions: BTreeSet<String>,
    pub route: Option<RouteMessage>,
    /// Number of parts that the chat service has accepted. Long messages have several.
    #[serde(default)]
    pub sent_parts: usize,
    /// Addresses for which the mail server has accepted the message.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub sent_to: BTreeSet<String>,
    /// The message was sent or given up.
    #[serde(default)]
    pub is_done: bool,
    /// Absent once the message is delivered or dismissed.
    pub failure: Option<DeliveryFailure>,
    /// When a user last asked to send the message again.
    pub retried_at: Option<Timestamp>,
}

/// A notification with its route. The destination isn't stored, so each attempt uses the route's current settings.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteMessage {
    /// Id of the route, which outlasts a change of its name.
    pub id: Id,
    pub reference: String,
    pub lane: Lane,
    pub notification: Notification,
}

/// The reason why the last attempt failed.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeliveryFailure {
    pub reason: String,
    pub at: Timestamp,
    /// End of the pause that the receiver asked for.
    pub retry_at: Option<Timestamp>,
}

impl OutboxMessage {
    /// Creates the message of an announcement with these parameters.
    pub fn from_announcement(execution: &Execution, parameters: &Object, now: Timestamp) -> Self {
        let id = Id::derive("chat-announcement", execution.start_timestamp, &[&execution.id.to_string()]);
        Self { execution: Some(execution.id), ..Self::new(id, channel_in(parameters), now) }
    }

    /// Creates the reply to a message in the chat, which has this id at the service.
    pub fn reply_to(message: &str, payload: Object, now: Timestamp) -> Self {
        let reply = Self::new(Id::of_content(format!("chat reply {message}").as_bytes()), channel_in(&payload), now);
        Self { payload, ..reply }
    }

    pub fn for_route(id: Id, route: &Route, notification: Notification, now: Timestamp) -> Self {
        let channel = match notification.kind {
            // A sample doesn't wait behind the route's other messages.
            NotificationKind::Test => format!("sample {id}"),
            _ => Self::channel_of_route(route.id),
        };
        let route = RouteMessage { id: route.id, reference: route.reference.clone(), lane: Lane::Direct, notification };
        Self { route: Some(route), ..Self::new(id, channel, now) }
    }

    pub fn channel_of_route(route: Id) -> String {
        format!("route {route}")
    }

    /// Returns `true` for the message of `st2 route test`, which gets one attempt.
    pub fn is_sample(&self) -> bool {
        self.route.as_ref().is_some_and(|route| route.notification.kind == NotificationKind::Test)
    }

    pub fn is_about_job(&self) -> bool {
        self.route.as_ref().is_some_and(|route| {
            matches!(
                route.notification.kind,
                NotificationKind::Failed | NotificationKind::Late | NotificationKind::Recovered
            )
        })
    }

    /// Returns `true` if the message was given up, and nobody has dismissed it.
    pub fn is_undelivered(&self) -> bool {
        self.is_done && self.failure.is_some() && !self.is_sample()
    }

    /// Returns the time at which the current series of attempts began.
    pub fn queued_at(&self) -> Timestamp {
        self.retried_at.unwrap_or(self.created_at)
    }

    /// Returns the ref of the route, or else the channel in the chat.
    pub fn receiver(&self) -> &str {
        self.route.as_ref().map_or(&self.channel, |route| &route.reference)
    }

    /// Returns the pack of the message's route.
    pub fn pack(&self) -> Option<&str> {
        Some(self.route.as_ref()?.reference.split_once('.')?.0)
    }

    fn waiting_since(&self, lane: Lane) -> Option<Timestamp> {
        (!self.is_done && self.route.as_ref().map_or(Lane::Chat, |route| route.lane) == lane).then_some(self.created_at)
    }

    fn new(id: Id, channel: String, now: Timestamp) -> Self {
        Self {
            id,
            created_at: now,
            channel,
            execution: None,
            payload: Object::new(),
            mentions: BTreeSet::new(),
            route: None,
            sent_parts: 0,
            sent_to: BTreeSet::new(),
            is_done: false,
            failure: None,
            retried_at: None,
        }
    }
}

fn channel_in(parameters: &Object) -> String {
    parameters.get("channel").and_then(Value::as_str).unwrap_or_default().to_owned()
}

// The collection has the name under which released nodes use it.
resource!(OutboxMessage: "chat_messages", |message| {
    created_at: Int,
    "waiting_since": Int = message.waiting_since(Lane::Chat),
    "direct_since": Int = message.waiting_since(Lane::Direct),
    "failed_at": Int = message.failure.as_ref().map(|failure| failure.at),
    "is_undelivered": Int = message.is_undelivered().then_some(true),
    "route_channel": Text = message.route.is_some().then_some(message.channel.as_str()),
    "pack": Text = message.pack(),
}, [
    index(&["created_at"]).constant(),
    index(&["waiting_since"]),
    index(&["direct_since"]).sparse(),
    index(&["failed_at"]).sparse(),
]);
