//! The API's client with what the command line adds: the credential, `--debug`, and messages for people. The texts for
//! rejected requests are those of StackStorm's client.

use std::cell::{Cell, OnceCell, RefCell};
use std::time::Duration;

use api::{Endpoint, EventStream, Raw, Service};
use api_client::{
    AnyRequest, ClientError, Credential, Download, Event, Events, IntoRequest, Options, Rejection, Response,
    ServiceUrls,
};
use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::config::Settings;
use crate::error::{Error, Result, if_found};
use crate::terminal::print_line;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(150);
const STREAM_OPEN_TIMEOUT: Duration = Duration::from_secs(10);

pub struct Client {
    pub settings: Settings,
    credential: RefCell<Option<Credential>>,
    is_unauthorized: Cell<bool>,
    api: OnceCell<api_client::Client>,
}

impl Client {
    pub fn new(settings: Settings) -> Client {
        Client { settings, credential: RefCell::default(), is_unauthorized: Cell::default(), api: OnceCell::new() }
    }

    pub fn credential(&self) -> Option<Credential> {
        self.credential.borrow().clone()
    }

    pub fn set_credential(&self, credential: Option<Credential>) {
        *self.credential.borrow_mut() = credential;
    }

    /// Returns `true` if the API has rejected the credential, or the lack of one.
    pub fn is_unauthorized(&self) -> bool {
        self.is_unauthorized.get()
    }

    /// Sends a request, and returns the endpoint's response. Only for whole responses that StackStorm's server sends in
    /// the same form, and that aren't printed.
    pub async fn call<E>(&self, request: impl IntoRequest<Endpoint = E>) -> Result<E::Response>
    where
        E: Endpoint<Response: DeserializeOwned>,
    {
        Ok(self.send(request.into_any()).await?.decode()?)
    }

    /// Sends a request, and returns the body as the server sent it.
    pub async fn document(&self, request: impl Into<AnyRequest>) -> Result<Value> {
        Ok(self.send(request).await?.document())
    }

    /// Like [`Client::document`], but returns `None` if the resource doesn't exist.
    pub async fn find(&self, request: impl Into<AnyRequest>) -> Result<Option<Value>> {
        if_found(self.document(request).await)
    }

    pub async fn send(&self, request: impl Into<AnyRequest>) -> Result<Response> {
        self.send_as(request.into(), self.credential()).await
    }

    /// Like [`Client::send`], but with another credential than the command's.
    pub async fn send_as(&self, request: AnyRequest, credential: Option<Credential>) -> Result<Response> {
        // the requests to the authentication service contain tokens, and so do its responses
        let is_confidential = request.service() == Service::Auth;
        self.exchange(request, credential, is_confidential).await
    }

    /// Like [`Client::send`], but `--debug` shows neither the request nor a successful response.
    pub async fn send_confidential(&self, request: impl Into<AnyRequest>) -> Result<Response> {
        self.exchange(request.into(), self.credential(), true).await
    }

    async fn exchange(
        &self,
        request: AnyRequest,
        credential: Option<Credential>,
        is_confidential: bool,
    ) -> Result<Response> {
        let (api, service) = (self.api()?, request.service());
        if self.settings.debug && service == Service::Api && !is_confidential {
            print_line(&format!("# -------- begin request ----------\n{}", api.curl(&request)));
        }
        let outcome = api.send(&request, credential.as_ref()).await;
        if let Err(ClientError::Rejected(rejection)) = &outcome {
            self.is_unauthorized.set(service == Service::Api && rejection.status == 401);
        }
        let response = outcome.map_err(|error| self.explain(error, service, &api.url(&request)))?;
        self.debug_response(if is_confidential { "(not shown)" } else { response.text() });
        Ok(response)
    }

    /// Opens a stream of events. The stream is silent while nothing happens, so its readers have to check the state
    /// themselves now and then.
    pub async fn events<E>(&self, request: impl IntoRequest<Endpoint = E>) -> Result<Events>
    where
        E: Endpoint<Response = EventStream>,
    {
        let (api, request, credential) = (self.api()?, request.into_request(), self.credential());
        let url = api.url(request.as_any());
        match tokio::time::timeout(STREAM_OPEN_TIMEOUT, api.events(request, credential.as_ref())).await {
            Ok(opened) => opened.map_err(|error| self.explain(error, E::SERVICE, &url)),
            Err(_) => {
                let url = &self.settings.stream_url;
                Err(Error::Unreachable(format!("no answer from the stream service at {url}")))
            }
        }
    }

    /// Sends a file of `size` bytes as the body.
    pub async fn upload<E: Endpoint<Body = Raw, Response: DeserializeOwned>>(
        &self,
        request: impl IntoRequest<Endpoint = E>,
        file: tokio::fs::File,
        size: u64,
    ) -> Result<E::Response> {
        let (api, request, credential) = (self.api()?, request.into_request(), self.credential());
        let url = api.url(request.as_any());
        api.upload(request, file, size, credential.as_ref())
            .await
            .map_err(|error| self.explain(error, E::SERVICE, &url))
    }

