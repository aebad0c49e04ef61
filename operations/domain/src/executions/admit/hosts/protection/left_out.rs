//! The protected hosts that a cleanup has left out. They keep its workflow from succeeding.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::{Execution, Id};
use store::{Query, StoreExt};

use crate::executions::basis::protection::list;
use crate::executions::basis::purpose::is_in_cleanup;
use crate::executions::record::ancestors::{ancestors, cleaning_workflow, generations};
use crate::executions::record::kinds;
use crate::executions::update;
use crate::{Result, Services};

/// The reason for each host, by its name.
type Reasons = BTreeMap<String, String>;

/// Records hosts in the outermost workflow to whose cleanup a task belongs. Does nothing for a task outside a cleanup.
pub(in crate::executions::admit::hosts) async fn record(
    services: &Services,
    task: &Execution,
    hosts: &Reasons,
) -> Result<()> {
    if hosts.is_empty() {
        return Ok(());
    }
    let above = ancestors(services, task.parent).await?;
    let Some(workflow) = cleaning_workflow(task, &above) else { return Ok(()) };
    let recorded = update(services, workflow.id, |stored, _| {
        let known = &mut Arc::make_mut(stored.selection.get_or_insert_default()).skipped_by_cleanup;
        let count = known.len();
        known.extend(hosts.clone());
        Ok(known.len() > count)
    });
    recorded.await.map(drop)
}

/// Returns the error with which an otherwise successful workflow must fail, because its cleanup has skipped hosts.
///
/// Returns `None` for a workflow that is itself part of a cleanup, so that the rest of that cleanup runs.
pub async fn failure(services: &Services, workflow: &Execution) -> Result<Option<String>> {
    let mut hosts = recorded(workflow);
    hosts.extend(of_continued_cleanup(services, workflow).await?);
    if hosts.is_empty() || is_in_cleanup(services, workflow).await? {
        return Ok(None);
    }
    let mut by_reason = BTreeMap::<String, BTreeSet<String>>::new();
    for (host, reason) in hosts {
        by_reason.entry(reason).or_default().insert(host);
    }
    let describe = |(reason, hosts)| format!("The cleanup skipped {}. Each is {reason}.", list(hosts));
    Ok(Some(format!(
        "{} A cleanup reaches only the protected hosts that its run has used. Move that work into the main steps, or limit \
         the cleanup to their hosts. Then run the whole workflow again.",
        Vec::from_iter(by_reason.iter().map(describe)).join(" ")
    )))
}

fn recorded(workflow: &Execution) -> Reasons {
    workflow.selection.as_ref().map(|selection| selection.skipped_by_cleanup.clone()).unwrap_or_default()
}

/// Returns the hosts that earlier runs have skipped in the cleanup that this re-run continues.
///
/// A re-run that starts no main task doesn't repeat that cleanup, so those hosts still haven't been cleaned up.
async fn of_continued_cleanup(services: &Services, rerun: &Execution) -> Result<Reasons> {
    let mut hosts = Reasons::new();
    let Some(original) = rerun.continued() else { return Ok(hosts) };
    let earlier = generations(services, original).await?;
    if earlier.iter().all(|run| recorded(run).is_empty()) {
        return Ok(hosts);
    }
    let mut later = rerun.id;
    for run in &earlier {
        if has_main_task(services, later).await? {
            break;
        }
        hosts.extend(recorded(run));
        later = run.id;
    }
    Ok(hosts)
}

async fn has_main_task(services: &Services, workflow: Id) -> Result<bool> {
    let before = budget::Budget::mark();
    let mut after = None;
    while let Some(tasks) = services.store.next_page::<Execution>(Query::eq("parent", workflow), &mut after).await? {
        if tasks.into_iter().any(|task| !task.is_cleanup_task() && !kinds::is_guard(&task)) {
            return Ok(true);
        }
        before.refund();
    }
    Ok(false)
}
