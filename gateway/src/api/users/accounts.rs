//! Adding, disabling and removing users. Each change is one commit, conditional on the user's revision.

use api::Empty;
use api::accounts::{AddUser, AddedUser, GetAccount, RemoveUser, UpdateAccount, UserAccount, UserSource, UserStatus};
use auth::backend::FileUsers;
use domain::Feature;
use domain::access::action_token::OPERATOR;
use http::header::CACHE_CONTROL;
use model::{ApiKey, Block, Id, Object, Principal, Resource, RoleAssignment, User, Versioned};
use store::{Batch, Query as Find, StoreError};

use super::{departure, last_admin, names, passwords};
use crate::auth::passwords::{file_users, find_user};
use crate::auth::sign_out::revoke_outdated_tokens;
use crate::auth::tokens::ensure_user;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub(super) fn routes() -> Vec<Route> {
    routes_of![AddUser, RemoveUser, GetAccount, UpdateAccount]
}

/// Returns the users of the password file. One that can't be read has none, so that users can still be disabled.
pub(super) async fn readable_file(ctx: &RequestContext) -> Option<FileUsers> {
    file_users(&ctx.gateway).await.unwrap_or_else(|_| Some(FileUsers::new()))
}

/// Returns a user who isn't stored yet.
pub(super) fn unseen(ctx: &RequestContext, name: &str) -> User {
    User::new(Id::fresh(ctx.services().now()), name)
}

pub(super) fn describe(ctx: &RequestContext, user: &User, file: &FileUsers) -> UserAccount {
    let source = match file.contains_key(&user.name) {
        _ if user.account.is_managed => UserSource::Squall,
        true => UserSource::PasswordFile,
        false => UserSource::Other,
    };
    let status = match user.account.block {
        Some(Block::Disabled) => UserStatus::Disabled,
        _ if user.is_locked_out() => UserStatus::Removed,
        _ if user.account.is_invited() => UserStatus::Invited,
        _ => UserStatus::Active,
    };
    let expiry = user.account.link.as_ref().map(|link| link.expires_at);
    UserAccount { source, status, link_expires_at: expiry.filter(|at| *at > ctx.services().now()) }
}

fn unknown(name: &str) -> ApiError {
    ApiError::not_found(format!("There is no user \"{name}\"."))
}

/// Fails while nodes of an earlier release would ignore or undo a change. Also fails if the caller was disabled after the
/// credential was checked or cached, and could now undo that.
async fn require_changeable(ctx: &RequestContext) -> Result<()> {
    ctx.services().require(Feature::ACCOUNTS)?;
    let caller = find_user(ctx.services(), &ctx.identity.user).await?;
    // Commands on the node's host work even if a user of their name is disabled.
    if caller.is_some_and(|caller| caller.account.block.is_some() && caller.name != OPERATOR) {
        return Err(ApiError::unauthorized("Unauthorized"));
    }
    Ok(())
}

/// Returns the user whom a request changes; 404 for unknown and removed users.
pub(super) async fn to_change(ctx: &RequestContext, name: &str, file: &FileUsers) -> Result<Versioned<User>> {
    require_changeable(ctx).await?;
    if file.contains_key(name) {
        ensure_user(ctx, name, Object::new()).await?;
    }
    let user = find_user(ctx.services(), name).await?;
    if user.is_none() && [ctx.services().settings.system_user.as_str(), Principal::SENSOR_USER].contains(&name) {
        return Err(ApiError::bad_request(format!(
            "\"{name}\" has no account to change: Squall runs rules or sensors under this name. Disable those, or change \
             its roles."
        )));
    }
    user.filter(|user| user.account.block != Some(Block::Removed)).ok_or_else(|| unknown(name))
}

/// Commits a batch that ends a user's sessions, and tells all nodes.
pub(super) async fn commit(ctx: &RequestContext, batch: Batch, user: &User) -> Result<()> {
    ctx.services().store.commit(batch).await?;
    ctx.publish_change::<User>(user.id);
    revoke_outdated_tokens(&ctx.gateway, user).await;
    Ok(())
}

impl Handler for AddUser {
    const SPEC: Spec = Spec::new("Add a user.", RouteAccess::Admin).only_for_people().confidential();

