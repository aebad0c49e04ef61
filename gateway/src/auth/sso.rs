//! Single sign-on of browsers at an identity provider.
//!
//! The state of a sign-on isn't kept on the node, as the browser may come back to another one. It is in a cookie that
//! only this cluster can sign.

use std::time::Duration;

use api::sessions::{BeginSso, CompleteSso, GetSso, SsoStatus};
use api::{Empty, Raw};
use auth::SsoError;
use auth::sso::{PendingLogin, Provider, SsoUser};
use http::StatusCode;
use http::header::{CACHE_CONTROL, CONTENT_SECURITY_POLICY, LOCATION, REFERRER_POLICY, SET_COOKIE};
use model::{AuditEvent, Object, RoleAssignment, Timestamp, Token, User};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use store::{Condition, Query as Find, StoreExt};
use url::Url;
use url::form_urlencoded::byte_serialize;

use super::authenticator::cookies;
use super::{AuthMode, passwords, provider_check, session, tokens};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![GetSso, BeginSso, CompleteSso]
}

/// Prefix of the cookies that hold pending sign-ons: each tab of a browser has its own.
const COOKIE: &str = "squall-sign-on-";
/// Number of characters of the state that follow the prefix.
const MARK: usize = 12;
/// Maximum number of pending sign-ons in a browser; the first ones are dropped.
const MAX_PENDING_SIGN_ONS: usize = 8;
/// Cookie that StackStorm's web UI reads after a sign-on.
const UI_COOKIE: &str = "st2-auth-token";
const PURPOSE: &str = "sign-on";
/// Time after which a pending sign-on expires.
const SIGN_ON_TIMEOUT: Duration = Duration::from_secs(600);

#[derive(Serialize, Deserialize)]
struct PendingSignOn {
    pending: PendingLogin,
    /// Page to which the browser returns in the end.
    back: String,
    until: Timestamp,
    /// The page that asked needs no cookie that scripts can read.
    #[serde(default)]
    session_only: bool,
}

impl Handler for GetSso {
    const SPEC: Spec = Spec::new("Check whether single sign-on is enabled.", RouteAccess::Public);

    async fn handle(self, ctx: RequestContext) -> Result<Response<SsoStatus>> {
        Response::json(&SsoStatus { enabled: ctx.gateway.options.auth.sso.is_some() })
    }
}

fn provider(ctx: &RequestContext) -> Result<&Provider> {
    ctx.gateway.options.auth.sso.as_deref().ok_or_else(|| ApiError::not_found("Single sign-on is not configured."))
}

impl Handler for BeginSso {
    const SPEC: Spec = Spec::new("Redirect a browser to the identity provider.", RouteAccess::Public);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let provider = provider(&ctx)?;
        let (url, pending) = provider.begin().await.map_err(fault)?;
        let back = way_back(&ctx, provider);
        let until = ctx.services().now().saturating_add(SIGN_ON_TIMEOUT);
        let name = cookie_name(&pending.state);
        let session_only = Self::query(&ctx)?.session_only;
        let text =
            serde_json::to_string(&PendingSignOn { pending, back, until, session_only }).map_err(ApiError::internal)?;
        let sealed = ctx.gateway.options.action_tokens.sign_text(PURPOSE, &text);
        let cookie = format!("{name}={sealed}; {}", attributes(&ctx, SIGN_ON_TIMEOUT, true));
        let response = Response::no_content().status(StatusCode::TEMPORARY_REDIRECT);
        let response = response.header(LOCATION, &url).header(SET_COOKIE, &cookie).header(CACHE_CONTROL, "no-store");
        let others: Vec<&str> =
            cookies(&ctx.headers).map(|(name, _)| name).filter(|name| name.starts_with(COOKIE)).collect();
        let left = others.iter().take((others.len() + 1).saturating_sub(MAX_PENDING_SIGN_ONS));
        Ok(left.fold(response, |response, name| response.header(SET_COOKIE, &clear_cookie(&ctx, name))))
    }
}

