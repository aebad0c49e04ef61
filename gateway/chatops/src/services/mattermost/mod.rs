//! Mattermost: events come by a WebSocket, everything else goes through the REST API.

mod mentions;

use async_trait::async_trait;
use model::outbox::Notification;
use model::{Object, Secret};
use outbox::formats;
use reqwest::{Client, Url};
use serde_json::{Value, json};

use super::addressing::Addressing;
use crate::http;
use crate::service::{ChatService, Connection, Delivery, IncomingMessage, OutgoingMessage, SendError};
use crate::websocket::WebSocket;

/// Maximum length of a message on servers with the default database schema.
const MAX_LENGTH: usize = 16_383;
/// Property by which a message is recognised.
const PROPERTY: &str = "squall_message";

#[derive(Debug)]
pub struct Mattermost {
    client: Client,
    url: Url,
    token: Secret,
    /// Beginning of commands in channels.
    prefix: String,
}

impl Mattermost {
    /// Creates the adapter for the server at this address, which has a host.
    pub fn new(client: Client, url: Url, token: Secret, prefix: String) -> Self {
        Self { client, url, token, prefix }
    }

    fn endpoint(&self, path: &[&str]) -> Url {
        let mut url = self.url.clone();
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().extend(["api", "v4"]).extend(path);
        }
        url
    }

    async fn get(&self, path: &[&str]) -> Result<Value, SendError> {
        http::call(self.client.get(self.endpoint(path)).bearer_auth(self.token.reveal())).await
    }

    async fn post(&self, path: &[&str], body: &Value) -> Result<Value, SendError> {
        http::call(self.client.post(self.endpoint(path)).bearer_auth(self.token.reveal()).json(body)).await
    }

    /// Returns the id of the channel to which a message goes. Channels are given by id or as `team/channel`.
    async fn channel_of(&self, message: &OutgoingMessage) -> Result<String, SendError> {
        let found = if let Some(user) = &message.recipient {
            let own = self.get(&["users", "me"]).await?;
            let user = if is_id(user) { json!({"id": user}) } else { self.get(&["users", "username", user]).await? };
            let both = json!([own["id"], user["id"]]);
            self.post(&["channels", "direct"], &both).await?
        } else if is_id(&message.channel) {
            return Ok(message.channel.clone());
        } else {
            let Some((team, channel)) = message.channel.trim_start_matches('#').split_once('/') else {
                let text = format!("\"{}\" is neither the id of a channel nor team/channel", message.channel);
                return Err(SendError::Permanent(text));
            };
            self.get(&["teams", "name", team, "channels", "name", channel]).await?
        };
        found["id"].as_str().map(str::to_owned).ok_or_else(|| SendError::transient("a channel without an id"))
    }
}

fn is_id(text: &str) -> bool {
    text.len() == 26 && text.chars().all(|c| c.is_ascii_lowercase() || c.is_ascii_digit())
}

