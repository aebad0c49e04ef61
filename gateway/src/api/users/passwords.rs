//! Setting passwords: by an administrator, with the current one, or with a single-use link.
//!
//! A link's token is in the fragment of its URL and in the bodies of requests, so no server or proxy logs it. The user's
//! document has its hash, and loses it in the commit that sets the password.

use std::time::Duration;

use api::Empty;
use api::accounts::{
    ChangeOwnPassword, CheckPasswordLink, Confidential, CreatePasswordLink, PasswordLink, PasswordLinkOwner,
    RedeemPasswordLink, SetPassword,
};
use auth::AuthBackend;
use auth::backend::FileUsers;
use domain::Feature;
use domain::access::action_token::OPERATOR;
use http::StatusCode;
use http::header::CACHE_CONTROL;
use model::{AuditEvent, Token, User, Versioned};
use store::Batch;
use subtle::ConstantTimeEq;

use super::accounts;
use crate::auth::passwords::{find_user, follow_file, observe_file};
use crate::auth::{AuthMode, tokens};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::lookup;
use crate::routes::routes_of;

const INVITATION_TTL: Duration = Duration::from_secs(72 * 3600);
const RESET_LINK_TTL: Duration = Duration::from_secs(24 * 3600);

pub(super) fn routes() -> Vec<Route> {
    routes_of![SetPassword, CreatePasswordLink, ChangeOwnPassword, CheckPasswordLink, RedeemPasswordLink]
}

/// Returns the password backend; 400 if this node checks no passwords.
pub(super) fn backend(ctx: &RequestContext) -> Result<&dyn AuthBackend> {
    match &ctx.gateway.options.auth.mode {
        AuthMode::Standalone(backend) => Ok(backend.as_ref()),
        AuthMode::Proxy => Err(ApiError::bad_request("A proxy signs users in here. Manage users and passwords there.")),
    }
}

/// Gives a user a new link, which replaces the previous one.
pub(super) fn new_link(ctx: &RequestContext, user: &mut User) -> PasswordLink {
    let token = format!("{}-{}", user.id, hex::encode(rand::random::<[u8; 20]>()));
    let ttl = if user.account.is_invited() { INVITATION_TTL } else { RESET_LINK_TTL };
    let expires_at = ctx.services().now().saturating_add(ttl);
    let created_by = (ctx.identity.user != OPERATOR).then(|| ctx.identity.user.clone());
    user.account.link = Some(model::PasswordLink { token_hash: Token::hash_of(&token), created_by, expires_at });
    let url = format!("{}/set-password#{token}", ctx.services().settings.webui_base_url.trim_end_matches('/'));
    PasswordLink { url: Confidential(url), token: Confidential(token), expires_at }
}

/// Returns `true` if a user is an administrator who isn't locked out.
async fn can_create_links(ctx: &RequestContext, name: &str) -> Result<bool> {
    let is_locked_out = find_user(ctx.services(), name).await?.is_some_and(|user| user.doc.is_locked_out());
    Ok(!is_locked_out && ctx.gateway.options.auth.access.grants(name).await?.is_admin())
}

/// A user whose password the store can keep: one who was added, or is in the password file.
struct PasswordOwner {
    user: Versioned<User>,
    file: FileUsers,
}

impl PasswordOwner {
    async fn from_name(ctx: &RequestContext, name: &str) -> Result<Self> {
        backend(ctx)?;
        let file = accounts::readable_file(ctx).await.unwrap_or_default();
        let user = accounts::to_change(ctx, name, &file).await?;
        if !user.account.is_managed && !file.contains_key(name) {
            return Err(ApiError::bad_request(format!(
                "Squall doesn't manage the password of \"{name}\". Change it in the directory service or identity provider."
            )));
        }
        Ok(Self { user: follow_file(&ctx.gateway, user, &file).await?, file })
    }

