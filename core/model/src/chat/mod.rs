//! Messages to people in a chat, and the second factors by which they confirm commands.

pub mod mentions;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::execution::Execution;
use crate::resource::id::Id;
use crate::resource::{Object, index, resource};
use crate::time::Timestamp;

/// Route of the announcements that answer the commands of Squall's own chat service. Chat bots have others.
pub const CHAT_ROUTE: &str = "squall";

/// A message in the outbox of the chat service. It is stored before it is sent, and kept for a while afterwards, so
/// that a step which is repeated doesn't send it again.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ChatMessage {
    pub id: Id,
    pub created_at: Timestamp,
    /// Empty for some private messages.
    pub channel: String,
    /// The announcement whose parameters are the message. They aren't copied, because they may contain secrets.
    pub execution: Option<Id>,
    /// The message, in the form of an announcement's parameters; empty if an execution has it.
    #[serde(default, skip_serializing_if = "Object::is_empty")]
    pub payload: Object,
    /// The mentions that an author wrote. Others notify nobody.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub mentions: BTreeSet<String>,
    /// Number of parts that the service has accepted. Long messages have several.
    #[serde(default)]
    pub sent_parts: usize,
    /// The last part was sent, or the message was given up.
    #[serde(default)]
    pub is_done: bool,
}

impl ChatMessage {
    /// Creates the message of an announcement with these parameters.
    pub fn from_announcement(execution: &Execution, parameters: &Object, now: Timestamp) -> Self {
        let id = Id::derive("chat-announcement", execution.start_timestamp, &[&execution.id.to_string()]);
        Self { execution: Some(execution.id), ..Self::new(id, parameters, now) }
    }

    /// Creates the reply to a message in the chat, which has this id at the service.
    pub fn reply_to(message: &str, payload: Object, now: Timestamp) -> Self {
        let reply = Self::new(Id::of_content(format!("chat reply {message}").as_bytes()), &payload, now);
        Self { payload, ..reply }
    }

    fn new(id: Id, parameters: &Object, now: Timestamp) -> Self {
        let channel = parameters.get("channel").and_then(Value::as_str).unwrap_or_default().to_owned();
        Self {
            id,
            created_at: now,
            channel,
            execution: None,
            payload: Object::new(),
            mentions: BTreeSet::new(),
            sent_parts: 0,
            is_done: false,
        }
    }
}

resource!(ChatMessage: "chat_messages", |message| {
    created_at: Int,
    "waiting_since": Int = (!message.is_done).then_some(message.created_at),
}, [index(&["created_at"]).constant(), index(&["waiting_since"])]);

/// The codes that a user has given in chats.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SecondFactorUse {
    /// Derived from the user's name.
    pub id: Id,
    /// Time step of the last accepted code. No code is accepted twice.
    pub last_step: i64,
    /// Key of the message with that code, which may be delivered again.
    pub last_message: String,
    /// Number of wrong codes since then.
    pub failures: u32,
    /// Until then, no code is accepted.
    pub locked_until: Option<Timestamp>,
}

impl SecondFactorUse {
    /// Returns the record of a user who has given no code yet.
    pub fn new(user: &str) -> Self {
        Self { id: Self::derive_id(user), last_step: 0, last_message: String::new(), failures: 0, locked_until: None }
    }

    pub fn derive_id(user: &str) -> Id {
        Id::of_content(format!("second factor {user}").as_bytes())
    }
}

resource!(SecondFactorUse: "second_factor_uses", |_factor| {}, []);
