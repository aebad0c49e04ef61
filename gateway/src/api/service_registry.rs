//! StackStorm's service registry, derived from the sessions and roles of the nodes.

use std::collections::BTreeMap;

use api::service_registry::{
    ListServiceGroups, ListServiceMembers, ServiceCapabilities, ServiceGroups, ServiceKind, ServiceMember,
    ServiceMembers,
};
use model::NodeReport;
use store::{Query, StoreExt};

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListServiceGroups, ListServiceMembers]
}

/// Roles of nodes, and the services that each stands for. The workflow engine runs where schedulers do.
const SERVICES: [(&str, &[&str]); 5] = [
    ("api", &["api", "auth", "stream"]),
    ("scheduler", &["garbagecollector", "notifier", "rulesengine", "scheduler", "workflow_engine"]),
    ("runner", &["actionrunner"]),
    ("timers", &["timer_engine"]),
    ("sensors", &["sensorcontainer"]),
];

/// Returns the members by service; empty if the node isn't in a group.
async fn registry(ctx: &RequestContext) -> Result<BTreeMap<&'static str, Vec<ServiceMember>>> {
    let mut groups: BTreeMap<&str, Vec<ServiceMember>> = BTreeMap::new();
    let Some(cluster) = ctx.gateway.options.cluster.as_deref() else { return Ok(groups) };
    let status = cluster.status().await?;
    let reports = ctx.gateway.options.services.store.find_all::<NodeReport>(&Query::all()).await?;
    for session in &status.sessions {
        let report = reports.iter().map(|report| &report.doc).find(|report| report.node == session.node);
        for (role, services) in SERVICES {
            if session.roles.iter().all(|other| other != role) {
                continue;
            }
            for service in services {
                groups.entry(service).or_default().push(member(service, &session.node, report));
            }
        }
    }
    Ok(groups)
}

/// Describes a node as a member of a service. A node that has just started may have no report yet.
fn member(service: &str, node: &str, report: Option<&NodeReport>) -> ServiceMember {
    let is_asked = ["api", "auth", "stream"].contains(&service);
    let hostname = report.map_or(node, |report| &report.hostname);
    let listens = report.and_then(|report| report.listens.get(service));
    let capabilities = ServiceCapabilities {
        name: service.replace('_', ""),
        kind: if is_asked { ServiceKind::Active } else { ServiceKind::Passive },
        hostname: hostname.to_owned(),
        pid: report.map(|report| report.pid),
        listen_host: listens.map(|listens| listens.at.ip().to_string()),
        listen_port: listens.map(|listens| listens.at.port()),
        listen_ssl: listens.filter(|_| service == "auth").map(|listens| listens.tls),
    };
    let member_id = report.map_or_else(|| node.to_owned(), |report| format!("{hostname}_{}", report.pid));
    ServiceMember { group_id: service.to_owned(), member_id, capabilities }
}

impl Handler for ListServiceGroups {
    const SPEC: Spec = Spec::new("List services.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ServiceGroups>> {
        let groups = registry(&ctx).await?.into_keys().map(str::to_owned).collect();
        Response::json(&ServiceGroups { groups })
    }
}

impl Handler for ListServiceMembers {
    const SPEC: Spec = Spec::new("List the members of a service.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ServiceMembers>> {
        let group = self.id.as_str();
        let unknown = || ApiError::not_found(format!("Group with ID \"{group}\" not found."));
        let members = registry(&ctx).await?.remove(group).ok_or_else(unknown)?;
        Response::json(&ServiceMembers { members })
    }
}
