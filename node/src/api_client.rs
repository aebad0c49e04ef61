//! The API's client for commands: with their token, and with errors that name the node.

use std::time::Duration;

use anyhow::{Context, Error, Result, anyhow};
use api::Endpoint;
use api_client::{Client, ClientError, Credential, IntoRequest, Options, Response, ServiceUrls};
use serde::de::DeserializeOwned;

use crate::config::ServerUrl;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(15);

pub struct ApiClient {
    client: Client,
    /// It may contain a password, so messages show it masked.
    base: ServerUrl,
    token: Credential,
}

impl ApiClient {
    /// Creates a client. `url` is the API's address with or without `/v1`, as in `ST2_API_URL`.
    pub fn new(url: &str, token: Option<String>) -> Result<Self> {
        let base = url.trim_end_matches('/');
        let base = if base.ends_with("/v1") { base.to_owned() } else { format!("{base}/v1") };
        let token = token.context("no token: pass --token, or log in and set ST2_AUTH_TOKEN")?;
        // The environment's proxy must not get requests to nodes on this machine.
        let client = Client::new(ServiceUrls::api_only(base.clone()), Options::new(REQUEST_TIMEOUT))?;
        Ok(Self { client, base: ServerUrl::new(base), token: Credential::Token(token) })
    }

    /// Sends a request, and returns the endpoint's response. An error contains the node's message.
    pub async fn call<E>(&self, request: impl IntoRequest<Endpoint = E>) -> Result<E::Response>
    where
        E: Endpoint<Response: DeserializeOwned>,
    {
        self.client.call(request, Some(&self.token)).await.map_err(|error| self.explain(error))
    }

    /// Like [`ApiClient::call`], but doesn't check the response's body.
    pub async fn send(&self, request: impl IntoRequest) -> Result<Response> {
        let request = request.into_any();
        self.client.send(&request, Some(&self.token)).await.map_err(|error| self.explain(error))
    }

    fn explain(&self, error: ClientError) -> Error {
        let base = &self.base;
        match &error {
            ClientError::InvalidUrl(_) => match url::Url::parse(base.reveal()) {
                Ok(_) => anyhow!("'{base}' is not the URL of an API"),
                Err(reason) => anyhow!("'{base}' is not a URL: {reason}"),
            },
            ClientError::Unreachable(_) | ClientError::Timeout(_) | ClientError::ConnectionLost(_) => {
                Error::new(error).context(format!("can't reach {base}"))
            }
            ClientError::Rejected(rejection) => {
                let may_lack_path = rejection.status == 404 && !base.reveal().ends_with("/api/v1");
                let hint =
                    if may_lack_path { "\nCheck the URL: on a node's main port, the API is at /api." } else { "" };
                anyhow!("{base} answers {error}{hint}")
            }
            ClientError::Unencodable(_) | ClientError::Undecodable(_) => anyhow!("{base}: {error}"),
        }
    }
}
