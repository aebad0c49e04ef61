//! Sign-on at an identity provider: OpenID Connect's authorization code flow, with PKCE, state and nonce.
//!
//! Different nodes may serve the two halves of a sign-on. [`Provider::begin`] returns the URL to which the browser is
//! sent, and the [`PendingLogin`] sign-on, which the gateway signs and stores in the browser. [`Provider::finish`]
//! exchanges the code with which the browser returns for a [`SsoUser`].

mod claims;
mod http;

use std::fmt;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use model::{ConfigDuration, Secret};
use openidconnect::ClaimsVerificationError::SignatureVerification;
use openidconnect::core::{
    CoreAuthenticationFlow, CoreClient, CoreErrorResponseType, CoreGenderClaim, CoreIdTokenVerifier,
    CoreJweContentEncryptionAlgorithm, CoreJwsSigningAlgorithm, CoreProviderMetadata, CoreTokenResponse as Token,
};
use openidconnect::{
    AccessTokenHash, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointMaybeSet, EndpointNotSet,
    EndpointSet, IdToken, IssuerUrl, Nonce, OAuth2TokenResponse, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl,
    RefreshToken, RequestTokenError, Scope, SubjectIdentifier, TokenResponse, UserInfoClaims,
};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use subtle::ConstantTimeEq;

use self::claims::ExtraClaims;
use self::http::Http;
use crate::TtlCache;

/// Time for which the provider's metadata and keys are cached.
const PROVIDER_METADATA_TTL: Duration = Duration::from_secs(300);
/// Time by which this node's clock may be ahead of the provider's.
const MAX_CLOCK_SKEW: Duration = Duration::from_secs(60);

/// Scope that asks for a token with which the provider answers when the user isn't there.
const OFFLINE_ACCESS: &str = "offline_access";

/// Address of an identity provider, and how its claims are used: the section `[auth.oidc]` of the configuration.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SsoOptions {
    /// Issuer exactly as the provider names itself, such as `https://id.example.org/realms/ours`; its metadata is at
    /// `<issuer>/.well-known/openid-configuration`. Without an issuer, single sign-on is off.
    pub issuer: Option<String>,
    pub client_id: String,
    /// `None` for public clients.
    pub client_secret: Option<Secret>,
    /// File from which the node reads `client_secret`.
    pub client_secret_file: Option<PathBuf>,
    /// URL to which the provider redirects the browser: this service's `/auth/v1/sso/callback`, as browsers see it. It
    /// must be registered at the provider, too.
    pub redirect_url: String,
    /// Scopes that are requested besides `openid`.
    pub scopes: Vec<String>,
    /// Claim that contains the user's name.
    pub user_claim: String,
    /// Claim that lists the user's groups, for roles and `allowed_groups`; `None` if groups aren't known.
    pub groups_claim: Option<String>,
    /// Groups whose members may sign on; if empty, all users of the provider may.
    pub allowed_groups: Vec<String>,
    /// With `user_claim = "email"`: accept addresses that the provider hasn't verified.
    pub allow_unverified_email: bool,
    /// Treat the provider's users as those of this service with the same names; otherwise these names are rejected.
    pub local_users: bool,
    /// CA certificates for the provider's certificate, in addition to the usual ones.
    pub ca_file: Option<PathBuf>,
    pub timeout: ConfigDuration,
}

impl Default for SsoOptions {
    fn default() -> Self {
        Self {
            issuer: None,
            client_id: String::new(),
            client_secret: None,
            client_secret_file: None,
            redirect_url: String::new(),
            scopes: vec!["profile".to_owned(), "email".to_owned()],
            user_claim: "preferred_username".to_owned(),
            groups_claim: None,
            allowed_groups: Vec::new(),
            allow_unverified_email: false,
            local_users: false,
            ca_file: None,
            timeout: ConfigDuration::secs(10),
        }
    }
}

/// Reason why a sign-on failed; the texts contain no secrets.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SsoError {
    /// The options are invalid.
    #[error("{0}")]
    Options(String),
    /// The provider's response is not valid for this sign-on, or the user may not sign on.
    #[error("{0}")]
    Refused(String),
    /// The provider can't be reached, or its response can't be read.
    #[error("{0}")]
    Unavailable(String),
}

/// State of a sign-on until the browser returns. It is not enough to sign on: the provider's code is needed too.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct PendingLogin {
    /// The `state` parameter that the provider sends back with the browser.
    pub state: String,
    nonce: String,
    verifier: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SsoUser {
    pub user: String,
    /// Permanent identifier of the user at the provider, where names may change.
    pub subject: String,
    /// `None` if groups aren't known.
    pub groups: Option<Vec<String>>,
    /// Token for [`Provider::refresh`]; `None` without the scope `offline_access`.
    pub refresh_token: Option<Secret>,
}

