//! Successful responses.

use reqwest::header::{ETAG, HeaderMap, HeaderValue};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::ClientError;

/// Version of a resource, for a change that must fail if another one came first.
#[derive(Debug, Clone)]
pub struct Version(pub(crate) HeaderValue);

/// A body that is read while it arrives.
pub struct Download(pub(crate) reqwest::Response);

impl Download {
    /// Returns the next bytes, or `None` at the end.
    pub async fn chunk(&mut self) -> Result<Option<Vec<u8>>, ClientError> {
        Ok(self.0.chunk().await?.map(Vec::from))
    }
}

pub struct Response {
    pub(crate) headers: HeaderMap,
    pub(crate) text: String,
}

impl Response {
    pub fn text(&self) -> &str {
        &self.text
    }

    pub fn decode<T: DeserializeOwned>(&self) -> Result<T, ClientError> {
        serde_json::from_str(&self.text).map_err(ClientError::Undecodable)
    }

    /// Returns the body as it was sent: `null` if it is empty, and a string if it isn't JSON.
    pub fn document(&self) -> Value {
        match self.text() {
            "" => Value::Null,
            text => serde_json::from_str(text).unwrap_or_else(|_| text.into()),
        }
    }

    /// Returns the list in the body; a single document becomes a list of one.
    pub fn documents(&self) -> Vec<Value> {
        match self.document() {
            Value::Array(items) => items,
            Value::Null => Vec::new(),
            other => vec![other],
        }
    }

    /// Returns the version of the resource. StackStorm's server doesn't send one.
    pub fn version(&self) -> Option<Version> {
        self.headers.get(ETAG).cloned().map(Version)
    }

    /// Returns the likely mistakes in the definition that the request has stored.
    pub fn warnings(&self) -> Vec<String> {
        let header = self.headers.get(api::definitions::WARNINGS_HEADER);
        header.and_then(|header| serde_json::from_slice(header.as_bytes()).ok()).unwrap_or_default()
    }

    /// Returns the number of entries on all pages of a list.
    pub fn total(&self) -> Option<usize> {
        self.headers.get("x-total-count")?.to_str().ok()?.parse().ok()
    }
}