    pub async fn download<E: Endpoint<Response = Raw>>(
        &self,
        request: impl IntoRequest<Endpoint = E>,
    ) -> Result<Download> {
        let (api, request, credential) = (self.api()?, request.into_request(), self.credential());
        let url = api.url(request.as_any());
        api.download(request, credential.as_ref()).await.map_err(|error| self.explain(error, E::SERVICE, &url))
    }

    fn debug_response(&self, text: &str) {
        if self.settings.debug {
            print_line(&format!(
                "# -------- begin response ----------\n{text}\n# -------- end response ------------\n"
            ));
        }
    }

    /// Converts the error of a request to this URL.
    fn explain(&self, error: ClientError, service: Service, request_url: &str) -> Error {
        let (name, origin, url) = self.address(service);
        let hint = match origin {
            Some(origin) => format!("The address comes from {origin}."),
            None => "This is the default address; set another one with --url or ST2_BASE_URL.".to_owned(),
        };
        let what = match &error {
            ClientError::Rejected(rejection) => {
                self.debug_response(&rejection.body);
                return rejected(rejection, request_url);
            }
            ClientError::InvalidUrl(_) => {
                let advice = if url.contains("://") { "" } else { " It must begin with http:// or https://." };
                return Error::failed(format!("\"{url}\" is not a valid URL for the {name} service.{advice}\n{hint}"));
            }
            ClientError::Unencodable(_) | ClientError::Undecodable(_) => return error.into(),
            ClientError::Timeout(_) => "no answer from",
            ClientError::Unreachable(_) => "cannot connect to",
            ClientError::ConnectionLost(_) => "lost the connection to",
        };
        let cause = error.root_cause().unwrap_or(&error);
        let cause = match tls::rejection(cause) {
            Some(tls::TrustError::Untrusted) => {
                "its certificate has an unknown issuer\nPass the certificate of its authority with --cacert FILE."
                    .to_owned()
            }
            Some(reason) => reason.to_string(),
            None if error.is_connect() => format!("{cause}\nIs it running there? {hint}"),
            None => cause.to_string(),
        };
        Error::Unreachable(format!("{what} the {name} service at {url}: {cause}"))
    }

    /// Returns the name of a service, what names its URL, and the URL.
    fn address(&self, service: Service) -> (&'static str, Option<&str>, &str) {
        let settings = &self.settings;
        match service {
            Service::Api => ("API", settings.api_origin.as_deref(), &settings.api_url),
            Service::Auth => ("authentication", settings.auth_origin.as_deref(), &settings.auth_url),
            Service::Stream => ("stream", settings.stream_origin.as_deref(), &settings.stream_url),
        }
    }

    /// Returns the API's client, which is created for the first request, so that commands without requests don't pay
    /// for it.
    fn api(&self) -> Result<&api_client::Client> {
        if let Some(client) = self.api.get() {
            return Ok(client);
        }
        let settings = &self.settings;
        let urls = ServiceUrls {
            api: settings.api_url.clone(),
            auth: settings.auth_url.clone(),
            stream: settings.stream_url.clone(),
        };
        let options = Options {
            connect_timeout: Some(CONNECT_TIMEOUT),
            user_agent: Some(concat!("st2/", env!("CARGO_PKG_VERSION"), " (squall)")),
            verify: settings.verify.clone(),
            uses_environment_proxy: true,
            proxy_login: settings.basic_auth.clone(),
            ..Options::new(REQUEST_TIMEOUT)
        };
        let client = api_client::Client::new(urls, options).map_err(|error| Error::failed(error.to_string()))?;
        Ok(self.api.get_or_init(|| client))
    }
}

fn rejected(rejection: &Rejection, url: &str) -> Error {
    let status = rejection.status;
    let kind = if status.is_server_error() { "Server" } else { "Client" };
    let head = format!("{} {kind} Error: {}", status.as_u16(), status.canonical_reason().unwrap_or_default());
    let text = match rejection.faultstring() {
        Some(fault) => format!("{head}\nMESSAGE: {fault} for url: {url}"),
        None => format!("{head} for url: {url}"),
    };
    Error::Http { status: status.as_u16(), text, fault: rejection.faultstring().map_or(head, str::to_owned) }
}

/// Returns the next event of a stream. When the stream ends or breaks, it is set to `None`, which is returned once.
/// Without a stream, the function never returns.
pub async fn next_event(stream: &mut Option<Events>) -> Option<Event> {
    let Some(events) = stream else { return std::future::pending().await };
    let event = events.next().await;
    if event.is_none() {
        *stream = None;
    }
    event
}
