//! The WebSocket by which Slack and Mattermost send events.

use std::collections::HashSet;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::StatusCode;
use axum::http::header::{CONNECTION, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, UPGRADE};
use axum::response::Response;
use futures::{SinkExt, StreamExt};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::Role;
use tokio_tungstenite::tungstenite::{Error, Message};

use super::Chat;
use crate::options::ServiceKind;
use crate::websocket::accept_key;

pub async fn upgrade(State(chat): State<Arc<Chat>>, mut request: Request) -> Response {
    let key = request.headers().get(SEC_WEBSOCKET_KEY).expect("a key").to_str().expect("a text").to_owned();
    let upgrading = hyper::upgrade::on(&mut request);
    tokio::spawn(async move {
        let upgraded = TokioIo::new(upgrading.await.expect("an upgrade"));
        let socket = WebSocketStream::from_raw_socket(upgraded, Role::Server, None).await;
        chat.content.send_modify(|content| content.connections += 1);
        // The bot ends the connection.
        let _ = send_events(&chat, socket).await;
    });
    let response = Response::builder().status(StatusCode::SWITCHING_PROTOCOLS);
    let response = response.header(CONNECTION, "Upgrade").header(UPGRADE, "websocket");
    response.header(SEC_WEBSOCKET_ACCEPT, accept_key(&key)).body(Body::empty()).expect("a response")
}

/// Sends all events. Slack repeats those that aren't acknowledged: at once, after one minute and after five
/// ("The Events API", section "Retries"). The next connection stands for these times.
async fn send_events(chat: &Chat, mut socket: WebSocketStream<TokioIo<Upgraded>>) -> Result<(), Error> {
    let mut content = chat.content.subscribe();
    let mut sent = HashSet::new();
    if chat.kind == ServiceKind::Slack {
        // `onWebSocketMessage` in packages/socket-mode/src/SocketModeClient.ts of Slack's SDK for Node.js.
        socket.send(Message::text(r#"{"type": "hello"}"#)).await?;
    }
    loop {
        let events = content.borrow_and_update().events.clone();
        for (id, event) in events {
            if sent.insert(id.clone()) {
                socket.send(Message::text(event)).await?;
                if chat.kind == ServiceKind::Mattermost {
                    chat.content.send_modify(|content| content.events.retain(|(other, _)| *other != id));
                }
            }
        }
        tokio::select! {
            _ = content.changed() => {}
            received = socket.next() => {
                let Some(received) = received else { return Ok(()) };
                let received: Value = serde_json::from_str(received?.to_text()?).unwrap_or_default();
                let receipt = &received["envelope_id"];
                chat.content.send_modify(|content| content.events.retain(|(id, _)| receipt != id.as_str()));
            }
        }
    }
}
