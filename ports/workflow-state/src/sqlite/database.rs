//! Open database: its writer, readers and locks, and workflows that are locked in this process.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::TryFutureExt as _;
use model::Id;
use parking_lot::Mutex;
use store::sqlite::{ReadPool, WriterThread};
use tokio::sync::watch;
use tokio::time::timeout;

use super::session;
use super::writer::{WriteReply, WriteRequest};
use crate::sql::{Fetch, Select, SqlError, Statement, reader};
use crate::{InboxMessage, Result, StateError, Stats, WorkflowChanges, WorkflowRow, WorkflowTransaction};

/// Maximum duration of a call, including waits.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct Database {
    pub writer: WriterThread<WriteRequest, Result<WriteReply>>,
    pub readers: Arc<ReadPool>,
    pub locks: Arc<WorkflowLocks>,
    pub counters: Arc<Mutex<Stats>>,
}

impl Database {
    async fn call<T>(&self, call: impl Future<Output = Result<T, SqlError>>) -> Result<T> {
        self.counters.lock().calls += 1;
        let late = |_| StateError::Unavailable(format!("no answer within {CALL_TIMEOUT:?}"));
        Ok(timeout(CALL_TIMEOUT, call).await.map_err(late)??)
    }

    pub async fn fetch<T: Send + 'static>(&self, select: &Select<T>) -> Result<Vec<T>> {
        let (select, counters) = (select.clone(), Arc::clone(&self.counters));
        self.call(self.readers.read(move |connection| session::fetch(connection, &select, &counters))).await
    }

    /// Sends a request to the writer and waits for the commit.
    pub async fn write(&self, request: WriteRequest) -> Result<WriteReply> {
        self.call(self.writer.call(request, 1).err_into()).await?
    }

    pub async fn execute(&self, statement: Statement) -> Result<()> {
        self.write(WriteRequest::Execute(statement)).await.map(drop)
    }

    async fn has_messages(&self, workflow: Id) -> Result<bool> {
        Ok(!self.fetch(&reader::any_message_of(workflow)).await?.is_empty())
    }
}

#[derive(Debug, Default)]
pub(super) struct WorkflowLocks {
    /// Locked workflows, and whether messages have arrived since for each.
    held: Mutex<HashMap<Id, bool>>,
    /// Notified when there may be something to claim.
    pub waker: watch::Sender<()>,
}

impl WorkflowLocks {
    pub fn count(&self) -> usize {
        self.held.lock().len()
    }

    /// Locks a workflow. Returns `None` if it is locked already.
    pub fn lock(self: &Arc<Self>, workflow: Id) -> Option<WorkflowLockGuard> {
        match self.held.lock().entry(workflow) {
            Entry::Occupied(_) => None,
            Entry::Vacant(free) => {
                free.insert(false);
                Some(WorkflowLockGuard { workflow, locks: Arc::clone(self), is_released: false })
            }
        }
    }

    /// Tells of new messages: the holder of the workflow's lock, which learns of them when it releases the workflow, or else
    /// all engines.
    pub fn on_new_messages(&self, workflow: Id) {
        match self.held.lock().get_mut(&workflow) {
            Some(has_new_messages) => *has_new_messages = true,
            None => self.waker.send_replace(()),
        }
    }
}

/// Lock of a workflow. Dropping it releases the workflow and notifies the engines.
#[derive(Debug)]
pub(super) struct WorkflowLockGuard {
    workflow: Id,
    locks: Arc<WorkflowLocks>,
    is_released: bool,
}

impl WorkflowLockGuard {
    /// Releases the workflow without a notification. Returns `true` if messages have arrived since it was locked.
    pub fn release(mut self) -> bool {
        self.is_released = true;
        self.locks.held.lock().remove(&self.workflow).unwrap_or_default()
    }
}

impl Drop for WorkflowLockGuard {
    fn drop(&mut self) {
        if !self.is_released {
            self.locks.held.lock().remove(&self.workflow);
            self.locks.waker.send_replace(());
        }
    }
}

/// The [`WorkflowTransaction`] on SQLite. Nothing else changes the workflow while it is locked, so any connection can
/// read its state.
#[derive(Debug)]
pub(super) struct SqliteTransaction {
    pub head: WorkflowRow,
    pub messages: Vec<InboxMessage>,
    /// More messages may be stored than were read.
    pub has_full_page: bool,
    pub lock: WorkflowLockGuard,
    pub database: Arc<Database>,
}

impl Fetch for SqliteTransaction {
    async fn fetch<T: Send + 'static>(&self, select: &Select<T>) -> Result<Vec<T>> {
        self.database.fetch(select).await
    }
}

#[async_trait]
impl WorkflowTransaction for SqliteTransaction {
    fn state(&self) -> &WorkflowRow {
        &self.head
    }

    fn messages(&self) -> &[InboxMessage] {
        &self.messages
    }

    async fn commit(self: Box<Self>, changes: WorkflowChanges, hold: Duration) -> Result<bool> {
        let prepared = changes.prepare(hold).await?;
        let Self { head, messages, has_full_page, lock, database } = *self;
        let workflow = head.id;
        let has_rest = prepared.changes.used.len() < messages.len();
        let prepared = prepared.with_unstored(messages);
        let reply = database.write(WriteRequest::Commit { head, prepared, lock }).await?;
        if has_rest || matches!(reply, WriteReply::Released { has_new_messages: true }) {
            return Ok(true);
        }
        Ok(has_full_page && database.has_messages(workflow).await.unwrap_or(true))
    }

    async fn release(self: Box<Self>) {
        let Self { lock, .. } = *self;
        lock.release();
    }
}
