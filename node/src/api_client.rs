//! Client of a node's API, for commands.

use std::time::Duration;

use anyhow::{Context, Result, bail};
use http::{Method, StatusCode};
use serde_json::Value;

use crate::config::ServerUrl;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

pub struct ApiClient {
    client: reqwest::Client,
    base: String,
    token: String,
}

impl ApiClient {
    /// Creates a client. `url` is the API's address with or without `/v1`, as in `ST2_API_URL`.
    pub fn new(url: &str, token: Option<String>) -> Result<Self> {
        let base = url.trim_end_matches('/');
        let base = if base.ends_with("/v1") { base.to_owned() } else { format!("{base}/v1") };
        let token = token.context("no token: pass --token, or log in and set ST2_AUTH_TOKEN")?;
        // The environment's proxy must not get requests to nodes on this machine.
        let client = reqwest::Client::builder().timeout(REQUEST_TIMEOUT).no_proxy().build()?;
        Ok(Self { client, base, token })
    }

    /// Returns the response's body. An error contains the response's message.
    pub async fn call(&self, method: Method, path: &[&str], body: Option<Value>) -> Result<Value> {
        self.send(method, path, &[], body).await
    }

    /// Returns the first entries of a list.
    pub async fn list(&self, path: &[&str], limit: &str) -> Result<Value> {
        self.send(Method::GET, path, &[("limit", limit)], None).await
    }

    async fn send(&self, method: Method, path: &[&str], query: &[(&str, &str)], body: Option<Value>) -> Result<Value> {
        // The address may contain a password, so messages show it masked.
        let shown = ServerUrl::new(self.base.as_str());
        let mut url = reqwest::Url::parse(&self.base).with_context(|| format!("'{shown}' is not a URL"))?;
        match url.path_segments_mut() {
            Ok(mut segments) => drop(segments.extend(path)),
            Err(()) => bail!("'{shown}' is not the URL of an API"),
        }
        for (name, value) in query {
            url.query_pairs_mut().append_pair(name, value);
        }
        let mut request = self.client.request(method, url).header("X-Auth-Token", &self.token);
        if let Some(body) = body {
            request = request.json(&body);
        }
        let answer = request.send().await.map_err(|error| error.without_url());
        let answer = answer.with_context(|| format!("can't reach {shown}"))?;
        let status = answer.status();
        let text = answer.text().await.unwrap_or_default();
        let value: Value = serde_json::from_str(&text).unwrap_or_default();
        if !status.is_success() {
            let may_lack_path = status == StatusCode::NOT_FOUND && !self.base.ends_with("/api/v1");
            let hint = if may_lack_path { "\nCheck the URL: on a node's main port, the API is at /api." } else { "" };
            bail!("{shown} answers {status}: {}{hint}", value["faultstring"].as_str().unwrap_or(&text));
        }
        Ok(value)
    }
}
