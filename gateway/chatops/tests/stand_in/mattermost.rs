//! Mattermost's REST API and its events.
//!
//! The sources that the comments name are files of <https://github.com/mattermost/mattermost>.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get, post};
use axum::{Json, Router};
use serde_json::{Map, Value, json};

use super::{Chat, Posted, StandIn, TOKEN, merged, socket, some_text, text};

pub fn router() -> Router<Arc<Chat>> {
    Router::new()
        .route("/api/v4/users/me", get(own_user))
        .route("/api/v4/websocket", any(socket::upgrade))
        .route("/api/v4/posts", post(take_post))
        .route("/api/v4/channels/{id}/posts", get(posts))
}

pub fn event(service: &StandIn, id: &str, text: &str, fields: &Value) -> Value {
    let post = json!({
        "id": id, "channel_id": service.channel(), "user_id": service.person(), "root_id": "", "type": "",
        "message": text, "props": {},
    });
    let post = merged(post, fields);
    json!({"event": "posted", "data": {"channel_type": "O", "sender_name": "@zoe", "post": post.to_string()}, "seq": 1})
}

fn is_permitted(headers: &HeaderMap) -> bool {
    headers.get("authorization").is_some_and(|given| *given == format!("Bearer {TOKEN}"))
}

async fn own_user(headers: HeaderMap) -> Response {
    if !is_permitted(&headers) {
        return StatusCode::UNAUTHORIZED.into_response();
    }
    Json(json!({"id": "bot00000000000000000000000", "username": "squall"})).into_response()
}

async fn take_post(State(chat): State<Arc<Chat>>, headers: HeaderMap, Json(post): Json<Value>) -> Response {
    if !is_permitted(&headers) {
        return StatusCode::UNAUTHORIZED.into_response();
    }
    let posted = Posted {
        id: text(&post["props"]["squall_message"]),
        channel: text(&post["channel_id"]),
        thread: some_text(&post["root_id"]),
        text: text(&post["message"]),
        notified: notified(&post),
        is_formatted: true,
        request: post.clone(),
    };
    chat.take(posted, (StatusCode::CREATED, Json(post)))
}

/// `getMentionsEnabledFields` and `getExplicitMentions` in server/channels/app/notification.go: mentions count in the
/// message and its attachments, outside of code.
fn notified(post: &Value) -> Vec<String> {
    let attachments = post["props"]["attachments"].as_array().into_iter().flatten();
    let texts = attachments.flat_map(|attachment| [&attachment["pretext"], &attachment["text"]]);
    let mut notified = Vec::new();
    for markdown in [&post["message"]].into_iter().chain(texts).map(text) {
        let mut is_code = false;
        for line in markdown.lines() {
            is_code ^= line.starts_with("```");
            // `ProcessText` in server/channels/app/mention_parser_standard.go.
            let words = line.split(|c: char| !c.is_alphanumeric() && !"_@".contains(c));
            let words = words.map(|word| word.trim_matches('_')).filter(|word| word.starts_with('@') && word.len() > 1);
            notified.extend(words.filter(|_| !is_code).map(str::to_owned));
        }
    }
    notified
}

async fn posts(State(chat): State<Arc<Chat>>, Path(channel): Path<String>) -> Json<Value> {
    let found = chat.posted().into_iter().filter(|posted| posted.channel == channel);
    let posts: Map<String, Value> =
        found.map(|posted| (posted.id.clone(), json!({"props": {"squall_message": posted.id}}))).collect();
    Json(json!({"order": posts.keys().collect::<Vec<_>>(), "posts": posts}))
}
