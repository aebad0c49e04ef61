//! Outgoing webhooks and workflows of Microsoft Teams.
//!
//! Each behaviour names its source: a page of <https://learn.microsoft.com/microsoftteams/platform>, unless it says
//! otherwise.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hmac::{Hmac, KeyInit, Mac};
use serde_json::{Value, json};
use sha2::Sha256;

use super::{BOT, Chat, Posted, StandIn, merged, text};

/// Reference of the Teams connector (learn.microsoft.com/connectors/teams), known issues: 28 KB for a message.
const MAX_MESSAGE_BYTES: usize = 28_000;
const MENTION: &str = "<at>Squall</at>";

pub fn router() -> Router<Arc<Chat>> {
    Router::new().route("/teams", post(take_card))
}

/// Returns the body of the request by which an outgoing webhook delivers a message.
pub fn activity(service: &StandIn, id: &str, typed: &str, fields: &Value) -> String {
    // The HTML is that of `chatMessage` in "Working with Microsoft Teams messaging APIs in Microsoft Graph".
    let html = typed.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('\u{a0}', "&nbsp;");
    let html = html.replace('\n', "<br>").replace(BOT, MENTION);
    // "Create an Outgoing Webhook", section "Key features": only messages that mention it arrive.
    let html = if html.contains(MENTION) { html } else { format!("{MENTION}&nbsp;{html}") };
    let channel = service.channel();
    // "Outgoing webhooks in Microsoft Teams", section "Example inbound message": the recipient doesn't name the bot.
    let activity = json!({
        "type": "message", "id": id, "channelId": "msteams", "textFormat": "plain", "text": format!("<p>{html}</p>\n"),
        "from": {"id": "29:1", "name": "Zoe", "aadObjectId": service.person()},
        "conversation": {"id": format!("{channel};messageid={id}")},
        "recipient": {"id": "null", "name": "null"},
        "entities": [
            {"type": "mention", "mentioned": {"id": "28:1", "name": "Squall"}, "text": MENTION},
            {"type": "clientInfo", "locale": "en-US"},
        ],
        "channelData": {"teamsChannelId": channel, "teamsTeamId": "19:team@thread.tacv2"},
    });
    merged(activity, fields).to_string()
}

/// Returns the header `Authorization`. "Create an Outgoing Webhook", section "Verify HMAC token": the key is the
/// decoded token, and each team's webhook has its own.
pub fn authorization(token: &str, body: &str) -> String {
    let mac = Hmac::<Sha256>::new_from_slice(&STANDARD.decode(token).unwrap()).unwrap().chain_update(body);
    format!("HMAC {}", STANDARD.encode(mac.finalize().into_bytes()))
}

/// Returns the lines that a reader sees. "Format cards in Microsoft Teams", section "Newlines for Adaptive Cards": a
/// single line break counts only in a list, and elsewhere it takes two.
pub fn rendered(markdown: &str) -> String {
    let paragraphs = markdown.split("\n\n").map(|paragraph| {
        let is_list = paragraph.starts_with("- ") || paragraph.starts_with("1. ");
        if is_list { paragraph.to_owned() } else { paragraph.replace('\n', " ") }
    });
    paragraphs.collect::<Vec<_>>().join("\n")
}

/// A workflow, whose address stands for the channel.
async fn take_card(State(chat): State<Arc<Chat>>, body: String) -> Response {
    if body.len() > MAX_MESSAGE_BYTES {
        return StatusCode::PAYLOAD_TOO_LARGE.into_response();
    }
    // "Format cards in Microsoft Teams", section "User mention in Incoming Webhook with Adaptive Cards", has the
    // form of the request.
    let message: Value = serde_json::from_str(&body).unwrap_or_default();
    let attachment = &message["attachments"][0];
    let card = &attachment["content"];
    let is_card = attachment["contentType"] == "application/vnd.microsoft.card.adaptive";
    if message["type"] != "message" || !is_card || card["type"] != "AdaptiveCard" {
        return StatusCode::BAD_REQUEST.into_response();
    }
    let blocks = card["body"].as_array().into_iter().flatten();
    let shown = blocks.map(|block| rendered(&text(&block["text"]))).collect::<Vec<_>>().join("\n");
    // The same page, section "Mention support within Adaptive Cards": `<at>` needs an entity with the same text.
    let entities = card["msteams"]["entities"].as_array().into_iter().flatten();
    let notified = entities.map(|entity| text(&entity["text"])).filter(|mention| shown.contains(mention)).collect();
    let posted = Posted { text: shown, notified, is_formatted: true, request: message.clone(), ..Posted::default() };
    chat.take(posted, StatusCode::ACCEPTED)
}
