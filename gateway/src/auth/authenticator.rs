//! Authentication of requests, with a cache in front of the store.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use auth::{Grants, TtlCache};
use domain::access::action_token::{ActionTokenError, PREFIX};
use http::header::AUTHORIZATION;
use http::{HeaderMap, StatusCode};
use model::{ApiKey, Execution, Timestamp, Token, User, Versioned};
use store::{Condition, Order, Query as Find, StoreExt};

use super::{Identity, Location, SameSite, schemes, tokens};
use crate::http::{ApiError, Query, Result};
use crate::options::GatewayOptions;

/// TTL of cached credentials: a node that isn't told of a revocation accepts the credential for at most this long.
const CREDENTIAL_CACHE_TTL: Duration = Duration::from_secs(15);
const MAX_CACHED_CREDENTIALS: usize = 10_000;
/// A token renews another one if it is issued at most this long before that one expires.
const RENEWAL_WINDOW: Duration = Duration::from_secs(600);
/// Number of a user's latest tokens that are searched for a renewal.
const MAX_RENEWAL_CANDIDATES: u64 = 1000;

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Credential {
    Token(String),
    /// Hash of the key.
    ApiKey(String),
    /// A token or an API key: the scheme `Bearer` doesn't say which.
    Bearer(String),
    /// Hash of the password of the scheme `Basic`, which must be an API key.
    Basic(String),
}

/// Finds the identity behind a request's credentials.
#[derive(Debug)]
pub struct Authenticator {
    options: Arc<GatewayOptions>,
    /// Callers by valid credentials, without the grants of roles.
    known: TtlCache<Credential, Identity>,
    generation: AtomicU64,
}

/// Returns the credential of a request. Headers take precedence over query parameters, and these over the cookie.
/// `Authorization` comes last, because proxies and senders of webhooks also put credentials of their own there.
fn credential(headers: &HeaderMap, query: &Query) -> Option<(Credential, Location)> {
    let header = |name: &str| headers.get(name).and_then(|v| v.to_str().ok()).filter(|text| !text.is_empty());
    let token = |text: &str| Credential::Token(text.to_owned());
    let key = |text: &str| Credential::ApiKey(ApiKey::hash_of(text));
    let given = [
        (header("x-auth-token").map(token), Location::Header),
        (header("st2-api-key").map(key), Location::Header),
        (query.text("x-auth-token").map(token), Location::Query),
        (query.text("st2-api-key").map(key), Location::Query),
        (session_token(headers).map(token), Location::Cookie),
        (bearer(headers), Location::Header),
    ];
    given.into_iter().find_map(|(credential, location)| Some((credential?, location)))
}

fn bearer(headers: &HeaderMap) -> Option<Credential> {
    schemes::bearer(headers).map(|text| Credential::Bearer(text.to_owned()))
}

fn basic(headers: &HeaderMap) -> Option<Credential> {
    schemes::basic(headers).map(|(_, password)| Credential::Basic(ApiKey::hash_of(&password)))
}

pub(super) fn cookies(headers: &HeaderMap) -> impl Iterator<Item = (&str, &str)> {
    let lines = headers.get_all(http::header::COOKIE).iter().filter_map(|value| value.to_str().ok());
    lines.flat_map(|line| line.split(';')).filter_map(|pair| pair.trim().split_once('='))
}

pub(super) fn session_token(headers: &HeaderMap) -> Option<&str> {
    cookies(headers).find(|(name, value)| *name == "auth-token" && !value.is_empty()).map(|(_, value)| value)
}

impl Authenticator {
    pub fn new(options: Arc<GatewayOptions>) -> Self {
        Self {
            options,
            known: TtlCache::new(MAX_CACHED_CREDENTIALS, CREDENTIAL_CACHE_TTL),
            generation: AtomicU64::new(0),
        }
    }

    /// Returns the caller, and the session cookie to set if there is one.
    pub async fn identify(&self, headers: &HeaderMap, query: &Query) -> Result<(Identity, Option<String>)> {
        self.identify_by(credential(headers, query)).await
    }

