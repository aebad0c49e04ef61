//! The registered hosts that an execution can log in to, under any name.

use std::collections::BTreeSet;

use expr::params::has_template;
use model::Execution;
use model::execution::hosts::host_key;
use model::host::plain::PlainHost;
use model::host::selector::Selector;

use crate::executions::basis::written_hosts::WrittenHosts;
use crate::executions::wait::permits::host_locks;
use crate::hosts::{self, HostsByName};
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

/// Number of addresses that are looked up together.
const ADDRESSES_PER_QUERY: usize = 200;

#[derive(Debug, Default)]
pub(in crate::executions) struct Reach {
    /// Names of registered hosts.
    selected: BTreeSet<String>,
    plain: Vec<PlainHost>,
}

impl Reach {
    pub fn new(execution: &Execution, written: &WrittenHosts) -> Self {
        let mut reach = Self { selected: BTreeSet::new(), plain: written.plain() };
        reach.plain.extend(written.bastion());
        for (name, host) in execution.selection.iter().flat_map(|selection| &selection.hosts) {
            reach.selected.insert(name.clone());
            // With the parameter `port`, the login may reach another registered host that has this address and that
            // port.
            if let Some(port) = written.other_port().filter(|_| host.login.port.is_none()) {
                let address = host_key(host.login.address.as_ref().unwrap_or(name));
                reach.plain.push(PlainHost { address, port, label: None });
            }
        }
        reach
    }

    /// Leaves out the hosts that only an attempt can determine.
    pub async fn before_start(services: &Services, execution: &Execution) -> Result<Self> {
        // A team without the node's keys reaches a plain address only through a task that has its own credentials. That
        // task requests the approval, so the workflow doesn't.
        if execution.action_is_workflow && services.settings.team_without_node_keys(execution).is_some() {
            return Ok(Self::new(execution, &WrittenHosts::default()));
        }
        let names_hosts = match Plan::of_execution(services, execution).await {
            Ok(plan) => !plan.host_parameters.is_empty(),
            // The snapshot of a draft or a step is stored with its execution, and the claim reads it.
            Err(DomainError::Invalid(_)) => false,
            Err(error) => return Err(error),
        };
        let written =
            if names_hosts { WrittenHosts::of_stored(services, execution).await? } else { WrittenHosts::default() };
        Ok(Self::new(execution, &written))
    }

    /// Returns the hosts that a started execution has certainly reached.
    ///
    /// Hosts that depend on a templated default are left out, because the template may have had another value when the
    /// execution started.
    pub async fn certain(services: &Services, started: &Execution) -> Result<Self> {
        let written = match Plan::of_execution(services, started).await {
            Ok(plan) if !plan.parameters.get("port").is_some_and(|port| has_template(&port["default"])) => {
                WrittenHosts::read(services, &plan, started, None).await?
            }
            Ok(_) | Err(DomainError::Invalid(_)) => WrittenHosts::default(),
            Err(error) => return Err(error),
        };
        Ok(Self::new(started, &written))
    }

    /// Returns the plain addresses that are new since the attempt was first claimed. An adopted attempt renders its
    /// defaults again, so its addresses can change.
    pub fn since_claim(execution: &Execution, written: &WrittenHosts) -> Self {
        let recorded = execution.hosts.iter().flat_map(|hosts| hosts.names());
        let recorded = BTreeSet::from_iter(recorded.map(|name| host_key(name)));
        let mut plain = written.plain();
        plain.retain(|item| !recorded.contains(&item.address));
        Self { selected: BTreeSet::new(), plain }
    }

    /// Each item is `host:NAME` or a plain address.
    pub fn of_items(items: &[String]) -> Self {
        Self {
            selected: items.iter().filter_map(|item| Selector::host_in(item)).map(str::to_owned).collect(),
            plain: items.iter().flat_map(|item| PlainHost::all_in(item, None)).collect(),
        }
    }

    pub fn add(&mut self, other: Self) {
        self.selected.extend(other.selected);
        self.plain.extend(other.plain);
    }

    pub fn is_empty(&self) -> bool {
        self.selected.is_empty() && self.plain.is_empty()
    }

    /// Reads the hosts, with their current groups.
    pub async fn hosts(&self, services: &Services) -> Result<HostsByName> {
        let mut found = hosts::named(services, self.selected.iter().map(String::as_str).collect()).await?;
        for items in self.plain.chunks(ADDRESSES_PER_QUERY) {
            let candidates = Box::pin(host_locks::candidates(services, items)).await?.into_iter();
            let named = candidates.filter(|host| items.iter().any(|item| item.is(host)));
            found.extend(named.map(|host| (host.name.clone(), host)));
        }
        Ok(found)
    }
}
