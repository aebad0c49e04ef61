//! The protected hosts to which a cleanup may return.

use std::collections::{BTreeSet, HashSet};

use model::execution::hosts::host_key;
use model::{Execution, Id, Policy};
use store::{Condition, StoreExt};

use crate::executions::basis::protection::Protection;
use crate::executions::record::ancestors::generations;
use crate::executions::wait::protected_hosts::Reach;
use crate::executions::wait::protected_hosts::run::{self, Run};
use crate::executions::wait::window;
use crate::{Result, Services, hosts};

const PAGE_SIZE: u64 = 20;

/// Returns the hosts on which the run of a cleanup has started a task. An exempt task doesn't count: a health check
/// would otherwise open its hosts to any cleanup.
pub(super) async fn by_run(
    services: &Services,
    run: &Run,
    cleanup: &Execution,
    protection: &Protection,
) -> Result<BTreeSet<String>> {
    let root = run.root(cleanup);
    let policy = &protection.policy;
    let mut used = below(services, root, cleanup, policy, &protection.hosts).await?;
    // A re-run may run other code than the runs that it continues. A host that those runs have used therefore counts
    // only if the policy would let the re-run use it too.
    let mut wanted = &protection.hosts - &used;
    if policy.is_approval() {
        wanted.retain(|name| run::given(root, policy).any(|given| given.hosts.contains(name)));
    } else if window::closed_until(policy, root.start_timestamp)?.is_some() {
        wanted.clear();
    }
    if let Some(original) = root.continued().filter(|_| !wanted.is_empty()) {
        for earlier in generations(services, original).await? {
            used.extend(below(services, &earlier, cleanup, policy, &(&wanted - &used)).await?);
        }
    }
    Ok(used)
}

/// Returns those of the hosts on which a task below `root` has started.
async fn below(
    services: &Services,
    root: &Execution,
    cleanup: &Execution,
    policy: &Policy,
    wanted: &BTreeSet<String>,
) -> Result<BTreeSet<String>> {
    let mut search = Search { services, root, policy, seen: HashSet::new(), used: BTreeSet::new() };
    for host in hosts::named(services, wanted.iter().map(String::as_str).collect()).await?.values() {
        for key in BTreeSet::from([host_key(&host.name), host_key(host.address())]) {
            search.examine(key, &host.name).await?;
        }
    }
    // Executions don't record their bastion, so its uses are found through the hosts behind it.
    let behind = cleanup.hosts.iter().flat_map(|hosts| hosts.names());
    for name in behind.filter(|name| !wanted.contains(*name)) {
        let Some(missing) = wanted.difference(&search.used).next().cloned() else { break };
        search.examine(host_key(name), &missing).await?;
    }
    Ok(&search.used & wanted)
}

struct Search<'a> {
    services: &'a Services,
    root: &'a Execution,
    policy: &'a Policy,
    seen: HashSet<Id>,
    used: BTreeSet<String>,
}

impl Search<'_> {
    /// Adds the hosts of the tasks that have recorded `key`, until `wanted` is among them.
    async fn examine(&mut self, key: String, wanted: &str) -> Result<()> {
        let services = self.services;
        let query = run::tasks_since(self.root).and(Condition::Has("host", key)).limit(PAGE_SIZE);
        let before = budget::Budget::mark();
        let mut after = None;
        while !self.used.contains(wanted)
            && let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await?
        {
            for task in page.iter().filter(|task| !task.action_is_workflow && task.attempt > 0) {
                if !self.seen.insert(task.id) {
                    continue;
                }
                let run = Run::of(services, task).await?;
                if run.root(task).id == self.root.id && !run.is_exempt(services, task, self.policy).await? {
                    self.add(task).await?;
                }
            }
            before.refund();
        }
        Ok(())
    }

    /// Adds the hosts that a task has used. A host whose name may have come from the datastore counts only if the run
    /// has an approval for it.
    async fn add(&mut self, task: &Execution) -> Result<()> {
        let services = self.services;
        self.used.extend(Reach::certain(services, task).await?.hosts(services).await?.into_keys());
        let given = Vec::from_iter(run::given(self.root, self.policy));
        if !given.is_empty() {
            let possible = Reach::before_start(services, task).await?.hosts(services).await?.into_keys();
            self.used.extend(possible.filter(|name| given.iter().any(|given| given.hosts.contains(name))));
        }
        Ok(())
    }
}