    /// Like [`Self::identify`], but for a webhook, which also accepts the scheme `Basic`. Removes `Authorization` if it
    /// has a valid credential, because the headers become part of the event.
    pub async fn identify_sender(&self, headers: &mut HeaderMap, query: &Query) -> Result<(Identity, Option<String>)> {
        let authorization = bearer(headers).or_else(|| basic(headers));
        let given = credential(headers, query).or_else(|| Some((authorization.clone()?, Location::Header)));
        let is_login =
            self.options.auth.enabled && matches!(given, Some((Credential::Bearer(_) | Credential::Basic(_), _)));
        let identified = self.identify_by(given).await?;
        if let Some(authorization) = authorization
            && (is_login || self.is_accepted(&authorization).await?)
        {
            headers.remove(AUTHORIZATION);
        }
        Ok(identified)
    }

    async fn identify_by(&self, given: Option<(Credential, Location)>) -> Result<(Identity, Option<String>)> {
        if !self.options.auth.enabled {
            let user = self.options.services.settings.system_user.clone();
            return Ok((Identity { user, grants: Arc::new(Grants::everything()), ..Identity::default() }, None));
        }
        let Some((credential, location)) = given else {
            return Err(ApiError::unauthorized("Unauthorized - One of Token or API key required."));
        };
        let now = self.options.services.now();
        let mut identity = self.lookup(&credential, now).await?;
        identity.location = Some(location);
        if identity.grants.is_admin() {
            // The token of an operator has all permissions, whatever the user's roles are.
            return Ok((identity, None));
        }
        (identity.grants, identity.isolated) = self.limits(&identity.user).await?;
        let cookie = match (&credential, location, identity.expiry) {
            (Credential::Token(token), Location::Header | Location::Query, Some(expiry)) => {
                Some(self.cookie(token, expiry, now, self.options.auth.cookie_secure))
            }
            _ => None,
        };
        Ok((identity, cookie))
    }

    /// Returns the current identity of a caller whose stored token has the expiry in `identity`. If that has passed,
    /// the token that renewed it after `since` takes its place. Returns 401 without one, or if the token was revoked.
    pub async fn follow_renewal(&self, identity: &Identity, since: Timestamp) -> Result<Identity> {
        let (store, now) = (&self.options.services.store, self.options.services.now());
        let mut expiry = identity.expiry.ok_or_else(expired)?;
        let of_user = || Find::eq("user", identity.user.as_str());
        let token = store.find_first::<Token>(&of_user().and(Condition::Eq("expiry", expiry.into()))).await?;
        self.owner_of(&token.ok_or_else(expired)?.doc).await?;
        if expiry <= now {
            let valid = of_user().and(Condition::Gt("expiry", now.into())).order(Order::Desc("expiry"));
            let valid = store.find_all::<Token>(&valid.limit(MAX_RENEWAL_CANDIDATES)).await?;
            let renews = |issued: Timestamp| {
                since < issued && issued <= expiry && expiry <= issued.saturating_add(RENEWAL_WINDOW)
            };
            expiry = valid.iter().find(|token| renews(token.id.time())).ok_or_else(expired)?.expiry;
        }
        let (grants, isolated) = self.limits(&identity.user).await?;
        Ok(Identity { expiry: Some(expiry), grants, isolated, ..identity.clone() })
    }

    /// Returns the user's grants, and whether isolation limits the user to own data.
    async fn limits(&self, user: &str) -> Result<(Arc<Grants>, bool)> {
        let access = &self.options.auth.access;
        let grants = access.grants(user).await?;
        let isolated = access.isolation && !grants.is_admin() && user != self.options.services.settings.system_user;
        Ok((grants, isolated))
    }

