//! Nested workflows that begin while a store is copied.
//!
//! Executions are copied in the order of their ids. A task's id has the time at which its workflow began, so the copy may
//! have passed the place of a new nested workflow, and still get that workflow's tasks. A restore couldn't tell to which
//! run they belong.

use anyhow::Result;
use domain::executions::record::unfinished;
use model::{Execution, Id, Resource};
use store::{Condition, Query, Store, StoreExt};

/// Number of ids that are read at a time.
const PAGE_IDS: u64 = 500;

/// Returns `true` if a store has a task of a workflow's execution.
pub async fn has_tasks(store: &dyn Store, workflow: Id) -> Result<bool> {
    let tasks = Query::eq("parent", workflow).and(Condition::Present("workflow_execution")).limit(1);
    Ok(!store.ids(Execution::COLLECTION, &tasks).await?.is_empty())
}

/// Returns the executions that `copy` lacks, although it has their tasks and the unfinished workflows above them.
pub async fn find_missed(original: &dyn Store, copy: &dyn Store) -> Result<Vec<Id>> {
    let query = unfinished::with_status(unfinished::statuses());
    let mut missed = Vec::new();
    let mut after = None;
    while let Some(page) = copy.next_page::<Execution>(query.clone(), &mut after).await? {
        for workflow in page.iter().filter(|execution| execution.action_is_workflow) {
            missed.extend(missed_below(original, copy, workflow.id).await?);
        }
    }
    Ok(missed)
}

async fn missed_below(original: &dyn Store, copy: &dyn Store, workflow: Id) -> Result<Vec<Id>> {
    let mut missed = Vec::new();
    let mut after = None;
    loop {
        let mut query = Query::eq("parent", workflow).limit(PAGE_IDS);
        query.conds.extend(after.map(Condition::IdAfter));
        let children = original.ids(Execution::COLLECTION, &query).await?;
        let Some(last) = children.last() else { return Ok(missed) };
        after = Some(*last);
        let copied = copy.ids(Execution::COLLECTION, &Query::filter(Condition::IdIn(children.clone()))).await?;
        for child in children.into_iter().filter(|child| !copied.contains(child)) {
            if has_tasks(copy, child).await? {
                missed.push(child);
            }
        }
    }
}
