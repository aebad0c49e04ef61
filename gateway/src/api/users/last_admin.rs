//! Keeps an administrator who can sign in.

use std::collections::HashSet;

use auth::backend::FileUsers;
use auth::rbac::apply::version;
use auth::rbac::{ADMIN, SYSTEM_ADMIN, ensure_system_roles};
use http::StatusCode;
use model::{Presence, RoleAssignment, User};
use store::{Batch, Condition, Query as Find, StoreExt};

use super::accounts::readable_file;
use crate::http::{ApiError, RequestContext, Result};

/// Returns the batch in which a user may be blocked; 409 for the last administrator and for the caller.
///
/// The batch updates the version of the role definitions. So of two administrators who block each other, one has a
/// conflict and is checked again.
pub(super) async fn begin_block(ctx: &RequestContext, name: &str) -> Result<Batch> {
    let store = ctx.services().store.as_ref();
    ensure_system_roles(store).await?;
    let mut batch = Batch::new();
    batch.update(&version(store).await?.ok_or_else(|| ApiError::internal("the system roles are missing"))?);
    let admins = administrators(ctx).await?;
    let fault = if admins.len() == 1 && admins.contains(name) {
        format!("\"{name}\" is the last administrator who can sign in. Make another user an administrator first.")
    } else if name == ctx.identity.user {
        "You can't disable or remove yourself. Ask another administrator.".to_owned()
    } else {
        return Ok(batch);
    };
    Err(ApiError::new(StatusCode::CONFLICT, fault))
}

/// Returns the administrators who can sign in. Without RBAC, every user is one.
pub(crate) async fn administrators(ctx: &RequestContext) -> Result<HashSet<String>> {
    let (store, file) = (&ctx.services().store, readable_file(ctx).await);
    let mut names: HashSet<String> = file.iter().flat_map(|file| file.keys().cloned()).collect();
    for user in store.find_all::<User>(&Find::all()).await? {
        if can_sign_in(ctx, &user, file.as_ref()) {
            names.insert(user.doc.name);
        } else {
            names.remove(&user.name);
        }
    }
    if ctx.gateway.options.auth.access.enabled() {
        let of_admins = Find::filter(Condition::In("role", vec![ADMIN.into(), SYSTEM_ADMIN.into()]));
        let assignments = store.find_all::<RoleAssignment>(&of_admins).await?;
        names = assignments.into_iter().map(|row| row.doc.user).filter(|name| names.contains(name)).collect();
    }
    Ok(names)
}

fn can_sign_in(ctx: &RequestContext, user: &User, file: Option<&FileUsers>) -> bool {
    let has_password = match file {
        _ if user.account.is_managed => user.account.password_hash.is_some(),
        Some(file) => file.contains_key(&user.name),
        None => user.presence == Some(Presence::Known),
    };
    // With `local_users`, a sign-on leaves no nickname, so only the caller's session shows that it works.
    let has_session = user.name == ctx.identity.user && ctx.identity.expiry.is_some();
    let signs_on = ctx.gateway.options.auth.sso.as_ref().is_some_and(|provider| {
        user.nicknames.contains_key(provider.issuer()) || (provider.options.local_users && has_session)
    });
    !user.is_locked_out() && (has_password || signs_on)
}
