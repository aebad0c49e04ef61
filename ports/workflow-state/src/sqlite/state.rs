//! The workflow state on SQLite.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::executor::block_on;
use model::{Id, Timestamp};
use parking_lot::Mutex;
use store::sqlite::{Checkpoints, ConnectOptions, DatabaseLock, ReadPool, WriteConnection, WriterThread};
use tokio::sync::watch;
use tokio::time::timeout;

use super::database::{CALL_TIMEOUT, Database, SqliteTransaction, WorkflowLockGuard};
use super::head_cache::HeadCache;
use super::session::SqliteSession;
use super::writer::{WriteReply, WriteRequest, Writer};
use crate::port::Reader as _;
use crate::sql::{self, Fetch, Select, SqlError, Statement, closed, reader, transfer};
use crate::{
    Deletion, Export, InboxMessage, LeasedOutboxEntry, Message, NewWorkflow, OpenError, Result, Rows, StateError,
    Stats, WorkflowRow, WorkflowState, WorkflowTransaction, failpoint,
};

/// Migrations in order. Number *n*, counted from 1, produces format *n*.
const MIGRATIONS: &[&str] = &[include_str!("migrations/0001.sql")];
/// Format that this version writes.
pub const FORMAT: i64 = MIGRATIONS.len() as i64;
/// Removes indexes of the first migration that no version reads. Each costs every step of a workflow a page.
const DROP_UNUSED_INDEXES: &str = "DROP INDEX IF EXISTS workflows_live; DROP INDEX IF EXISTS workflows_finished;
    DROP INDEX IF EXISTS workflows_status; DROP INDEX IF EXISTS tasks_id; DROP INDEX IF EXISTS tasks_latest;
    DROP INDEX IF EXISTS tasks_status; DROP INDEX IF EXISTS items_status";
const MAX_QUEUED_WRITES: u32 = 512;
const MAX_READERS: u32 = 3;
/// Sizes of the page caches of the writing connection and of each reading one.
const WRITER_CACHE_KIB: u32 = 6 << 10;
const READER_CACHE_KIB: u32 = 1 << 10;
const HEALTH_CHECK_TIMEOUT: Duration = Duration::from_millis(900);

#[derive(Debug, Clone)]
pub struct SqliteOptions {
    /// Database file, with `-wal`, `-shm` and `-lock` files beside it. Its directory must exist.
    pub path: PathBuf,
    /// Makes acknowledged writes survive a power failure. Without it, they survive only a crash of the process.
    pub durable: bool,
}

impl SqliteOptions {
    pub fn new(path: impl Into<PathBuf>) -> Self {
        Self { path: path.into(), durable: true }
    }
}

/// The [`WorkflowState`] on one SQLite database. Stop it with [`WorkflowState::close`].
#[derive(Debug)]
pub struct SqliteState {
    database: Arc<Database>,
    heads: Arc<HeadCache>,
    /// Last workflow that was claimed. The next search continues after it, so that none starves.
    cursor: Mutex<String>,
}

impl SqliteState {
    /// Opens the database, creates or migrates its tables, and starts the writer.
    pub async fn open(options: SqliteOptions) -> Result<Self, OpenError> {
        let lock = DatabaseLock::acquire(&options.path).await?;
        let writing = ConnectOptions::writer(&options.path, WRITER_CACHE_KIB).and_then("PRAGMA wal_autocheckpoint = 0");
        let sync = if options.durable { "PRAGMA synchronous = FULL" } else { "PRAGMA synchronous = OFF" };
        let syncing = writing.clone().and_then(sync);
        let checkpoints = Checkpoints::new(syncing.clone());
        let mut connection = WriteConnection::new(writing, options.durable, lock);
        let migrating = tokio::task::spawn_blocking(move || {
            syncing.create()?;
            migrate(&mut connection).map(|()| connection)
        });
        let connection = migrating.await.map_err(|error| StateError::Unavailable(error.to_string()))??;
        let (counters, heads) = (Arc::default(), Arc::default());
        let writer = Writer { connection, checkpoints, heads: Arc::clone(&heads), counters: Arc::clone(&counters) };
        let writer = WriterThread::start("workflow-writer", MAX_QUEUED_WRITES, move |requests| writer.run(&requests));
        let readers = ReadPool::new(ConnectOptions::reader(&options.path, READER_CACHE_KIB), MAX_READERS);
        let database = Database { writer: writer.map_err(SqlError::from)?, readers, locks: Arc::default(), counters };
        Ok(Self { database: Arc::new(database), heads, cursor: Mutex::default() })
    }

