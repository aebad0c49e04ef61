//! Responses whose body has no type any more, or never had one.

use axum::body::Body;
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use http::header::{CONTENT_TYPE, HeaderName, HeaderValue};

use super::ApiError;

/// A response before the headers that all responses share are added.
#[derive(Debug)]
pub struct Reply {
    pub status: StatusCode,
    pub headers: Vec<(HeaderName, HeaderValue)>,
    pub body: Body,
}

const JSON: HeaderValue = HeaderValue::from_static("application/json");

impl Reply {
    fn with(status: StatusCode, content_type: HeaderValue, body: Body) -> Self {
        Self { status, headers: vec![(CONTENT_TYPE, content_type)], body }
    }

    /// 200 with a body that is JSON.
    pub fn json_text(text: impl Into<Body>) -> Self {
        Self::with(StatusCode::OK, JSON, text.into())
    }

    /// 200 with a body of another type.
    pub fn raw(content_type: &str, body: impl Into<Body>) -> Self {
        let content_type =
            HeaderValue::from_str(content_type).unwrap_or(HeaderValue::from_static("application/octet-stream"));
        Self::with(StatusCode::OK, content_type, body.into())
    }

    pub fn text(text: impl Into<String>) -> Self {
        Self::raw("text/plain; charset=UTF-8", text.into())
    }

    /// Adds a header; an invalid value is left out.
    #[must_use]
    pub fn header(mut self, name: HeaderName, value: &str) -> Self {
        if let Ok(value) = HeaderValue::from_str(value) {
            self.headers.push((name, value));
        }
        self
    }

    #[must_use]
    pub fn without_header(mut self, name: &HeaderName) -> Self {
        self.headers.retain(|(other, _)| other != name);
        self
    }

    /// Keeps browsers from running anything in the body with the API's rights, for content that others wrote.
    #[must_use]
    pub fn sandboxed(self) -> Self {
        const POLICY: &str =
            "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; frame-ancestors 'none'; sandbox";
        self.header(http::header::CONTENT_SECURITY_POLICY, POLICY)
    }

    /// 304: the headers without the body.
    #[must_use]
    pub fn not_modified(mut self) -> Self {
        self.headers.retain(|(name, _)| name != CONTENT_TYPE);
        Self { status: StatusCode::NOT_MODIFIED, headers: self.headers, body: Body::empty() }
    }
}

impl IntoResponse for Reply {
    fn into_response(self) -> Response {
        let mut response = Response::new(self.body);
        *response.status_mut() = self.status;
        for (name, value) in self.headers {
            response.headers_mut().append(name, value);
        }
        response
    }
}

/// The response keeps the error, for the log.
impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let mut response = Reply::from(&self).into_response();
        response.extensions_mut().insert(self);
        response
    }
}

impl From<&ApiError> for Reply {
    fn from(error: &ApiError) -> Self {
        let mut reply = Self::with(error.status, JSON, Body::from(error.body()));
        if let Some(seconds) = error.retry_after {
            reply.headers.push((http::header::RETRY_AFTER, HeaderValue::from(seconds)));
        }
        reply
    }
}
