//! The embedded adapter, based on SQLite.
//!
//! * Each collection is a table with a column per declared field ([`table`], [`schema`]).
//! * One thread writes, with group commit ([`writer`], [`prepared`]); a few connections read ([`read_pool`], [`select`]).
//! * Space that large deletions free is returned to the file system ([`vacuum`]).
//! * The write-ahead log is used with `synchronous=FULL`, so acknowledged writes survive a power failure, except
//!   [those that can be lost](Batch::can_be_lost).
//! * Only one process can open a database ([`lock`]).

mod alternatives;
mod blobs;
mod checkpoint;
mod connect;
mod document_cache;
mod error;
mod far_page;
mod fences;
mod list_index;
mod lock;
mod prepared;
mod read_pool;
mod schema;
mod select;
pub mod snapshot;
mod statement;
mod table;
mod vacuum;
mod write_connection;
mod writer;
mod writer_thread;

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use model::{Collection, Execution, Id, Key, KeyKind, OutputChunk, Resource, TriggerInstance};
use rusqlite::Row;
use tokio::time::timeout;

use crate::batch::{Batch, Fence, Write, WriteOutcome};
use crate::error::{Result, StoreError};
use crate::histogram::{Histogram, StepCount};
use crate::keys::{check_query, kind_of};
use crate::limits::check_batch;
use crate::port::{Document, Format, Store};
use crate::query::{Condition, Query};
pub use checkpoint::Checkpoints;
pub use connect::ConnectOptions;
use document_cache::DocumentCache;
pub use error::OpenError;
pub use lock::{DatabaseLock, LockError};
use prepared::{Outcome, PreparedBatch};
pub use read_pool::ReadPool;
use statement::Statement;
use table::{Table, Tables};
pub use vacuum::Vacuum;
pub use write_connection::WriteConnection;
use writer::{Work, WriteRequest, Writer};
pub use writer_thread::{Queued, WriterThread, pause_after_group};

/// Number of places in the writer's queue. A request takes one, and another one for each [`QUEUE_PLACE_BYTES`] of its size.
const QUEUE_PLACES: u32 = 1_024;
const QUEUE_PLACE_BYTES: usize = 96 << 10;
/// Sizes of the page caches of the writing connection and of each reading one.
const WRITER_CACHE_KIB: u32 = 6 << 10;
const READER_CACHE_KIB: u32 = 1 << 10;
#[cfg(feature = "contract")]
const TEMPORARY_FILE: &str = "squall.db";

#[derive(Debug, Clone)]
pub struct SqliteOptions {
    /// The database file. Its folder must exist; `-wal`, `-shm` and `-lock` files are created beside it.
    pub path: PathBuf,
    /// The collections to store; by default all of Squall's.
    pub collections: Vec<&'static Collection>,
    /// Acknowledge writes only when they would survive a power failure. If `false`, they only survive a crash of the
    /// process.
    pub durable: bool,
    /// Maximum number of connections for reading.
    pub readers: u32,
    /// Maximum time of a call including waiting, after which it fails with [`StoreError::Unavailable`].
    pub timeout: Duration,
}

impl SqliteOptions {
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self {
            path: path.into(),
            collections: model::COLLECTIONS.to_vec(),
            durable: true,
            readers: 3,
            timeout: Duration::from_secs(30),
        }
    }

    fn write_options(&self) -> ConnectOptions {
        // The `checkpoint` module does this instead.
        ConnectOptions::writer(&self.path, WRITER_CACHE_KIB).and_then("PRAGMA wal_autocheckpoint = 0")
    }

    /// Returns the options for the connections that copy the log.
    fn checkpoint_options(&self) -> ConnectOptions {
        self.write_options().and_then(if self.durable {
            "PRAGMA synchronous = FULL"
        } else {
            "PRAGMA synchronous = OFF"
        })
    }
}

/// A [`Store`] on one SQLite database. Close it with [`SqliteStore::close`].
#[derive(Debug)]
pub struct SqliteStore {
    tables: Tables,
    writer: WriterThread<WriteRequest, Outcome>,
    readers: Arc<ReadPool>,
    cache: Arc<DocumentCache>,
    next_upload: AtomicI64,
    is_low_on_space: AtomicBool,
    timeout: Duration,
    #[cfg(feature = "contract")]
    folder: Option<tempfile::TempDir>,
}

impl SqliteStore {
    /// Opens the database, creates or extends its tables, and starts the writer.
    pub async fn open(options: SqliteOptions) -> Result<Self, OpenError> {
        let lock = DatabaseLock::acquire(&options.path).await?;
        let opening = tokio::task::spawn_blocking(move || Self::open_locked(&options, lock));
        opening.await.map_err(|error| StoreError::Unavailable(error.to_string()))?
    }

