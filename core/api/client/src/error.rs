//! Reasons why a request has no result.

use std::error::Error;
use std::path::PathBuf;

use api::fault::Fault;
use reqwest::StatusCode;
use serde::Deserialize;
use serde_json::Value;

/// Reason why a client can't be created.
#[derive(Debug, thiserror::Error)]
pub enum SetupError {
    #[error("{}: {reason}", path.display())]
    Bundle { path: PathBuf, reason: String },
    #[error("cannot set up HTTP: {0}")]
    Http(reqwest::Error),
    #[error("cannot set up TLS: {0}")]
    Tls(std::io::Error),
}

/// Reason why a request has no result. The texts don't contain the URL, which may have a password or a token in it.
#[derive(Debug, thiserror::Error)]
pub enum ClientError {
    /// The URL of the service is not valid, so nothing was sent.
    #[error(transparent)]
    InvalidUrl(reqwest::Error),
    #[error("the request can't be encoded: {0}")]
    Unencodable(String),
    /// No connection could be made, so nothing was sent.
    #[error(transparent)]
    Unreachable(reqwest::Error),
    /// The request may have taken effect, unless [`ClientError::is_connect`] is true.
    #[error(transparent)]
    Timeout(reqwest::Error),
    /// The request may have taken effect.
    #[error(transparent)]
    ConnectionLost(reqwest::Error),
    #[error("{}: {}", .0.status, .0.faultstring().unwrap_or(&.0.body))]
    Rejected(Box<Rejection>),
    /// The request succeeded, but the response is not of the endpoint's type.
    #[error("the response can't be read: {0}")]
    Undecodable(serde_json::Error),
}

impl ClientError {
    /// Returns `true` if no connection could be made.
    pub fn is_connect(&self) -> bool {
        matches!(self, Self::Unreachable(error) | Self::Timeout(error) if error.is_connect())
    }

    /// Returns the innermost source, such as the operating system's error.
    pub fn root_cause(&self) -> Option<&(dyn Error + 'static)> {
        std::iter::successors(self.source(), |&cause| cause.source()).last()
    }
}

impl From<reqwest::Error> for ClientError {
    fn from(error: reqwest::Error) -> Self {
        match error.without_url() {
            error if error.is_builder() => Self::InvalidUrl(error),
            error if error.is_timeout() => Self::Timeout(error),
            error if error.is_connect() => Self::Unreachable(error),
            error => Self::ConnectionLost(error),
        }
    }
}

/// A response whose status is not a success.
#[derive(Debug)]
pub struct Rejection {
    pub status: StatusCode,
    /// `None` if the body isn't the API's, such as a proxy's error page.
    pub fault: Option<Fault>,
    pub body: String,
}

impl Rejection {
    pub(crate) fn new(status: StatusCode, body: String) -> Self {
        let document: Value = serde_json::from_str(&body).unwrap_or_default();
        // StackStorm's other fields may have other types.
        let text_only =
            || Some(Fault { faultstring: document["faultstring"].as_str()?.to_owned(), ..Fault::default() });
        Self { status, fault: Fault::deserialize(&document).ok().or_else(text_only), body }
    }

    pub fn faultstring(&self) -> Option<&str> {
        self.fault.as_ref().map(|fault| fault.faultstring.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn fault_with_odd_fields_keeps_its_text() {
        let rejection = |body: &str| Rejection::new(StatusCode::CONFLICT, body.to_owned());
        assert_eq!(rejection(r#"{"faultstring": "taken", "conflict-id": "None"}"#).faultstring(), Some("taken"));
        assert_eq!(rejection(r#"{"faultstring": "", "field": "name"}"#).fault.unwrap().field.unwrap(), "name");
        assert_eq!(ClientError::Rejected(Box::new(rejection("<html>"))).to_string(), "409 Conflict: <html>");
    }
}
