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
    /// The run's latest re-run first, because a host's address may have been corrected for it. Empty outside a cleanup.
    generations: Vec<Generation>,
}

/// The first execution of a run, or a re-run that continues it.
struct Generation {
    /// Finds the executions of the run since this one began.
    query: Query,
    logins: BTreeMap<String, HostLogin>,
}

impl<'a> EarlierTasks<'a> {
    pub async fn of(services: &'a Services, execution: &Execution, purpose: Purpose) -> Result<Self> {
        if purpose != Purpose::Cleanup {
            return Ok(Self { services, generations: Vec::new() });
        }
        let root = ancestors(services, execution.parent).await?.last().map_or(execution.id, |root| root.id);
        let runs = generations(services, root).await?;
        let generations = runs.iter().map(|run| Generation {
            query: Query::eq("trace", execution.trace_id())
                .and(Condition::Eq("root_action", run.action.as_str().into()))
                .and(Condition::Ge("start_timestamp", run.start_timestamp.into()))
                .order(Order::Asc("start_timestamp"))
                .limit(MAX_CANDIDATES),
            logins: BTreeMap::new(),
        });
        Ok(Self { services, generations: generations.collect() })
    }

    /// Returns `true` in a cleanup whose run has started a task on the host.
    pub async fn have_used(&mut self, name: &str) -> Result<bool> {
        for generation in &mut self.generations {
            if generation.has_used(self.services, name).await? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the login of a host that [`Self::have_used`] has found.
    pub fn login(&self, name: &str) -> Option<HostLogin> {
        self.generations.iter().find_map(|generation| generation.logins.get(name)).cloned()
    }
}

impl Generation {
    async fn has_used(&mut self, services: &Services, name: &str) -> Result<bool> {
        if self.logins.contains_key(name) {
            return Ok(true);
        }
        let before = budget::Budget::mark();
        let query = self.query.clone().and(Condition::Has("host", host_key(name)));
        let found = services.store.find_all::<Execution>(&query).await?;
        before.refund();
        let Some(first) = found.iter().find(|task| !task.action_is_workflow && task.attempt > 0) else {
            return Ok(false);
        };
        for (name, host) in first.selection.iter().flat_map(|selection| &selection.hosts) {
            self.logins.entry(name.clone()).or_insert_with(|| host.login.clone());
        }
        Ok(true)
    }
}
