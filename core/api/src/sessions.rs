//! Sessions of browsers, single sign-on, and the sessions of a user.

use model::{Id, Timestamp};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::endpoint::endpoints;
use crate::{Empty, Raw};

endpoints! {
    GetSession: Auth GET "/session" => BrowserSession;
    CreateSession: Auth POST "/session" => BrowserSession;
    RenewSession: Auth PUT "/session" => BrowserSession;
    DeleteSession: Auth DELETE "/session" => Empty, status: NO_CONTENT;

    GetSso: Auth GET "/sso" => SsoStatus;
    BeginSso: Auth GET "/sso/request", query: SsoRequestQuery => Empty, status: TEMPORARY_REDIRECT;
    CompleteSso: Auth GET "/sso/callback", query: SsoCallbackQuery => Raw;

    ListUserSessions { name }: Api GET "/users/{name}/sessions" => Vec<UserSession>;
    DeleteUserSession { name, id }: Api DELETE "/users/{name}/sessions/{id}" => Empty, status: NO_CONTENT;
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct BrowserSession {
    /// Null without a valid credential.
    pub user: Option<SessionUser>,
    pub ways: SignInMethods,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SessionUser {
    pub name: String,
    pub roles: Vec<String>,
    pub is_admin: bool,
    /// Null unless the credential is a token.
    pub expires: Option<Timestamp>,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SignInMethods {
    pub password: bool,
    pub sso: bool,
}

#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct SsoStatus {
    pub enabled: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
pub struct SsoRequestQuery {
    /// Set only the session cookie, and not the one that StackStorm's web UI reads.
    pub session_only: bool,
}

/// The identity provider's response.
#[derive(Debug, Clone, Default, Serialize, Deserialize, JsonSchema)]
pub struct SsoCallbackQuery {
    pub state: Option<String>,
    /// Authorization code.
    pub code: Option<String>,
    pub error: Option<String>,
}

/// A valid token of a browser or a program, without the token itself.
#[derive(Debug, Clone, Serialize, Deserialize, JsonSchema)]
pub struct UserSession {
    pub id: Id,
    pub is_browser: bool,
    /// The request's cookie belongs to this session.
    pub is_current: bool,
    pub signed_in_at: Timestamp,
    pub expires_at: Timestamp,
}