    fn open_locked(options: &SqliteOptions, lock: DatabaseLock) -> Result<Self, OpenError> {
        let tables = Tables::new(&options.collections);
        options.checkpoint_options().create().map_err(StoreError::from)?;
        let mut connection = WriteConnection::new(options.write_options(), options.durable, lock);
        let first = connection.connect(false).map_err(StoreError::from)?;
        schema::prepare(first, &tables)?;
        let next_upload = blobs::load_next_upload(first)?;
        let cache = Arc::default();
        let writer = Writer::new(connection, options.checkpoint_options(), Arc::clone(&cache));
        Ok(Self {
            tables,
            writer: WriterThread::start("store-writer", QUEUE_PLACES, move |requests| writer.run(&requests))?,
            readers: ReadPool::new(ConnectOptions::reader(&options.path, READER_CACHE_KIB), options.readers),
            cache,
            next_upload,
            is_low_on_space: AtomicBool::new(false),
            timeout: options.timeout,
            #[cfg(feature = "contract")]
            folder: None,
        })
    }

    /// Opens a store for a test. It isn't synced to disk, and is deleted when the value is dropped.
    #[cfg(feature = "contract")]
    pub async fn temporary() -> Result<Self, OpenError> {
        let folder = tempfile::tempdir().map_err(|error| StoreError::Unavailable(error.to_string()))?;
        let mut options = SqliteOptions::new(folder.path().join(TEMPORARY_FILE));
        options.durable = false;
        let mut store = Self::open(options).await?;
        store.folder = Some(folder);
        Ok(store)
    }

    /// Returns the file of a [temporary](Self::temporary) store.
    #[cfg(feature = "contract")]
    pub fn temporary_path(&self) -> Option<PathBuf> {
        self.folder.as_ref().map(|folder| folder.path().join(TEMPORARY_FILE))
    }

    /// Finishes queued writes, closes all connections and releases the database. Later calls fail with `Unavailable`.
    pub async fn close(&self) {
        let stop = async {
            self.readers.close().await;
            self.writer.close().await;
        };
        if timeout(self.timeout, stop).await.is_err() {
            tracing::error!("the database did not close in time; what was acknowledged is safe");
        }
    }

    /// Sends a request to the writer and waits until it is committed.
    async fn write(&self, work: Work, bytes: usize) -> Outcome {
        let places = u32::try_from(1 + bytes / QUEUE_PLACE_BYTES).unwrap_or(u32::MAX);
        let write = self.writer.call(WriteRequest { work, bytes }, places);
        timeout(self.timeout, write).await.unwrap_or_else(|_| Err(self.timeout_error()))?
    }

    fn timeout_error(&self) -> StoreError {
        StoreError::Unavailable(format!("no answer within {:?}", self.timeout))
    }

    /// Returns the table for a query, which must only use what the collection declares.
    fn table(&self, collection: &Collection, query: &Query) -> Result<&Table> {
        check_query(collection, query)?;
        self.tables.get(collection).map(|table| &**table)
    }

    /// Returns what `read` makes of each row.
    async fn rows<T: Send + 'static>(
        &self,
        select: Statement,
        read: fn(&Row<'_>) -> rusqlite::Result<T>,
    ) -> Result<Vec<T>> {
        let query = self.readers.read(move |connection| Ok(select.fetch(connection, read)?));
        timeout(self.timeout, query).await.unwrap_or_else(|_| Err(self.timeout_error()))
    }
}

#[async_trait]
impl Store for SqliteStore {
    async fn commit(&self, batch: Batch) -> Result<Vec<WriteOutcome>> {
        if self.is_low_on_space.load(Ordering::Relaxed) && batch.writes.iter().any(is_new_work) {
            return Err(StoreError::Full("the disk is full, so the node accepts no new work".to_owned()));
        }
        let bytes = check_batch(&batch)?;
        let batch = PreparedBatch::new(batch, &self.tables)?;
        self.write(Work::Commit(batch), bytes).await
    }

    async fn get(&self, collection: &'static Collection, id: Id) -> Result<Option<Document>> {
        if let Some(cached) = self.cache.get(collection, id) {
            return Ok(Some(cached));
        }
        Ok(self.find(collection, &Query::filter(Condition::IdIn(vec![id]))).await?.pop())
    }

