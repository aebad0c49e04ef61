//! The files of an execution.

use model::{Execution, FileKind, FileLink, FileRef, Id, Key, Resource};
use store::{Batch, Condition, Order, Query, StoreExt};

use crate::executions::record::ancestors::{ancestors, workflow_behind};
use crate::{Result, Services};

/// Maximum number of a workflow's earlier runs whose files a re-run takes over.
const MAX_RUNS: u64 = 1_000;

/// Returns a file if it belongs to the execution.
pub async fn find(services: &Services, execution: Id, file: Id) -> Result<Option<FileRef>> {
    Ok(services.store.read::<FileLink>(FileLink::derive_id(execution, file)).await?.map(|link| link.doc.file))
}

/// Returns a page of an execution's files, oldest first.
pub async fn page(services: &Services, execution: Id, after: Option<Id>) -> Result<Vec<FileLink>> {
    let mut query = Query::eq("execution", execution).order(Order::Asc("file")).limit(api::files::PAGE_SIZE);
    query.conds.extend(after.map(|file| Condition::Gt("file", file.into())));
    Ok(services.store.find_all::<FileLink>(&query).await?.into_iter().map(|link| link.doc).collect())
}

/// Adds a file to the execution that wrote it, and to the workflows above it. May be repeated.
pub async fn add_output(services: &Services, execution: &Execution, file: &FileRef) -> Result<()> {
    let mut batch = Batch::new();
    let above = ancestors(services, execution.parent).await?;
    for holder in above.iter().map(|workflow| workflow.id).chain([execution.id]) {
        batch.insert_or_ignore(&FileLink::new(holder, file.clone(), FileKind::Output, execution.id));
    }
    services.store.commit(batch).await?;
    Ok(())
}

/// Gives a re-run from tasks the files of its workflow's earlier runs, which the context refers to. May be repeated.
pub async fn take_over(services: &Services, rerun: &Execution) -> Result<()> {
    let Some(original) = rerun.continuation.as_ref().and(rerun.continued()) else { return Ok(()) };
    let mut runs = std::collections::BTreeSet::from([original]);
    if let Some(workflow) = workflow_behind(services, original).await? {
        let tasks = Query::eq("workflow_execution", workflow);
        for parent in services.store.distinct(Execution::COLLECTION, "parent", &tasks, MAX_RUNS).await? {
            if let Key::Text(parent) = parent {
                runs.insert(parent.parse()?);
            }
        }
    }
    for run in runs {
        let mut after = None;
        while let links @ [.., last] = &page(services, run, after).await?[..] {
            after = Some(last.file.id);
            let mut batch = Batch::new();
            for link in links {
                batch.insert_or_ignore(&FileLink::new(rerun.id, link.file.clone(), link.kind, link.source));
            }
            services.store.commit(batch).await?;
        }
    }
    Ok(())
}
