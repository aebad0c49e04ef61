//! The port for chat services.

use std::fmt::Debug;

use async_trait::async_trait;
use model::outbox::Notification;
use model::{Object, Timestamp};
pub use outbox::SendError;
use outbox::formats;
use serde_json::{Value, json};

/// A chat service with its credentials.
///
/// Messages to the bot come by a connection or by HTTP requests, whichever the service has. Every adapter passes the
/// tests in `tests/services.rs`.
#[async_trait]
pub trait ChatService: Debug + Send + Sync {
    /// Returns the name of the service: `extra` of an alias has fields for it under this name.
    fn name(&self) -> &'static str;

    /// Returns the maximum number of characters of a message.
    fn max_length(&self) -> usize;

    /// Returns the text by which a message notifies a person.
    fn mention(&self, name: &str) -> String {
        format!("@{name}")
    }

    /// Returns the text of a message in a form that notifies nobody. The default is for services whose texts can't.
    fn disable_mentions(&self, text: &str) -> String {
        text.to_owned()
    }

    /// Like [`disable_mentions`](Self::disable_mentions), but for the fields that an alias has for this service.
    fn disable_mentions_in(&self, _extra: &mut Object) {}

    /// Returns the text and the fields of one message that shows a notification literally, and notifies nobody.
    fn format_notification(&self, notification: &Notification) -> (String, Object) {
        let text = formats::plain_text(notification, self.max_length() / 3);
        let link = notification.link.as_deref().unwrap_or_default();
        (formats::paragraphs(&[&formats::subject(notification), &text, link]), Object::new())
    }

    /// Opens the connection by which messages come. `None`: the service sends HTTP requests instead.
    async fn connect(&self) -> Result<Option<Box<dyn Connection>>, SendError> {
        Ok(None)
    }

    /// Returns the message in an HTTP request; `None` if the service hasn't signed it.
    fn receive(&self, _signature: &str, _body: &[u8]) -> Option<IncomingMessage> {
        None
    }

    /// Returns the body of the response to such a request, with the bot's reply if there is one.
    fn response(&self, reply: Option<&str>) -> Value {
        json!({"text": reply})
    }

    async fn send(&self, message: &OutgoingMessage) -> Result<(), SendError>;

    /// Returns `true` if the service has this message already. Called after an attempt whose outcome is unknown. An
    /// adapter whose service recognises repeated messages by itself always returns `false`. So does one whose service
    /// can't be asked: then the message may appear twice. A permanent error means the same for this one message.
    async fn has_received(&self, _message: &OutgoingMessage) -> Result<bool, SendError> {
        Ok(false)
    }
}

/// A connection by which messages come.
#[async_trait]
pub trait Connection: Send {
    /// Returns the next message to the bot. Cancel safe. An error ends the connection.
    async fn next(&mut self) -> Result<Delivery, SendError>;

    /// Confirms a delivery, so that the service doesn't repeat it.
    async fn acknowledge(&mut self, _receipt: &str) -> Result<(), SendError> {
        Ok(())
    }
}

/// A message that came by a connection.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Delivery {
    pub message: IncomingMessage,
    /// By which the delivery is confirmed; `None` if the service doesn't repeat deliveries.
    pub receipt: Option<String>,
}

/// A message that a person wrote.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IncomingMessage {
    /// Id within the channel, which doesn't change when the message is delivered again.
    pub id: String,
    pub channel: String,
    /// Id of the message that began the thread, if this one is an answer in it.
    pub thread: Option<String>,
    /// Id of the author.
    pub user: String,
    /// Name by which [`ChatService::mention`] mentions the author.
    pub name: String,
    /// Text without the mention that addresses the bot. It is empty if a message to the bot has no command.
    pub text: String,
    /// The message mentions the bot, or is in a private conversation with it.
    pub is_addressed: bool,
}

impl IncomingMessage {
    /// Returns a text that no other message has.
    pub fn key(&self) -> String {
        format!("{} {}", self.channel, self.id)
    }

    /// Returns what answers need to find the way back. It travels with the execution.
    pub fn context(&self) -> Value {
        json!({"message": self.id, "thread": self.thread, "user": self.user, "name": self.name})
    }
}

/// A message to a channel or a person, or a part of a long one.
#[derive(Debug, Clone, PartialEq)]
pub struct OutgoingMessage {
    /// The same at every attempt, and different for every message.
    pub id: String,
    pub channel: String,
    /// Id of the message in whose thread this one belongs.
    pub thread: Option<String>,
    /// The only person who gets the message.
    pub recipient: Option<String>,
    pub text: String,
    /// Fields that the alias has for this service.
    pub extra: Object,
    /// The author has allowed the mentions in the text and in `extra`.
    pub can_mention: bool,
    /// Time before the first attempt.
    pub created_at: Timestamp,
}
