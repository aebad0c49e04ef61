//! The hosts that a run is about to reach besides those of the task that asks. One question covers them all.
//!
//! Nothing here grants a login. A host that is missed costs another question.

use std::collections::{BTreeMap, BTreeSet};

use model::{Execution, Policy, Status};
use store::{Condition, StoreExt};

use crate::executions::record::kinds;
use crate::executions::wait::protected_hosts::Reach;
use crate::executions::wait::protected_hosts::run::{self, Run};
use crate::hosts::{self, lists};
use crate::{Result, Services};

const PAGE_SIZE: u64 = 100;
/// Maximum number of workflows whose files are read for one question.
const MAX_FILES: usize = 50;

/// The hosts of a task or item whose execution may not be stored yet.
#[derive(Debug, Clone)]
pub struct PlannedHosts {
    /// Ref of its action; empty if that is unknown.
    pub action: String,
    /// Selectors and plain addresses, with commas between them.
    pub list: String,
}

/// Returns the protected hosts of the loops around a task, of the tasks of its run that haven't started, and those that
/// its later tasks name as constants. `task` may also be the run's outermost execution.
pub(super) async fn protected_hosts(
    services: &Services,
    run: &Run,
    task: &Execution,
    policy: &Policy,
) -> Result<BTreeSet<String>> {
    // A workflow forgets a planned launch only after its task is stored. Reading the workflows before the stored tasks
    // therefore misses no launch.
    let mut reach = of_workflows(services, run, task, policy).await?;
    if !run.above.is_empty() {
        reach.add(of_waiting_tasks(services, run.root(task), policy).await?);
    }
    let found = reach.hosts(services).await?.into_values();
    Ok(found.filter(|host| policy.protects(host)).map(|host| host.name).collect())
}

async fn of_workflows(services: &Services, run: &Run, task: &Execution, policy: &Policy) -> Result<Reach> {
    let mut reach = Reach::default();
    let Some(workflows) = services.workflows() else { return Ok(reach) };
    let mut groups = BTreeMap::new();
    for selection in run.above.iter().filter_map(|workflow| workflow.selection.as_ref()) {
        groups.extend(selection.groups.clone());
    }
    let mut pending = Vec::new();
    for workflow in &run.above {
        pending.extend(workflows.planned_hosts(workflow).await?);
    }
    // The saved file predicts the hosts only for an ordinary run. A draft runs other code, and a re-run from tasks runs
    // only a part. A draft is recognized by its authors, which no other execution has before it starts.
    if run.above.is_empty() && task.authors.is_empty() && task.continued().is_none() {
        pending.push(PlannedHosts { action: task.action.clone(), list: String::new() });
    }
    let mut read = BTreeSet::new();
    while let Some(planned) = pending.pop() {
        // An invalid list is skipped here, because the admission of its task reports it.
        let Ok(named) = lists::groups_in(&planned.list) else { continue };
        if policy.exempts(&planned.action) {
            continue;
        }
        for group in named {
            if !groups.contains_key(group) {
                groups.insert(group.to_owned(), hosts::in_group(services, group).await?.into_keys().collect());
            }
        }
        reach.add(Reach::of_items(&lists::expand(&planned.list, &groups).unwrap_or_default()));
        if read.len() < MAX_FILES
            && let Some(plan) = services.catalog.plan(&planned.action).await?.filter(|plan| plan.is_workflow())
            && read.insert(planned.action)
        {
            pending.extend(workflows.written_hosts(&plan.action).await?);
        }
    }
    Ok(reach)
}

async fn of_waiting_tasks(services: &Services, root: &Execution, policy: &Policy) -> Result<Reach> {
    let statuses = Status::NOT_STARTED.iter().map(|status| status.as_str().into()).collect();
    let query = run::tasks_since(root).and(Condition::In("status", statuses)).limit(PAGE_SIZE);
    let before = budget::Budget::mark();
    let mut reach = Reach::default();
    let mut after = None;
    while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
        for task in page.iter().filter(|task| !kinds::is_guard(task)) {
            let run = Run::of(services, task).await?;
            if run.root(task).id == root.id && !run.is_exempt(services, task, policy).await? {
                reach.add(Reach::before_start(services, task).await?);
            }
        }
        before.refund();
    }
    Ok(reach)
}