    /// Returns the caller, without the grants of the user's roles.
    async fn lookup(&self, credential: &Credential, now: Timestamp) -> Result<Identity> {
        if let Credential::Token(token) | Credential::Bearer(token) = credential
            && token.starts_with(PREFIX)
        {
            return self.verify_action_token(token, now).await;
        }
        let read = async {
            match credential {
                Credential::Token(token) => {
                    self.read_token(token, now).await?.ok_or_else(|| ApiError::unauthorized("Unauthorized"))
                }
                Credential::ApiKey(hash) => self.read_key(hash).await?.ok_or_else(|| {
                    ApiError::unauthorized(format!("Unauthorized - ApiKey with key_hash={hash} not found."))
                }),
                Credential::Bearer(text) => match self.read_token(text, now).await? {
                    Some(identity) => Ok(identity),
                    None => self
                        .read_key(&ApiKey::hash_of(text))
                        .await?
                        .ok_or_else(|| ApiError::unauthorized("Unauthorized - Unknown token or API key.")),
                },
                Credential::Basic(hash) => self
                    .read_key(hash)
                    .await?
                    .ok_or_else(|| ApiError::unauthorized("Unauthorized - The password must be an API key.")),
            }
        };
        let identity = self.known.get_or_load(credential.clone(), read).await?;
        check_expiry(identity.expiry, now)?;
        Ok(identity)
    }

    /// Verifies the token of an action or a sensor, which is signed, not stored. An action's token ends with its
    /// execution, if not before; a sensor's names no execution.
    async fn verify_action_token(&self, token: &str, now: Timestamp) -> Result<Identity> {
        let token = self.options.action_tokens.verify(token, now).map_err(|error| match error {
            ActionTokenError::Expired => expired(),
            ActionTokenError::Malformed | ActionTokenError::Forged => ApiError::unauthorized("Unauthorized"),
        })?;
        let execution = self.options.services.store.read::<Execution>(token.execution).await?;
        if execution.is_some_and(|execution| execution.status.is_completed()) {
            return Err(expired());
        }
        Ok(Identity {
            user: token.user,
            expiry: Some(token.expiry),
            grants: Arc::new(if token.operator { Grants::everything() } else { Grants::default() }),
            is_action: !token.operator,
            execution: (!token.operator).then_some(token.execution),
            permissions: token.limits.permissions.map(Arc::from),
            keys_of: token.limits.keys_of,
            ..Identity::default()
        })
    }

    async fn read_token(&self, token: &str, now: Timestamp) -> Result<Option<Identity>> {
        let Some(found) = tokens::find(&self.options.services, token).await? else {
            return Ok(None);
        };
        check_expiry(Some(found.expiry), now)?;
        self.owner_of(&found).await?;
        let Token { user, expiry, .. } = found.doc;
        Ok(Some(Identity { user, expiry: Some(expiry), ..Identity::default() }))
    }

    async fn read_key(&self, hash: &str) -> Result<Option<Identity>> {
        let Some(found) = self.options.services.store.find_first::<ApiKey>(&Find::eq("key_hash", hash)).await? else {
            return Ok(None);
        };
        if !found.enabled {
            return Err(ApiError::unauthorized("Unauthorized - API key is disabled."));
        }
        self.check_user(&found.user).await?;
        let ApiKey { user, webhooks, .. } = found.doc;
        Ok(Some(Identity { user, webhooks: webhooks.into(), ..Identity::default() }))
    }

    /// Returns the stored token with which a request is made, if it has one.
    pub async fn token_of(&self, headers: &HeaderMap, query: &Query) -> Result<Option<Versioned<Token>>> {
        match credential(headers, query) {
            Some((Credential::Token(text) | Credential::Bearer(text), _)) => {
                Ok(tokens::find(&self.options.services, &text).await?)
            }
            _ => Ok(None),
        }
    }

    /// Returns a token's user; 401 if the user's sessions were ended after it was issued.
    pub(super) async fn owner_of(&self, token: &Token) -> Result<User> {
        let user = self.check_user(&token.user).await?;
        let generation = user.account.session_generation;
        if token.generation() != generation {
            // The token that changes a password moves to the next generation, perhaps since it was read.
            let current = self.options.services.store.read::<Token>(token.id).await?;
            if current.is_none_or(|token| token.generation() != generation) {
                return Err(ApiError::unauthorized("Unauthorized"));
            }
        }
        Ok(user)
    }

    /// Returns 401 if the user was disabled or removed after the credential was created, here or in the password backend.
    async fn check_user(&self, user: &str) -> Result<User> {
        match self.options.services.store.find_first::<User>(&Find::eq("name", user)).await? {
            Some(user) if !user.is_locked_out() => Ok(user.doc),
            _ => Err(ApiError::unauthorized("Unauthorized")),
        }
    }

