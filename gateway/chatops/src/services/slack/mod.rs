//! Slack in socket mode: events come by a WebSocket, so that the node needs no public address.

mod markup;

use async_trait::async_trait;
use model::outbox::Notification;
use model::resource::to_object;
use model::{Object, Secret};
use outbox::formats;
use reqwest::Client;
use serde_json::{Value, json};

use super::addressing::Addressing;
use crate::http;
use crate::service::{ChatService, Connection, Delivery, IncomingMessage, OutgoingMessage, SendError};
use crate::websocket::WebSocket;

/// Slack shows messages of up to this length well. It cuts those of more than 40,000 characters.
const MAX_LENGTH: usize = 4_000;
/// Kind of the metadata by which a message is recognised.
const METADATA: &str = "squall_message";
/// Number of messages among which one is looked for.
const RECENT_MESSAGES: &str = "200";

/// Subtypes of messages that people write. The others report changes, joins and the like.
const WRITTEN_SUBTYPES: &[&str] = &["file_share", "thread_broadcast"];

/// Errors that end without a change of the request: outages, limits, and credentials that can be repaired. Slack keeps
/// adding reasons to reject a message, so all other errors are permanent.
const TRANSIENT_ERRORS: &[&str] = &[
    "accesslimited",
    "account_inactive",
    "fatal_error",
    "internal_error",
    "invalid_auth",
    "message_limit_exceeded",
    MISSING_SCOPE,
    "not_allowed_token_type",
    "not_authed",
    "org_login_required",
    "rate_limited",
    "ratelimited",
    "request_timeout",
    "service_unavailable",
    "team_access_not_granted",
    "team_added_to_org",
    "token_expired",
    "token_revoked",
    "two_factor_setup_required",
];
const MISSING_SCOPE: &str = "missing_scope";

#[derive(Debug)]
pub struct Slack {
    client: Client,
    url: String,
    /// Token of the bot (`xoxb-…`), which posts.
    token: Secret,
    /// Token of the app (`xapp-…`), which connects.
    app_token: Secret,
    /// Beginning of commands in channels.
    prefix: String,
}

impl Slack {
    pub fn new(client: Client, url: String, token: Secret, app_token: Secret, prefix: String) -> Self {
        Self { client, url, token, app_token, prefix }
    }

    async fn post(&self, method: &str, token: &Secret, body: &Value) -> Result<Value, SendError> {
        let request = self.client.post(format!("{}/api/{method}", self.url)).bearer_auth(token.reveal());
        checked(method, http::call(request.json(body)).await?)
    }
}

/// Returns the response unless it reports an error, which Slack does with status 200.
fn checked(method: &str, response: Value) -> Result<Value, SendError> {
    if response["ok"] == true {
        return Ok(response);
    }
    Err(match response["error"].as_str() {
        Some(reason) if !TRANSIENT_ERRORS.contains(&reason) => SendError::Permanent(format!("{method}: {reason}")),
        reason => SendError::Transient(format!("{method}: {}", reason.unwrap_or("no reason given"))),
    })
}

#[async_trait]
impl ChatService for Slack {
    fn name(&self) -> &'static str {
        "slack"
    }

    fn max_length(&self) -> usize {
        MAX_LENGTH
    }

    fn mention(&self, name: &str) -> String {
        let is_id = name.starts_with(['U', 'W']) && name.chars().all(|c| c.is_ascii_uppercase() || c.is_ascii_digit());
        if is_id { format!("<@{name}>") } else { format!("@{}", markup::escape(name)) }
    }

    fn disable_mentions(&self, text: &str) -> String {
        markup::escape(text)
    }

    fn disable_mentions_in(&self, extra: &mut Object) {
        markup::disable_mentions(extra);
    }

    async fn connect(&self) -> Result<Option<Box<dyn Connection>>, SendError> {
        let own = self.post("auth.test", &self.token, &json!({})).await?;
        let opened = self.post("apps.connections.open", &self.app_token, &json!({})).await?;
        let socket = WebSocket::connect(opened["url"].as_str().unwrap_or_default(), None).await?;
        let mention = format!("<@{}>", own["user_id"].as_str().unwrap_or_default());
        let addressing = Addressing { mention, prefix: self.prefix.clone() };
        Ok(Some(Box::new(SlackConnection { socket, addressing })))
    }

    fn format_notification(&self, notification: &Notification) -> (String, Object) {
        (String::new(), to_object(&formats::slack::body(notification)))
    }

    async fn send(&self, message: &OutgoingMessage) -> Result<(), SendError> {
        self.post("chat.postMessage", &self.token, &body(message)).await.map(drop)
    }

    /// Looks for the message's metadata in the channel's latest messages.
    async fn has_received(&self, message: &OutgoingMessage) -> Result<bool, SendError> {
        let method = if message.thread.is_some() { "conversations.replies" } else { "conversations.history" };
        let began = (message.created_at.as_micros() / 1_000_000 - 60).to_string();
        let mut query = vec![
            ("channel", message.recipient.as_ref().unwrap_or(&message.channel).as_str()),
            ("oldest", began.as_str()),
            ("limit", RECENT_MESSAGES),
            ("include_all_metadata", "true"),
        ];
        query.extend(message.thread.as_deref().map(|thread| ("ts", thread)));
        let request = self.client.get(format!("{}/api/{method}", self.url)).bearer_auth(self.token.reveal());
        let response = http::call(request.query(&query)).await?;
        // An app can post without the scopes for reading, and to a channel's name, by which it can't read.
        let lacks_scope = response["error"] == MISSING_SCOPE;
        match checked(method, response) {
            Ok(found) => {
                let mut messages = found["messages"].as_array().into_iter().flatten();
                Ok(messages.any(|found| found["metadata"]["event_payload"]["id"] == *message.id))
            }
            Err(error) if lacks_scope => Err(SendError::Permanent(error.to_string())),
            Err(error) => Err(error),
        }
    }
}

