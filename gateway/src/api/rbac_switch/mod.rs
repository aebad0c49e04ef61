//! The switch that turns RBAC on for all nodes. It is committed together with the assignments that must exist by then.

mod plan;

use api::rbac_switch::{EnableRbac, GetRbacStatus, RbacStatus, RbacSwitchInput};
use auth::rbac::direct::guarded_batch;
use model::{NodeReport, RbacObstacle, RbacSwitch, RoleAssignment};
use store::{Query as Find, StoreExt};

use super::rbac_assignments::{commit, conflict};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec};

impl Handler for GetRbacStatus {
    const SPEC: Spec = Spec::new("Get the state of RBAC, or preview turning it on.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<RbacStatus>> {
        let query = Self::query(&ctx)?;
        Response::json(&status(&ctx, query.administrator.as_deref()).await?)
    }
}

impl Handler for EnableRbac {
    const SPEC: Spec = Spec::new("Turn RBAC on for all nodes.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<RbacStatus>> {
        let RbacSwitchInput { enabled, administrator, allow_node_user } = Self::body(&ctx)?;
        ctx.audit.set_resource("switch");
        if !enabled {
            let fault = "To turn RBAC off, set rbac.enable = false on every node, and restart them.";
            return Err(ApiError::bad_request(fault).field("enabled"));
        }
        let mut batch = guarded_batch(&*ctx.services().store).await?;
        let before = status(&ctx, administrator.as_deref()).await?;
        let Some(plan) = &before.plan else { return Response::json(&before) };
        if !plan.obstacles.is_empty() {
            return Err(conflict(plan.obstacles.join(" ")));
        }
        let allows_node_user = allow_node_user == Some(true);
        if !allows_node_user && !plan.nodes_without_action_user.is_empty() {
            let fault = format!(
                "On {}, actions run as the node's own user, who can read its secrets. Run the node as root with a \
                 system user, or allow the node's own user.",
                plan.nodes_without_action_user.join(", ")
            );
            return Err(conflict(fault).field("allow_node_user"));
        }
        let (id, user) = (RbacSwitch::only_id(), ctx.identity.user.clone());
        for assignment in &plan.assignments {
            batch.insert_or_ignore(assignment);
        }
        batch.insert(&RbacSwitch { id, user, at: ctx.services().now(), allows_node_user });
        commit(&ctx, batch).await?;
        tracing::info!(user = ctx.identity.user, allows_node_user, "RBAC was turned on");
        // Read before the change is published, so that this node's subscribers find RBAC on.
        let after = status(&ctx, None).await;
        ctx.gateway.publish_change::<RbacSwitch>(id);
        ctx.gateway.publish_change::<RoleAssignment>(id);
        Response::json(&after?)
    }
}

async fn status(ctx: &RequestContext, administrator: Option<&str>) -> Result<RbacStatus> {
    let access = &ctx.gateway.options.auth.access;
    if !access.enabled() {
        access.forget();
    }
    let switch = access.switch().await?;
    let (enabled, nodes) = (access.enabled(), node_obstacles(ctx).await?);
    let plan = if enabled { None } else { Some(Box::pin(plan::make(ctx, administrator, &nodes)).await?) };
    let exempt = nodes.into_iter().filter(|(_, obstacle)| *obstacle == RbacObstacle::ConfiguredOff);
    Ok(RbacStatus {
        enabled,
        configured: access.configured(),
        enabled_by: switch.map(|switch| switch.user.clone()),
        enabled_at: switch.map(|switch| switch.at),
        exempt_nodes: exempt.map(|(node, _)| node).collect(),
        plan,
    })
}

/// Returns the obstacles that the cluster's members reported when they last started.
async fn node_obstacles(ctx: &RequestContext) -> Result<Vec<(String, RbacObstacle)>> {
    let reports = ctx.services().store.find_all::<NodeReport>(&Find::all()).await?;
    let mut found: Vec<_> =
        reports.into_iter().filter_map(|report| Some((report.doc.node, report.doc.rbac_obstacle?))).collect();
    if let Some(cluster) = ctx.gateway.options.cluster.as_deref().filter(|_| !found.is_empty()) {
        let members = cluster.status().await?.members;
        found.retain(|(node, _)| members.iter().any(|member| member.name == *node));
    }
    found.sort_by(|a, b| a.0.cmp(&b.0));
    Ok(found)
}
