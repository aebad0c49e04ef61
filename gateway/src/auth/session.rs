//! Sessions of browsers: a token in a cookie that scripts can't read.

use api::Empty;
use api::sessions::{
    BrowserSession, CreateSession, DeleteSession, GetSession, RenewSession, SessionUser, SignInMethods,
};
use auth::Grants;
use http::StatusCode;
use http::header::{CACHE_CONTROL, ORIGIN, SET_COOKIE};
use model::resource::to_object;
use model::{AuditEvent, Timestamp, Token, User, Versioned};
use serde_json::json;

use super::{AuthMode, Location, tokens};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![GetSession, CreateSession, RenewSession, DeleteSession]
}

/// Metadata of tokens that a sign-in created. Only these can be renewed: other tokens may be short-lived on purpose.
pub(super) const SESSION_MARK: &str = "session";
/// Metadata of these tokens: the time of the sign-in, which a renewal keeps.
const SIGNED_IN_AT: &str = "signed_in_at";

impl Handler for GetSession {
    const SPEC: Spec = Spec::new("Get the browser's session and the available sign-in methods.", RouteAccess::Public);

    async fn handle(self, ctx: RequestContext) -> Result<Response<BrowserSession>> {
        let identity = match ctx.gateway.authenticator.identify(&ctx.headers, &ctx.query).await {
            // A key for webhooks is none for its user's data.
            Ok((identity, _)) => Some(identity).filter(|identity| identity.webhooks.is_empty()),
            Err(error) if error.status == StatusCode::UNAUTHORIZED => None,
            Err(error) => return Err(error),
        };
        show(&ctx, identity.map(|identity| user(&identity.user, &identity.grants, identity.expiry)))
    }
}

fn show(ctx: &RequestContext, user: Option<SessionUser>) -> Result<Response<BrowserSession>> {
    let auth = &ctx.gateway.options.auth;
    let ways = SignInMethods { password: matches!(auth.mode, AuthMode::Standalone(_)), sso: auth.sso.is_some() };
    Ok(Response::json(&BrowserSession { user, ways })?.header(CACHE_CONTROL, "no-store"))
}

fn user(name: &str, grants: &Grants, expires: Option<Timestamp>) -> SessionUser {
    let roles = grants.roles().map(str::to_owned).collect();
    SessionUser { name: name.to_owned(), roles, is_admin: grants.is_admin(), expires }
}

impl Handler for CreateSession {
    const SPEC: Spec =
        Spec::new("Sign a browser in with a password.", RouteAccess::Public).audited_as(AuditEvent::SignIn);

    /// Signs in like `POST /tokens`, but the token is only in the cookie.
    async fn handle(self, ctx: RequestContext) -> Result<Response<BrowserSession>> {
        let user = tokens::login(&ctx).await?;
        begin(&ctx, &user, ctx.services().now()).await
    }
}

impl Handler for RenewSession {
    const SPEC: Spec = Spec::new("Extend a browser's session.", RouteAccess::Login).only_for_people();

    /// Replaces the token by one that expires later. The old one stays valid until it expires, as other tabs may be
    /// using it. `auth.session_max_age` after the sign-in, the session ends all the same.
    async fn handle(self, ctx: RequestContext) -> Result<Response<BrowserSession>> {
        let token = stored_token(&ctx).await?.filter(|token| token.metadata.contains_key(SESSION_MARK));
        let token = token.ok_or_else(|| ApiError::bad_request("Only a browser session can be renewed."))?;
        let user = ctx.gateway.authenticator.owner_of(&token).await?;
        begin(&ctx, &user, signed_in_at(&token)).await
    }
}

/// Returns the time of the sign-in after which a token was created.
pub(super) fn signed_in_at(token: &Token) -> Timestamp {
    let noted = token.metadata.get(SIGNED_IN_AT).and_then(|value| Timestamp::parse_lenient(value.as_str()?));
    noted.unwrap_or_else(|| token.id.time())
}

/// Returns the token of the session cookie, if the caller was authenticated by that.
async fn stored_token(ctx: &RequestContext) -> Result<Option<Versioned<Token>>> {
    match super::authenticator::session_token(&ctx.headers).filter(|_| ctx.identity.location == Some(Location::Cookie))
    {
        Some(text) => Ok(tokens::find(ctx.services(), text).await?),
        None => Ok(None),
    }
}

/// Creates the token of a session that began at `signed_in_at`; 401 if that was too long ago.
pub(super) async fn issue(ctx: &RequestContext, user: &User, signed_in_at: Timestamp) -> Result<Token> {
    let auth = &ctx.gateway.options.auth;
    let end = signed_in_at.saturating_add(auth.session_max_age);
    let ttl = end.saturating_duration_since(ctx.services().now()).min(auth.token_ttl);
    if ttl.is_zero() {
        return Err(ApiError::unauthorized("Unauthorized - The session is too old: sign in again."));
    }
    let metadata = to_object(&json!({SESSION_MARK: true, SIGNED_IN_AT: signed_in_at}));
    tokens::issue(ctx, user, ttl, metadata).await
}

async fn begin(ctx: &RequestContext, owner: &User, signed_in_at: Timestamp) -> Result<Response<BrowserSession>> {
    let token = issue(ctx, owner, signed_in_at).await?;
    let grants = ctx.gateway.options.auth.access.grants(&owner.name).await?;
    let shown = user(&token.user, &grants, Some(token.expiry));
    Ok(show(ctx, Some(shown))?.header(SET_COOKIE, &cookie(ctx, &token)))
}

/// Returns the session cookie. Browsers drop cookies that are `Secure` if the page came without TLS; which of the two
/// holds is in the `Origin` that they send, also behind a proxy that ends TLS. Without a scheme there (`null`), the
/// configuration decides.
pub(super) fn cookie(ctx: &RequestContext, token: &Token) -> String {
    let scheme = ctx.header(ORIGIN.as_str()).and_then(|origin| origin.split_once("://")).map(|(scheme, _)| scheme);
    let is_secure = scheme.map_or(ctx.gateway.options.auth.cookie_secure, |scheme| scheme == "https");
    ctx.gateway.authenticator.cookie(&token.token, token.expiry, ctx.services().now(), is_secure)
}

impl Handler for DeleteSession {
    const SPEC: Spec = Spec::new("End a browser's session.", RouteAccess::Login);

    /// Revokes the token of the cookie.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        if ctx.identity.location != Some(Location::Cookie) {
            return Err(ApiError::bad_request("Only a browser session can be ended."));
        }
        if let Some(token) = stored_token(&ctx).await? {
            ctx.remove(&token).await?;
        }
        Ok(Response::no_content().header(SET_COOKIE, "auth-token=; Max-Age=0; Path=/; HttpOnly"))
    }
}
