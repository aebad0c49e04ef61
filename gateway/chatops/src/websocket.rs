//! The WebSocket by which a chat service sends its events, as JSON.

use std::time::Duration;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use futures::{SinkExt, StreamExt};
use outbox::http;
use reqwest::header::{CONNECTION, SEC_WEBSOCKET_ACCEPT, SEC_WEBSOCKET_KEY, SEC_WEBSOCKET_VERSION, UPGRADE};
use reqwest::{StatusCode, Upgraded};
use serde_json::Value;
use sha1::{Digest, Sha1};
use tls::{Tls, Trust};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Bytes, Message};

use crate::service::SendError;

/// Maximum size of a received message.
const MAX_MESSAGE_BYTES: usize = 4 * 1024 * 1024;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(15);
const WRITE_TIMEOUT: Duration = Duration::from_secs(15);
/// Time without any data after which the service is asked whether it is there, and after which it counts as lost.
const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);

/// The client's end of a connection.
#[derive(Debug)]
pub struct WebSocket<S = Upgraded> {
    stream: WebSocketStream<S>,
    /// The service was asked whether it is there, and has sent nothing since.
    is_pinged: bool,
}

impl WebSocket {
    /// Connects to a `ws`, `wss`, `http` or `https` address, with the bearer token if there is one.
    pub async fn connect(url: &str, token: Option<&str>) -> Result<Self, SendError> {
        let url = url.strip_prefix("ws").map_or_else(|| url.to_owned(), |rest| format!("http{rest}"));
        let key = STANDARD.encode(rand::random::<[u8; 16]>());
        let tls = tokio::task::spawn_blocking(|| Tls::new(Trust::Machine(None))).await.map_err(SendError::transient)?;
        // HTTP/2 has no upgrades.
        let client = tls.map_err(SendError::transient)?.http1_client().connect_timeout(CONNECT_TIMEOUT).build();
        let mut request = client.map_err(SendError::transient)?.get(url);
        for (name, value) in [
            (CONNECTION, "Upgrade"),
            (UPGRADE, "websocket"),
            (SEC_WEBSOCKET_VERSION, "13"),
            (SEC_WEBSOCKET_KEY, key.as_str()),
        ] {
            request = request.header(name, value);
        }
        if let Some(token) = token {
            request = request.bearer_auth(token);
        }
        let response = timeout(CONNECT_TIMEOUT, request.send()).await.map_err(SendError::transient)?;
        let response = response.map_err(http::failed)?;
        let accepted = response.headers().get(SEC_WEBSOCKET_ACCEPT).and_then(|accepted| accepted.to_str().ok());
        if response.status() != StatusCode::SWITCHING_PROTOCOLS || accepted != Some(accept_key(&key).as_str()) {
            return Err(SendError::Transient(format!(
                "WebSocket upgrade failed: the server returned {}",
                response.status()
            )));
        }
        let upgraded = timeout(CONNECT_TIMEOUT, response.upgrade()).await.map_err(SendError::transient)?;
        Ok(Self::new(upgraded.map_err(http::failed)?).await)
    }
}

/// Returns the header by which a server shows that it has understood the client's key.
pub fn accept_key(key: &str) -> String {
    STANDARD.encode(Sha1::digest(format!("{key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11")))
}

impl<S: AsyncRead + AsyncWrite + Unpin> WebSocket<S> {
    /// Creates the client's end of a connection whose handshake is done.
    async fn new(stream: S) -> Self {
        let (message, frame) = (Some(MAX_MESSAGE_BYTES), Some(MAX_MESSAGE_BYTES));
        let config = WebSocketConfig::default().max_message_size(message).max_frame_size(frame);
        Self { stream: WebSocketStream::from_raw_socket(stream, Role::Client, Some(config)).await, is_pinged: false }
    }

    pub async fn send(&mut self, message: &Value) -> Result<(), SendError> {
        self.write(Message::text(message.to_string())).await
    }

    /// Returns the next message, or null if it isn't JSON. Cancel safe. An error ends the connection.
    pub async fn receive(&mut self) -> Result<Value, SendError> {
        loop {
            let Ok(received) = timeout(SILENCE_TIMEOUT, self.stream.next()).await else {
                if self.is_pinged {
                    return Err(SendError::transient("the service stopped responding"));
                }
                self.is_pinged = true;
                self.write(Message::Ping(Bytes::new())).await?;
                continue;
            };
            self.is_pinged = false;
            match received {
                Some(Ok(Message::Text(text))) => return Ok(serde_json::from_str(&text).unwrap_or_default()),
                Some(Ok(Message::Close(_))) | None => {
                    return Err(SendError::transient("the service closed the connection"));
                }
                // Pings are answered by the next call.
                Some(Ok(_)) => {}
                Some(Err(error)) => return Err(SendError::transient(error)),
            }
        }
    }

    async fn write(&mut self, message: Message) -> Result<(), SendError> {
        let written = timeout(WRITE_TIMEOUT, self.stream.send(message)).await;
        written.map_err(SendError::transient)?.map_err(SendError::transient)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn connection_ends_with_a_message_that_is_too_long() {
        let (one, two) = tokio::io::duplex(2 * MAX_MESSAGE_BYTES);
        let mut client = WebSocket::new(one).await;
        let mut server = WebSocketStream::from_raw_socket(two, Role::Server, None).await;
        let text = |bytes: usize| Message::text(format!("\"{}\"", "x".repeat(bytes - 2)));
        server.send(text(MAX_MESSAGE_BYTES)).await.unwrap();
        assert!(client.receive().await.unwrap().is_string());
        server.send(text(MAX_MESSAGE_BYTES + 1)).await.unwrap();
        client.receive().await.unwrap_err();
    }

    #[test]
    fn accept_key_is_that_of_the_standard() {
        assert_eq!(accept_key("dGhlIHNhbXBsZSBub25jZQ=="), "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=");
    }
}
