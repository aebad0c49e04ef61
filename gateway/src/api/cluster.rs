//! `/v1/cluster`: the group of nodes, and the work that it has to do. These paths are Squall's own.

use std::collections::BTreeMap;

use api::Empty;
use api::cluster::{
    ClusterMember, ClusterNode, ClusterStatus, ClusterWork, CordonMember, GetClusterRedundancy, GetClusterStatus,
    GetClusterWork, ListClusterNodes, NewLeader, NodeCordon, OldestWaitingExecution, Redundancy, RemoveMember,
    TransferLeadership, UncordonMember,
};
use auth::Permission;
use domain::Feature;
use domain::executions::record::unfinished;
use model::{Cordon, Execution, Id, NodeState, Resource, Versioned};
use store::{Condition, Order, Query, StoreExt};

use super::executions::visibility;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::options::{Cluster, ClusterError};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        GetClusterStatus,
        ListClusterNodes,
        GetClusterRedundancy,
        GetClusterWork,
        RemoveMember,
        CordonMember,
        UncordonMember,
        TransferLeadership
    ]
}

fn group(ctx: &RequestContext) -> Result<&dyn Cluster> {
    ctx.gateway.options.cluster.as_deref().ok_or_else(ApiError::no_route)
}

impl Handler for GetClusterStatus {
    const SPEC: Spec = Spec::new("Get the cluster's status.", RouteAccess::Login).only_for_insiders();

    async fn handle(self, ctx: RequestContext) -> Result<Response<ClusterStatus>> {
        let mut status = group(&ctx)?.status().await?;
        if let Some(scope) = ctx.identity.grants.scope(Permission::SensorTypeList) {
            // Duties have no pack.
            let is_visible = |name: &str| name.split_once('.').is_none_or(|(pack, _)| scope.packs.contains(pack));
            status.partitions.retain(|assignment| is_visible(&assignment.sensor));
            status.leases.retain(|lease| is_visible(&lease.name));
        }
        Response::json(&status)
    }
}

impl Handler for ListClusterNodes {
    const SPEC: Spec = Spec::new("Get node health.", RouteAccess::Login).only_for_insiders();

    /// The state of the node that answers is that of this moment; those of others may be [`NodeState::MAX_AGE`] old.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<ClusterNode>>> {
        let (services, status) = (ctx.services(), group(&ctx)?.status().await?);
        let ids: Vec<Id> = status.members.iter().map(|member| NodeState::derive_id(&member.name)).collect();
        let mut states = services.store.find_all::<NodeState>(&Query::filter(Condition::IdIn(ids))).await?;
        let own = ctx.gateway.options.readiness.state(&status.node, services.now()).await;
        states.retain(|other| other.id != own.id);
        states.push(Versioned { rev: 0, doc: own });
        let cordons = services.store.find_all::<Cordon>(&Query::all()).await?;
        let show = |member: &ClusterMember| {
            let name = &member.name;
            let session = status.sessions.iter().find(|session| session.node == *name);
            let cordon = cordons.iter().find(|cordon| cordon.node == *name);
            ClusterNode {
                name: name.clone(),
                address: member.address.clone(),
                is_leader: status.leader.as_ref() == Some(name),
                is_voter: member.voter,
                lag: member.lag,
                // A node without a session counts as down: others have taken over its work.
                is_up: session.is_some_and(|session| !session.suspended),
                is_draining: session.is_some_and(|session| session.draining),
                cordon: cordon.map(|cordon| NodeCordon { user: cordon.user.clone(), at: cordon.at }),
                roles: session.map(|session| session.roles.clone()),
                state: states.iter().find(|state| state.node == *name).map(|state| state.doc.clone().into()),
            }
        };
        Response::json(&status.members.iter().map(show).collect())
    }
}

impl Handler for GetClusterRedundancy {
    const SPEC: Spec =
        Spec::new("Check whether the cluster can lose another machine.", RouteAccess::Login).only_for_insiders();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Redundancy>> {
        Response::json(&group(&ctx)?.redundancy().await)
    }
}

impl Handler for RemoveMember {
    const SPEC: Spec = Spec::new("Remove a node.", RouteAccess::Admin).only_for_people();

