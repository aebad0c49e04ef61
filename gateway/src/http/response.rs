//! Responses of handlers. Their type is that of the body, which the endpoint declares.

use std::marker::PhantomData;

use api::{Empty, EventStream, Raw, Text};
use axum::body::Body;
use http::StatusCode;
use http::header::{ETAG, HeaderName};
use model::{Resource, Versioned};
use serde::Serialize;

use super::{ApiError, Reply, Result, etag};

#[derive(Debug)]
pub struct Response<T>(Reply, PhantomData<fn() -> T>);

pub(super) fn to_json<T: Serialize>(value: &T) -> Result<Vec<u8>> {
    serde_json::to_vec(value).map_err(|error| ApiError::internal(format!("response as JSON: {error}")))
}

impl<T> Response<T> {
    /// Wraps a reply whose body is already the JSON of a `T`, such as a cached or streamed one.
    pub fn rendered(reply: Reply) -> Self {
        Self(reply, PhantomData)
    }

    /// Changes the status or the headers.
    #[must_use]
    pub fn map(self, change: impl FnOnce(Reply) -> Reply) -> Self {
        Self::rendered(change(self.0))
    }

    #[must_use]
    pub fn status(self, status: StatusCode) -> Self {
        self.map(|reply| Reply { status, ..reply })
    }

    /// Adds a header; an invalid value is left out.
    #[must_use]
    pub fn header(self, name: HeaderName, value: &str) -> Self {
        self.map(|reply| reply.header(name, value))
    }

    /// 200 with the JSON of a resource, and its version as `ETag`.
    pub(super) fn versioned_text<R: Resource>(text: Vec<u8>, of: &Versioned<R>) -> Self {
        let tag = etag::tag(&etag::etag(of), &text);
        Self::rendered(Reply::json_text(text)).header(ETAG, &tag)
    }
}

impl<T: Serialize> Response<T> {
    /// 200.
    pub fn json(value: &T) -> Result<Self> {
        Ok(Self::rendered(Reply::json_text(to_json(value)?)))
    }

    /// 201.
    pub fn created(value: &T) -> Result<Self> {
        Ok(Self::json(value)?.status(StatusCode::CREATED))
    }

    /// 200 with a resource, and its version as `ETag`.
    pub fn versioned<R: Resource>(value: &T, of: &Versioned<R>) -> Result<Self> {
        Ok(Self::versioned_text(to_json(value)?, of))
    }
}

impl Response<Empty> {
    /// 204.
    pub fn no_content() -> Self {
        Self::rendered(Reply { status: StatusCode::NO_CONTENT, headers: Vec::new(), body: Body::empty() })
    }
}

impl Response<Text> {
    pub fn text(text: impl Into<String>) -> Self {
        Self::rendered(Reply::text(text))
    }
}

impl Response<serde_json::Value> {
    /// 200 with a value that may be large.
    pub fn shared(json: &model::Json) -> Self {
        Self::rendered(Reply::json_text(json.to_text()))
    }
}

impl Response<Raw> {
    pub fn raw(content_type: &str, body: impl Into<Body>) -> Self {
        Self::rendered(Reply::raw(content_type, body))
    }
}

impl From<Reply> for Response<EventStream> {
    fn from(reply: Reply) -> Self {
        Self::rendered(reply)
    }
}

impl<T> From<Response<T>> for Reply {
    fn from(response: Response<T>) -> Self {
        response.0
    }
}
