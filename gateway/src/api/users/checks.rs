//! Checks of a user's permissions, which clients make before they offer an operation.

use api::users::{
    CheckOwnPermissions, CheckUserPermissions, OwnPermissions, PermissionCheck, PermissionChecks, PermissionDecision,
};
use auth::rbac::{find_reason, roles_of};
use auth::{Permission, ResourceKind, Target};
use domain::executions::Change;
use domain::executions::start::{blocked_users, trial};
use model::{AuditEvent, Execution};

use crate::api::executions::status::control_request;
use crate::api::trigger_instances::can_re_emit;
use crate::auth::authorization;
use crate::auth::host_approvers::Mandate;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec};
use crate::lookup;

const MAX_CHECKS: usize = 500;

/// A [`PermissionCheck`] of a permission that exists.
struct Check {
    permission: Permission,
    uid: Option<String>,
}

/// Returns the resource with this uid. Uids of pack content have the pack in the middle.
fn target(uid: &str) -> Target {
    let mut parts = uid.splitn(3, ':');
    match (parts.next(), parts.next(), parts.next()) {
        (Some(kind), Some(pack), Some(name)) => Target::in_pack(kind, pack, name),
        _ => Target::plain(uid),
    }
}

/// Returns the checks in the body; 400 for unknown permissions.
fn parse_checks(PermissionChecks { checks }: PermissionChecks) -> Result<Vec<Check>> {
    if checks.len() > MAX_CHECKS {
        return Err(ApiError::bad_request(format!("There are more than {MAX_CHECKS} checks.")));
    }
    let parse = |PermissionCheck { permission: name, uid }| match Permission::parse(&name) {
        Some(permission) => Ok(Check { permission, uid }),
        None => Err(ApiError::bad_request(format!("There is no permission \"{name}\"."))),
    };
    checks.into_iter().map(parse).collect()
}

async fn is_allowed(ctx: &RequestContext, Check { permission, uid }: Check) -> Result<bool> {
    let (services, grants) = (ctx.services(), &ctx.identity.grants);
    let Some(uid) = uid else {
        return Ok(grants.can(permission)
            || (permission == Permission::InquiryList && !Mandate::of(services, &ctx.identity).await?.is_empty()));
    };
    if grants.can_on(permission, &target(&uid)) {
        return Ok(true);
    }
    match uid.split_once(':') {
        Some(("execution", id)) if permission.kind() == ResourceKind::Execution => {
            let Some(execution) = lookup::by_id::<Execution>(services, id).await? else { return Ok(false) };
            if permission == Permission::ExecutionStop {
                return Ok(control_request(ctx, &execution, Change::Cancel).is_permitted(services, &execution).await?);
            }
            Ok(grants.can_on(permission, &authorization::find_target(services, &execution).await?))
        }
        Some(("trigger_instance", id)) if permission == Permission::TriggerAll => can_re_emit(ctx, id).await,
        Some(("policy", name)) => {
            authorization::has_as_creator(services, &ctx.identity.user, permission, &name.replacen(':', ".", 1)).await
        }
        _ => Ok(false),
    }
}

impl Handler for CheckOwnPermissions {
    const SPEC: Spec =
        Spec::new("Check the current user's permissions.", RouteAccess::Login).audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<OwnPermissions>> {
        let mut allowed = Vec::new();
        for check in parse_checks(Self::body(&ctx)?)? {
            allowed.push(is_allowed(&ctx, check).await?);
        }
        Response::json(&OwnPermissions { allowed })
    }
}

impl Handler for CheckUserPermissions {
    const SPEC: Spec = Spec::new("Check a user's permissions and the roles that grant them.", RouteAccess::Admin)
        .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<PermissionDecision>>> {
        let checks = parse_checks(Self::body(&ctx)?)?;
        let roles = roles_of(ctx.services().store.as_ref(), &self.name).await?;
        let is_enabled = ctx.gateway.options.auth.access.enabled();
        let block = blocked_users::refusal_of(ctx.services(), &self.name).await?.map(|reason| reason.to_string());
        let mut decisions = Vec::new();
        for Check { permission, uid } in &checks {
            // Only teams have global permissions on resources.
            let is_on_resource =
                !permission.is_global() || permission.is_per_pack() || permission.kind() == ResourceKind::Inquiry;
            let target = uid.as_deref().filter(|_| is_on_resource).map(target);
            let reason = find_reason(&roles, *permission, target.as_ref());
            let is_granted = !is_enabled || reason.is_some();
            let mut refusal = block.clone().filter(|_| is_granted);
            if is_granted
                && *permission == Permission::ActionExecute
                && let Some(name) = uid.as_deref().and_then(|uid| uid.strip_prefix("action:"))
                && let Some(action) = ctx.services().catalog.action(&name.replacen(':', ".", 1)).await?
            {
                refusal = trial::refusal_of_request(ctx.services(), &self.name, &action).await?;
            }
            decisions.push(PermissionDecision { allowed: is_granted && refusal.is_none(), reason, refusal });
        }
        Response::json(&decisions)
    }
}
