//! Roles, role assignments and permission types, and the definitions from which roles and assignments are made.

use api::rbac::{
    Applied, ApplyRbacDefinitions, CheckRbacDefinitions, CreateRoleAssignment, Definitions, DeleteRoleAssignment,
    GetPermissionTypes, GetRbacDefinitions, GetRole, GetRoleAssignment, ListPermissionTypes, ListRoleAssignments,
    ListRoles, PermissionTypes, PermissionTypesByResource, RbacPreview, Role,
};
use api::rbac_switch::{EnableRbac, GetRbacStatus};
use api::shares::{GetActionShares, ShareAction, UnshareAction};
use auth::Permission;
use auth::rbac::apply::{apply_to_version, preview, version};
use auth::rbac::direct::{is_admin_role, kept_warnings};
use auth::rbac::permissions::ResourceKind;
use auth::rbac::{ApplyError, stored_definitions};
use domain::executions::start::affected::team_warnings;
use model::{AuditEvent, Id, RoleAssignment, Versioned};
use serde::Serialize;
use store::{Condition, Order, Query as Find, StoreExt};

use super::definition_warnings::with_lines;
use crate::http::{
    ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec, count_headers, etag, find_all,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        ListPermissionTypes,
        GetPermissionTypes,
        ListRoles,
        GetRole,
        ListRoleAssignments,
        GetRoleAssignment,
        CreateRoleAssignment,
        DeleteRoleAssignment,
        GetRbacStatus,
        EnableRbac,
        GetActionShares,
        ShareAction,
        UnshareAction,
        GetRbacDefinitions,
        CheckRbacDefinitions,
        ApplyRbacDefinitions
    ]
}

/// Describes all permissions that can be granted on a kind of resources; for packs, also those on their content.
fn described(kind: ResourceKind) -> PermissionTypes {
    let entry = |permission: Permission| (permission.to_string(), permission.describe());
    PermissionTypes(kind.grantable().into_iter().map(entry).collect())
}

impl Handler for ListPermissionTypes {
    const SPEC: Spec = Spec::new("List permission types.", RouteAccess::Admin);

    async fn handle(self, _: RequestContext) -> Result<Response<PermissionTypesByResource>> {
        let all = ResourceKind::ALL.iter().map(|kind| (kind.as_str().to_owned(), described(*kind))).collect();
        Response::json(&PermissionTypesByResource(all))
    }
}

impl Handler for GetPermissionTypes {
    const SPEC: Spec = Spec::new("List the permission types of a resource type.", RouteAccess::Admin);

    async fn handle(self, _: RequestContext) -> Result<Response<PermissionTypes>> {
        let name = &self.resource_type;
        let kind =
            ResourceKind::parse(name).ok_or_else(|| ApiError::not_found(format!("Invalid resource type: {name}")))?;
        Response::json(&described(kind))
    }
}

/// Answers with all of a list, and their number.
fn counted<T, A: Serialize + From<T>>(rows: Vec<Versioned<T>>) -> Result<Response<Vec<A>>> {
    let shown: Vec<A> = rows.into_iter().map(|row| row.doc.into()).collect();
    Ok(count_headers(Response::json(&shown)?, shown.len() as u64, None))
}

impl Handler for ListRoles {
    const SPEC: Spec = Spec::new("List roles.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Role>>> {
        let mut find = Find::all().order(Order::Asc("name"));
        find.conds.extend(Self::query(&ctx)?.system.map(|system| Condition::Eq("system", system.into())));
        counted(find_all::<model::Role>(&ctx, find).await?)
    }
}

impl Handler for GetRole {
    const SPEC: Spec = Spec::new("Get a role.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Role>> {
        Response::json(&ctx.by_field::<model::Role>("name").await?.doc.into())
    }
}

impl Handler for ListRoleAssignments {
    const SPEC: Spec = Spec::new("List role assignments.", RouteAccess::Login);

    /// Lists all assignments for administrators, and the caller's own for others.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<RoleAssignment>>> {
        let query = Self::query(&ctx)?;
        let mut find = Find::all().order(Order::Asc("user")).order(Order::Asc("role"));
        for (field, value) in [("user", &query.user), ("role", &query.role), ("source", &query.source)] {
            find.conds.extend(value.as_deref().map(|value| Condition::Eq(field, value.into())));
        }
        find.conds.extend(query.remote.map(|remote| Condition::Eq("is_remote", remote.into())));
        if !ctx.identity.is_admin() {
            find.conds.push(Condition::Eq("user", ctx.identity.user.as_str().into()));
        }
        counted(find_all::<RoleAssignment>(&ctx, find).await?)
    }
}