    async fn handle(self, ctx: RequestContext) -> Result<Response<AddedUser>> {
        let body = Self::body(&ctx)?;
        ctx.audit.set_resource(&body.name);
        require_changeable(&ctx).await?;
        passwords::backend(&ctx)?;
        names::require_available(&ctx, &body.name).await?;
        let mut user = unseen(&ctx, &body.name);
        user.account.is_managed = true;
        let link = match &body.password {
            Some(password) => {
                user.account.password_hash = Some(ctx.gateway.passwords.hash_new(&user.name, &password.0).await?);
                None
            }
            None => Some(passwords::new_link(&ctx, &mut user)),
        };
        match ctx.insert(&user).await {
            Err(StoreError::Duplicate { .. }) => return Err(names::taken(&user.name, "this user already exists")),
            inserted => inserted?,
        }
        Ok(Response::created(&AddedUser { name: user.name, link })?.header(CACHE_CONTROL, "no-store"))
    }
}

impl Handler for GetAccount {
    const SPEC: Spec = Spec::new("Get a user's source and status.", RouteAccess::Login);

    async fn handle(self, ctx: RequestContext) -> Result<Response<UserAccount>> {
        if self.name != ctx.identity.user && !ctx.identity.is_admin() {
            return Err(ApiError::forbidden("Administrator access required for other users' accounts"));
        }
        let file = readable_file(&ctx).await.unwrap_or_default();
        let user = match find_user(ctx.services(), &self.name).await? {
            Some(user) => user.doc,
            None if file.contains_key(&self.name) => unseen(&ctx, &self.name),
            None => return Err(unknown(&self.name)),
        };
        Response::json(&describe(&ctx, &user, &file))
    }
}

impl Handler for UpdateAccount {
    const SPEC: Spec = Spec::new("Disable or enable a user.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<UserAccount>> {
        let is_enabled = Self::body(&ctx)?.enabled;
        ctx.audit.replace_resource(&format!("{}: {}", self.name, if is_enabled { "enable" } else { "disable" }));
        let file = readable_file(&ctx).await.unwrap_or_default();
        let mut user = to_change(&ctx, &self.name, &file).await?;
        if is_enabled {
            if user.doc.account.block.take().is_some() {
                user = ctx.update(user).await?;
            }
            return Response::json(&describe(&ctx, &user, &file));
        }
        let mut batch = last_admin::begin_block(&ctx, &user.name).await?;
        user.doc.account.set_block(Block::Disabled);
        batch.update(&user);
        commit(&ctx, batch, &user).await?;
        departure::settle(Response::json(&describe(&ctx, &user, &file))?, ctx.services(), &user.name).await
    }
}

impl Handler for RemoveUser {
    const SPEC: Spec = Spec::new("Remove a user.", RouteAccess::Admin).only_for_people().strict();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let (store, name) = (&ctx.services().store, self.name.as_str());
        let mut user = to_change(&ctx, name, &readable_file(&ctx).await.unwrap_or_default()).await?;
        let mut batch = last_admin::begin_block(&ctx, name).await?;
        if !user.account.is_managed {
            return Err(ApiError::bad_request(format!(
                "\"{name}\" wasn't added in Squall. Disable the user, or remove them from the password file, directory \
                 service or identity provider."
            )));
        }
        for id in store.ids(ApiKey::COLLECTION, &Find::eq("user", name)).await? {
            batch.delete::<ApiKey>(id, None);
        }
        crate::api::shares::keep_limits_of_rules(&ctx, name).await?;
        for id in store.ids(RoleAssignment::COLLECTION, &Find::eq("user", name)).await? {
            batch.delete::<RoleAssignment>(id, None);
        }
        // The name of an invitation that nobody has accepted is free again.
        let is_unused =
            user.account.is_invited() && user.nicknames.is_empty() && names::find_data(&ctx, name).await?.is_none();
        user.doc.account.set_block(Block::Removed);
        user.doc.provider_access = None;
        if is_unused {
            batch.delete::<User>(user.id, Some(user.rev));
        } else {
            batch.update(&user);
        }
        commit(&ctx, batch, &user).await?;
        ctx.publish_change::<ApiKey>(user.id);
        ctx.publish_change::<RoleAssignment>(user.id);
        departure::settle(Response::no_content(), ctx.services(), name).await
    }
}
