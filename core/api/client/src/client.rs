//! Sends requests.

use std::fmt;
use std::path::Path;
use std::time::Duration;

use api::{Endpoint, EventStream, Raw};
use reqwest::RequestBuilder;
use reqwest::header::{CONTENT_LENGTH, CONTENT_TYPE, HeaderValue, IF_MATCH};
use serde::de::DeserializeOwned;
use tls::{Tls, Trust};

use crate::{
    AnyRequest, ClientError, Credential, Download, Events, IntoRequest, Login, Options, Rejection, Response,
    ServiceUrls, SetupError, Verify,
};

/// Deadline of an upload or a download.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(3_600);

pub struct Client {
    http: reqwest::Client,
    urls: ServiceUrls,
    request_timeout: Duration,
    proxy_login: Option<Login>,
}

/// Leaves out the URLs, which may contain a password.
impl fmt::Debug for Client {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Client").finish_non_exhaustive()
    }
}

impl Client {
    /// Creates a client. It reads the file of [`Verify::Bundle`], and connects to nothing yet.
    pub fn new(urls: ServiceUrls, options: Options) -> Result<Self, SetupError> {
        let tls = match &options.verify {
            Verify::System => Tls::new(Trust::Machine(None)).map_err(SetupError::Tls)?,
            Verify::Off => Tls::new(Trust::Unverified).map_err(SetupError::Tls)?,
            Verify::Bundle(path) => read_bundle(path)?,
        };
        let mut builder = tls.http_client().tcp_nodelay(true);
        if let Some(timeout) = options.connect_timeout {
            builder = builder.connect_timeout(timeout);
        }
        if let Some(agent) = options.user_agent {
            builder = builder.user_agent(agent);
        }
        if !options.uses_environment_proxy {
            builder = builder.no_proxy();
        }
        if let Some(socket) = options.socket {
            builder = builder.unix_socket(socket);
        }
        let http = builder.build().map_err(SetupError::Http)?;
        Ok(Self { http, urls, request_timeout: options.request_timeout, proxy_login: options.proxy_login })
    }

    /// Sends a request, and returns the endpoint's response.
    pub async fn call<E>(
        &self,
        request: impl IntoRequest<Endpoint = E>,
        credential: Option<&Credential>,
    ) -> Result<E::Response, ClientError>
    where
        E: Endpoint<Response: DeserializeOwned>,
    {
        let request = request.into_any();
        self.send(&request, credential).await?.decode()
    }

    /// Sends a request, and returns the response without checking its body.
    pub async fn send(&self, request: &AnyRequest, credential: Option<&Credential>) -> Result<Response, ClientError> {
        let response = accepted(self.build(request, credential)?.timeout(self.request_timeout)).await?;
        Ok(Response { headers: response.headers().clone(), text: response.text().await? })
    }

    /// Opens a stream of events, and returns when the headers of the response have arrived. A stream is silent while
    /// nothing happens, so the request has no timeout: the caller sets the deadlines.
    pub async fn events<E: Endpoint<Response = EventStream>>(
        &self,
        request: impl IntoRequest<Endpoint = E>,
        credential: Option<&Credential>,
    ) -> Result<Events, ClientError> {
        accepted(self.build(&request.into_any(), credential)?).await.map(Events::new)
    }

    /// Sends `size` bytes while it reads them, for example from a `tokio::fs::File`.
    pub async fn upload<E: Endpoint<Body = Raw, Response: DeserializeOwned>>(
        &self,
        request: impl IntoRequest<Endpoint = E>,
        content: impl Into<reqwest::Body>,
        size: u64,
        credential: Option<&Credential>,
    ) -> Result<E::Response, ClientError> {
        let builder = self.build(&request.into_any(), credential)?.timeout(TRANSFER_TIMEOUT);
        let builder = builder.header(CONTENT_TYPE, "application/octet-stream").header(CONTENT_LENGTH, size);
        let text = accepted(builder.body(content)).await?.text().await?;
        serde_json::from_str(&text).map_err(ClientError::Undecodable)
    }

    /// Sends a request, and returns when the headers of the response have arrived.
    pub async fn download<E: Endpoint<Response = Raw>>(
        &self,
        request: impl IntoRequest<Endpoint = E>,
        credential: Option<&Credential>,
    ) -> Result<Download, ClientError> {
        accepted(self.build(&request.into_any(), credential)?.timeout(TRANSFER_TIMEOUT)).await.map(Download)
    }

    pub fn url(&self, request: &AnyRequest) -> String {
        let separator = if request.has_query() { "?" } else { "" };
        format!("{}{}{separator}{}", self.urls.of(request.service()), request.path, request.query)
    }

