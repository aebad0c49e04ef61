//! Workflows that are locked by an open transaction, and the search for one that has messages.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use model::Id;
use tokio::sync::{Mutex, OwnedSemaphorePermit, Semaphore, mpsc};
use tokio::time::timeout_at;

use super::cluster_wake::ClusterWaker;
use super::commit;
use super::pool::{Pool, PooledSession};
use super::session::PostgresSession;
use crate::sql::reader::{self, read_head, select_heads};
use crate::sql::{Fetch, Select, Session as _, SqlError, Statement, closed};
use crate::{InboxMessage, Result, StateError, WorkflowChanges, WorkflowRow, WorkflowTransaction, failpoint};

/// Connection with an open transaction. Dropping it closes the connection, by which the server rolls the transaction
/// back.
#[derive(Debug)]
pub(super) struct OpenTransaction {
    pooled: PooledSession,
    _permit: OwnedSemaphorePermit,
}

impl OpenTransaction {
    /// Begins a transaction. `permits` limits their number.
    pub async fn begin(pool: &Arc<Pool>, permits: &Arc<Semaphore>) -> Result<Self, SqlError> {
        let permit = Arc::clone(permits).acquire_owned().await.map_err(|_| closed())?;
        let mut pooled = pool.take().await?;
        pooled.session.run("BEGIN").await?;
        Ok(Self { pooled, _permit: permit })
    }

    pub const fn session(&mut self) -> &mut PostgresSession {
        &mut self.pooled.session
    }

    pub async fn commit(mut self) -> Result<(), SqlError> {
        self.pooled.session.run("COMMIT").await?;
        self.pooled.release();
        Ok(())
    }

    /// Rolls the transaction back. Its locks are released when this returns.
    pub async fn rollback(mut self) {
        let deadline = self.pooled.pool().deadline();
        if matches!(timeout_at(deadline, self.pooled.session.run("ROLLBACK")).await, Ok(Ok(()))) {
            self.pooled.release();
        }
    }
}

/// The [`WorkflowTransaction`] on PostgreSQL.
#[derive(Debug)]
pub(super) struct PostgresTransaction {
    pub head: WorkflowRow,
    pub messages: Vec<InboxMessage>,
    /// `None` once the transaction is finished or its connection is lost.
    pub open: Mutex<Option<OpenTransaction>>,
    pub is_finished: bool,
    pub waker: Arc<ClusterWaker>,
    /// Receives the transaction if it is dropped.
    pub abandoned: mpsc::Sender<OpenTransaction>,
}

/// Error of a transaction that has failed before.
fn lost() -> StateError {
    StateError::Unavailable("the lock of the workflow was lost".to_owned())
}

impl Drop for PostgresTransaction {
    fn drop(&mut self) {
        match self.open.get_mut().take() {
            // Without a receiver the state is closed, and dropping the connection ends the transaction.
            Some(open) => drop(self.abandoned.try_send(open)),
            None if !self.is_finished => self.waker.notify(),
            None => {}
        }
    }
}

impl Fetch for PostgresTransaction {
    async fn fetch<T: Send + 'static>(&self, select: &Select<T>) -> Result<Vec<T>> {
        let mut slot = self.open.lock().await;
        // The transaction is put back only after success. After an error or a dropped future its connection is closed,
        // because it is unusable.
        let mut open = slot.take().ok_or_else(lost)?;
        let pool = Arc::clone(open.pooled.pool());
        let rows = timeout_at(pool.deadline(), open.session().fetch(select)).await;
        let rows = rows.map_err(|_| pool.time_out())??;
        *slot = Some(open);
        Ok(rows)
    }
}

#[async_trait]
impl WorkflowTransaction for PostgresTransaction {
    fn state(&self) -> &WorkflowRow {
        &self.head
    }

    fn messages(&self) -> &[InboxMessage] {
        &self.messages
    }

