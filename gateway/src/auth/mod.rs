//! Authentication and permissions: passwords for logging in, tokens and API keys for everything else.
//!
//! * An [`AuthBackend`] of the crate `auth` checks passwords, except those that are in the store ([`passwords`]).
//! * [`authenticator::Authenticator`] finds the [`Identity`] behind a request's credentials, with a small cache.
//! * [`tokens`] and [`sso`] are the endpoints of the auth service; [`throttle`] slows down the guessing of passwords.
//! * [`user_sessions`] lists tokens, and [`sign_out`] ends them; [`removed_users`] locks out users who are gone from the
//!   password backend, and [`provider_check`] asks identity providers about theirs.
//! * [`signatures`] verifies the requests of webhooks' senders that sign instead of logging in.
//! * [`trusted_proxies`] finds client addresses behind proxies.
//! * [`origin`] protects from pages of other sites, [`host`] from those that pretend to be the node's own.
//! * [`rate`] limits how much one caller gets.
//! * [`access`] returns what an identity's roles grant; [`authorization`] checks each request against it.

pub mod access;
pub mod address_range;
pub mod authenticator;
pub mod authorization;
pub(crate) mod blocked_tokens;
pub mod host;
pub(crate) mod host_approvers;
pub mod origin;
pub mod passwords;
pub mod provider_check;
pub mod rate;
pub mod removed_users;
mod schemes;
pub mod session;
pub mod sign_out;
pub mod signatures;
pub mod sso;
pub mod team_events;
pub mod throttle;
pub mod tokens;
pub mod trusted_proxies;
pub mod user_sessions;

use std::sync::Arc;
use std::time::Duration;

use ::auth::sso::Provider;
use ::auth::{AuthBackend, Grants};
use auth::Permission;
use model::{Timestamp, WebhookSettings};

use self::access::Access;
use self::trusted_proxies::TrustedProxies;

#[derive(Debug, Clone)]
pub struct AuthOptions {
    /// `auth.enable`: if false, no credentials are needed and everybody is the system user.
    pub enabled: bool,
    pub mode: AuthMode,
    /// Proxies that are trusted to tell the client's address, and in proxy mode the user.
    pub front_ends: TrustedProxies,
    /// `auth.token_ttl`: default and maximum TTL of a token.
    pub token_ttl: Duration,
    /// The same for service accounts (`auth.service_token_ttl`).
    pub service_token_ttl: Duration,
    /// `auth.session_max_age`: time since the sign-in after which a browser's session isn't renewed.
    pub session_max_age: Duration,
    /// `api.auth_cookie_secure`.
    pub cookie_secure: bool,
    /// `api.auth_cookie_same_site`.
    pub cookie_same_site: SameSite,
    pub access: Access,
    /// `rbac.sync_remote_groups`: a login updates the user's roles from the backend's groups.
    pub sync_groups: bool,
    pub sso: Option<Arc<Provider>>,
    /// Names that the configuration gives to somebody, so that no user can be added under them.
    pub reserved_names: Vec<String>,
}

/// Authentication mode: either this node checks passwords, or a proxy does.
#[derive(Debug, Clone)]
pub enum AuthMode {
    Standalone(Arc<dyn AuthBackend>),
    /// A proxy has checked the password and sends the user in `X-Forwarded-User`.
    Proxy,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum SameSite {
    Strict,
    Lax,
    None,
    Unset,
}

/// The way in which a request is authenticated.
#[derive(Debug)]
pub enum Authentication {
    /// The route is public.
    Anonymous,
    /// A valid token or API key, and the session cookie to set.
    Login { identity: Identity, cookie: Option<String> },
    /// A signature, which has yet to be verified with these settings.
    Signature(Arc<WebhookSettings>),
}

/// The caller of a request; by default one without login and permissions.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Identity {
    pub user: String,
    /// Part of the request that contained the credential; `None` if none was needed.
    pub location: Option<Location>,
    /// Time at which the caller's token expires; `None` for other callers.
    pub expiry: Option<Timestamp>,
    /// Grants of the user's roles.
    pub grants: Arc<Grants>,
    /// Sees only the user's own data (`rbac.permission_isolation`).
    pub isolated: bool,
    /// Calls with the token of an action or a sensor, which ends with it and doesn't give access to everything
    /// ([`Callers::People`](crate::http::route::Callers::People)).
    pub is_action: bool,
    /// The execution to which such a token was issued.
    pub execution: Option<model::Id>,
    /// The only webhooks that the caller's API key may send to; empty for callers without this limit.
    pub webhooks: Arc<[String]>,
    /// The only permissions that the caller's token may use ([`domain::access::token_permissions`]).
    pub permissions: Option<Arc<[String]>>,
    /// The pack whose own keys that token may use.
    pub keys_of: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Location {
    Header,
    Query,
    Cookie,
}

impl Identity {
    /// Returns `true` if the caller's API key allows sending to this webhook. Slashes at the ends don't count.
    pub fn can_send_to(&self, webhook: &str) -> bool {
        let is_same = |allowed: &String| allowed.trim_matches('/') == webhook.trim_matches('/');
        self.webhooks.is_empty() || self.webhooks.iter().any(is_same)
    }

    /// Returns `true` if the caller's token may use the permission, as far as the user has it.
    pub fn can_use(&self, permission: Permission) -> bool {
        self.permissions.as_ref().is_none_or(|names| names.iter().any(|name| name == permission.as_str()))
            || (permission == Permission::RuleMute && self.can_use(Permission::RuleModify))
    }

    /// Returns the user whose newest execution the id `last` names; `None` if it names the newest of all.
    pub fn user_of_last(&self) -> Option<&str> {
        let has_only_shares = self.grants.has_shares() && !self.grants.has_more_than_shares();
        let is_team_member = self.grants.scope(Permission::ExecutionList).is_some();
        (self.isolated || is_team_member || has_only_shares).then_some(&self.user)
    }

    /// Returns `true` if the caller may do what only administrators may. A token with limited permissions never may.
    pub fn is_admin(&self) -> bool {
        self.permissions.is_none() && self.grants.is_admin()
    }

    /// Returns `true` if the caller has the permission on every resource, as an administrator.
    pub fn is_admin_for(&self, permission: Permission) -> bool {
        self.can_use(permission) && self.grants.is_admin()
    }
}