impl Handler for CompleteSso {
    const SPEC: Spec = Spec::new("OpenID Connect callback.", RouteAccess::Public).audited_as(AuditEvent::SignIn);

    /// Completes the sign-on when the browser comes back.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Raw>> {
        let provider = provider(&ctx)?;
        let query = Self::query(&ctx)?;
        if let Some(error) = query.error {
            return Err(fault(SsoError::Refused(format!("the provider returned an error: {error}"))));
        }
        let (Some(state), Some(code)) = (query.state.as_deref(), query.code.as_deref()) else {
            return Err(fault(SsoError::Refused("the provider returned no authorization code".to_owned())));
        };
        let now = ctx.services().now();
        let name = cookie_name(state);
        let sealed = cookies(&ctx.headers).find(|(other, _)| *other == name).map(|(_, sealed)| sealed);
        let known = sealed.and_then(|sealed| ctx.gateway.options.action_tokens.verify_text(PURPOSE, sealed));
        let under_way = known.and_then(|text| serde_json::from_str::<PendingSignOn>(&text).ok());
        let Some(under_way) = under_way.filter(|under_way| under_way.until > now) else {
            return Err(fault(SsoError::Refused("no sign-on is in progress in this browser".to_owned())));
        };
        let person = provider.finish(under_way.pending, state, code).await.map_err(fault)?;
        let user = user_of(&ctx, provider, &person).await?;
        if user.account.block.is_some() {
            ctx.audit.set_user(&user.name);
            return Err(fault(SsoError::Refused(format!("{} was disabled or removed", user.name))));
        }
        if let Some(groups) = &person.groups {
            tokens::sync_roles(&ctx, &user.name, groups).await;
        }
        provider_check::admit(&ctx.gateway, &user.name, person.refresh_token.as_ref()).await?;
        ctx.audit.set_user(&user.name);
        let token = session::issue(&ctx, &user, now).await?;
        tracing::info!(user = user.name, "signed on at the identity provider");
        let response = signed_on(&under_way.back).header(SET_COOKIE, &session::cookie(&ctx, &token));
        let response =
            if under_way.session_only { response } else { response.header(SET_COOKIE, &ui_cookie(&ctx, &token)?) };
        Ok(response.header(SET_COOKIE, &clear_cookie(&ctx, &name)))
    }
}

/// Returns the user that a person signs on as. Unless the provider is set up to name local users, names of existing
/// local users are rejected: people may choose their names there, and the provider's `st2admin` isn't the
/// administrator. Users that were created by a sign-on have a nickname, with the issuer as origin and the provider's
/// subject as value; nobody else can sign on as them. Nobody can sign on as the system user or a team.
async fn user_of(ctx: &RequestContext, provider: &Provider, person: &SsoUser) -> Result<User> {
    let (name, issuer) = (person.user.as_str(), provider.issuer());
    let refused = |more: &str| Err(fault(SsoError::Refused(format!("{name} is a local user{more}"))));
    if name == ctx.services().settings.system_user || model::Principal::parse(name).is_team() {
        return refused("");
    }
    if name != name.to_lowercase() && passwords::is_managed_name(ctx.services(), name).await? {
        return refused("");
    }
    if provider.options.local_users {
        let user = tokens::ensure_user(ctx, name, Object::new()).await?;
        // The option is about the backend's users.
        if !user.account.is_managed {
            return Ok(user);
        }
    }
    if let AuthMode::Standalone(backend) = &ctx.gateway.options.auth.mode
        && backend.is_local_user(name).await.map_err(|error| fault(SsoError::Unavailable(error.to_string())))?
    {
        return refused("");
    }
    let subject = Value::from(person.subject.as_str());
    let unless_known = format!(", unless a definition file gives it the nickname {subject} of {issuer}");
    if is_expected(ctx, name).await? {
        return refused(&unless_known);
    }
    let user = tokens::ensure_user(ctx, name, Object::from_iter([(issuer.to_owned(), subject.clone())])).await?;
    if user.nicknames.get(issuer) != Some(&subject) {
        return refused(&unless_known);
    }
    Ok(user)
}

