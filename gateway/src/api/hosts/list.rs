//! The list of hosts. A page is chosen from the cached directory, and only its own hosts are read from the store.

use std::collections::BTreeSet;

use api::hosts::{Host, HostListQuery, ListHosts, ListedHost};
use auth::Permission;
use domain::executions::wait::permits::{host_locks, kept_locks};
use domain::hosts;
use domain::hosts::last_tests::LastTests;
use model::Timestamp;
use store::Query;

use super::search::Words;
use super::{can, login_test, show};
use crate::api::policies::on_hosts;
use crate::http::{Handler, Page, RequestContext, Response, Result, RouteAccess, Spec, count_headers};

impl Handler for ListHosts {
    const SPEC: Spec = Spec::new("List the hosts that the caller may view.", RouteAccess::Login);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<ListedHost>>> {
        let services = ctx.services();
        let HostListQuery { group, q, page } = Self::query(&ctx)?;
        let page = Page::new(&ctx, page, None)?;
        let filter = Filter::new(&ctx, group.as_deref(), q.as_deref()).await?;
        let (found, total) = match page.limit {
            Some(_) => read_page(&filter, page).await?,
            None => read_all(&filter, page).await?,
        };
        let tests = LastTests::read(services, &found).await?;
        let policies = services.catalog.host_policies().await?;
        let listed = Vec::from_iter(found.into_iter().map(|host| ListedHost {
            protection: on_hosts::of_host(policies.iter().map(AsRef::as_ref), &host, filter.now),
            last_test: login_test::last(&ctx, &host, &tests),
            has_kept_lock: filter.has_kept_lock(&host),
            host: show(&ctx, host),
        }));
        Ok(count_headers(Response::json(&listed)?, total as u64, page.limit))
    }
}

/// Returns the hosts of a page, and the number on all pages.
async fn read_page(filter: &Filter<'_>, page: Page) -> Result<(Vec<Host>, usize)> {
    let services = filter.ctx.services();
    let directory = services.catalog.host_directory().await?;
    let names =
        Vec::from_iter(directory.hosts.iter().filter(|host| filter.accepts(host)).map(|host| host.name.as_str()));
    let total = names.len();
    let current = hosts::named(services, page.cut(names)).await?;
    // The host's groups may have changed on another node.
    Ok((current.into_values().filter(|host| filter.accepts(host)).collect(), total))
}

/// Like [`read_page`], but never out of date. `st2 host sync` prunes by this list.
async fn read_all(filter: &Filter<'_>, page: Page) -> Result<(Vec<Host>, usize)> {
    let found = match filter.group {
        Some(group) => hosts::in_group(filter.ctx.services(), group).await?,
        None => hosts::find(filter.ctx.services(), Query::all()).await?,
    };
    let accepted = Vec::from_iter(found.into_values().filter(|host| filter.accepts(host)));
    let total = accepted.len();
    Ok((page.cut(accepted), total))
}

struct Filter<'a> {
    ctx: &'a RequestContext,
    group: Option<&'a str>,
    words: Option<Words>,
    kept_locks: BTreeSet<String>,
    /// Read only for a search.
    failed_tests: LastTests,
    now: Timestamp,
}

impl<'a> Filter<'a> {
    async fn new(ctx: &'a RequestContext, group: Option<&'a str>, search: Option<&str>) -> Result<Self> {
        let services = ctx.services();
        let words = Words::parse(search);
        let failed_tests = if words.is_some() { LastTests::read_failed(services).await? } else { LastTests::default() };
        let kept_locks = kept_locks::kept_keys(services).await?;
        Ok(Self { ctx, group, words, kept_locks, failed_tests, now: services.now() })
    }

    fn accepts(&self, host: &Host) -> bool {
        self.group.is_none_or(|group| host.groups.contains(group))
            && can(self.ctx, Permission::HostView, host)
            && self.words.as_ref().is_none_or(|words| words.are_in(&self.searched_text(host)))
    }

    fn has_kept_lock(&self, host: &Host) -> bool {
        self.kept_locks.contains(&host_locks::key_of(&host.name))
    }

    /// Returns a host's selectors and login, and its states in the words of the lists.
    fn searched_text(&self, host: &Host) -> String {
        let states = [
            host.maintenance_at(self.now).map(|maintenance| format!("in maintenance: {}", maintenance.reason)),
            self.has_kept_lock(host).then(|| "locked".to_owned()),
            host.rejected_key.as_ref().map(|_| "host key rejected".to_owned()),
            self.failed_tests.get(host).map(|_| "login test failed".to_owned()),
        ];
        let mut parts = Vec::from_iter(states.into_iter().flatten());
        if parts.is_empty() {
            parts.push("in service".to_owned());
        }
        parts.extend(host.selectors().map(|selector| selector.to_string()));
        parts.push(host.login.describe(&host.name));
        parts.join(" ")
    }
}
