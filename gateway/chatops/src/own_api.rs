//! The node's own API, called as the user who wrote a command: so the user's roles decide, and the audit log has the
//! name.

use std::path::PathBuf;
use std::time::Duration;

use api::Endpoint;
use api_client::{Client, ClientError, Credential, Options, Request, ServiceUrls};
use domain::access::action_token::ActionTokens;
use model::{Id, Timestamp};
use serde::de::DeserializeOwned;

use crate::commands::CommandError;

const REQUEST_TIMEOUT: Duration = Duration::from_secs(30);
/// Lifetime of a token, which is issued for one request.
const TOKEN_TTL: Duration = Duration::from_secs(60);

/// Where the node serves its API.
#[derive(Debug, Clone)]
pub struct ApiAddress {
    /// Base URL, with `/v1`.
    pub url: String,
    /// Socket that replaces the URL's host and port.
    pub socket: Option<PathBuf>,
}

#[derive(Debug)]
pub struct Api {
    client: Client,
    tokens: ActionTokens,
}

impl Api {
    pub fn new(address: ApiAddress, tokens: ActionTokens) -> Result<Self, api_client::SetupError> {
        let url = if address.socket.is_some() { "http://localhost/v1".to_owned() } else { address.url };
        // The environment's proxy must not get requests to this node.
        let options = Options { socket: address.socket, ..Options::new(REQUEST_TIMEOUT) };
        let client = Client::new(ServiceUrls::api_only(url), options)?;
        Ok(Self { client, tokens })
    }

    /// Sends a request as this user.
    pub async fn call<E>(&self, user: &str, now: Timestamp, request: Request<E>) -> Result<E::Response, CommandError>
    where
        E: Endpoint<Response: DeserializeOwned>,
    {
        let token = Credential::Token(self.tokens.issue(Id::fresh(now), user, Default::default(), now, TOKEN_TTL));
        Ok(self.client.call(request, Some(&token)).await?)
    }
}

impl From<ClientError> for CommandError {
    fn from(error: ClientError) -> Self {
        match &error {
            ClientError::Rejected(rejection) => {
                let fault = rejection.faultstring().map_or_else(|| rejection.status.to_string(), str::to_owned);
                match rejection.status.as_u16() {
                    // 409: the node that works on this request may be lost.
                    409 | 429 | 503 => Self::Transient(fault),
                    _ => Self::Rejected(fault),
                }
            }
            ClientError::Unencodable(_) => Self::Rejected(error.to_string()),
            ClientError::Undecodable(_) => Self::Rejected(format!("The command was accepted, but {error}")),
            ClientError::InvalidUrl(_)
            | ClientError::Unreachable(_)
            | ClientError::Timeout(_)
            | ClientError::ConnectionLost(_) => Self::Transient(
                error.root_cause().map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}")),
            ),
        }
    }
}
