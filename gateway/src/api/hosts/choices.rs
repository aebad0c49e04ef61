//! The groups and hosts that a form offers.

use std::collections::HashSet;
use std::sync::Arc;

use api::hosts::{Host, HostChoice, HostChoicesQuery, ListHostChoices};
use auth::{Permission, Target};
use domain::hosts::directory::HostDirectory;
use domain::hosts::lists;
use model::host::selector::Selector;

use super::search::Words;
use crate::http::{Handler, Page, RequestContext, Response, Result, RouteAccess, Spec, count_headers};

impl Handler for ListHostChoices {
    const SPEC: Spec = Spec::new("List the groups and hosts that the caller's runs may use.", RouteAccess::Login);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<HostChoice>>> {
        let services = ctx.services();
        let HostChoicesQuery { action, q, page } = Self::query(&ctx)?;
        let page = Page::new(&ctx, page, None)?;
        let directory = match page.limit {
            Some(_) => services.catalog.host_directory().await?,
            None => Arc::new(HostDirectory::read(&*services.store).await?),
        };
        let usable = find_usable(&ctx, &action.unwrap_or_default(), &directory).await?;
        let positions = Vec::from_iter(0..directory.hosts.len());
        let groups = directory.groups.iter().map(|(name, members)| (Selector::Group(name), members.as_slice()));
        let hosts = directory.hosts.iter().map(|host| Selector::Host(&host.name)).zip(positions.chunks(1));
        let words = Words::parse(q.as_deref());
        let found = Vec::from_iter(groups.chain(hosts).filter(|(selector, members)| {
            members.iter().all(|member| usable[*member])
                && words.as_ref().is_none_or(|words| words.are_in(&selector.to_string()))
        }));
        let total = found.len() as u64;
        let now = services.now();
        let is_maintained = |member: &&usize| directory.hosts[**member].maintenance_at(now).is_some();
        let choices = Vec::from_iter(page.cut(found).into_iter().map(|(selector, members)| HostChoice {
            selector: selector.to_string(),
            hosts: members.len(),
            in_maintenance: members.iter().filter(is_maintained).count(),
        }));
        Ok(count_headers(Response::json(&choices)?, total, page.limit))
    }
}

/// Returns, for each host, whether the caller's runs of an action may use it.
async fn find_usable(ctx: &RequestContext, action: &str, directory: &HostDirectory) -> Result<Vec<bool>> {
    let teams = ctx.services().rbac.teams().await?;
    let can_run = ctx.identity.can_use(Permission::ActionExecute)
        && ctx.identity.grants.can_on(Permission::ActionExecute, &Target::action(action));
    let team = teams.of_ref(action).filter(|_| can_run);
    let lent = if can_run { default_hosts(ctx, action, directory).await? } else { HashSet::new() };
    let is_usable = |host: &Host| match team {
        Some(team) => host.selectors().any(|selector| team.hosts.contains(&selector.to_string())),
        None => super::can(ctx, Permission::HostUse, host) || lent.contains(&Selector::Host(&host.name).to_string()),
    };
    Ok(directory.hosts.iter().map(is_usable).collect())
}

/// Returns the hosts that an action's defaults select. The action's callers may choose among these hosts without
/// `host_use`.
async fn default_hosts(ctx: &RequestContext, action: &str, directory: &HostDirectory) -> Result<HashSet<String>> {
    let Some(plan) = ctx.services().catalog.plan(action).await? else { return Ok(HashSet::new()) };
    let members = |group: &str| {
        let names = directory.groups.get(group)?.iter().map(|at| directory.hosts[*at].name.clone());
        Some((group.to_owned(), names.collect()))
    };
    let expand = |list: String| {
        let groups = lists::groups_in(&list).ok()?.into_iter().filter_map(members).collect();
        lists::expand(&list, &groups).ok()
    };
    Ok(plan.host_parameters.keys().filter_map(|name| expand(plan.default_hosts(name)?)).flatten().collect())
}