/// Client for a provider whose metadata has been read.
type Client =
    CoreClient<EndpointSet, EndpointNotSet, EndpointNotSet, EndpointNotSet, EndpointMaybeSet, EndpointMaybeSet>;

/// ID token with all claims. That of [`Token`] has only those which OpenID Connect defines.
type FullIdToken = IdToken<ExtraClaims, CoreGenderClaim, CoreJweContentEncryptionAlgorithm, CoreJwsSigningAlgorithm>;

#[derive(Debug)]
pub struct Provider {
    pub options: SsoOptions,
    issuer: IssuerUrl,
    redirect: RedirectUrl,
    http: Http,
    metadata: TtlCache<(), CoreProviderMetadata>,
}

impl Provider {
    /// Creates the provider without contacting it, since it may start later.
    pub fn new(options: SsoOptions) -> Result<Self, SsoError> {
        let invalid = |key: &str, error: &dyn fmt::Display| SsoError::Options(format!("{key}: {error}"));
        let issuer =
            IssuerUrl::new(options.issuer.clone().unwrap_or_default()).map_err(|error| invalid("issuer", &error))?;
        let redirect =
            RedirectUrl::new(options.redirect_url.clone()).map_err(|error| invalid("redirect_url", &error))?;
        let http =
            Http::new(options.timeout.0, options.ca_file.as_deref()).map_err(|error| invalid("ca_file", &error))?;
        Ok(Self { options, issuer, redirect, http, metadata: TtlCache::new(1, PROVIDER_METADATA_TTL) })
    }

    /// Returns the issuer as the provider names itself.
    pub fn issuer(&self) -> &str {
        &self.issuer
    }

    /// Begins a sign-on: returns the provider's URL for the browser, and the state that [`Provider::finish`] needs.
    pub async fn begin(&self) -> Result<(String, PendingLogin), SsoError> {
        let client = self.client().await?;
        let (challenge, verifier) = PkceCodeChallenge::new_random_sha256();
        let mut request = client
            .authorize_url(CoreAuthenticationFlow::AuthorizationCode, CsrfToken::new_random, Nonce::new_random)
            .set_pkce_challenge(challenge);
        for scope in &self.options.scopes {
            request = request.add_scope(Scope::new(scope.clone()));
        }
        let (url, state, nonce) = request.url();
        let pending = PendingLogin {
            state: state.secret().clone(),
            nonce: nonce.secret().clone(),
            verifier: verifier.secret().clone(),
        };
        Ok((url.to_string(), pending))
    }

    /// Exchanges the code for the user. Fails if `state` belongs to another sign-on, or if the user may not sign on.
    pub async fn finish(&self, pending: PendingLogin, state: &str, code: &str) -> Result<SsoUser, SsoError> {
        if !bool::from(pending.state.as_bytes().ct_eq(state.as_bytes())) {
            return Err(SsoError::Refused("the answer belongs to another sign-on".to_owned()));
        }
        let mut client = self.client().await?;
        let verifier = PkceCodeVerifier::new(pending.verifier);
        let http = self.http.as_function();
        let answer: Token = client
            .exchange_code(AuthorizationCode::new(code.to_owned()))
            .map_err(|error| SsoError::Unavailable(error.to_string()))?
            .set_pkce_verifier(verifier)
            .request_async(&http)
            .await
            .map_err(http::refusal)?;
        let nonce = Nonce::new(pending.nonce);
        if has_unknown_key(&client, &answer, &nonce) {
            // Some providers sign with a new key as soon as they announce it.
            self.metadata.invalidate();
            client = self.client().await?;
        }
        let mut claims = verified_claims(&client, &answer, &nonce)?;
        if claims::needs_user_info(&claims, &self.options) {
            self.add_user_info(&client, &answer, &mut claims).await?;
        }
        let mut person = self.admit(&claims)?;
        if self.options.scopes.iter().any(|scope| scope == OFFLINE_ACCESS) {
            person.refresh_token = answer.refresh_token().map(|token| Secret::new(token.secret().clone()));
        }
        Ok(person)
    }

    /// Asks the provider whether it still knows a user. Returns the token for the next time; the old one may be used up.
    /// Fails with [`SsoError::Refused`] if the user was removed or locked there.
    pub async fn refresh(&self, token: &Secret) -> Result<Secret, SsoError> {
        let client = self.client().await?;
        let (http, known) = (self.http.as_function(), RefreshToken::new(token.reveal().to_owned()));
        let request =
            client.exchange_refresh_token(&known).map_err(|error| SsoError::Unavailable(error.to_string()))?;
        let answer: Result<Token, _> = request.request_async(&http).await;
        match answer {
            Ok(answer) => {
                Ok(answer.refresh_token().map_or_else(|| token.clone(), |next| Secret::new(next.secret().clone())))
            }
            Err(RequestTokenError::ServerResponse(error)) if *error.error() == CoreErrorResponseType::InvalidGrant => {
                Err(SsoError::Refused("the provider no longer knows the user".to_owned()))
            }
            // Other refusals are about this service, such as a wrong client secret.
            Err(error) => Err(SsoError::Unavailable(http::refusal(error).to_string())),
        }
    }