impl Handler for GetRoleAssignment {
    const SPEC: Spec = Spec::new("Get a role assignment.", RouteAccess::Login);

    async fn handle(self, ctx: RequestContext) -> Result<Response<RoleAssignment>> {
        let row = ctx.by_id::<RoleAssignment>().await?;
        if !ctx.identity.is_admin() && row.user != ctx.identity.user {
            // The response doesn't even tell that the assignment exists.
            return Err(ApiError::unknown_id(&self.id));
        }
        Response::json(&row.doc)
    }
}

impl From<ApplyError> for ApiError {
    fn from(error: ApplyError) -> Self {
        match error {
            ApplyError::Definitions(error) => Self::bad_request(error),
            ApplyError::Superseded => etag::precondition_failed(),
            ApplyError::Store(error) => error.into(),
        }
    }
}

fn parse_definitions(ctx: &RequestContext) -> Result<Definitions> {
    let definitions: Definitions = serde_json::from_value(ctx.parsed_body()?).map_err(ApiError::bad_request)?;
    if definitions.teams.as_ref().is_some_and(|teams| !teams.is_empty()) {
        ctx.services().require(domain::Feature::TEAMS)?;
    }
    Ok(definitions)
}

impl Handler for GetRbacDefinitions {
    const SPEC: Spec = Spec::new("Export role definitions.", RouteAccess::Admin).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Definitions>> {
        let store = ctx.services().store.as_ref();
        // Read first: a change of the definitions that are read afterwards then has another version.
        let version = version(store).await?;
        let definitions = stored_definitions(store).await?;
        match version {
            Some(version) => Response::versioned(&definitions, &version),
            None => Response::json(&definitions),
        }
    }
}

impl Handler for CheckRbacDefinitions {
    const SPEC: Spec = Spec::new("Preview the changes that role definitions would make.", RouteAccess::Admin)
        .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<RbacPreview>> {
        let definitions = parse_definitions(&ctx)?;
        let store = ctx.services().store.as_ref();
        let changes = preview(store, &definitions).await?;
        let user = ctx.identity.user.as_str();
        let files = definitions.assignments.iter().filter(|file| file.enabled && file.username == user);
        let by_file = files.flat_map(|file| &file.roles).any(|role| is_admin_role(role));
        let stored = store.find_all::<RoleAssignment>(&Find::eq("user", user)).await?;
        // At the next login, the user's groups give what the new mappings say.
        let is_mapped = |row: &RoleAssignment| {
            let mut files = definitions.mappings.iter().filter(|file| file.enabled && file.file_path == row.source);
            files.any(|file| file.roles.contains(&row.role))
        };
        let stays = |row: &RoleAssignment| row.is_direct() || (row.is_remote && is_mapped(row));
        let keeps_admin = by_file || stored.iter().any(|row| is_admin_role(&row.role) && stays(row));
        Response::json(&RbacPreview { changes, keeps_admin })
    }
}

impl Handler for ApplyRbacDefinitions {
    const SPEC: Spec = Spec::new("Replace role definitions.", RouteAccess::Admin).only_for_people().versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Applied>> {
        let definitions = parse_definitions(&ctx)?;
        let store = ctx.services().store.as_ref();
        let expected = match version(store).await? {
            Some(version) => ctx.expected(&ctx.check_preconditions(version)?),
            None if ctx.header("if-match").is_some() => return Err(etag::precondition_failed()),
            None => None,
        };
        let before = auth::rbac::stored_teams(store).await?;
        let applied = apply_to_version(store, &definitions, expected).await?;
        ctx.publish_change::<RoleAssignment>(Id::fresh(ctx.services().now()));
        tracing::info!(user = ctx.identity.user, ?applied, "role definitions were applied");
        let after = auth::rbac::stored_teams(store).await?;
        let mut warnings = team_warnings(store, &before, &after).await?;
        warnings.extend(content::lint::offer_warnings(ctx.services(), &before, &after).await?);
        warnings.extend(kept_warnings(store, &definitions).await?);
        Ok(with_lines(Response::json(&applied)?, warnings, |more| format!("Further warnings: {more}.")))
    }
}
