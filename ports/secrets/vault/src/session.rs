//! The node's token: login, renewal and replacement.

use std::fmt;
use std::time::Duration;

use model::Secret;
use reqwest::StatusCode;
use secret_source::SourceError;
use serde::Deserialize;
use serde_json::json;
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::http::{Http, Reply};
use crate::login::{Login, LoginRequest, Proof};

/// Maximum number of times that a request is sent while Vault responds with 403.
const MAX_ATTEMPTS: u32 = 5;
/// Time that a standby server gets to learn of a new token.
const REPLICATION_DELAY: Duration = Duration::from_millis(200);
/// Delay before a rejected login is sent again, if that can't lock the role.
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
    /// `None` if there is no known limit.
    uses_left: Option<u64>,
    /// Vault didn't recognize the token when it was last looked up.
    is_rejected: bool,
}

impl Token {
    fn spend(&mut self) -> Secret {
        self.uses_left = self.uses_left.map(|uses| uses.saturating_sub(1));
        self.secret.clone()
    }
}

struct Rejection {
    request: LoginRequest,
    error: SourceError,
    /// `None` if the request must not be sent again.
    retry_at: Option<Instant>,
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
    /// 0 if there is no limit.
    #[serde(default)]
    num_uses: u64,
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

    /// Sends a GET with the node's token. Vault responds to an expired, used-up or still unknown token as it does to a
    /// forbidden path, so a 403 is returned only if the token was valid both before and after it.
    pub async fn get(&self, http: &Http, path: &str) -> Result<Reply, SourceError> {
        let (mut valid, mut has_discarded) = (None, false);
        for _ in 0..MAX_ATTEMPTS {
            let token = self.current(http, &mut *self.state.lock().await).await?.spend();
            let reply = http.get(path, Some(&token)).await?;
            if reply.status != StatusCode::FORBIDDEN {
                return Ok(reply);
            }
            if self.is_valid(http, &token).await? {
                if valid.as_ref() == Some(&token) {
                    return Ok(reply);
                }
                valid = Some(token);
            } else if std::mem::replace(&mut has_discarded, true) {
                // Further logins could use up the secret ID.
                tokio::time::sleep(REPLICATION_DELAY).await;
            } else {
                self.discard(&token).await;
            }
        }
        Err(self.invalid_token())
    }

    /// Logs in if there is no token. Fails if Vault rejects the login, or is known to reject the token.
    pub async fn check(&self, http: &Http) -> Result<(), SourceError> {
        let mut state = self.state.lock().await;
        let token = self.current(http, &mut state).await?;
        let suspect = token.is_rejected.then(|| token.secret.clone());
        drop(state);
        match suspect {
            Some(token) if !self.is_valid(http, &token).await? => {
                self.discard(&token).await;
                Err(self.invalid_token())
            }
            _ => Ok(()),
        }
    }

    /// Renews the token after a third of its time to live. One that can't be renewed is used until Vault rejects it.
    pub async fn renew_if_due(&self, http: &Http) {
        let mut state = self.state.lock().await;
        // A token in a file must stay valid while nothing is read. Reads report an unusable file.
        if self.has_token_file() && self.current(http, &mut state).await.is_err() {
            return;
        }
        let is_due = |token: &Token| token.renew_at <= Instant::now() && token.uses_left != Some(0);
        let Some(secret) = state.token.as_mut().filter(|token| is_due(token)).map(Token::spend) else { return };
        drop(state);
        let delay = self.renew(http, &secret).await.unwrap_or_else(|error| {
            tracing::warn!(%error, "can't renew the Vault token; retrying");
            RENEWAL_RETRY_DELAY
        });
        self.update(&secret, |token| token.renew_at = Instant::now() + delay).await;
    }

