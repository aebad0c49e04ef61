//! Requests: an endpoint with its query, body and headers.

use std::marker::PhantomData;

use api::{Endpoint, Service, Text};
use reqwest::Method;
use serde::Serialize;
use serde_json::Value;

use crate::{Version, query};

/// A request to the endpoint `E`.
pub struct Request<E>(AnyRequest, PhantomData<E>);

impl<E> Request<E> {
    pub const fn as_any(&self) -> &AnyRequest {
        &self.0
    }
}

/// An endpoint, or a request to it. The methods add what the endpoint's types describe.
pub trait IntoRequest: Sized {
    type Endpoint: Endpoint;

    fn into_request(self) -> Request<Self::Endpoint>;

    /// Adds the fields that don't have their default value to the query, after those of earlier calls.
    fn query(self, query: &<Self::Endpoint as Endpoint>::Query) -> Request<Self::Endpoint> {
        let mut request = self.into_request();
        let added = request.0.encoded(query::encode(query));
        if request.0.has_query() && !added.is_empty() {
            request.0.query.push('&');
        }
        request.0.query.push_str(&added);
        request
    }

    fn body(self, body: &<Self::Endpoint as Endpoint>::Body) -> Request<Self::Endpoint>
    where
        <Self::Endpoint as Endpoint>::Body: Serialize,
    {
        let mut request = self.into_request();
        request.0.body = Some(request.0.encoded(serde_json::to_string(body)));
        request
    }

    /// Sets a body of text, which is sent as a JSON string.
    fn text(self, text: String) -> Request<Self::Endpoint>
    where
        Self::Endpoint: Endpoint<Body = Text>,
    {
        Request(self.into_request().0.with_document(&Value::String(text)), PhantomData)
    }

    /// Names the request, so that it takes effect once even if it is repeated.
    fn idempotency_key(self, key: String) -> Request<Self::Endpoint> {
        let mut request = self.into_request();
        request.0.idempotency_key = Some(key);
        request
    }

    /// Drops the endpoint's type.
    fn into_any(self) -> AnyRequest {
        self.into_request().0
    }
}

impl<E: Endpoint> IntoRequest for E {
    type Endpoint = E;

    fn into_request(self) -> Request<E> {
        Request(AnyRequest::new(E::SERVICE, E::METHOD, path(E::PATH, &self.parameters())), PhantomData)
    }
}

impl<E: Endpoint> IntoRequest for Request<E> {
    type Endpoint = E;

    fn into_request(self) -> Self {
        self
    }
}

impl<R: IntoRequest> From<R> for AnyRequest {
    fn from(request: R) -> Self {
        request.into_any()
    }
}

/// A request without its endpoint's type, for code that treats many endpoints alike and exchanges JSON documents. Only
/// an endpoint can create one.
#[derive(Clone)]
pub struct AnyRequest {
    service: Service,
    pub(crate) method: Method,
    pub(crate) path: String,
    pub(crate) query: String,
    /// JSON text.
    pub(crate) body: Option<String>,
    pub(crate) if_match: Option<Version>,
    pub(crate) idempotency_key: Option<String>,
    /// Reason why the query or the body can't be encoded. Sending the request reports it.
    pub(crate) encoding_error: Option<String>,
}

impl AnyRequest {
    fn new(service: Service, method: Method, path: String) -> Self {
        let query = String::new();
        Self { service, method, path, query, body: None, if_match: None, idempotency_key: None, encoding_error: None }
    }

    fn encoded(&mut self, outcome: serde_json::Result<String>) -> String {
        outcome.map_err(|error| self.encoding_error = Some(error.to_string())).unwrap_or_default()
    }

    pub const fn service(&self) -> Service {
        self.service
    }

    pub const fn has_query(&self) -> bool {
        !self.query.is_empty()
    }

    /// Sets a body that only the server checks, such as the content of a user's file.
    pub fn with_document(self, document: &Value) -> Self {
        Self { body: Some(document.to_string()), ..self }
    }

    /// Makes the request fail with 412 unless the resource still has this version. `None` sets no condition.
    pub fn if_match(self, version: Option<Version>) -> Self {
        Self { if_match: version, ..self }
    }

    /// Appends a slash to the path. Servers ignore it, but messages that contain the URL show it.
    pub fn with_trailing_slash(mut self) -> Self {
        self.path.push('/');
        self
    }
}

/// Fills the parameters into an endpoint's path. Only `{name...}` keeps the slashes of its value.
fn path(pattern: &str, parameters: &[&str]) -> String {
    let mut parameters = parameters.iter().copied();
    let segments = pattern.split('/').map(|segment| {
        if !segment.starts_with('{') {
            return segment.to_owned();
        }
        escape(parameters.next().unwrap_or_default(), segment.ends_with("...}"))
    });
    segments.collect::<Vec<_>>().join("/")
}

fn escape(text: &str, keeps_slashes: bool) -> String {
    let is_kept =
        |byte: u8| byte.is_ascii_alphanumeric() || b"-._~:@!$()*+,;=".contains(&byte) || keeps_slashes && byte == b'/';
    text.bytes().map(|byte| if is_kept(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") }).collect()
}

#[cfg(test)]
mod tests {
    use api::keys::GetKey;
    use api::packs::GetPackFile;

    use super::*;

    #[test]
    fn segments_keep_colons_and_escape_slashes() {
        assert_eq!(GetKey { name: "a:b/c d%".to_owned() }.into_any().path, "/keys/a:b%2Fc%20d%25");
    }

    #[test]
    fn rest_of_a_path_keeps_slashes() {
        let file = GetPackFile { reference: "a/b".to_owned(), path: "actions/c#.yaml".to_owned() };
        assert_eq!(file.into_any().path, "/packs/views/file/a%2Fb/actions/c%23.yaml");
    }
}
