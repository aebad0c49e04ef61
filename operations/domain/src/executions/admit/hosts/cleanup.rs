//! The hosts on which a run has acted. Its cleanup reaches them at the same addresses, even during maintenance.

use std::collections::BTreeMap;

use model::Execution;
use model::execution::Purpose;
use model::execution::hosts::host_key;
use model::host::HostLogin;
use store::{Condition, Order, Query, StoreExt};

use crate::executions::record::ancestors::{ancestors, generations};
use crate::{Result, Services};

/// Number of a run's executions on a host among which the first started task is expected. The others are workflows, or
/// were refused.
const MAX_CANDIDATES: u64 = 20;

pub(super) struct EarlierTasks<'a> {
    services: &'a Services,
    /// Finds the executions of the run; `None` outside a cleanup.
    query: Option<Query>,
    logins: BTreeMap<String, HostLogin>,
}

impl<'a> EarlierTasks<'a> {
    pub async fn of(services: &'a Services, execution: &Execution, purpose: Purpose) -> Result<Self> {
        let mut query = None;
        if purpose == Purpose::Cleanup {
            let root = ancestors(services, execution.parent).await?.last().map_or(execution.id, |root| root.id);
            query = generations(services, root).await?.last().map(|first| {
                Query::eq("trace", execution.trace_id())
                    .and(Condition::Eq("root_action", first.action.as_str().into()))
                    .and(Condition::Ge("start_timestamp", first.start_timestamp.into()))
                    .order(Order::Asc("start_timestamp"))
                    .limit(MAX_CANDIDATES)
            });
        }
        Ok(Self { services, query, logins: BTreeMap::new() })
    }

    /// Returns `true` in a cleanup whose run has started a task on the host.
    pub async fn have_used(&mut self, name: &str) -> Result<bool> {
        let Some(query) = &self.query else { return Ok(false) };
        if self.logins.contains_key(name) {
            return Ok(true);
        }
        let before = budget::Budget::mark();
        let found = self
            .services
            .store
            .find_all::<Execution>(&query.clone().and(Condition::Has("host", host_key(name))))
            .await?;
        before.refund();
        let Some(first) = found.iter().find(|task| !task.action_is_workflow && task.attempt > 0) else {
            return Ok(false);
        };
        for (name, host) in first.selection.iter().flat_map(|selection| &selection.hosts) {
            self.logins.entry(name.clone()).or_insert_with(|| host.login.clone());
        }
        Ok(true)
    }

    /// Returns the login of a host that [`Self::have_used`] has found.
    pub fn login(&self, name: &str) -> Option<HostLogin> {
        self.logins.get(name).cloned()
    }
}