    /// Locks a workflow, unless it is locked already or has no messages.
    async fn claim_one(&self, workflow: Id, max_messages: u32) -> Result<Option<Box<dyn WorkflowTransaction>>> {
        loop {
            let Some(lock) = self.database.locks.lock(workflow) else { return Ok(None) };
            let head = self.head(workflow).await?;
            let messages = self.inbox(workflow, max_messages).await?;
            if let Some(head) = head.filter(|_| !messages.is_empty()) {
                let has_full_page = messages.len() >= max_messages as usize;
                return Ok(Some(self.transaction(head, messages, has_full_page, lock)));
            }
            if !lock.release() {
                return Ok(None);
            }
        }
    }

    fn transaction(
        &self,
        head: WorkflowRow,
        messages: Vec<InboxMessage>,
        has_full_page: bool,
        lock: WorkflowLockGuard,
    ) -> Box<dyn WorkflowTransaction> {
        failpoint::hit(failpoint::DRAIN_LOADED);
        Box::new(SqliteTransaction { head, messages, has_full_page, lock, database: Arc::clone(&self.database) })
    }

    /// Returns workflows that have messages: more than are locked, so that one of them can be claimed.
    async fn candidates(&self) -> Result<Vec<Id>> {
        // Steps through the workflows by index, regardless of how many messages each one has.
        const SQL: &str = "
            WITH RECURSIVE waiting (workflow) AS (
                SELECT min(workflow) FROM inbox WHERE used IS NULL AND workflow > $1
                UNION ALL
                SELECT (SELECT min(i.workflow) FROM inbox i WHERE i.used IS NULL AND i.workflow > waiting.workflow)
                FROM waiting WHERE waiting.workflow IS NOT NULL
            )
            SELECT w.id FROM waiting JOIN workflows w ON w.id = waiting.workflow WHERE NOT w.doomed LIMIT $2 + 0";
        if self.fetch(&reader::any_message()).await?.is_empty() {
            return Ok(Vec::new());
        }
        let limit = self.database.locks.count() as i64 + 1;
        let after = |cursor: &str| Select::new(Statement::new(SQL).text(cursor).number(limit), |row| row.id());
        let cursor = self.cursor.lock().clone();
        let mut found = self.fetch(&after(&cursor)).await?;
        if !cursor.is_empty() {
            found.extend(self.fetch(&after("")).await?);
        }
        Ok(found)
    }
}

fn migrate(connection: &mut WriteConnection) -> Result<(), OpenError> {
    connection.transact(false, |connection| {
        connection.execute_batch("CREATE TABLE IF NOT EXISTS workflow_format (format INTEGER NOT NULL) STRICT")?;
        block_on(sql::migrate(&mut SqliteSession { connection, counters: &Mutex::default() }, MIGRATIONS))
    })?;
    if let Err(error) = connection.transact(false, |connection| connection.execute_batch(DROP_UNUSED_INDEXES)) {
        // The disk may be full, and the state works with them.
        tracing::warn!(%error, "can't drop unused indexes");
    }
    Ok(())
}

struct SqliteExport {
    database: Arc<Database>,
    cursor: transfer::Cursor,
}

#[async_trait]
impl Export for SqliteExport {
    async fn next(&mut self) -> Result<Option<Rows>> {
        while let Some(query) = self.cursor.query() {
            if let Some(rows) = self.cursor.advance(self.database.fetch(&query).await?) {
                return Ok(Some(rows));
            }
        }
        Ok(None)
    }
}

impl Fetch for SqliteState {
    async fn fetch<T: Send + 'static>(&self, select: &Select<T>) -> Result<Vec<T>> {
        self.database.fetch(select).await
    }
}

#[async_trait]
impl WorkflowState for SqliteState {
    async fn create(&self, workflow: NewWorkflow, hold: Duration) -> Result<bool> {
        workflow.check()?;
        let NewWorkflow { id: workflow, engine, changes } = workflow;
        let prepared = changes.prepare(hold).await?;
        let reply = self.database.write(WriteRequest::Create { workflow, engine, prepared }).await?;
        Ok(matches!(reply, WriteReply::Executed(1)))
    }

