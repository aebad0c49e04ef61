//! Microsoft Teams: an outgoing webhook sends what people write to the bot, and workflows with a webhook post to the
//! channels. Neither needs an app in the Bot Framework.

mod html;

use async_trait::async_trait;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use model::Object;
use model::outbox::Notification;
use model::resource::to_object;
use outbox::formats;
use serde_json::{Value, json};

use self::html::Piece;
use super::Channels;
use crate::http;
use crate::options::ChatOptions;
use crate::service::{ChatService, IncomingMessage, OutgoingMessage, SendError};
use crate::setup_error::SetupError;

/// A message may have 28 KB, and a character up to four bytes.
const MAX_LENGTH: usize = 6_000;
/// Beginning of the ids of bots and outgoing webhooks.
const BOT_ID_PREFIX: &str = "28:";

#[derive(Debug)]
pub struct Teams {
    channels: Channels,
    /// The security tokens of the outgoing webhooks, decoded. Each team has one.
    keys: Vec<Vec<u8>>,
}

impl Teams {
    pub fn new(channels: Channels, options: &ChatOptions) -> Result<Self, SetupError> {
        let single = options.token.iter().map(|token| ("chatops.token".to_owned(), token));
        let named = options.team_tokens.iter().map(|(team, token)| (format!("chatops.team_tokens.{team}"), token));
        let keys = single.chain(named).map(|(name, token)| {
            // Anybody could sign with an empty key.
            let key = STANDARD.decode(token.reveal()).ok().filter(|key| !key.is_empty());
            key.ok_or(SetupError::InvalidTeamsToken { option: name })
        });
        let keys = keys.collect::<Result<Vec<_>, _>>()?;
        if keys.is_empty() {
            return Err(SetupError::MissingOption("chatops.token"));
        }
        Ok(Self { channels, keys })
    }
}

#[async_trait]
impl ChatService for Teams {
    fn name(&self) -> &'static str {
        "teams"
    }

    fn max_length(&self) -> usize {
        MAX_LENGTH
    }

    /// Cards of a workflow can't notify a person by name.
    fn mention(&self, name: &str) -> String {
        name.to_owned()
    }

    fn receive(&self, signature: &str, body: &[u8]) -> Option<IncomingMessage> {
        if !self.keys.iter().any(|key| http::is_signed(key, signature, body)) {
            return None;
        }
        let activity: Value = serde_json::from_slice(body).ok()?;
        let text = |pointer: &str| activity.pointer(pointer).and_then(Value::as_str).map(str::to_owned);
        // The channel's id is also the beginning of the conversation's, which names the thread besides.
        let conversation = text("/conversation/id")?;
        let (channel, thread) = conversation.split_once(";messageid=").unwrap_or((conversation.as_str(), ""));
        let id = text("/id")?;
        Some(IncomingMessage {
            thread: Some(thread.to_owned()).filter(|thread| !thread.is_empty() && *thread != id),
            channel: channel.to_owned(),
            id,
            user: text("/from/aadObjectId").or_else(|| text("/from/id"))?,
            name: text("/from/name").unwrap_or_default(),
            text: command_of(&html::parse(&text("/text")?), &activity["entities"]),
            is_addressed: true,
        })
    }

    fn response(&self, reply: Option<&str>) -> Value {
        json!({"type": "message", "text": separate_lines(reply.unwrap_or("OK"))})
    }

    fn format_notification(&self, notification: &Notification) -> (String, Object) {
        (String::new(), to_object(&formats::teams::body(notification)))
    }

    async fn send(&self, message: &OutgoingMessage) -> Result<(), SendError> {
        if message.recipient.is_some() {
            return Err(SendError::Permanent("workflows post to channels, not to one person".to_owned()));
        }
        let text = json!({"type": "TextBlock", "text": separate_lines(&message.text), "wrap": true});
        let card = json!({"type": "AdaptiveCard", "version": "1.4", "body": [text]});
        let card = json!({"contentType": "application/vnd.microsoft.card.adaptive", "content": card});
        let mut body = json!({"type": "message", "attachments": [card]});
        if let Value::Object(body) = &mut body {
            body.extend(message.extra.clone());
        }
        self.channels.post(message, &[], body.to_string()).await.map(drop)
    }
}

/// Returns the text of a message without the mention of the bot, wherever that is. Other mentions become names.
fn command_of(pieces: &[Piece], entities: &Value) -> String {
    let mut is_bot = find_bot(pieces, entities).into_iter();
    let mut command = String::new();
    let mut follows_bot = false;
    for piece in pieces {
        match piece {
            Piece::Mention(name) => {
                follows_bot = is_bot.next() == Some(true);
                if !follows_bot {
                    command.push_str(name);
                }
            }
            Piece::Text(text) if follows_bot && command.trim().is_empty() => {
                command.push_str(text.trim_start_matches([':', ',']));
            }
            // The space before the mention is enough.
            Piece::Text(text) if follows_bot && command.ends_with(char::is_whitespace) => {
                command.push_str(text.trim_start_matches([' ', '\u{a0}']));
            }
            Piece::Text(text) => command.push_str(text),
        }
    }
    command.trim().to_owned()
}

/// Returns for each mention whether it is the bot's. Teams may make a mention of each word of a name.
fn find_bot(pieces: &[Piece], entities: &Value) -> Vec<bool> {
    let count = pieces.iter().filter(|piece| matches!(piece, Piece::Mention(_))).count();
    let entities = entities.as_array().into_iter().flatten().filter(|entity| entity["type"] == "mention");
    let ids: Vec<&str> = entities.map(|entity| entity["mentioned"]["id"].as_str().unwrap_or_default()).collect();
    if let Some(bot) = ids.iter().find(|id| id.starts_with(BOT_ID_PREFIX)).filter(|_| ids.len() == count) {
        return ids.iter().map(|id| id == bot).collect();
    }
    // Without an entity for each mention, the position decides: the beginning, otherwise the end, otherwise the first.
    let mut written = pieces.iter().filter(|piece| !matches!(piece, Piece::Text(text) if text.trim().is_empty()));
    let is_mention = |piece: Option<&Piece>| matches!(piece, Some(Piece::Mention(_)));
    let is_last = !is_mention(written.next()) && is_mention(written.next_back());
    (1..=count).map(|number| number == if is_last { count } else { 1 }).collect()
}

/// Returns Markdown in which each line stays a line. Teams joins lines unless an empty one separates them, or both are
/// items of a list, where an empty line would indent the next item.
fn separate_lines(text: &str) -> String {
    let is_item = |line: &str| {
        let after_number = line.trim_start_matches(|c: char| c.is_ascii_digit());
        line.starts_with("- ") || (after_number.len() < line.len() && after_number.starts_with(". "))
    };
    let mut separated = String::with_capacity(text.len());
    let mut previous = None;
    for line in text.split(['\r', '\n']).filter(|line| !line.trim().is_empty()) {
        if let Some(previous) = previous {
            separated.push_str(if is_item(previous) && is_item(line) { "\n" } else { "\n\n" });
        }
        separated.push_str(line);
        previous = Some(line);
    }
    separated
}
