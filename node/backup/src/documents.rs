//! Copies documents and blobs from one store to another.

use anyhow::{Context, Result};
use model::resource::stored_json;
use model::trigger::timer::TimerCursor;
use model::{
    Collection, Cordon, Execution, Id, Keys, NodeReport, NodeState, PackNodeStatus, RedundancyRecord, Resource,
    ResourceVisitor, Revocation, RunnerLease, SensorReport, StoreOwner, TriggerInstance,
};
use store::{Batch, Condition, Document, Query, Store, StoreError, Write};

use crate::{Progress, nested};

const PAGE_DOCUMENTS: u64 = 500;
const PAGE_BYTES: usize = 4 << 20;
/// Number of attempts to copy a collection in which documents replace each other meanwhile.
const MAX_ATTEMPTS: u32 = 5;

/// Collections that describe the nodes of one installation. They aren't copied.
const OF_NODES: [&Collection; 8] = [
    StoreOwner::COLLECTION,
    Cordon::COLLECTION,
    RunnerLease::COLLECTION,
    RedundancyRecord::COLLECTION,
    NodeReport::COLLECTION,
    NodeState::COLLECTION,
    PackNodeStatus::COLLECTION,
    SensorReport::COLLECTION,
];

/// Collections that are copied first, causes before their effects. A store that changes during the copy then yields
/// causes that are behind, which are processed again and find their effects by their derived ids. What executions refer
/// to is stored before them, so it is copied after them.
const FIRST: [&Collection; 3] = [TimerCursor::COLLECTION, TriggerInstance::COLLECTION, Execution::COLLECTION];

/// Collection, and the function that returns the keys of its documents.
struct Table {
    collection: &'static Collection,
    keys: fn(&Document) -> store::Result<Keys>,
}

impl ResourceVisitor for Tables {
    fn visit<T: Resource>(&mut self) {
        if !OF_NODES.contains(&T::COLLECTION) {
            let keys = |document: &Document| document.to_resource::<T>().map(|resource| resource.doc.keys());
            self.0.push(Table { collection: T::COLLECTION, keys });
        }
    }
}

struct Tables(Vec<Table>);

fn tables() -> Vec<Table> {
    let mut tables = Tables(Vec::new());
    model::visit_resources(&mut tables);
    tables.0.sort_by_key(|table| FIRST.iter().position(|first| *first == table.collection).unwrap_or(FIRST.len()));
    tables.0
}

/// Replaces the content of `to` by that of `from`, which may change meanwhile. Revocations of certificates are added to
/// those of `to`. Returns the number of documents and blobs that were left out because they can't be read.
pub async fn replace(from: &dyn Store, to: &dyn Store, step: &'static str, progress: &Progress) -> Result<u64> {
    let (tables, mut total, mut unreadable) = (tables(), 0, 0);
    for table in &tables {
        total += from.count(table.collection, &Query::all()).await?;
    }
    progress.step(step, Some(total))?;
    for table in &tables {
        let copied = replace_collection(table, from, to, progress).await;
        unreadable += copied.with_context(|| format!("can't copy {}", table.collection.name))?;
        if table.collection == Execution::COLLECTION {
            unreadable += add_missed_workflows(table, from, to).await.context("can't copy nested workflows")?;
        }
    }
    progress.step("Copying large results", None)?;
    Ok(unreadable + replace_blobs(from, to, progress).await.context("can't copy large results and packs")?)
}

async fn replace_collection(table: &Table, from: &dyn Store, to: &dyn Store, progress: &Progress) -> Result<u64> {
    let mut attempts = 1;
    loop {
        if table.collection != Revocation::COLLECTION {
            clear(to, table.collection).await?;
        }
        match copy_collection(table, from, to, progress).await {
            // A document that was copied has been deleted since, and a new one has its unique key.
            Err(error)
                if attempts < MAX_ATTEMPTS && matches!(error.downcast_ref(), Some(StoreError::Duplicate { .. })) =>
            {
                attempts += 1;
            }
            copied => return copied,
        }
    }
}

async fn copy_collection(table: &Table, from: &dyn Store, to: &dyn Store, progress: &Progress) -> Result<u64> {
    let (collection, mut after, mut unreadable) = (table.collection, None, 0);
    loop {
        let mut query = Query::all().limit(PAGE_DOCUMENTS).max_bytes(PAGE_BYTES);
        query.conds.extend(after.map(Condition::IdAfter));
        let page = from.find(collection, &query).await?;
        let Some(last) = page.last() else { return Ok(unreadable) };
        after = Some(last.id);
        progress.advance(page.len() as u64)?;
        unreadable += add(table, page, to).await?;
    }
}

async fn add_missed_workflows(executions: &Table, from: &dyn Store, to: &dyn Store) -> Result<u64> {
    let mut unreadable = 0;
    for id in nested::find_missed(from, to).await? {
        unreadable += add(executions, from.get(executions.collection, id).await?, to).await?;
    }
    Ok(unreadable)
}

/// Stores documents in one batch. Returns the number of those that were left out because they can't be read.
async fn add(table: &Table, documents: impl IntoIterator<Item = Document>, to: &dyn Store) -> Result<u64> {
    let mut batch = Batch::new();
    let mut unreadable = 0;
    for document in documents {
        match (table.keys)(&document) {
            Ok(keys) => batch.writes.extend(writes(table.collection, document, keys)),
            Err(_) => unreadable += 1,
        }
    }
    if !batch.is_empty() {
        to.commit(batch).await?;
    }
    Ok(unreadable)
}