/// Returns the arguments of `chat.postMessage`. Fields for Slack belong to an attachment with the text, unless they
/// contain attachments or blocks themselves.
fn body(message: &OutgoingMessage) -> Value {
    let OutgoingMessage { text, extra, .. } = message;
    let mut body = Object::new();
    if extra.is_empty() {
        body.insert("text".to_owned(), json!(text));
    } else if extra.contains_key("attachments") || extra.contains_key("blocks") {
        body.insert("text".to_owned(), json!(text));
        body.extend(extra.clone());
    } else {
        let mut attachment =
            Object::from_iter([("text".to_owned(), json!(text)), ("fallback".to_owned(), json!(text))]);
        attachment.extend(extra.clone());
        body.insert("attachments".to_owned(), json!([attachment]));
    }
    let attachments = body.get_mut("attachments").and_then(Value::as_array_mut).into_iter().flatten();
    for attachment in attachments.filter_map(Value::as_object_mut) {
        // Slack shows the markup of other fields literally.
        attachment.entry("mrkdwn_in").or_insert_with(|| json!(["text", "pretext"]));
    }
    body.insert("channel".to_owned(), json!(message.recipient.as_ref().unwrap_or(&message.channel)));
    body.insert("metadata".to_owned(), json!({"event_type": METADATA, "event_payload": {"id": message.id}}));
    if let Some(thread) = &message.thread {
        body.insert("thread_ts".to_owned(), json!(thread));
    }
    Value::Object(body)
}

struct SlackConnection {
    socket: WebSocket,
    addressing: Addressing,
}

#[async_trait]
impl Connection for SlackConnection {
    async fn next(&mut self) -> Result<Delivery, SendError> {
        loop {
            let envelope = self.socket.receive().await?;
            if envelope["type"] == "disconnect" {
                let reason = envelope["reason"].as_str().unwrap_or_default();
                return Err(SendError::Transient(format!("Slack asks for a new connection: {reason}")));
            }
            let Some(receipt) = envelope["envelope_id"].as_str() else { continue };
            match message_of(&envelope["payload"]["event"], &self.addressing) {
                Some(message) => return Ok(Delivery { message, receipt: Some(receipt.to_owned()) }),
                None => self.acknowledge(receipt).await?,
            }
        }
    }

    async fn acknowledge(&mut self, receipt: &str) -> Result<(), SendError> {
        self.socket.send(&json!({"envelope_id": receipt})).await
    }
}

/// Returns the message of an event, if a person wrote it.
fn message_of(event: &Value, addressing: &Addressing) -> Option<IncomingMessage> {
    let text = |name: &str| event[name].as_str();
    let is_written = text("subtype").is_none_or(|subtype| WRITTEN_SUBTYPES.contains(&subtype));
    if text("type") != Some("message") || !is_written || text("bot_id").is_some() {
        return None;
    }
    // A file may come without a text.
    let marked = text("text").filter(|marked| !marked.is_empty())?;
    let (written, is_addressed) = addressing.read(marked, text("channel_type") == Some("im"), markup::plain);
    Some(IncomingMessage {
        id: text("ts")?.to_owned(),
        channel: text("channel")?.to_owned(),
        thread: text("thread_ts").map(str::to_owned),
        user: text("user")?.to_owned(),
        name: text("user")?.to_owned(),
        text: written,
        is_addressed,
    })
}