    async fn find(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Document>> {
        let select = select::ordered("SELECT id, rev, body", self.table(collection, query)?, query);
        let read = |row: &Row<'_>| Ok(Document { id: row_id(row)?, rev: row_revision(row)?, body: row_body(row)? });
        let (max_bytes, mut bytes) = (query.max_bytes.unwrap_or(usize::MAX), 0);
        let is_last = move |document: &Document| {
            bytes += document.body.len();
            bytes > max_bytes
        };
        let query = self.readers.read(move |connection| Ok(select.fetch_until(connection, read, is_last)?));
        timeout(self.timeout, query).await.unwrap_or_else(|_| Err(self.timeout_error()))
    }

    async fn ids(&self, collection: &'static Collection, query: &Query) -> Result<Vec<Id>> {
        self.rows(select::ordered("SELECT id", self.table(collection, query)?, query), row_id).await
    }

    async fn revisions(&self, collection: &'static Collection, query: &Query) -> Result<Vec<(Id, u64)>> {
        let select = select::ordered("SELECT id, rev", self.table(collection, query)?, query);
        self.rows(select, |row| Ok((row_id(row)?, row_revision(row)?))).await
    }

    async fn count(&self, collection: &'static Collection, query: &Query) -> Result<u64> {
        self.count_up_to(collection, query, u64::MAX).await
    }

    async fn count_up_to(&self, collection: &'static Collection, query: &Query, most: u64) -> Result<u64> {
        let table = self.table(collection, query)?;
        if let Some(rows) = table.rows().filter(|_| query.conds.is_empty()) {
            return Ok(rows);
        }
        let counted = self.rows(select::count(table, query, most), |row| row.get::<_, i64>(0)).await?;
        Ok(counted.first().and_then(|count| u64::try_from(*count).ok()).unwrap_or(0))
    }

    fn change_count(&self, collection: &'static Collection) -> Option<u64> {
        self.tables.get(collection).ok().map(|table| table.changes())
    }

    async fn distinct(
        &self,
        collection: &'static Collection,
        field: &'static str,
        query: &Query,
        limit: u64,
    ) -> Result<Vec<Key>> {
        let select = select::distinct(self.table(collection, query)?, field, query, limit);
        match kind_of(collection, field)? {
            KeyKind::Text | KeyKind::List => self.rows(select, |row| row.get(0).map(Key::Text)).await,
            KeyKind::Int => self.rows(select, |row| row.get(0).map(Key::Int)).await,
        }
    }

    async fn histogram(
        &self,
        collection: &'static Collection,
        query: &Query,
        histogram: &Histogram,
    ) -> Result<Vec<StepCount>> {
        kind_of(collection, histogram.by)?;
        let query = histogram.part(query, 0, histogram.steps);
        let select = select::histogram(self.table(collection, &query)?, &query, histogram);
        let step_count = |row: &Row<'_>| {
            let (step, count) = (row.get::<_, i64>(0)?, row.get::<_, i64>(2)?);
            Ok(StepCount {
                step: u32::try_from(step).unwrap_or(u32::MAX),
                value: row.get(1)?,
                count: u64::try_from(count).unwrap_or(0),
            })
        };
        self.rows(select, step_count).await
    }

    async fn put_blob(&self, id: Id, bytes: Vec<u8>) -> Result<()> {
        blobs::put(self, id, bytes).await
    }

    async fn get_blob(&self, id: Id) -> Result<Option<Vec<u8>>> {
        timeout(self.timeout, blobs::get(self, id)).await.unwrap_or_else(|_| Err(self.timeout_error()))
    }

    async fn delete_blob(&self, id: Id) -> Result<()> {
        blobs::delete(self, id).await
    }

    async fn blob_ids(&self, after: Option<Id>, limit: u64) -> Result<Vec<Id>> {
        blobs::ids(self, after, limit).await
    }

    async fn fences(&self) -> Result<Vec<Fence>> {
        self.rows(Statement::new(fences::SELECT, []), fences::read).await
    }

    async fn lower_fence(&self, seen: &Fence, epoch: u64) -> Result<()> {
        self.write(Work::LowerFence { seen: seen.clone(), epoch }, 0).await.map(drop)
    }

    fn set_low_on_space(&self, is_low: bool) {
        self.is_low_on_space.store(is_low, Ordering::Relaxed);
    }

    async fn set_format(&self, format: Format) -> Result<()> {
        let statement = Statement::new(&schema::set_format(format), []);
        self.write(Work::Run(vec![statement], WriteOutcome::Inserted), 0).await.map(drop)
    }

    async fn health_check(&self) -> Result<()> {
        let write = "INSERT INTO squall_meta (name, value) VALUES ('probe', 1)
            ON CONFLICT (name) DO UPDATE SET value = value + 1";
        self.write(Work::Run(vec![Statement::new(write, [])], WriteOutcome::Inserted), 0).await.map(drop)
    }
}

fn is_new_work(write: &Write) -> bool {
    let growing = [Execution::COLLECTION.name, TriggerInstance::COLLECTION.name, OutputChunk::COLLECTION.name];
    matches!(write, Write::Insert { .. }) && growing.contains(&write.collection().name)
}

/// Converts a number for SQLite. Larger ones than it can store match nothing and limit nothing.
fn clamp(number: u64) -> i64 {
    i64::try_from(number).unwrap_or(i64::MAX)
}

/// Returns the id from the first column.
fn row_id(row: &Row<'_>) -> rusqlite::Result<Id> {
    row.get(0).map(Id::from_bytes)
}

/// Returns the body from the third column. One that isn't UTF-8 is empty, so that only this document is unreadable.
fn row_body(row: &Row<'_>) -> rusqlite::Result<String> {
    Ok(row.get_ref(2)?.as_str().unwrap_or_default().to_owned())
}

/// Returns the revision from the second column.
fn row_revision(row: &Row<'_>) -> rusqlite::Result<u64> {
    Ok(u64::try_from(row.get::<_, i64>(1)?).unwrap_or(0))
}