    /// Responds once the member has left the group.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let member = self.name;
        group(&ctx)?.remove(&member).await?;
        if let Err(error) = ctx.services().store.remove::<Cordon>(Cordon::derive_id(&member)).await {
            tracing::warn!(member, %error, "a node that joins under this name stays cordoned if this one was");
        }
        tracing::info!(member, user = ctx.identity.user, "a member was removed from the cluster");
        Ok(Response::no_content())
    }
}

impl Handler for CordonMember {
    const SPEC: Spec = Spec::new("Cordon a node so that it gets no new work.", RouteAccess::Admin).only_for_people();

    /// The cordon outlasts restarts of the member.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let (services, node) = (ctx.services(), self.name);
        require_member(&ctx, &node).await?;
        if !services.supports(Feature::CORDONS) {
            return Err(ClusterError::Refused("Nodes can be cordoned once all of them are upgraded.".to_owned()).into());
        }
        let cordon = Cordon { id: Cordon::derive_id(&node), node, user: ctx.identity.user.clone(), at: services.now() };
        services.store.insert_or_ignore(&cordon).await?;
        services.publish_change::<Cordon>(cordon.id);
        Ok(Response::no_content())
    }
}

impl Handler for UncordonMember {
    const SPEC: Spec = Spec::new("Uncordon a node.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        require_member(&ctx, &self.name).await?;
        let id = Cordon::derive_id(&self.name);
        ctx.services().store.remove::<Cordon>(id).await?;
        ctx.services().publish_change::<Cordon>(id);
        Ok(Response::no_content())
    }
}

/// Returns 404 unless a member has this name.
async fn require_member(ctx: &RequestContext, name: &str) -> Result<()> {
    let status = group(ctx)?.status().await?;
    let names: Vec<&str> = status.members.iter().map(|member| member.name.as_str()).collect();
    if !names.contains(&name) {
        let text = format!("\"{name}\" is not a member of the cluster. Its members are: {}", names.join(", "));
        return Err(ApiError::not_found(text));
    }
    Ok(())
}

impl Handler for TransferLeadership {
    const SPEC: Spec = Spec::new("Transfer leadership to another node.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<NewLeader>> {
        let to = Self::body(&ctx)?.to;
        let leader = group(&ctx)?.transfer(to.as_deref()).await?;
        tracing::info!(leader, user = ctx.identity.user, "leadership was transferred");
        Response::json(&NewLeader { leader })
    }
}

impl From<ClusterError> for ApiError {
    fn from(error: ClusterError) -> Self {
        match error {
            ClusterError::NotFound(text) => Self::not_found(text),
            ClusterError::Refused(text) => Self::new(http::StatusCode::CONFLICT, text),
            ClusterError::Unavailable(text) => Self::unavailable(text),
        }
    }
}

/// Maximum number of executions that are counted for each status.
const MAX_COUNT: u64 = 100_000;

impl Handler for GetClusterWork {
    const SPEC: Spec = Spec::requires("Count waiting and running executions.", Permission::ExecutionList);

    /// Counts only the executions that the caller may see.
    async fn handle(self, ctx: RequestContext) -> Result<Response<ClusterWork>> {
        let store = &ctx.services().store;
        let visible = Query { conds: visibility::conditions(&ctx, &[]).await?, ..Query::default() };
        let mut counts = BTreeMap::new();
        let mut oldest: Option<Execution> = None;
        for status in unfinished::statuses() {
            let query = visible.clone().and(Condition::Eq("status", status.into()));
            let count = store.count_up_to(Execution::COLLECTION, &query, MAX_COUNT).await?;
            counts.insert(status, count);
            if count > 0 && status.is_unclaimed() {
                let first = store.find_first::<Execution>(&query.order(Order::Asc("start_timestamp"))).await?;
                let first = first.map(|found| found.doc);
                oldest = oldest.into_iter().chain(first).min_by_key(|execution| execution.start_timestamp);
            }
        }
        let oldest = oldest.map(|Execution { id, action, status, start_timestamp, .. }| OldestWaitingExecution {
            id,
            action,
            status,
            start_timestamp,
        });
        Response::json(&ClusterWork { counts, oldest })
    }
}
