//! A client of the node's API.

use std::io::Read;
use std::path::Path;
use std::process::Command;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use reqwest::Method;
use reqwest::header::HeaderMap;
use serde_json::{Value, json};

use crate::eventually;

/// Client with base address and credentials.
#[derive(Debug, Clone)]
pub struct Api {
    http: reqwest::Client,
    /// `http://127.0.0.1:PORT`, with `/auth`, `/api` and `/stream` behind it.
    pub base: String,
    pub token: String,
}

/// A complete response.
#[derive(Debug)]
pub struct Reply {
    pub status: u16,
    pub headers: HeaderMap,
    pub text: String,
    /// Null if the body isn't JSON.
    pub json: Value,
}

fn http_client(timeout: Duration) -> reqwest::Client {
    // A second installation in the same process fails, which is harmless.
    let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
    // Nodes are reached without TLS, and loading the machine's authorities is slow.
    let http = reqwest::Client::builder().tls_certs_only([]).timeout(timeout).no_proxy().build();
    http.expect("a plain client can be built")
}

impl Api {
    pub fn anonymous(base: &str) -> Self {
        Self { http: http_client(Duration::from_secs(30)), base: base.to_owned(), token: String::new() }
    }

    /// Returns a client for requests that take long.
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self { http: http_client(timeout), ..self.clone() }
    }

    /// Returns a client with the same credentials for another address.
    pub fn at(&self, base: &str) -> Self {
        Self { base: base.to_owned(), ..self.clone() }
    }

    pub async fn login(base: &str, user: &str, password: &str) -> Result<Self> {
        Self::login_for(base, user, password, &json!({})).await
    }

    /// Returns another client with a token that is valid for `ttl` seconds.
    pub async fn token_with_ttl(&self, user: &str, password: &str, ttl: u64) -> Result<Self> {
        Self::login_for(&self.base, user, password, &json!({"ttl": ttl})).await
    }

    async fn login_for(base: &str, user: &str, password: &str, body: &Value) -> Result<Self> {
        let mut api = Self::anonymous(base);
        let request = api.http.post(format!("{base}/auth/v1/tokens")).basic_auth(user, Some(password));
        let answer = request.json(body).send().await?;
        if answer.status() != 201 {
            bail!("login: {} {}", answer.status(), answer.text().await?);
        }
        let body: Value = answer.json().await?;
        api.token = body["token"].as_str().context("no token in the answer")?.to_owned();
        Ok(api)
    }

    /// Sends a request. `path` begins with `/v1`; the API's prefix is added. An empty token is not sent.
    pub async fn call(&self, method: Method, path: &str, body: Option<&Value>) -> Result<Reply> {
        self.call_with_headers(method, path, &[], body).await
    }

    /// Like [`call`](Self::call), with additional headers.
    pub async fn call_with_headers(
        &self,
        method: Method,
        path: &str,
        headers: &[(&str, &str)],
        body: Option<&Value>,
    ) -> Result<Reply> {
        let mut request = self.http.request(method, format!("{}/api{path}", self.base));
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        if !self.token.is_empty() {
            request = request.header("X-Auth-Token", &self.token);
        }
        if let Some(body) = body {
            request = request.json(body);
        }
        let answer = request.send().await?;
        Self::read(answer).await
    }

    async fn read(answer: reqwest::Response) -> Result<Reply> {
        let (status, headers) = (answer.status().as_u16(), answer.headers().clone());
        let bytes = answer.bytes().await?;
        let zipped = headers.get("content-encoding").is_some_and(|encoding| encoding == "gzip");
        let mut text = String::new();
        if zipped {
            flate2::read::GzDecoder::new(bytes.as_ref()).read_to_string(&mut text)?;
        } else {
            text = String::from_utf8_lossy(&bytes).into_owned();
        }
        let json = serde_json::from_str(&text).unwrap_or(Value::Null);
        Ok(Reply { status, headers, text, json })
    }

    /// Like [`call`](Self::call), but sends a JSON string as the raw body, for tests with invalid bodies.
    pub async fn raw(&self, method: Method, path: &str, body: &Value) -> Result<Reply> {
        let Value::String(text) = body else {
            return self.call(method, path, (!body.is_null()).then_some(body)).await;
        };
        let request = self.http.request(method, format!("{}/api{path}", self.base));
        let answer = request.header("X-Auth-Token", &self.token).body(text.clone()).send().await?;
        Self::read(answer).await
    }

    /// Gets `/healthz/<which>`, without credentials.
    pub async fn health(&self, which: &str) -> Result<Reply> {
        Self::read(self.http.get(format!("{}/healthz/{which}", self.base)).send().await?).await
    }

    /// Waits until `/healthz/<which>` answers 200.
    pub async fn until_healthy(&self, which: &str, within: Duration) {
        let is_healthy = || async { self.health(which).await.ok().filter(|reply| reply.status == 200) };
        eventually(&format!("{} is {which}", self.base), within, is_healthy).await;
    }

    /// Sends a GET and returns any response.
    pub async fn get_raw(&self, path: &str) -> Result<Reply> {
        self.call(Method::GET, path, None).await
    }

    /// Like [`get`](Self::get), but doesn't parse the response.
    pub async fn text(&self, path: &str) -> Result<String> {
        let request = self.http.get(format!("{}/api{path}", self.base)).header("X-Auth-Token", &self.token);
        Ok(request.send().await?.error_for_status()?.text().await?)
    }

    /// Sends a GET. Any status but 200 is an error.
    pub async fn get(&self, path: &str) -> Result<Value> {
        let reply = self.call(Method::GET, path, None).await?;
        if reply.status != 200 {
            bail!("GET {path}: {} {}", reply.status, reply.text);
        }
        Ok(reply.json)
    }

    /// Sends a POST. Any status but 200 to 202 is an error.
    pub async fn post(&self, path: &str, body: &Value) -> Result<Value> {
        let reply = self.call(Method::POST, path, Some(body)).await?;
        if !(200..=202).contains(&reply.status) {
            bail!("POST {path}: {} {}", reply.status, reply.text);
        }
        Ok(reply.json)
    }

    /// Returns a command that runs `st2` with this client's address and token, and without the machine's settings.
    pub fn st2(&self, home: &Path) -> Command {
        let mut command = Command::new(crate::binary("st2"));
        command.env_clear().env("HOME", home).env("ST2_AUTH_TOKEN", &self.token).args(["--url", &self.base]);
        command
    }

    /// Registers the pack `examples`, which is part of the binary.
    pub async fn with_examples(self) -> Result<Self> {
        self.post("/v1/packs/register", &serde_json::json!({"packs": ["examples"]})).await?;
        Ok(self)
    }

    /// Requests an execution and returns its id.
    pub async fn run(&self, action: &str, parameters: Value) -> Result<String> {
        let body = json!({"action": action, "parameters": parameters});
        let execution = self.post("/v1/executions", &body).await?;
        Ok(execution["id"].as_str().context("no id in the answer")?.to_owned())
    }

    /// Waits until the execution has completed, and returns it.
    pub async fn finished(&self, id: &str, deadline: Duration) -> Value {
        let path = format!("/v1/executions/{id}");
        eventually(&format!("execution {id} ends"), deadline, || async {
            let execution = self.get(&path).await.ok()?;
            let status = model::Status::parse(execution["status"].as_str()?)?;
            status.is_completed().then_some(execution)
        })
        .await
    }
}
