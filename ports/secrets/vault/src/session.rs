//! The node's token: login, renewal and replacement.

use std::fmt;
use std::time::Duration;

use model::Secret;
use secret_source::SourceError;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::http::Http;
use crate::login::{Login, Proof};

/// Delay before rejected credentials are sent again. Vault locks a role out after a few failed logins.
const LOGIN_RETRY_DELAY: Duration = Duration::from_secs(30);
const RENEWAL_RETRY_DELAY: Duration = Duration::from_secs(5);
const MAX_RENEWAL_INTERVAL: Duration = Duration::from_secs(3600);

pub struct Session {
    login: Login,
    /// Locked during a login, so that concurrent reads share it.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    token: Option<Token>,
    rejection: Option<Rejection>,
}

struct Token {
    secret: Secret,
    renew_at: Instant,
}

struct Rejection {
    body: Value,
    error: SourceError,
    retry_at: Instant,
}

#[derive(Deserialize)]
struct AuthResponse {
    auth: Auth,
}

#[derive(Deserialize)]
struct Auth {
    client_token: String,
    /// In seconds.
    lease_duration: u64,
}

impl Auth {
    fn renewal_delay(&self) -> Duration {
        (Duration::from_secs(self.lease_duration) / 3).min(MAX_RENEWAL_INTERVAL)
    }
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").finish_non_exhaustive()
    }
}

impl Session {
    pub fn new(login: Login) -> Self {
        Self { login, state: Mutex::default() }
    }

    const fn has_token_file(&self) -> bool {
        matches!(self.login, Login::TokenFile(_))
    }

    /// Returns the current token. Logs in if there is none.
    pub async fn token(&self, http: &Http) -> Result<Secret, SourceError> {
        let mut state = self.state.lock().await;
        if let Some(token) = state.token.as_ref().filter(|_| !self.has_token_file()) {
            return Ok(token.secret.clone());
        }
        let token = match self.login.proof().await? {
            Proof::Request { path, body } => state.log_in(http, &path, body).await?,
            // The first renewal of a new token tells its time to live.
            Proof::Token(secret) => {
                let known = state.token.take().filter(|known| known.secret == secret);
                known.unwrap_or_else(|| Token { secret, renew_at: Instant::now() })
            }
        };
        Ok(state.token.insert(token).secret.clone())
    }

    /// Returns a new token if `used` has expired or was revoked, and `None` if it is valid. A forbidden path causes no
    /// login, which could use up a secret ID.
    pub async fn replace_if_invalid(&self, http: &Http, used: &Secret) -> Result<Option<Secret>, SourceError> {
        if http.get("auth/token/lookup-self", used).await?.status.is_success() {
            return Ok(None);
        }
        self.state.lock().await.token.take_if(|token| token.secret == *used && !self.has_token_file());
        let token = self.token(http).await?;
        if token == *used {
            let reason = "the token in secrets.vault.token_file has expired, is invalid, or lacks the default policy";
            return Err(SourceError::Unavailable(reason.to_owned()));
        }
        Ok(Some(token))
    }

    /// Renews the token after a third of its time to live. One that can't be renewed is used until Vault rejects it.
    pub async fn renew_if_due(&self, http: &Http) {
        // A token in a file must stay valid while nothing is read. Reads report an unusable file.
        if self.has_token_file() && self.token(http).await.is_err() {
            return;
        }
        let secret = match &self.state.lock().await.token {
            Some(token) if token.renew_at <= Instant::now() => token.secret.clone(),
            _ => return,
        };
        let delay = renew(http, &secret).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "can't renew the Vault token; retrying");
            RENEWAL_RETRY_DELAY
        });
        if let Some(token) = self.state.lock().await.token.as_mut().filter(|token| token.secret == secret) {
            token.renew_at = Instant::now() + delay;
        }
    }
}

/// Renews a token, and returns the delay before the next renewal.
async fn renew(http: &Http, token: &Secret) -> Result<Duration, SourceError> {
    let reply = http.post("auth/token/renew-self", Some(token), &json!({})).await?;
    if !reply.status.is_success() {
        tracing::info!(reason = reply.reason(), "the Vault token can't be renewed");
        return Ok(MAX_RENEWAL_INTERVAL);
    }
    Ok(reply.parse::<AuthResponse>()?.auth.renewal_delay())
}

impl State {
    async fn log_in(&mut self, http: &Http, path: &str, body: Value) -> Result<Token, SourceError> {
        if let Some(last) = self.rejection.as_ref().filter(|last| last.body == body && Instant::now() < last.retry_at) {
            return Err(last.error.clone());
        }
        let reply = http.post(path, None, &body).await?;
        if !reply.status.is_success() {
            let error = SourceError::Unavailable(format!("Vault rejected the login at {path}: {}", reply.reason()));
            self.rejection =
                Some(Rejection { body, error: error.clone(), retry_at: Instant::now() + LOGIN_RETRY_DELAY });
            return Err(error);
        }
        let auth = reply.parse::<AuthResponse>()?.auth;
        tracing::info!(path, ttl_seconds = auth.lease_duration, "logged in to Vault");
        Ok(Token { renew_at: Instant::now() + auth.renewal_delay(), secret: Secret::new(auth.client_token) })
    }
}