    /// Returns the user of a valid link. All other tokens get the same 403.
    async fn from_link(ctx: &RequestContext, token: &str) -> Result<Self> {
        let invalid = || {
            let fault =
                "This link has expired, was already used, or is incomplete. Ask an administrator for a new one.";
            ApiError::forbidden(fault).field("token")
        };
        let (hash, now) = (Token::hash_of(token), ctx.services().now());
        let has_link = |user: &User| {
            let link = user.account.link.as_ref().filter(|link| now < link.expires_at);
            link.is_some_and(|link| link.token_hash.as_bytes().ct_eq(hash.as_bytes()).into())
        };
        let (id, _) = token.split_once('-').ok_or_else(invalid)?;
        let user =
            lookup::by_id::<User>(ctx.services(), id).await?.filter(|user| has_link(&user.doc)).ok_or_else(invalid)?;
        ctx.services().require(Feature::ACCOUNTS)?;
        let creator = user.account.link.as_ref().and_then(|link| link.created_by.as_deref());
        if let Some(creator) = creator
            && !can_create_links(ctx, creator).await?
        {
            return Err(invalid());
        }
        let file = accounts::readable_file(ctx).await.unwrap_or_default();
        let user = follow_file(&ctx.gateway, user, &file).await?;
        let is_present = user.account.is_managed || file.contains_key(&user.name);
        if is_present && has_link(&user.doc) { Ok(Self { user, file }) } else { Err(invalid()) }
    }

    /// Sets the password, and ends all sessions except the one that makes this request.
    async fn set_password(self, ctx: &RequestContext, password: &str) -> Result<()> {
        let Self { mut user, file } = self;
        let hash = ctx.gateway.passwords.hash_new(&user.name, password).await?;
        let generation = user.account.session_generation;
        user.doc.account.set_password(Some(hash));
        observe_file(ctx.services(), &mut user.doc, &file);
        let mut batch = Batch::new();
        batch.update(&user);
        if ctx.identity.user == user.name
            && let Some(mut token) = ctx.gateway.authenticator.token_of(&ctx.headers, &ctx.query).await?
            && token.user == user.name
            && token.generation() == generation
        {
            token.doc.set_generation(user.account.session_generation);
            batch.update(&token);
        }
        accounts::commit(ctx, batch, &user).await
    }
}

impl Handler for SetPassword {
    const SPEC: Spec = Spec::new("Set a user's password.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let body = Self::body(&ctx)?;
        PasswordOwner::from_name(&ctx, &self.name).await?.set_password(&ctx, &body.password.0).await?;
        Ok(Response::no_content())
    }
}

impl Handler for CreatePasswordLink {
    const SPEC: Spec = Spec::new("Create a single-use link that sets a user's password.", RouteAccess::Admin)
        .only_for_people()
        .confidential();

    async fn handle(self, ctx: RequestContext) -> Result<Response<PasswordLink>> {
        let PasswordOwner { mut user, file } = PasswordOwner::from_name(&ctx, &self.name).await?;
        if user.account.block.is_some() {
            let fault = format!("\"{}\" is disabled. Enable the user first.", user.name);
            return Err(ApiError::new(StatusCode::CONFLICT, fault));
        }
        let link = new_link(&ctx, &mut user.doc);
        observe_file(ctx.services(), &mut user.doc, &file);
        ctx.update(user).await?;
        Ok(Response::created(&link)?.header(CACHE_CONTROL, "no-store"))
    }
}

impl Handler for ChangeOwnPassword {
    const SPEC: Spec = Spec::new("Change the current user's password.", RouteAccess::Login).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let (body, name) = (Self::body(&ctx)?, ctx.identity.user.as_str());
        ctx.audit.set_resource(name);
        // Read first: if the password changes after its check, the commit has a conflict.
        let owner = PasswordOwner::from_name(&ctx, name).await?;
        if tokens::authenticate(&ctx, backend(&ctx)?, name, &body.current_password.0).await?.is_none() {
            return Err(ApiError::forbidden("The current password is incorrect.").field("current_password"));
        }
        owner.set_password(&ctx, &body.password.0).await?;
        Ok(Response::no_content())
    }
}

impl Handler for CheckPasswordLink {
    const SPEC: Spec =
        Spec::new("Check a password link without using it up.", RouteAccess::Public).audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PasswordLinkOwner>> {
        let owner = PasswordOwner::from_link(&ctx, &Self::body(&ctx)?.token.0).await?;
        Response::json(&PasswordLinkOwner { name: owner.user.doc.name })
    }
}

impl Handler for RedeemPasswordLink {
    const SPEC: Spec = Spec::new("Set a password with a single-use link.", RouteAccess::Public);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PasswordLinkOwner>> {
        let body = Self::body(&ctx)?;
        let owner = PasswordOwner::from_link(&ctx, &body.token.0).await?;
        let name = owner.user.name.clone();
        ctx.audit.set_user(&name);
        ctx.audit.set_resource(&name);
        owner.set_password(&ctx, &body.password.0).await?;
        Response::json(&PasswordLinkOwner { name })
    }
}
