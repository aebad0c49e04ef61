//! One keep-alive HTTP/1.1 connection. It takes little processor time, which it shares with the node.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use bytes::Bytes;
use e2e::Api;
use http::{Method, Request, Response, StatusCode};
use http_body_util::{BodyExt, Full};
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use serde_json::Value;
use tokio::net::TcpStream;
use tokio::task::JoinHandle;

/// Minimum number of entries that a list counts beyond a page.
const COUNTED: u64 = 100_000;
const RETRY_DELAY: Duration = Duration::from_millis(500);

pub struct Client {
    sender: SendRequest<Full<Bytes>>,
    driver: JoinHandle<()>,
    authority: String,
    pub access: Api,
    /// `Accept-Encoding` of calls. Responses are not decompressed.
    pub encoding: &'static str,
    /// Time for which a request is repeated while the node answers 503.
    pub retry_timeout: Duration,
}

impl Drop for Client {
    fn drop(&mut self) {
        self.driver.abort();
    }
}

impl Client {
    pub async fn connect(access: &Api) -> Result<Self> {
        let authority = access.base.trim_start_matches("http://").to_owned();
        let stream = TcpStream::connect(&authority).await?;
        stream.set_nodelay(true)?;
        let (sender, connection) = handshake(TokioIo::new(stream)).await?;
        let driver = tokio::spawn(async move {
            // The next request reports a broken connection.
            let _ = connection.await;
        });
        Ok(Self {
            sender,
            driver,
            authority,
            access: access.clone(),
            encoding: "identity",
            retry_timeout: Duration::ZERO,
        })
    }

    /// Sends a request. Any status but 2xx is an error.
    async fn send(&mut self, method: Method, path: &str, body: Bytes) -> Result<Response<Incoming>> {
        let deadline = Instant::now() + self.retry_timeout;
        loop {
            let answer = self.send_once(method.clone(), path, body.clone()).await?;
            let status = answer.status();
            if status.is_success() {
                return Ok(answer);
            }
            let fault = answer.into_body().collect().await?.to_bytes();
            if status != StatusCode::SERVICE_UNAVAILABLE || Instant::now() >= deadline {
                bail!("{path}: {status} {}", String::from_utf8_lossy(&fault));
            }
            tokio::time::sleep(RETRY_DELAY).await;
        }
    }

    async fn send_once(&mut self, method: Method, path: &str, body: Bytes) -> Result<Response<Incoming>> {
        let request = Request::builder()
            .method(method)
            .uri(path)
            .header("Host", self.authority.as_str())
            .header("X-Auth-Token", self.access.token.as_str())
            .header("Content-Type", "application/json")
            .header("Accept-Encoding", self.encoding)
            .body(Full::new(body))?;
        // The node closes idle connections.
        if self.sender.ready().await.is_err() {
            let settings = (self.encoding, self.retry_timeout);
            *self = Self::connect(&self.access).await?;
            (self.encoding, self.retry_timeout) = settings;
            self.sender.ready().await?;
        }
        Ok(self.sender.send_request(request).await?)
    }

    /// Sends a request and returns the response's body.
    pub async fn call(&mut self, method: Method, path: &str, body: impl Into<Bytes>) -> Result<Bytes> {
        Ok(self.send(method, path, body.into()).await?.into_body().collect().await?.to_bytes())
    }

    pub async fn post(&mut self, path: &str, body: &Value) -> Result<Value> {
        Ok(serde_json::from_slice(&self.call(Method::POST, path, body.to_string()).await?)?)
    }

    /// Returns the rows that a search has found, and the `after` of its next request.
    pub async fn page(&mut self, path: &str) -> Result<(Vec<Value>, Option<String>)> {
        let answer = self.send(Method::GET, path, Bytes::new()).await?;
        let next = answer.headers().get("x-next").and_then(|value| value.to_str().ok()).map(str::to_owned);
        Ok((serde_json::from_slice(&answer.into_body().collect().await?.to_bytes())?, next))
    }

    /// Reads a list and returns the size of the response without storing it.
    pub async fn drain(&mut self, path: &str) -> Result<usize> {
        let (mut body, mut size) = (self.send(Method::GET, path, Bytes::new()).await?.into_body(), 0);
        while let Some(frame) = body.frame().await {
            size += frame?.data_ref().map_or(0, Bytes::len);
        }
        Ok(size)
    }

    /// Returns the length of a list, in parts if `X-Total-Count` counts only [`COUNTED`] entries beyond the page.
    pub async fn total(&mut self, path: &str) -> Result<u64> {
        let mut total = 0;
        loop {
            let answer = self.send(Method::GET, &format!("{path}&offset={total}"), Bytes::new()).await?;
            let count = answer.headers().get("x-total-count").and_then(|value| value.to_str().ok()?.parse().ok());
            answer.into_body().collect().await?;
            let next: u64 = count.context("no X-Total-Count")?;
            if next < total + COUNTED {
                return Ok(next);
            }
            total = next;
        }
    }
}

/// Returns the last JSON string field of this name, which costs less than parsing the whole body.
pub fn field<'a>(body: &'a [u8], name: &str) -> Option<&'a str> {
    let text = std::str::from_utf8(body).ok()?;
    let marker = format!("\"{name}\":\"");
    let start = text.rfind(&marker)? + marker.len();
    let end = text[start..].find('"')? + start;
    Some(&text[start..end])
}
