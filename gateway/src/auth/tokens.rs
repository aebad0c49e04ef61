//! Endpoints of the auth service.

use std::time::{Duration, Instant};

use api::tokens::{CreateToken, TokenInput, TokenValidation, ValidateToken};
use domain::{Feature, Services};
use http::header::{CACHE_CONTROL, HeaderName};
use model::{AuditEvent, Id, Object, RoleAssignment, Token, User, Versioned};
use store::{Condition, Query as Find, StoreError, StoreExt};

use ::auth::AuthBackend;
use ::auth::rbac::sync_groups;

use super::passwords::{self, UNCHECKED, Verified};
use super::{AuthMode, removed_users};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![CreateToken, ValidateToken]
}

fn refused() -> ApiError {
    ApiError::unauthorized("Invalid or missing credentials")
}

/// Returns user and password of a Basic `Authorization` header.
fn basic(ctx: &RequestContext) -> Option<(String, String)> {
    super::schemes::basic(&ctx.headers).filter(|(user, _)| !user.is_empty())
}

/// Returns the user if the password is right. If that takes too long, because of the backend or of other attempts, the
/// answer is 503: a login occupies a slot among the requests that are worked on, and others need it.
pub async fn authenticate(
    ctx: &RequestContext,
    backend: &dyn AuthBackend,
    user: &str,
    password: &str,
) -> Result<Option<Verified>> {
    let check = async {
        let admitted = ctx.gateway.throttle.admit(user, ctx.audit.caller.client, Instant::now()).await;
        let this_try = admitted.map_err(|wait| {
            let seconds = wait.as_secs().max(1);
            let fault = format!("Too many failed logins: try again in {seconds} seconds.");
            ApiError::too_many(fault, seconds)
        })?;
        let found = Box::pin(passwords::check(&ctx.gateway, backend, user, password)).await?;
        if found.is_some() {
            this_try.succeeded();
        } else {
            this_try.failed();
        }
        Ok(found)
    };
    let longest = ctx.gateway.options.limits.login;
    tokio::time::timeout(longest, check).await.unwrap_or_else(|_| {
        Err(ApiError::unavailable(UNCHECKED).detail(format!("the backend has not answered within {longest:?}")))
    })
}

/// Authenticates the caller and returns the user. A user whom the backend had lost is back now.
pub(super) async fn login(ctx: &RequestContext) -> Result<User> {
    let (name, verified) = match &ctx.gateway.options.auth.mode {
        AuthMode::Standalone(backend) => {
            let verified = check_login(ctx, backend.as_ref()).await?;
            (verified.user.name.clone(), Some(verified))
        }
        AuthMode::Proxy => (forwarded_user(ctx).await?, None),
    };
    if model::Principal::parse(&name).is_team() {
        return Err(refused());
    }
    ctx.audit.set_user(&name);
    let user = ensure_user(ctx, &name, Object::new()).await?;
    let is_proven = verified.as_ref().map_or(!user.account.is_managed, |verified| verified.holds_for(&user));
    if !is_proven || user.account.block.is_some() {
        return Err(refused());
    }
    if let Some(groups) = verified.and_then(|verified| verified.user.groups) {
        sync_roles(ctx, &name, &groups).await;
    }
    removed_users::admit(&ctx.gateway, &name).await?;
    Ok(user)
}

/// Returns the user whom a trusted proxy names.
async fn forwarded_user(ctx: &RequestContext) -> Result<String> {
    let peer = ctx.audit.caller.peer;
    if !ctx.gateway.options.auth.front_ends.is_trusted(peer, &ctx.headers) {
        tracing::warn!(?peer, "rejected a login that didn't come from a trusted proxy");
        return Err(refused());
    }
    let forwarded = ctx.header("x-forwarded-user").filter(|user| !user.is_empty()).map(str::to_owned);
    let name = forwarded.or_else(|| basic(ctx).map(|(user, _)| user)).ok_or_else(refused)?;
    // Keys of users are stored as `user:name`: a name with a colon could be another user's key.
    if name.contains(':') || passwords::is_managed_name(ctx.services(), &name).await? {
        return Err(refused());
    }
    Ok(name)
}

async fn check_login(ctx: &RequestContext, backend: &dyn AuthBackend) -> Result<Verified> {
    let (user, password) = basic(ctx).ok_or_else(refused)?;
    let Some(found) = authenticate(ctx, backend, &user, &password).await? else {
        tracing::warn!(user, "login refused");
        // Other names may be passwords, typed into the wrong field.
        if ctx.services().store.find_first::<User>(&Find::eq("name", user.as_str())).await?.is_some() {
            ctx.audit.set_user(&user);
        }
        return Err(refused());
    };
    Ok(found)
}

/// Updates the user's roles from these groups. After a failure the roles stay as they are, and the login succeeds.
pub(super) async fn sync_roles(ctx: &RequestContext, user: &str, groups: &[String]) {
    let auth = &ctx.gateway.options.auth;
    if !auth.sync_groups || !auth.access.enabled() {
        return;
    }
    match sync_groups(ctx.services().store.as_ref(), user, groups).await {
        Ok(true) => ctx.publish_change::<RoleAssignment>(Id::fresh(ctx.services().now())),
        Ok(false) => {}
        Err(error) => tracing::warn!(user, %error, "can't synchronize the user's groups; roles are unchanged"),
    }
}

