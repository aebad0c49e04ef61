//! Copies between the databases on servers and SQLite files.

use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, anyhow, bail};
use model::{Clock, NodeState, Resource, StoreOwner, SystemClock, Versioned};
use store::{Batch, Query, SqliteOptions, SqliteStore, Store, StoreError, StoreExt};
use tokio_util::sync::CancellationToken;
use workflow_state::{SqliteState, WorkflowState};

use crate::layout::{STORE, WORKFLOWS};
use crate::{Installation, Progress, documents};

/// Time for which nothing may write the store's owner record. Running nodes write it every second.
const QUIET_PERIOD: Duration = Duration::from_secs(4);
const RENEWAL_INTERVAL: Duration = Duration::from_secs(1);

pub async fn open_store(dir: &Path) -> Result<SqliteStore> {
    let options = SqliteOptions { durable: false, ..SqliteOptions::new(dir.join(STORE)) };
    SqliteStore::open(options).await.with_context(|| format!("can't open the copy of {STORE}"))
}

pub async fn open_workflows(dir: &Path) -> Result<SqliteState> {
    let options = workflow_state::SqliteOptions { path: dir.join(WORKFLOWS), durable: false };
    SqliteState::open(options).await.with_context(|| format!("can't open the copy of {WORKFLOWS}"))
}

/// Copies the state of workflows into a new file in `dir`, if it is on a server.
pub async fn download_workflows(installation: &Installation, dir: &Path, progress: &Progress) -> Result<()> {
    let Some(server) = &installation.workflows else { return Ok(()) };
    let file = open_workflows(dir).await?;
    let copied = copy_workflows(&**server, &file, "Reading workflows", progress).await;
    file.close().await;
    copied
}

/// Copies the store into a new file in `dir`, if it is on a server. Returns the number of unreadable documents.
pub async fn download_store(installation: &Installation, dir: &Path, progress: &Progress) -> Result<u64> {
    let Some(server) = &installation.store else { return Ok(0) };
    let file = open_store(dir).await?;
    let copied = documents::replace(&**server, &file, "Reading the store", progress).await;
    file.close().await;
    copied
}

/// Replaces the databases on servers by the files in `dir`. Returns the number of unreadable documents.
pub async fn upload(installation: &Installation, dir: &Path, progress: &Progress) -> Result<u64> {
    if let Some(server) = &installation.workflows {
        let file = open_workflows(dir).await?;
        let replace = async {
            server.clear().await?;
            copy_workflows(&file, &**server, "Writing workflows", progress).await
        };
        let replaced = replace.await;
        file.close().await;
        replaced?;
    }
    let Some(server) = &installation.store else { return Ok(0) };
    let file = open_store(dir).await?;
    let replaced = documents::replace(&file, &**server, "Writing the store", progress).await;
    file.close().await;
    let unreadable = replaced?;
    // The archive may be for a downgrade. Nodes of this release raise the format again.
    server.set_format(store::Format::Initial).await?;
    Ok(unreadable)
}

async fn copy_workflows(
    from: &dyn WorkflowState,
    to: &dyn WorkflowState,
    step: &'static str,
    progress: &Progress,
) -> Result<()> {
    progress.step(step, None)?;
    let mut export = from.export().await.context("can't read the state of workflows")?;
    while let Some(rows) = export.next().await.context("can't read the state of workflows")? {
        to.import(&rows).await.context("can't write the state of workflows")?;
        progress.advance(1)?;
    }
    Ok(())
}

/// Fails if a node or another restore is using the store. Returns its owner.
pub async fn ensure_unused(store: &dyn Store, progress: &Progress) -> Result<Option<Versioned<StoreOwner>>> {
    progress.step("Checking for nodes", None)?;
    let all = Query::all();
    let read =
        async || futures::try_join!(store.find_all::<StoreOwner>(&all), store.revisions(NodeState::COLLECTION, &all));
    let before = read().await?;
    tokio::time::sleep(QUIET_PERIOD).await;
    let after = read().await?;
    match after.0.first() {
        _ if after == before => Ok(before.0.into_iter().next()),
        Some(owner) if owner.group == StoreOwner::RESTORE => bail!("another restore is running on {}", owner.node),
        Some(owner) => bail!("node {} is still using the store: stop all nodes first", owner.node),
        None => bail!("a node is still using the store: stop all nodes first"),
    }
}

/// Returns `true` if a restore has begun to replace the store, and hasn't finished.
pub async fn is_marked(store: &dyn Store) -> Result<bool> {
    let owner = store.find_all::<StoreOwner>(&Query::all()).await?;
    Ok(owner.iter().any(|owner| owner.group == StoreOwner::RESTORE))
}

/// Record that makes this restore the owner of the store, so that nodes and other restores refuse to use it.
pub struct Mark<'a> {
    store: &'a dyn Store,
    record: Versioned<StoreOwner>,
}

impl<'a> Mark<'a> {
    /// Takes the store from its owner, unless that has changed since it was read.
    pub async fn take(store: &'a dyn Store, owner: Option<Versioned<StoreOwner>>) -> Result<Self> {
        let (id, at) = (StoreOwner::singleton_id(), SystemClock.now());
        let node = nix::unistd::gethostname()?.to_string_lossy().into_owned();
        let doc = StoreOwner { id, group: StoreOwner::RESTORE.to_owned(), node, at };
        let mut batch = Batch::new();
        batch.put(owner.as_ref(), &doc);
        store.commit(batch).await.map_err(explain)?;
        Ok(Self { store, record: Versioned { rev: owner.map_or(1, |owner| owner.rev + 1), doc } })
    }

    /// Renews the record while `work` runs. Then it leaves the store to the first Raft group that starts.
    pub async fn hold<T>(self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let (Self { store, mut record }, ended) = (self, CancellationToken::new());
        let work = async { work.await.inspect(|_| ended.cancel()) };
        let renew = async {
            while tokio::time::timeout(RENEWAL_INTERVAL, ended.cancelled()).await.is_err() {
                record = store.update(record).await.map_err(explain)?;
            }
            let mut batch = Batch::new();
            batch.delete::<StoreOwner>(record.id, Some(record.rev));
            store.commit(batch).await.map_err(explain)
        };
        futures::try_join!(work, renew).map(|(done, _)| done)
    }
}

fn explain(error: StoreError) -> anyhow::Error {
    match error {
        StoreError::Stale { .. } | StoreError::Duplicate { .. } => {
            anyhow!("a node or another restore is using the store")
        }
        error => error.into(),
    }
}
