//! Checks that a route gets the warnings of nodes.

use anyhow::Result;
use api::packs::{ListPacks, PackListQuery};
use api::rbac_switch::{GetRbacStatus, RbacStatusQuery};
use api::routes::{ListRoutes, RouteListQuery};
use api::teams::ListTeams;
use api_client::IntoRequest;
use domain::routes::node_warnings::recipients;

use super::Finding;
use crate::api_client::ApiClient;

const TOPIC: &str = "routes";

/// Returns nothing for an installation without routes, which is monitored in another way.
pub(super) async fn check(api: &ApiClient) -> Option<Finding> {
    match is_unheard(api).await {
        Ok(false) => None,
        Ok(true) => Some(Finding::note(
            TOPIC,
            "no route gets the warnings of nodes, such as low disk space or an expiring certificate",
            "Add \"node\" to the events of the route that your operators read. It must be enabled, and belong to no team.",
        )),
        Err(error) => {
            Some(Finding::note(TOPIC, format!("not checked: {error:#}"), "Try again when the node is ready."))
        }
    }
}

/// Returns `true` if there are routes, but none gets the warnings.
async fn is_unheard(api: &ApiClient) -> Result<bool> {
    let mut query = RouteListQuery::default();
    query.list.page.limit = Some(-1);
    let routes = Vec::from_iter(api.call(ListRoutes.query(&query)).await?.into_iter().map(|route| route.definition));
    if routes.is_empty() {
        return Ok(false);
    }
    let mut query = PackListQuery::default();
    query.list.page.limit = Some(-1);
    let packs = api.call(ListPacks.query(&query)).await?;
    let has_roles = api.call(GetRbacStatus.query(&RbacStatusQuery::default())).await?.enabled;
    let teams = if has_roles { api.call(ListTeams).await? } else { Vec::new() };
    let has_team = |pack: &str| teams.iter().flat_map(|team| &team.packs).any(|owned| owned == pack);
    Ok(recipients(routes, &packs, has_team).is_empty())
}