    /// Adds the claims of the provider's UserInfo endpoint, if it has one, to those of the ID token.
    async fn add_user_info(&self, client: &Client, answer: &Token, claims: &mut Value) -> Result<(), SsoError> {
        let subject = claims.get("sub").and_then(Value::as_str).unwrap_or_default().to_owned();
        let request = client.user_info(answer.access_token().clone(), Some(SubjectIdentifier::new(subject)));
        let Ok(request) = request else { return Ok(()) };
        let http = self.http.as_function();
        let found: Result<UserInfoClaims<ExtraClaims, CoreGenderClaim>, _> = request.request_async(&http).await;
        let unavailable = |error: &dyn fmt::Display| SsoError::Unavailable(format!("the provider's UserInfo: {error}"));
        let found = serde_json::to_value(found.map_err(|error| unavailable(&error))?);
        if let (Value::Object(claims), Value::Object(found)) = (claims, found.map_err(|error| unavailable(&error))?) {
            for (name, value) in found {
                claims.entry(name).or_insert(value);
            }
        }
        Ok(())
    }

    /// Returns the user whom the claims name, if the options let them in.
    fn admit(&self, claims: &Value) -> Result<SsoUser, SsoError> {
        let person = claims::user_from_claims(claims, &self.options)?;
        let allowed = &self.options.allowed_groups;
        if allowed.is_empty() {
            return Ok(person);
        }
        let refused = |reason: &str| Err(SsoError::Refused(format!("{} {reason}", person.user)));
        match &person.groups {
            None => refused("may be in a group that may sign on, but the provider doesn't report the groups"),
            Some(groups) if !allowed.iter().any(|group| groups.contains(group)) => {
                refused("is in none of the groups that may sign on")
            }
            Some(_) => Ok(person),
        }
    }

    async fn client(&self) -> Result<Client, SsoError> {
        let read = async {
            let found = CoreProviderMetadata::discover_async(self.issuer.clone(), &self.http.as_function()).await;
            found.map_err(|error| SsoError::Unavailable(format!("{}: {error}", self.issuer())))
        };
        let metadata = self.metadata.get_or_load((), read).await?;
        let secret = self.options.client_secret.as_ref().map(|secret| ClientSecret::new(secret.reveal().to_owned()));
        let id = ClientId::new(self.options.client_id.clone());
        Ok(Client::from_provider_metadata(metadata, id, secret).set_redirect_uri(self.redirect.clone()))
    }
}

/// Returns the verifier of the provider's ID tokens, which accepts one that has just expired by this node's clock.
fn token_verifier(client: &Client) -> CoreIdTokenVerifier<'_> {
    client.id_token_verifier().set_time_fn(|| (SystemTime::now() - MAX_CLOCK_SKEW).into())
}

/// Returns `true` if the ID token was signed with a key that isn't among the cached ones. A token doesn't have to name its
/// key, and then only its signature tells.
fn has_unknown_key(client: &Client, answer: &Token, nonce: &Nonce) -> bool {
    let verified = answer.id_token().map(|token| token.claims(&token_verifier(client), nonce));
    matches!(verified, Some(Err(SignatureVerification(_))))
}

fn verified_claims(client: &Client, answer: &Token, nonce: &Nonce) -> Result<Value, SsoError> {
    let refused = |error: &dyn fmt::Display| SsoError::Refused(error.to_string());
    let token = answer.id_token().ok_or_else(|| refused(&"the provider returned no ID token"))?;
    let token = token.to_string().parse::<FullIdToken>().map_err(|error| refused(&error))?;
    let verifier = token_verifier(client);
    let claims = token.claims(&verifier, nonce).map_err(|error| refused(&error))?;
    if let Some(expected) = claims.access_token_hash() {
        let algorithm = token.signing_alg().map_err(|error| refused(&error))?;
        let key = token.signing_key(&verifier).map_err(|error| refused(&error))?;
        let actual =
            AccessTokenHash::from_token(answer.access_token(), algorithm, key).map_err(|error| refused(&error))?;
        if actual != *expected {
            return Err(refused(&"the access token doesn't match the ID token"));
        }
    }
    serde_json::to_value(claims).map_err(|error| refused(&error))
}
