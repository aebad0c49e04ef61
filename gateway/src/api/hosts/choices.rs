//! The groups and hosts that a form offers.

use std::collections::{BTreeMap, BTreeSet};

use api::hosts::{HostChoice, ListHostChoices};
use auth::{Permission, Target};
use store::Query;

use crate::http::{Handler, RequestContext, Response, Result, RouteAccess, Spec};

impl Handler for ListHostChoices {
    const SPEC: Spec = Spec::new("List the groups and hosts that the caller's runs may use.", RouteAccess::Login);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<HostChoice>>> {
        let (services, action) = (ctx.services(), Self::query(&ctx)?.action.unwrap_or_default());
        let teams = services.rbac.teams().await?;
        let can_run = ctx.identity.can_use(Permission::ActionExecute)
            && ctx.identity.grants.can_on(Permission::ActionExecute, &Target::action(&action));
        let team = teams.of_ref(&action).filter(|_| can_run);
        let (mut choices, mut refused) = (BTreeMap::new(), BTreeSet::new());
        for host in domain::hosts::find(services, Query::all()).await?.values() {
            let selectors = Vec::from_iter(host.selectors().map(|selector| selector.to_string()));
            let is_usable = match team {
                Some(team) => selectors.iter().any(|selector| team.hosts.contains(selector)),
                None => super::can(&ctx, Permission::HostUse, host),
            };
            if !is_usable {
                refused.extend(selectors);
                continue;
            }
            for selector in selectors {
                let choice =
                    choices.entry(selector.clone()).or_insert(HostChoice { selector, hosts: 0, in_maintenance: 0 });
                choice.hosts += 1;
                choice.in_maintenance += usize::from(host.maintenance_at(services.now()).is_some());
            }
        }
        Response::json(&Vec::from_iter(choices.into_values().filter(|choice| !refused.contains(&choice.selector))))
    }
}
