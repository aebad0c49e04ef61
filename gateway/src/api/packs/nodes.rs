//! Deployment state of a pack on each node. StackStorm has no such endpoint.

use api::packs::{GetPackNodes, GetPackStates, PackNode, PackNodes, PackState, PackStates};
use auth::Permission;
use content::install::nodes::node_status;
use content::revisions::activation;
use model::{Pack, PackDeployment, PackNodeStatus};
use store::{Query, StoreExt};

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

fn state(deployment: &PackDeployment, report: &PackNodeStatus) -> PackState {
    match &report.error {
        _ if report.content != deployment.content => PackState::Behind,
        None => PackState::Ready,
        Some(_) => PackState::Failed,
    }
}

/// Returns the names of the nodes that are up and have packs.
fn nodes_up(ctx: &RequestContext) -> Vec<String> {
    ctx.services().nodes.as_ref().and_then(|nodes| nodes.nodes_with_packs()).unwrap_or_default()
}

impl Handler for GetPackStates {
    const SPEC: Spec = Spec::requires("Check whether all nodes have the installed packs.", Permission::PackList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackStates>> {
        let store = &ctx.services().store;
        let mut deployments = store.find_all::<PackDeployment>(&Query::all()).await?;
        deployments.retain(|deployment| ctx.shows_pack(&deployment.pack));
        let reports = store.find_all::<PackNodeStatus>(&Query::all()).await?;
        let up = nodes_up(&ctx);
        let state_of = |deployment: &PackDeployment| {
            let on_node = |node: &String| {
                let report = reports.iter().find(|report| report.pack == deployment.pack && report.node == *node);
                report.map_or(PackState::Behind, |report| state(deployment, report))
            };
            up.iter().map(on_node).max().unwrap_or(PackState::Ready)
        };
        Response::json(&PackStates(
            deployments.iter().map(|found| (found.pack.clone(), state_of(&found.doc))).collect(),
        ))
    }
}

/// Nodes that are down are shown with their last report.
impl Handler for GetPackNodes {
    const SPEC: Spec = Spec::requires("List the nodes on which a pack is active.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackNodes>> {
        let pack = ctx.by_field::<Pack>("ref").await?.doc.reference;
        let services = ctx.services();
        let failed = |error: content::InstallError| ApiError::unavailable(error.to_string());
        let Some(desired) = activation::desired_deployment(services, &pack).await.map_err(failed)? else {
            // A pack that was copied into the packs directory by hand has no desired revision.
            return Response::json(&PackNodes { pack, ..PackNodes::default() });
        };
        let reports = node_status::of_pack(services, &pack).await.map_err(failed)?;
        let up = nodes_up(&ctx);
        let silent = up.iter().filter(|name| reports.iter().all(|report| report.node != **name));
        let known = reports.iter().map(|report| (&report.node, Some(report))).chain(silent.map(|name| (name, None)));
        let nodes = known.map(|(name, report)| PackNode {
            node: name.clone(),
            up: up.contains(name),
            state: report.map_or(PackState::Behind, |report| state(&desired, report)),
            content: report.map(|report| report.content),
            error: report.and_then(|report| report.error.clone()),
            since: report.map(|report| report.at),
        });
        Response::json(&PackNodes {
            pack,
            content: Some(desired.content),
            size: Some(desired.size),
            source: Some(desired.source.clone()),
            installed_at: Some(desired.installed_at),
            nodes: nodes.collect(),
        })
    }
}