    async fn deliver(&self, workflow: Id, message: &Message) -> Result<bool> {
        let bytes = message.check()?;
        let request = WriteRequest::Deliver { workflow, statement: sql::deliver(workflow, message) };
        let is_new = matches!(self.database.write(request).await?, WriteReply::Executed(1));
        self.database.counters.lock().bytes_written += bytes as u64;
        failpoint::hit(failpoint::INBOX_INSERTED);
        if is_new {
            self.database.locks.on_new_messages(workflow);
        }
        Ok(is_new)
    }

    async fn claim(&self, workflow: Option<Id>, max_messages: u32) -> Result<Option<Box<dyn WorkflowTransaction>>> {
        if let Some(workflow) = workflow {
            return self.claim_one(workflow, max_messages).await;
        }
        for workflow in self.candidates().await? {
            let transaction = self.claim_one(workflow, max_messages).await?;
            if transaction.is_some() {
                *self.cursor.lock() = workflow.to_string();
                return Ok(transaction);
            }
        }
        Ok(None)
    }

    async fn claim_with(&self, workflow: Id, message: &Message) -> Result<Option<Box<dyn WorkflowTransaction>>> {
        message.check()?;
        let Some(lock) = self.database.locks.lock(workflow) else { return Ok(None) };
        let head = match self.heads.head_for(workflow, message) {
            None => self.fetch(&sql::head_for(workflow, message)).await?.pop(),
            cached => cached,
        };
        let Some(head) = head else {
            if lock.release() {
                self.database.locks.waker.send_replace(());
            }
            return Ok(None);
        };
        let unstored = InboxMessage { seq: 0, message: message.clone() };
        Ok(Some(self.transaction(head, vec![unstored], false, lock)))
    }

    async fn lease_outbox(&self, now: Timestamp, hold: Duration, limit: u32) -> Result<Vec<LeasedOutboxEntry>> {
        // Most searches find nothing, and a read costs less than a transaction.
        if self.fetch(&sql::any_due_launch(now)).await?.is_empty() {
            return Ok(Vec::new());
        }
        let request = WriteRequest::Lease(sql::lease(now, hold, limit));
        let WriteReply::Leased(mut leased) = self.database.write(request).await? else { return Err(closed()) };
        leased.sort_by_key(LeasedOutboxEntry::order);
        Ok(leased)
    }

    async fn ack_outboxes(&self, launches: &[(Id, Id)]) -> Result<()> {
        if launches.is_empty() {
            return Ok(());
        }
        failpoint::hit(failpoint::LAUNCHED);
        self.database.write(WriteRequest::Acknowledge(launches.to_vec())).await.map(drop)
    }

    async fn delete(&self, workflow: Id, rows: u32) -> Result<Deletion> {
        let Some(lock) = self.database.locks.lock(workflow) else { return Ok(Deletion::Busy) };
        match self.database.write(WriteRequest::Delete { workflow, rows, lock }).await? {
            WriteReply::Deleted(deletion) => Ok(deletion),
            _ => Err(closed()),
        }
    }

    async fn export(&self) -> Result<Box<dyn Export>> {
        Ok(Box::new(SqliteExport { database: Arc::clone(&self.database), cursor: transfer::Cursor::default() }))
    }

    async fn import(&self, rows: &Rows) -> Result<()> {
        self.heads.clear();
        self.database.execute(transfer::insert(rows)).await
    }

    async fn clear(&self) -> Result<()> {
        self.heads.clear();
        for statement in transfer::clear() {
            self.database.execute(statement).await?;
        }
        Ok(())
    }

    fn wake_receiver(&self) -> watch::Receiver<()> {
        self.database.locks.waker.subscribe()
    }

    async fn health_check(&self) -> Result<()> {
        let late = |_| StateError::Unavailable("SQLite: no answer within a second".to_owned());
        // This writes a page and changes nothing. SQLite writes none for an update that leaves a row as it is.
        let write = self.database.execute(Statement::new("PRAGMA user_version = 0"));
        timeout(HEALTH_CHECK_TIMEOUT, write).await.map_err(late)?
    }

    fn stats(&self) -> Stats {
        *self.database.counters.lock()
    }

    async fn close(&self) {
        let stop = async {
            self.database.readers.close().await;
            self.database.writer.close().await;
        };
        if timeout(CALL_TIMEOUT, stop).await.is_err() {
            tracing::error!("the workflow state did not close in time; what was acknowledged is safe");
        }
    }
}