    /// Formats a request as a shell command that repeats it, with the token from the environment.
    pub fn curl(&self, request: &AnyRequest) -> String {
        let quoted = |text: &str| format!("'{}'", text.replace('\'', r"'\''"));
        let body = request.body.as_deref().map(quoted);
        let body = body.map(|body| format!(" -H 'content-type: application/json' --data-binary {body}"));
        let (method, url) = (&request.method, quoted(&self.url(request)));
        format!("curl -X {method} -H \"X-Auth-Token: $ST2_AUTH_TOKEN\"{} {url}", body.unwrap_or_default())
    }

    fn build(&self, request: &AnyRequest, credential: Option<&Credential>) -> Result<RequestBuilder, ClientError> {
        if let Some(error) = &request.encoding_error {
            return Err(ClientError::Unencodable(error.clone()));
        }
        let mut builder = self.http.request(request.method.clone(), self.url(request));
        if let Some(body) = &request.body {
            builder = builder.header(CONTENT_TYPE, "application/json").body(body.clone());
        }
        if let Some(version) = &request.if_match {
            builder = builder.header(IF_MATCH, &version.0);
        }
        if let Some(key) = &request.idempotency_key {
            builder = builder.header("idempotency-key", key);
        }
        Ok(self.authenticate(builder, credential))
    }

    fn authenticate(&self, mut builder: RequestBuilder, credential: Option<&Credential>) -> RequestBuilder {
        let (login, header) = match credential {
            None => (self.proxy_login.as_ref(), None),
            Some(Credential::Token(token)) => (self.proxy_login.as_ref(), Some(("x-auth-token", token))),
            Some(Credential::ApiKey(key)) => (self.proxy_login.as_ref(), Some(("st2-api-key", key))),
            Some(Credential::Password(login)) => (Some(login), None),
        };
        if let Some(Login { user, password }) = login {
            builder = builder.basic_auth(user, Some(password));
        }
        // No server would accept a text that can't be sent, so the request gets the same 401 without it.
        if let Some((name, text)) = header
            && let Ok(mut value) = HeaderValue::from_str(text)
        {
            value.set_sensitive(true);
            builder = builder.header(name, value);
        }
        builder
    }
}

/// Sends a request, and returns the response if its status is a success.
async fn accepted(builder: RequestBuilder) -> Result<reqwest::Response, ClientError> {
    let response = builder.send().await?;
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }
    // The status tells the outcome even if the body breaks off.
    let body = response.text().await.unwrap_or_default();
    Err(ClientError::Rejected(Box::new(Rejection::new(status, body))))
}

fn read_bundle(path: &Path) -> Result<Tls, SetupError> {
    let tls = std::fs::read(path).and_then(|pem| Tls::new(Trust::Only(&pem)));
    tls.map_err(|error| SetupError::Bundle { path: path.to_owned(), reason: error.to_string() })
}

#[cfg(test)]
mod tests {
    use api::keys::{KeyScopeQuery, SetKey};
    use reqwest::header::AUTHORIZATION;
    use serde_json::json;

    use super::*;

    fn login(user: &str) -> Login {
        Login { user: user.to_owned(), password: "x".to_owned() }
    }

    fn client() -> Client {
        let options = Options { verify: Verify::Off, proxy_login: Some(login("p")), ..Options::new(Duration::ZERO) };
        Client::new(ServiceUrls::api_only("http://localhost/v1".to_owned()), options).unwrap()
    }

    fn request() -> AnyRequest {
        let query = KeyScopeQuery { scope: Some("user".to_owned()), user: None };
        SetKey { name: "k".to_owned() }.query(&query).into_any().with_document(&json!({"value": "it's"}))
    }

    #[test]
    fn curl_command_is_quoted() {
        let expected = r#"curl -X PUT -H "X-Auth-Token: $ST2_AUTH_TOKEN" -H 'content-type: application/json' --data-binary '{"value":"it'\''s"}' 'http://localhost/v1/keys/k?scope=user'"#;
        assert_eq!(client().curl(&request()), expected);
    }

    #[test]
    fn only_a_password_replaces_the_proxy_login() {
        let headers = |credential| client().build(&request(), Some(&credential)).unwrap().build().unwrap();
        let with_token = headers(Credential::Token("t".to_owned()));
        assert_eq!(with_token.headers()[AUTHORIZATION], "Basic cDp4");
        assert_eq!(with_token.headers()["x-auth-token"], "t");
        let with_password = headers(Credential::Password(login("u")));
        assert_eq!(with_password.headers().get_all(AUTHORIZATION).iter().collect::<Vec<_>>(), ["Basic dTp4"]);
    }
}