impl Handler for CreateToken {
    const SPEC: Spec = Spec::new("Log in and get a token.", RouteAccess::Public).audited_as(AuditEvent::SignIn);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Token>> {
        // A body that can't be parsed is rejected before the credentials are checked.
        let body = Self::body(&ctx)?;
        let caller = login(&ctx).await?;
        let user = match requested_user(&ctx, &caller, &body).await? {
            Some(name) => ensure_user(&ctx, &name, Object::new()).await?,
            None => caller,
        };
        if user.account.block.is_some() {
            return Err(ApiError::forbidden(format!("User \"{}\" was disabled or removed.", user.name)));
        }
        let ttl = token_ttl(&ctx, &user, body.ttl)?;
        let token = issue(&ctx, &user, ttl, Object::new()).await?;
        let api_url = ctx.gateway.options.api_url.as_deref().unwrap_or("http://127.0.0.1:9101");
        let response = Response::created(&token)?.header(CACHE_CONTROL, "no-store");
        Ok(response.header(HeaderName::from_static("x-api-url"), api_url))
    }
}

/// Creates a token. It is invalid if the user's sessions were ended after `user` was read.
pub(super) async fn issue(ctx: &RequestContext, user: &User, ttl: Duration, metadata: Object) -> Result<Token> {
    let now = ctx.services().now();
    let mut token = Token {
        id: Id::fresh(now),
        user: user.name.clone(),
        token: uuid::Uuid::new_v4().simple().to_string(),
        expiry: now.saturating_add(ttl),
        metadata,
        service: false,
    };
    token.set_generation(user.account.session_generation);
    let services = ctx.services();
    services
        .store
        .insert(&if services.supports(Feature::PROTECTED_SECRETS) { token.hashed() } else { token.clone() })
        .await?;
    ctx.audit.set_resource(&user.name);
    Ok(token)
}

pub(super) async fn find(services: &Services, token: &str) -> Result<Option<Versioned<Token>>, StoreError> {
    let find = Find::filter(Condition::In("token", Token::stored_forms(token)));
    services.store.find_first::<Token>(&find).await
}

fn token_ttl(ctx: &RequestContext, user: &User, seconds: Option<u64>) -> Result<Duration> {
    let auth = &ctx.gateway.options.auth;
    let max = if user.is_service { auth.service_token_ttl } else { auth.token_ttl };
    let given = seconds.map_or(max, Duration::from_secs);
    if given > max {
        let (given, max) = (given.as_secs(), max.as_secs());
        return Err(ApiError::bad_request(format!("TTL specified {given} is greater than max allowed {max}.")));
    }
    Ok(given)
}

/// Returns the other user for whom a service account requests a token.
async fn requested_user(ctx: &RequestContext, caller: &User, body: &TokenInput) -> Result<Option<String>> {
    let other = body.user.clone().filter(|name| !name.is_empty());
    let nickname = body.impersonate_user.as_deref().filter(|name| !name.is_empty());
    if other.is_none() && nickname.is_none() {
        return Ok(None);
    }
    if !caller.is_service {
        return Err(ApiError::bad_request("Current user is not a service and cannot request impersonated tokens"));
    }
    let Some(nickname) = nickname else { return Ok(other) };
    let Some(origin) = body.nickname_origin.as_deref().filter(|origin| !origin.is_empty()) else {
        return Err(ApiError::bad_request(format!("Nickname origin is not provided for nickname '{nickname}'")));
    };
    let users = ctx.services().store.find_all::<User>(&Find::all()).await?;
    let found = users.into_iter().find(|user| user.nicknames.get(origin).and_then(|n| n.as_str()) == Some(nickname));
    let unknown = || ApiError::bad_request(format!("Could not locate user {nickname}@{origin}"));
    Ok(Some(found.ok_or_else(unknown)?.doc.name))
}

/// Returns the user, who is created at the first login, with these nicknames.
pub async fn ensure_user(ctx: &RequestContext, name: &str, nicknames: Object) -> Result<User> {
    let store = &ctx.services().store;
    let find = Find::eq("name", name);
    if let Some(user) = store.find_first::<User>(&find).await? {
        return Ok(user.doc);
    }
    let id = Id::fresh(ctx.services().now());
    let user = User { nicknames, ..User::new(id, name) };
    match store.insert(&user).await {
        Ok(()) => Ok(user),
        // Another login of the same user came first.
        Err(StoreError::Duplicate { .. }) => {
            let user = store.find_first::<User>(&find).await?;
            Ok(user.ok_or_else(|| ApiError::internal("user vanished"))?.doc)
        }
        Err(error) => Err(error.into()),
    }
}

impl Handler for ValidateToken {
    const SPEC: Spec = Spec::new("Validate a token.", RouteAccess::Login).audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<TokenValidation>> {
        let token = Self::body(&ctx)?.token.filter(|token| !token.is_empty());
        let token = token.ok_or_else(|| ApiError::bad_request("Token is not provided."))?;
        Response::json(&TokenValidation { valid: ctx.gateway.authenticator.is_valid(&token).await? })
    }
}
