//! Direct assignments of roles.

use api::Empty;
use api::rbac::{CreateRoleAssignment, DeleteRoleAssignment, NewRoleAssignment};
use auth::rbac::direct::{guarded_batch, is_admin_role};
use auth::rbac::shares::shared_action;
use auth::rbac::{ADMIN, SYSTEM_ADMIN};
use domain::Feature;
use http::StatusCode;
use model::{Principal, Role, RoleAssignment, User};
use store::{Batch, Condition, Query as Find, StoreError, StoreExt};

use crate::auth::AuthMode;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec};

impl Handler for CreateRoleAssignment {
    const SPEC: Spec = Spec::new("Assign a role to a user.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<RoleAssignment>> {
        ctx.services().require(Feature::DIRECT_ASSIGNMENTS)?;
        let NewRoleAssignment { user, role } = Self::body(&ctx)?;
        note_resource(&ctx, &user, &role);
        let store = &*ctx.services().store;
        let mut batch = guarded_batch(store).await?;
        if !is_built_in(&ctx, &user) {
            require_user(&ctx, &user, "user").await?;
        }
        let assignment = RoleAssignment::direct(&user, &role, format!("Assigned by {}", ctx.identity.user));
        let stored = store.find_first::<Role>(&Find::eq("name", role.as_str())).await?;
        if stored.is_none() || shared_action(&assignment).is_some() {
            return Err(ApiError::bad_request(format!("There is no role \"{role}\" to assign.")).field("role"));
        }
        batch.insert_or_ignore(&assignment);
        commit(&ctx, batch).await?;
        ctx.gateway.publish_change::<RoleAssignment>(assignment.id);
        Response::json(&assignment)
    }
}

impl Handler for DeleteRoleAssignment {
    const SPEC: Spec = Spec::new("Remove a direct role assignment.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let store = &*ctx.services().store;
        let mut batch = guarded_batch(store).await?;
        let assignment = ctx.by_id::<RoleAssignment>().await?.doc;
        let RoleAssignment { id, user, role, source, .. } = &assignment;
        note_resource(&ctx, user, role);
        if !assignment.is_direct() {
            return Err(conflict(format!("The role {role} of {user} comes from \"{source}\". Remove it there.")));
        }
        if is_admin_role(role) && ctx.gateway.options.auth.access.enabled() {
            let admins = Find::filter(Condition::In("role", vec![ADMIN.into(), SYSTEM_ADMIN.into()]));
            let admins = store.find_all::<RoleAssignment>(&admins).await?;
            let others: Vec<String> = admins.into_iter().filter(|row| row.id != *id).map(|row| row.doc.user).collect();
            // Behind a proxy or with PAM, it isn't known who has a password.
            let with_login = super::users::last_admin::administrators(&ctx).await?;
            let is_last = !with_login.is_empty() && !others.iter().any(|other| with_login.contains(other));
            if is_last || !has_person(&ctx, &others).await? {
                return Err(conflict("No administrator would be left. Make another user an administrator first."));
            }
        }
        super::shares::keep_limits_of_rules(&ctx, user).await?;
        batch.delete::<RoleAssignment>(*id, None);
        commit(&ctx, batch).await?;
        ctx.gateway.publish_change::<RoleAssignment>(*id);
        Ok(Response::no_content())
    }
}

pub(super) fn conflict(fault: impl ToString) -> ApiError {
    ApiError::new(StatusCode::CONFLICT, fault)
}

/// Commits a [`guarded_batch`]; 409 if the roles have changed since it was made.
pub(super) async fn commit(ctx: &RequestContext, batch: Batch) -> Result<()> {
    match ctx.services().store.commit(batch).await {
        Ok(_) => Ok(()),
        Err(StoreError::Stale { .. } | StoreError::Duplicate { .. }) => {
            Err(conflict("Someone else changed the roles at the same time. Try again."))
        }
        Err(error) => Err(error.into()),
    }
}

/// Names the user and the role in the audit log.
pub(super) fn note_resource(ctx: &RequestContext, user: &str, role: &str) {
    ctx.audit.replace_resource(&format!("{user}: {role}"));
}

/// Returns `true` for the users as which rules and sensors act.
fn is_built_in(ctx: &RequestContext, user: &str) -> bool {
    user == ctx.services().settings.system_user || user == Principal::SENSOR_USER
}

/// Returns `true` if one of the users is a person who can sign in.
pub(super) async fn has_person(ctx: &RequestContext, users: &[String]) -> Result<bool> {
    for user in users {
        if !is_built_in(ctx, user) && can_sign_in(ctx, user).await? {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Like [`is_active`], but returns `false` for a user who has yet to accept an invitation.
pub(super) async fn can_sign_in(ctx: &RequestContext, name: &str) -> Result<bool> {
    let stored = ctx.services().store.find_first::<User>(&Find::eq("name", name)).await?;
    Ok(stored.is_none_or(|user| !user.account.is_invited()) && is_active(ctx, name).await?)
}

/// Returns `true` if the store or the password backend has the user, who isn't locked out.
async fn is_active(ctx: &RequestContext, name: &str) -> Result<bool> {
    if let Some(user) = ctx.services().store.find_first::<User>(&Find::eq("name", name)).await? {
        return Ok(!user.is_locked_out());
    }
    let AuthMode::Standalone(backend) = &ctx.gateway.options.auth.mode else { return Ok(false) };
    let found = backend.find_users(&[name.to_owned()]).await.map_err(ApiError::unavailable)?;
    Ok(found.is_some_and(|found| found.contains(name)))
}

/// Returns 400 unless the user [is active](is_active). A role for a misspelled name would go to whoever gets that name.
pub(super) async fn require_user(ctx: &RequestContext, name: &str, field: &str) -> Result<()> {
    if is_active(ctx, name).await? {
        return Ok(());
    }
    let fault = format!("There is no active user \"{name}\". Add the user first, or have them sign in once.");
    Err(ApiError::bad_request(fault).field(field))
}
