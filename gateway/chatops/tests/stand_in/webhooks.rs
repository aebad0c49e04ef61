//! The general webhooks in both directions, as Squall's manual defines them.

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use serde_json::{Value, json};

use super::{Chat, Posted, StandIn, TOKEN, merged, some_text, text};
use crate::http::{is_signed, sign};

pub fn router() -> Router<Arc<Chat>> {
    Router::new().route("/webhook", post(take_message))
}

/// Returns the request by which the service sends a message to the bot.
pub fn request(service: &StandIn, id: &str, text: &str, fields: &Value) -> (String, String) {
    let message = json!({"id": id, "channel": service.channel(), "user": service.person(), "text": text});
    let body = merged(message, fields).to_string();
    (sign(TOKEN.as_bytes(), body.as_bytes()), body)
}

async fn take_message(State(chat): State<Arc<Chat>>, headers: HeaderMap, body: String) -> Response {
    let signature = headers.get("authorization").and_then(|value| value.to_str().ok()).unwrap_or_default();
    if !is_signed(TOKEN.as_bytes(), signature, body.as_bytes()) {
        return StatusCode::UNAUTHORIZED.into_response();
    }
    let message: Value = serde_json::from_str(&body).unwrap_or_default();
    let posted = Posted {
        id: text(&message["id"]),
        channel: text(&message["channel"]),
        thread: some_text(&message["thread"]),
        text: text(&message["text"]),
        request: message,
        ..Posted::default()
    };
    chat.take(posted, StatusCode::OK)
}
