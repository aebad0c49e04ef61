//! Slack's Web API and its events.
//!
//! Each behaviour names its source: a page or a method at <https://docs.slack.dev>, or a file of Slack's SDK at
//! <https://github.com/slackapi/node-slack-sdk>.

use std::collections::HashMap;
use std::sync::Arc;

use axum::extract::{Path, Query, State};
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use axum::routing::any;
use axum::{Json, Router};
use serde_json::{Value, json};

use super::{APP_TOKEN, BOT, Chat, LOCKED_THREAD, Posted, StandIn, TOKEN, merged, socket, some_text, text};

/// `chat.postMessage`, error `too_many_attachments`.
const MAX_ATTACHMENTS: usize = 100;

pub fn router() -> Router<Arc<Chat>> {
    Router::new().route("/api/{method}", any(call)).route("/link", any(socket::upgrade))
}

/// Returns the envelope of a message. Its `envelope_id` isn't the message's `ts`.
pub fn event(service: &StandIn, id: &str, typed: &str, fields: &Value) -> Value {
    // "Formatting message text", sections "Escaping text" and "Mentioning users".
    let marked = typed.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    let marked = marked.split(' ').map(|word| match word {
        // The same page, "Links in retrieved messages".
        _ if word.starts_with("https://") => format!("<{word}>"),
        _ => word.replace(BOT, "<@UBOT>"),
    });
    // `GenericMessageEvent` in packages/types/src/events/message.ts.
    let event = json!({
        "type": "message", "channel": service.channel(), "channel_type": "channel", "user": service.person(),
        "text": marked.collect::<Vec<_>>().join(" "), "ts": id, "event_ts": id,
    });
    let payload = json!({"type": "event_callback", "event_id": format!("Ev{id}"), "event": merged(event, fields)});
    // `onWebSocketMessage` in packages/socket-mode/src/SocketModeClient.ts.
    json!({
        "envelope_id": format!("envelope-{id}"), "type": "events_api", "accepts_response_payload": false,
        "retry_attempt": 0, "retry_reason": "", "payload": payload,
    })
}

/// Every method's page, section "Errors": the response has `ok` and the error's name.
fn error(name: &str) -> Response {
    Json(json!({"ok": false, "error": name})).into_response()
}

async fn call(
    State(chat): State<Arc<Chat>>,
    Path(method): Path<String>,
    Query(query): Query<HashMap<String, String>>,
    headers: HeaderMap,
    body: String,
) -> Response {
    let token = if method == "apps.connections.open" { APP_TOKEN } else { TOKEN };
    if headers.get("authorization").is_none_or(|given| *given != format!("Bearer {token}")) {
        return error("invalid_auth");
    }
    match method.as_str() {
        "auth.test" => Json(json!({"ok": true, "user_id": "UBOT"})).into_response(),
        // `retrieveWSSURL` in packages/socket-mode/src/SocketModeClient.ts.
        "apps.connections.open" => {
            let url = chat.url.replacen("http", "ws", 1);
            Json(json!({"ok": true, "url": format!("{url}/link?ticket=1")})).into_response()
        }
        "chat.postMessage" => post_message(&chat, serde_json::from_str(&body).unwrap_or_default()),
        "conversations.history" | "conversations.replies" => history(&chat, &query),
        _ => error("unknown_method"),
    }
}

fn post_message(chat: &Chat, body: Value) -> Response {
    let attachments = body["attachments"].as_array().cloned().unwrap_or_default();
    // `chat.postMessage`, section "Errors".
    if body["thread_ts"] == LOCKED_THREAD {
        return error("restricted_action_thread_locked");
    } else if attachments.len() > MAX_ATTACHMENTS {
        return error("too_many_attachments");
    } else if text(&body["text"]).is_empty() && attachments.is_empty() && body["blocks"].is_null() {
        return error("no_text");
    }
    let of_attachments = attachments.iter().flat_map(|attachment| [&attachment["pretext"], &attachment["text"]]);
    let texts: Vec<String> = [&body["text"]].into_iter().chain(of_attachments).filter_map(some_text).collect();
    // "Formatting message text", section "Automatic parsing": with `link_names`, and in blocks that aren't verbatim.
    let parses_names = body["link_names"] == true || body["link_names"] == 1;
    let mut notified: Vec<String> = texts.iter().flat_map(|marked| mentions(marked, parses_names)).collect();
    for block in body["blocks"].as_array().into_iter().flatten().filter(|block| block["text"]["type"] == "mrkdwn") {
        notified.extend(mentions(&text(&block["text"]["text"]), block["text"]["verbatim"] != true));
    }
    // `mrkdwn_in` in packages/types/src/message-attachments.ts.
    let formats_text =
        |attachment: &Value| attachment["mrkdwn_in"].as_array().is_some_and(|names| names.contains(&json!("text")));
    let posted = Posted {
        id: text(&body["metadata"]["event_payload"]["id"]),
        channel: text(&body["channel"]),
        thread: some_text(&body["thread_ts"]),
        // "Formatting message text", section "Escaping text": only these three are decoded.
        text: texts.join("\n").replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&"),
        notified,
        is_formatted: attachments.iter().all(formats_text),
        request: body,
    };
    chat.take(posted, Json(json!({"ok": true})))
}

/// "Formatting message text", sections "Notes on retrieving formatted messages" and "Special mentions".
fn mentions(marked: &str, parses_names: bool) -> Vec<String> {
    let marks = marked.split('<').skip(1).filter_map(|rest| Some(rest.split_once('>')?.0));
    let marks = marks.filter(|mark| mark.starts_with(['@', '!']) && !mark.starts_with("!date"));
    let names = marked.split_whitespace().filter(|word| ["@channel", "@everyone", "@here"].contains(word));
    marks.map(|mark| format!("<{mark}>")).chain(names.filter(|_| parses_names).map(str::to_owned)).collect()
}

/// `ConversationsHistoryArguments` and `ConversationsRepliesArguments` in
/// packages/web-api/src/types/request/conversations.ts: a channel is given by its id, and metadata has to be requested.
fn history(chat: &Chat, query: &HashMap<String, String>) -> Response {
    let Some(channel) = query.get("channel").filter(|channel| channel.starts_with(['C', 'D', 'G'])) else {
        return error("channel_not_found");
    };
    let has_metadata = query.get("include_all_metadata").is_some_and(|wants| wants == "true");
    let found = chat.posted().into_iter();
    let found = found.filter(|posted| posted.channel == *channel && posted.thread.as_ref() == query.get("ts"));
    let found = found.map(|posted| {
        let metadata = has_metadata.then(|| &posted.request["metadata"]);
        json!({"type": "message", "text": posted.request["text"], "metadata": metadata})
    });
    Json(json!({"ok": true, "messages": found.collect::<Vec<_>>()})).into_response()
}