    async fn commit(mut self: Box<Self>, changes: WorkflowChanges, hold: Duration) -> Result<bool> {
        let prepared = changes.prepare(hold).await?.with_unstored(std::mem::take(&mut self.messages));
        // From here on, an error or a dropped future closes the connection.
        let mut open = self.open.get_mut().take().ok_or_else(lost)?;
        let pool = Arc::clone(open.pooled.pool());
        let write = async {
            commit::update(open.session(), &self.head, &prepared).await?;
            failpoint::hit(failpoint::BEFORE_COMMIT);
            open.session().run("COMMIT").await?;
            failpoint::hit(failpoint::COMMITTED);
            Ok::<_, SqlError>(())
        };
        timeout_at(pool.deadline_for(prepared.bytes), write).await.map_err(|_| pool.time_out())??;
        // The change is committed, so later errors are not reported as errors of the commit.
        self.is_finished = true;
        let messages = reader::any_message_of(self.head.id);
        match timeout_at(pool.deadline(), open.session().fetch(&messages)).await {
            Ok(Ok(messages)) => {
                open.pooled.release();
                Ok(!messages.is_empty())
            }
            // The caller checks by claiming the workflow again.
            _ => Ok(true),
        }
    }

    async fn release(mut self: Box<Self>) {
        if let Some(open) = self.open.get_mut().take() {
            self.is_finished = true;
            open.rollback().await;
        }
    }
}

/// Workflow that was locked, its messages, and the transaction with the lock. If there are no messages, the transaction
/// has ended. A delivery in the meantime found the workflow busy, so the caller must check its inbox again.
pub(super) type Found = (WorkflowRow, Vec<InboxMessage>, Option<OpenTransaction>);

// `NO KEY` permits concurrent deliveries, which lock the head only against deletion.
const LOCK: &str = select_heads!("WHERE id = $1 AND NOT doomed FOR NO KEY UPDATE SKIP LOCKED");

// Steps through the workflows that have messages by index, regardless of how many messages each one has, and stops at
// the first that can be locked.
const LOCK_NEXT: &str = concat!(
    "WITH RECURSIVE waiting (workflow) AS (
        (SELECT workflow FROM inbox WHERE used IS NULL AND workflow > $1 ORDER BY workflow LIMIT 1)
        UNION ALL
        SELECT (SELECT i.workflow FROM inbox i WHERE i.used IS NULL AND i.workflow > waiting.workflow
                ORDER BY i.workflow LIMIT 1)
        FROM waiting WHERE waiting.workflow IS NOT NULL
    )
    SELECT w.* FROM waiting CROSS JOIN LATERAL (",
    select_heads!("WHERE id = waiting.workflow AND NOT doomed FOR NO KEY UPDATE SKIP LOCKED"),
    ") w LIMIT 1"
);

/// Locks a workflow that has messages: the given one, or else the next after `cursor`, or else the first. Returns
/// `None` if none could be locked.
pub(super) async fn search(
    mut open: OpenTransaction,
    workflow: Option<Id>,
    cursor: &str,
    max_messages: u32,
) -> Result<Option<Found>, SqlError> {
    let session = open.session();
    let next = |after: &str| Select::new(Statement::new(LOCK_NEXT).text(after), read_head);
    let locked = match workflow {
        Some(workflow) => session.fetch(&Select::new(Statement::new(LOCK).text(workflow), read_head)).await?.pop(),
        None => match session.fetch(&next(cursor)).await?.pop() {
            None if !cursor.is_empty() => session.fetch(&next("")).await?.pop(),
            locked => locked,
        },
    };
    let Some(head) = locked else {
        open.rollback().await;
        return Ok(None);
    };
    let messages = session.fetch(&reader::inbox(head.id, max_messages)).await?;
    if messages.is_empty() {
        open.rollback().await;
        return Ok(Some((head, messages, None)));
    }
    Ok(Some((head, messages, Some(open))))
}