    /// Returns `true` if the caller may act for other users: administrators and service accounts may.
    pub async fn can_act_for_others(&self, identity: &Identity) -> Result<bool> {
        if identity.is_admin() {
            return Ok(true);
        }
        let user = self.options.services.store.find_first::<User>(&Find::eq("name", identity.user.as_str())).await?;
        Ok(user.is_some_and(|user| user.is_service))
    }

    pub async fn is_valid(&self, token: &str) -> Result<bool> {
        self.is_accepted(&Credential::Token(token.to_owned())).await
    }

    async fn is_accepted(&self, credential: &Credential) -> Result<bool> {
        match self.lookup(credential, self.options.services.now()).await {
            Ok(_) => Ok(true),
            Err(error) if error.status == StatusCode::UNAUTHORIZED => Ok(false),
            Err(error) => Err(error),
        }
    }

    /// Drops what is cached of a collection that has changed.
    pub fn forget_collection(&self, collection: &str) {
        match collection {
            "tokens" | "api_keys" | "users" => self.known.invalidate(),
            "roles" | "role_assignments" | "teams" | "rbac_switches" => self.options.auth.access.forget(),
            _ => return,
        }
        self.generation.fetch_add(1, Ordering::SeqCst);
    }

    /// Returns a number that changes whenever this node learns of a change of credentials, users or roles.
    pub fn generation(&self) -> u64 {
        self.generation.load(Ordering::SeqCst)
    }

    /// Drops everything that is cached. Called after news of changes were lost.
    pub fn forget_all(&self) {
        self.known.invalidate();
        self.options.auth.access.forget();
        self.generation.fetch_add(1, Ordering::SeqCst);
    }

    /// Returns the `Set-Cookie` value of a session.
    pub(super) fn cookie(&self, token: &str, expiry: Timestamp, now: Timestamp, is_secure: bool) -> String {
        let mut cookie = format!(
            "auth-token={token}; Max-Age={}; Path=/; expires={}",
            expiry.saturating_duration_since(now).as_secs(),
            expiry.to_datetime().format("%a, %d-%b-%Y %H:%M:%S GMT")
        );
        if is_secure {
            cookie.push_str("; secure");
        }
        cookie.push_str("; HttpOnly");
        cookie.push_str(match self.options.auth.cookie_same_site {
            SameSite::Strict => "; SameSite=strict",
            SameSite::Lax => "; SameSite=lax",
            SameSite::None => "; SameSite=none",
            SameSite::Unset => "",
        });
        cookie
    }
}

fn check_expiry(expiry: Option<Timestamp>, now: Timestamp) -> Result<()> {
    match expiry {
        Some(expiry) if expiry <= now => Err(expired()),
        _ => Ok(()),
    }
}

fn expired() -> ApiError {
    ApiError::unauthorized("Unauthorized - Token has expired.")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn location(headers: &[(&'static str, &'static str)], query: &str) -> Option<(bool, Location)> {
        let headers = headers
            .iter()
            .map(|(name, value)| (http::HeaderName::from_static(name), http::HeaderValue::from_static(value)))
            .collect();
        let (credential, location) = credential(&headers, &Query::parse(Some(query)))?;
        Some((matches!(credential, Credential::Token(_)), location))
    }

    #[test]
    fn the_first_credential_present_decides() {
        let all = [("x-auth-token", "t"), ("st2-api-key", "k"), ("cookie", "a=b; auth-token=c")];
        assert_eq!(location(&all, "x-auth-token=q"), Some((true, Location::Header)));
        assert_eq!(location(&all[1..], "x-auth-token=q"), Some((false, Location::Header)));
        assert_eq!(location(&all[2..], "x-auth-token=q"), Some((true, Location::Query)));
        assert_eq!(location(&all[2..], "st2-api-key=q"), Some((false, Location::Query)));
        assert_eq!(location(&all[2..], "st2-api-key="), Some((true, Location::Cookie)));
        assert_eq!(location(&[("x-auth-token", "")], ""), None);
    }
}