/// Returns `true` if roles were assigned to this name before there was such a user: they aren't meant for the first
/// person who takes the name.
async fn is_expected(ctx: &RequestContext, name: &str) -> Result<bool> {
    let store = &ctx.services().store;
    if store.find_first::<User>(&Find::eq("name", name)).await?.is_some() {
        return Ok(false);
    }
    let teams = auth::rbac::stored_teams(&**store).await?;
    if auth::rbac::teams::named_members(&teams).iter().any(|(member, _)| *member == name) {
        return Ok(true);
    }
    let given = Find::eq("user", name).and(Condition::Eq("is_remote", false.into()));
    Ok(store.find_first::<RoleAssignment>(&given).await?.is_some())
}

fn ui_cookie(ctx: &RequestContext, token: &Token) -> Result<String> {
    let json = serde_json::to_string(token).map_err(ApiError::internal)?;
    // Scripts decode it with decodeURIComponent, which leaves a plus alone.
    let encoded = byte_serialize(json.as_bytes()).collect::<String>().replace('+', "%20");
    Ok(format!("{UI_COOKIE}={encoded}; {}", attributes(ctx, ctx.gateway.options.auth.token_ttl, false)))
}

/// Returns the page that leads back to the one that asked for the sign-on.
fn signed_on(back: &str) -> Response<Raw> {
    let back = back.replace('&', "&amp;").replace('"', "&quot;").replace('<', "&lt;");
    let page = format!(
        "<!DOCTYPE html><html><head><meta charset=\"utf-8\"><meta http-equiv=\"refresh\" content=\"0; url={back}\">\
         <title>Signed on</title></head><body><a href=\"{back}\">Continue</a></body></html>"
    );
    Response::raw("text/html; charset=UTF-8", page)
        .header(CACHE_CONTROL, "no-store")
        .header(REFERRER_POLICY, "no-referrer")
        .header(CONTENT_SECURITY_POLICY, "default-src 'none'; base-uri 'none'; frame-ancestors 'none'")
}

/// Returns the page that asked for the sign-on if its origin is allowed, otherwise the front page: redirects to any
/// site would help phishing.
fn way_back(ctx: &RequestContext, provider: &Provider) -> String {
    let own = Url::parse(&provider.options.redirect_url).map(|url| url.origin());
    let asked = ctx.header("referer").and_then(|text| Url::parse(text).ok());
    if let Some(asked) = asked {
        let origin = asked.origin();
        let is_ours = own.as_ref().is_ok_and(|own| *own == origin);
        if is_ours || ctx.gateway.cors.names(&origin.ascii_serialization()) {
            return asked.to_string();
        }
    }
    own.map_or_else(|_| "/".to_owned(), |own| format!("{}/", own.ascii_serialization()))
}

/// Returns a cookie's attributes. `SameSite` is always `Lax`, as the browser comes back from the provider's site.
fn attributes(ctx: &RequestContext, life: Duration, hidden: bool) -> String {
    let secure = if ctx.gateway.options.auth.cookie_secure { "; Secure" } else { "" };
    let hidden = if hidden { "; HttpOnly" } else { "" };
    format!("Max-Age={}; Path=/; SameSite=Lax{secure}{hidden}", life.as_secs())
}

fn cookie_name(state: &str) -> String {
    COOKIE.chars().chain(state.chars().take(MARK)).collect()
}

/// Returns the `Set-Cookie` value that deletes a sign-on's cookie.
fn clear_cookie(ctx: &RequestContext, name: &str) -> String {
    format!("{name}=; {}", attributes(ctx, Duration::ZERO, true))
}

/// Converts an error; the client doesn't learn its reason, which is only logged.
fn fault(error: SsoError) -> ApiError {
    let answer = match &error {
        SsoError::Refused(reason) => {
            tracing::warn!(reason, "sign-on refused");
            ApiError::unauthorized("Invalid or missing credentials")
        }
        SsoError::Options(_) | SsoError::Unavailable(_) => {
            ApiError::unavailable("The identity provider is unavailable.")
        }
    };
    answer.detail(error)
}