    /// Renews a token, and returns the delay before the next renewal.
    async fn renew(&self, http: &Http, token: &Secret) -> Result<Duration, SourceError> {
        let reply = http.post("auth/token/renew-self", Some(token), &json!({})).await?;
        if reply.status.is_success() {
            return Ok(reply.parse::<AuthResponse>()?.auth.renewal_delay());
        }
        tracing::info!(reason = reply.reason(), "the Vault token can't be renewed");
        if reply.status == StatusCode::FORBIDDEN && !self.is_valid(http, token).await? {
            self.discard(token).await;
        }
        Ok(MAX_RENEWAL_INTERVAL)
    }

    /// Returns a token that has a use left. Logs in if there is none.
    async fn current<'a>(&self, http: &Http, state: &'a mut State) -> Result<&'a mut Token, SourceError> {
        if let Some(token) = state.token.take_if(|token| token.uses_left != Some(0) && !self.has_token_file()) {
            return Ok(state.token.insert(token));
        }
        let token = match self.login.proof().await? {
            Proof::Request(request) => self.log_in(http, state, request).await?,
            // The first renewal of a new token tells its time to live.
            Proof::Token(secret) => {
                let known = state.token.take().filter(|known| known.secret == secret);
                known.unwrap_or_else(|| Token { secret, renew_at: Instant::now(), uses_left: None, is_rejected: false })
            }
        };
        Ok(state.token.insert(token))
    }

    async fn log_in(&self, http: &Http, state: &mut State, request: LoginRequest) -> Result<Token, SourceError> {
        if let Some(last) = &state.rejection
            && last.request == request
            && last.retry_at.is_none_or(|retry_at| Instant::now() < retry_at)
        {
            return Err(last.error.clone());
        }
        let path = request.path.as_str();
        let reply = http.post(path, None, &request.body).await?;
        if !reply.status.is_success() {
            // Vault adds up the wrong secret IDs of all of a role's clients, so no delay is long enough for a cluster.
            // A role that is locked already responds with 403.
            let can_lock = matches!(self.login, Login::AppRole { .. }) && reply.status == StatusCode::BAD_REQUEST;
            let advice = if can_lock { "; replace or touch secret_id_file to try again" } else { "" };
            let error =
                SourceError::Unavailable(format!("Vault rejected the login at {path}: {}{advice}", reply.reason()));
            let retry_at = (!can_lock).then(|| Instant::now() + LOGIN_RETRY_DELAY);
            state.rejection = Some(Rejection { request, error: error.clone(), retry_at });
            return Err(error);
        }
        let auth = reply.parse::<AuthResponse>()?.auth;
        tracing::info!(path, ttl_seconds = auth.lease_duration, "logged in to Vault");
        Ok(Token {
            renew_at: Instant::now() + auth.renewal_delay(),
            uses_left: (auth.num_uses > 0).then_some(auth.num_uses),
            is_rejected: false,
            secret: Secret::new(auth.client_token),
        })
    }

    async fn is_valid(&self, http: &Http, secret: &Secret) -> Result<bool, SourceError> {
        self.update(secret, |token| drop(token.spend())).await;
        let is_valid = http.get("auth/token/lookup-self", Some(secret)).await?.status.is_success();
        self.update(secret, |token| token.is_rejected = !is_valid).await;
        Ok(is_valid)
    }

    /// Changes the state of a token, unless it has been replaced.
    async fn update(&self, secret: &Secret, change: impl FnOnce(&mut Token)) {
        if let Some(token) = self.state.lock().await.token.as_mut().filter(|token| token.secret == *secret) {
            change(token);
        }
    }

    /// Makes the next request log in, unless the token has been replaced.
    async fn discard(&self, secret: &Secret) {
        self.state.lock().await.token.take_if(|token| token.secret == *secret && !self.has_token_file());
    }

    fn invalid_token(&self) -> SourceError {
        let reason = if self.has_token_file() {
            "the token in secrets.vault.token_file has expired, is invalid, or lacks the default policy"
        } else {
            "Vault rejects the token of a new login: check that the role has token_num_uses=0 and the default policy"
        };
        SourceError::Unavailable(reason.to_owned())
    }
}