/// Returns the writes that store a document. One that is nested more deeply than new ones may be is stored as an update.
fn writes(collection: &'static Collection, Document { id, body, .. }: Document, keys: Keys) -> Vec<Write> {
    let body = stored_json::repair(&body).unwrap_or(body);
    let or_ignore = collection == Revocation::COLLECTION;
    if stored_json::check(&body, stored_json::MAX_DOCUMENT_DEPTH).is_ok() {
        return vec![Write::Insert { collection, id, body, keys, or_ignore }];
    }
    let empty = Write::Insert { collection, id, body: "{}".to_owned(), keys: keys.clone(), or_ignore };
    vec![empty, Write::Update { collection, id, rev: 1, body, keys }]
}

/// Deletes all documents of a collection.
pub async fn clear(store: &dyn Store, collection: &'static Collection) -> store::Result<()> {
    loop {
        let ids = store.ids(collection, &Query::all().limit(PAGE_DOCUMENTS)).await?;
        if ids.is_empty() {
            return Ok(());
        }
        let writes = ids.into_iter().map(|id| Write::Delete { collection, id, rev: None }).collect();
        store.commit(Batch { writes, ..Batch::new() }).await?;
    }
}

async fn replace_blobs(from: &dyn Store, to: &dyn Store, progress: &Progress) -> Result<u64> {
    while let ids @ [_, ..] = &to.blob_ids(None, PAGE_DOCUMENTS).await?[..] {
        for id in ids {
            to.delete_blob(*id).await?;
            progress.advance(1)?;
        }
    }
    let (mut after, mut unreadable): (Option<Id>, _) = (None, 0);
    while let ids @ [.., last] = &from.blob_ids(after, PAGE_DOCUMENTS).await?[..] {
        after = Some(*last);
        for id in ids {
            match from.get_blob(*id).await {
                Ok(Some(bytes)) => to.put_blob(*id, bytes).await?,
                Ok(None) => {}
                Err(StoreError::Corrupt { .. }) => unreadable += 1,
                Err(error) => return Err(error.into()),
            }
            progress.advance(1)?;
        }
    }
    Ok(unreadable)
}

#[cfg(test)]
mod tests {
    use model::{KeyValue, Timestamp};
    use serde_json::json;
    use store::{SqliteStore, StoreExt};
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::interrupted::tests::{put as put_execution, put_completed_task, put_nested};

    fn id(seconds: i64) -> Id {
        Id::fresh(Timestamp::from_micros(seconds * 1_000_000))
    }

    async fn put(store: &dyn Store, collection: &'static Collection, id: Id, body: String) {
        let writes = writes(collection, Document { id, rev: 1, body }, Keys::default());
        store.commit(Batch { writes, ..Batch::new() }).await.unwrap();
    }

    #[tokio::test]
    async fn deep_documents_are_copied_and_unreadable_ones_counted() {
        let (from, to) = (SqliteStore::temporary().await.unwrap(), SqliteStore::temporary().await.unwrap());
        let (deep, broken, stale) = (id(1), id(2), id(3));
        let nested = (0..124).fold(json!(1), |inner, _| json!([inner]));
        let body = json!({"id": deep, "body": {"nested": nested}}).to_string();
        put(&from, model::ResourceSnapshot::COLLECTION, deep, body.clone()).await;
        put(&from, KeyValue::COLLECTION, broken, "{}".to_owned()).await;
        from.put_blob(deep, b"new".to_vec()).await.unwrap();
        put(&to, KeyValue::COLLECTION, stale, "{}".to_owned()).await;
        to.put_blob(stale, b"stale".to_vec()).await.unwrap();

        let unreadable = replace(&from, &to, "", &Progress::new(CancellationToken::new())).await.unwrap();
        assert_eq!(unreadable, 1);
        assert_eq!(to.get(model::ResourceSnapshot::COLLECTION, deep).await.unwrap().unwrap().body, body);
        assert_eq!(to.count_all::<KeyValue>(&Query::all()).await.unwrap(), 0);
        assert_eq!(to.blob_ids(None, 10).await.unwrap(), [deep]);
    }

    #[tokio::test]
    async fn nested_workflow_is_added_to_a_copy_that_has_only_its_tasks() {
        let (from, to) = (SqliteStore::temporary().await.unwrap(), SqliteStore::temporary().await.unwrap());
        let rollout = put_execution(&from, "rollout", model::Status::Running, json!({})).await;
        put_execution(&to, "rollout", model::Status::Running, json!({})).await;
        let missed = put_nested(&from, "missed", rollout).await;
        let later = put_nested(&from, "later", rollout).await;
        put_completed_task(&from, "install", missed).await;
        put_completed_task(&to, "install", missed).await;
        put_completed_task(&from, "check", later).await;

        let executions = tables().into_iter().find(|table| table.collection == Execution::COLLECTION).unwrap();
        assert_eq!(add_missed_workflows(&executions, &from, &to).await.unwrap(), 0);
        assert_eq!(to.ids(Execution::COLLECTION, &Query::eq("parent", rollout)).await.unwrap(), [missed]);
    }

    #[tokio::test]
    async fn certificates_that_were_revoked_after_the_backup_stay_revoked() {
        let (from, to) = (SqliteStore::temporary().await.unwrap(), SqliteStore::temporary().await.unwrap());
        for (store, node) in [(&from, "archived"), (&from, "both"), (&to, "both"), (&to, "later")] {
            store.insert_or_ignore(&Revocation::new(node, 1)).await.unwrap();
        }
        replace(&from, &to, "", &Progress::new(CancellationToken::new())).await.unwrap();
        let revoked = to.find_all::<Revocation>(&Query::all()).await.unwrap();
        let mut nodes: Vec<&str> = revoked.iter().map(|revocation| revocation.node.as_str()).collect();
        nodes.sort_unstable();
        assert_eq!(nodes, ["archived", "both", "later"]);
    }
}
