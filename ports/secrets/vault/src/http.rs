//! Requests to Vault's HTTP API.

use std::fmt::Display;
use std::path::Path;

use model::Secret;
use reqwest::header::{HeaderMap, HeaderValue};
use reqwest::{Client, RequestBuilder, StatusCode, Url};
use secret_source::{MAX_SECRET_BYTES, SourceError};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tls::{Tls, Trust};

use crate::{OptionError, VaultOptions};

/// Leaves room for metadata and for the escapes of JSON.
const MAX_RESPONSE_BYTES: usize = 8 * MAX_SECRET_BYTES;

#[derive(Debug)]
pub struct Http {
    client: Client,
    /// Without a slash at the end.
    url: String,
}

/// A response that reports success, or an error in the request.
pub struct Reply {
    pub status: StatusCode,
    body: Vec<u8>,
}

#[derive(Deserialize)]
struct Errors {
    errors: Vec<String>,
}

impl Reply {
    pub fn parse<T: DeserializeOwned>(&self) -> Result<T, SourceError> {
        // An error of serde may quote a secret.
        serde_json::from_slice(&self.body).map_err(|_| {
            SourceError::Unavailable(format!(
                "the server at secrets.vault.url doesn't respond like Vault ({})",
                self.status
            ))
        })
    }

    /// Returns Vault's error messages in one line, or else the status.
    pub fn reason(&self) -> String {
        let errors = self.parse::<Errors>().map(|body| body.errors.join("; ")).unwrap_or_default();
        let line = errors.split_whitespace().collect::<Vec<_>>().join(" ");
        if line.is_empty() { self.status.to_string() } else { format!("{line:.300}") }
    }
}

fn rejected(option: &'static str, text: impl Display) -> OptionError {
    OptionError { option, text: text.to_string() }
}

impl Http {
    pub fn new(options: &VaultOptions) -> Result<Self, OptionError> {
        let is_plain = |url: &Url| matches!(url.scheme(), "http" | "https") && !url.as_str().contains(['@', '?', '#']);
        let url = Url::parse(&options.url).ok().filter(is_plain);
        let url = url.ok_or_else(|| rejected("url", "must be an address such as https://vault.example.com:8200"))?;
        // Vault Proxy can be configured to require this header.
        let mut headers = HeaderMap::new();
        headers.insert("x-vault-request", HeaderValue::from_static("true"));
        if let Some(namespace) = &options.namespace {
            let namespace = HeaderValue::from_str(namespace).map_err(|error| rejected("namespace", error))?;
            headers.insert("x-vault-namespace", namespace);
        }
        let read = |file| {
            std::fs::read(file)
                .map_err(|error| rejected("ca_file", format!("can't read {}: {error}", Path::display(file))))
        };
        let pem = options.ca_file.as_deref().map(read).transpose()?;
        let tls = Tls::new(pem.as_deref().map_or(Trust::Machine(None), Trust::Only));
        let tls = tls.map_err(|_| rejected("ca_file", "has no PEM certificate"))?;
        // A redirect would take the token to another server.
        let mut builder = tls
            .http_client()
            .timeout(options.timeout)
            .default_headers(headers)
            .redirect(reqwest::redirect::Policy::none());
        if url.scheme() == "http" {
            // A proxy could read the secrets.
            builder = builder.no_proxy();
        }
        let client = builder.build().map_err(|error| rejected("ca_file", tls::describe(&error)))?;
        Ok(Self { client, url: url.as_str().trim_end_matches('/').trim_end_matches("/v1").to_owned() })
    }

    pub async fn get(&self, path: &str, token: Option<&Secret>) -> Result<Reply, SourceError> {
        self.send(self.client.get(format!("{}/v1/{path}", self.url)), token).await
    }

    pub async fn post(&self, path: &str, token: Option<&Secret>, body: &Value) -> Result<Reply, SourceError> {
        self.send(self.client.post(format!("{}/v1/{path}", self.url)).json(body), token).await
    }

    async fn send(&self, mut request: RequestBuilder, token: Option<&Secret>) -> Result<Reply, SourceError> {
        if let Some(token) = token {
            let malformed = |_| SourceError::Unavailable("the Vault token must be a single line of text".to_owned());
            let mut header = HeaderValue::from_str(token.reveal()).map_err(malformed)?;
            header.set_sensitive(true);
            request = request.header("x-vault-token", header);
        }
        let unreachable = |error: reqwest::Error| {
            let cause = tls::describe(&error);
            SourceError::Unavailable(format!("Vault at {} is unreachable: {cause}", self.url))
        };
        let mut response = request.send().await.map_err(unreachable)?;
        let mut reply = Reply { status: response.status(), body: Vec::new() };
        while let Some(chunk) = response.chunk().await.map_err(unreachable)? {
            if reply.body.len() + chunk.len() > MAX_RESPONSE_BYTES {
                return Err(SourceError::too_large());
            }
            reply.body.extend_from_slice(&chunk);
        }
        Err(SourceError::Unavailable(match reply.status.as_u16() {
            200..300 => return Ok(reply),
            // A proxy in front of Vault has these statuses too, without JSON.
            400 | 403 | 404 => return reply.parse::<Value>().map(|_| reply),
            300..400 => "Vault responded with a redirect; set secrets.vault.url to the active server".to_owned(),
            503 if reply.reason().contains("sealed") => "Vault is sealed".to_owned(),
            _ => format!("Vault is unavailable: {}", reply.reason()),
        }))
    }
}