#[async_trait]
impl ChatService for Mattermost {
    fn name(&self) -> &'static str {
        "mattermost"
    }

    fn max_length(&self) -> usize {
        MAX_LENGTH
    }

    fn disable_mentions(&self, text: &str) -> String {
        mentions::disable(text)
    }

    fn disable_mentions_in(&self, extra: &mut Object) {
        // Mattermost looks for mentions in no other property.
        extra.get_mut("attachments").into_iter().for_each(mentions::disable_in);
    }

    async fn connect(&self) -> Result<Option<Box<dyn Connection>>, SendError> {
        let own = self.get(&["users", "me"]).await?;
        let text = |name: &str| own[name].as_str().unwrap_or_default().to_owned();
        let socket = WebSocket::connect(self.endpoint(&["websocket"]).as_str(), Some(self.token.reveal())).await?;
        let addressing = Addressing { mention: format!("@{}", text("username")), prefix: self.prefix.clone() };
        Ok(Some(Box::new(MattermostConnection { socket, addressing, own_id: text("id") })))
    }

    fn format_notification(&self, notification: &Notification) -> (String, Object) {
        let text =
            formats::paragraphs(&[&formats::subject(notification), &formats::plain_text(notification, MAX_LENGTH / 3)]);
        // A code block has neither markup nor mentions, and only a fence can end it.
        let (text, link) = (text.replace("```", "'''"), notification.link.as_deref().unwrap_or_default());
        (format!("```\n{text}\n```\n{link}"), Object::new())
    }

    async fn send(&self, message: &OutgoingMessage) -> Result<(), SendError> {
        let channel = self.channel_of(message).await?;
        let mut props = Object::from_iter([(PROPERTY.to_owned(), json!(message.id))]);
        props.extend(message.extra.clone());
        let post = json!({
            "channel_id": channel,
            "root_id": message.thread.as_deref().unwrap_or_default(),
            "message": message.text,
            "props": props,
            // For half a minute, the server recognises a repeated post by this.
            "pending_post_id": message.id,
        });
        self.post(&["posts"], &post).await.map(drop)
    }

    /// Looks for the message's property in the posts of its channel since the first attempt.
    async fn has_received(&self, message: &OutgoingMessage) -> Result<bool, SendError> {
        let channel = self.channel_of(message).await?;
        let since = message.created_at.as_micros() / 1_000 - 60_000;
        let request = self.client.get(self.endpoint(&["channels", &channel, "posts"])).query(&[("since", since)]);
        let found = http::call(request.bearer_auth(self.token.reveal())).await?;
        let mut posts = found["posts"].as_object().into_iter().flatten();
        Ok(posts.any(|(_, post)| post["props"][PROPERTY] == *message.id))
    }
}

struct MattermostConnection {
    socket: WebSocket,
    addressing: Addressing,
    own_id: String,
}

#[async_trait]
impl Connection for MattermostConnection {
    async fn next(&mut self) -> Result<Delivery, SendError> {
        loop {
            if let Some(message) = message_of(&self.socket.receive().await?, &self.addressing, &self.own_id) {
                return Ok(Delivery { message, receipt: None });
            }
        }
    }
}

/// Returns the message of an event, if a person wrote it.
fn message_of(event: &Value, addressing: &Addressing, own_id: &str) -> Option<IncomingMessage> {
    if event["event"] != "posted" {
        return None;
    }
    let post: Value = serde_json::from_str(event["data"]["post"].as_str()?).ok()?;
    let text = |name: &str| post[name].as_str().filter(|text| !text.is_empty());
    let is_automatic = ["from_bot", "from_webhook"].iter().any(|from| post["props"][from] == "true");
    let user = text("user_id")?;
    // Posts with a type tell of joins and the like.
    if is_automatic || text("type").is_some() || user == own_id {
        return None;
    }
    let (written, is_addressed) =
        addressing.read(text("message")?, event["data"]["channel_type"] == "D", str::to_owned);
    Some(IncomingMessage {
        id: text("id")?.to_owned(),
        channel: text("channel_id")?.to_owned(),
        thread: text("root_id").map(str::to_owned),
        user: user.to_owned(),
        name: event["data"]["sender_name"].as_str().unwrap_or_default().trim_start_matches('@').to_owned(),
        text: written,
        is_addressed,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(post: &Value) -> Value {
        json!({"event": "posted", "data": {"channel_type": "O", "post": post.to_string()}})
    }

    fn bot(name: &str) -> Addressing {
        Addressing { mention: format!("@{name}"), prefix: "!".to_owned() }
    }

    #[test]
    fn only_posts_of_people_count() {
        let post = json!({
            "id": "p1", "channel_id": "c1", "root_id": "p0", "user_id": "u1", "type": "", "message": "@squall, deploy",
        });
        let message = message_of(&event(&post), &bot("squall"), "u0").unwrap();
        assert_eq!((message.text.as_str(), message.is_addressed), ("deploy", true));
        assert_eq!(message.thread.as_deref(), Some("p0"));
        assert!(!message_of(&event(&post), &bot("squa"), "u0").unwrap().is_addressed);
        assert_eq!(message_of(&event(&post), &bot("squall"), "u1"), None, "the bot's own");
        for (field, value) in [("type", json!("system_join_channel")), ("props", json!({"from_webhook": "true"}))] {
            let mut other = post.clone();
            other[field] = value;
            assert_eq!(message_of(&event(&other), &bot("squall"), "u0"), None);
        }
    }
}
