//! Interface of the workflow state for engines, the API and the garbage collector.

use std::fmt::Debug;
use std::time::Duration;

use async_trait::async_trait;
use model::{Id, Timestamp};
use tokio::sync::watch;

use crate::changes::{NewWorkflow, WorkflowChanges};
use crate::error::Result;
use crate::rows::{
    Event, InboxMessage, Item, LeasedOutboxEntry, Message, Prefetched, StateEntry, Task, TaskQuery, WorkflowRow,
};
use crate::sql::transfer::Rows;

/// Read access to committed state. A [`WorkflowTransaction`] reads the state that it has locked. Pages end after
/// `limit` rows, and at the latest after [`MAX_PAGE`](crate::limits::MAX_PAGE).
#[async_trait]
pub trait Reader: Send + Sync + Debug {
    async fn head(&self, workflow: Id) -> Result<Option<WorkflowRow>>;

    /// Returns the latest workflow of an action execution.
    async fn head_of_execution(&self, execution: Id) -> Result<Option<WorkflowRow>>;

    async fn tasks(&self, workflow: Id, query: &TaskQuery) -> Result<Vec<Task>>;

    /// Returns items of a task in the order of their numbers, after the number `after`.
    async fn items(&self, workflow: Id, task: u32, after: Option<u32>, limit: u32) -> Result<Vec<Item>>;

    /// Returns cells in the order of their spaces and keys, after the given space and key.
    async fn cells(&self, workflow: Id, after: (&str, &str), limit: u32) -> Result<Vec<StateEntry>>;

    /// Returns events from number `from` on.
    async fn events(&self, workflow: Id, from: u64, limit: u32) -> Result<Vec<Event>>;

    /// Returns messages that aren't applied yet, in order.
    async fn inbox(&self, workflow: Id, limit: u32) -> Result<Vec<InboxMessage>>;

    /// Returns launches that aren't acknowledged yet, by id.
    async fn outbox(&self, workflow: Id, limit: u32) -> Result<Vec<LeasedOutboxEntry>>;

    async fn document(&self, workflow: Id, key: &str) -> Result<Option<Vec<u8>>>;

    /// Reads a document and the first full pages of cells and of tasks, with one statement.
    async fn prefetch(&self, workflow: Id, document: &str) -> Result<Prefetched>;
}

/// Durable state of workflows.
///
/// An adapter guarantees:
/// * When a write returns `Ok`, its effects survive any crash and are visible to readers at once.
/// * When it returns an error other than `Unavailable`, nothing was written; after `Unavailable`, all or nothing.
/// * A workflow has at most one [`WorkflowTransaction`] at any time on all nodes. One that has lost its lock can't
///   commit.
/// * A message is applied by at most one commit, however often it is delivered.
/// * A launch stays in the outbox until it is acknowledged.
///
/// Cancel safety: when the future of a call is dropped, the outcome is unknown, as after `Unavailable`. All calls may
/// be repeated.
#[async_trait]
pub trait WorkflowState: Reader {
    /// Creates a workflow. Its launches are reserved for the caller as by [`WorkflowTransaction::commit`]. Returns
    /// `false` if a workflow with this id exists, which then stays unchanged.
    async fn create(&self, workflow: NewWorkflow, hold: Duration) -> Result<bool>;

    /// Adds a message to the inbox of a workflow. Returns `false` if it was delivered before, or if the workflow
    /// doesn't exist or is being deleted.
    async fn deliver(&self, workflow: Id, message: &Message) -> Result<bool>;

    /// Like [`Self::deliver`], for a caller that [claims](Self::claim) the workflow next, so that no engine has to be woken.
    async fn deliver_quietly(&self, workflow: Id, message: &Message) -> Result<bool> {
        self.deliver(workflow, message).await
    }

    /// Locks a workflow that has messages: the given one, or else the next, in an order that starves none. Reads at
    /// most `max_messages` of them.
    ///
    /// Returns `None` if there are no messages, or if another engine has locked the workflow. That engine will see the
    /// new messages, because [`WorkflowTransaction::commit`] makes it claim the workflow again.
    async fn claim(&self, workflow: Option<Id>, max_messages: u32) -> Result<Option<Box<dyn WorkflowTransaction>>>;

    /// Locks a workflow for a message that isn't stored yet, which saves a write: [`WorkflowTransaction::commit`] stores it.
    /// Without a commit, the message is lost, and the caller [delivers](Self::deliver) it.
    ///
    /// Returns `None` if the message has to be delivered like others: the workflow doesn't exist, is locked, has other
    /// messages, or got this one before.
    async fn claim_with(&self, workflow: Id, message: &Message) -> Result<Option<Box<dyn WorkflowTransaction>>>;

    /// Returns launches of all workflows that are not reserved, earliest first, and reserves them for the caller until
    /// `now + hold`. Those that aren't acknowledged by then are returned again, on any node.
    async fn lease_outbox(&self, now: Timestamp, hold: Duration, limit: u32) -> Result<Vec<LeasedOutboxEntry>>;

    /// Removes launches from the outbox, once their effects are durable. Unknown ids are ignored. A power failure may
    /// bring launches back, which are then leased again.
    async fn ack_outbox(&self, workflow: Id, launches: &[Id]) -> Result<()> {
        let launches: Vec<(Id, Id)> = launches.iter().map(|launch| (workflow, *launch)).collect();
        self.ack_outboxes(&launches).await
    }

    /// Like [`Self::ack_outbox`], for pairs of a workflow and a launch.
    async fn ack_outboxes(&self, launches: &[(Id, Id)]) -> Result<()>;

    /// Deletes up to about `rows` rows of a workflow. From the first call on, the workflow can't be claimed, takes no
    /// messages and launches nothing. Repeat the call until it returns [`Deletion::Done`].
    async fn delete(&self, workflow: Id, rows: u32) -> Result<Deletion>;

    /// Begins to read all workflows, for a backup. A server's export shows one instant. An embedded database must not
    /// change meanwhile.
    async fn export(&self) -> Result<Box<dyn Export>>;

    /// Stores exported rows, except those that exist. No engine may run before all rows are stored.
    async fn import(&self, rows: &Rows) -> Result<()>;

    /// Deletes all workflows. No engine may be running.
    async fn clear(&self) -> Result<()>;

    /// Returns a receiver of notifications that there may be something to claim, on any node. They may be
    /// repeated, or lost if the sending node crashes, so wait for them only for a limited time.
    fn wake_receiver(&self) -> watch::Receiver<()>;

    /// Returns `Ok` if the database responds and accepts writes. For readiness probes.
    async fn health_check(&self) -> Result<()>;

    fn stats(&self) -> Stats;

    /// Closes all connections. Later calls return `Unavailable`.
    async fn close(&self);
}

/// Locked workflow. The holder reads its state and commits at most one change. Dropping it without a commit releases
/// the workflow unchanged.
#[async_trait]
pub trait WorkflowTransaction: Reader {
    /// Returns the head as it was when the workflow was locked.
    fn state(&self) -> &WorkflowRow;

    /// Returns the first messages that aren't applied yet, in order. There is at least one.
    fn messages(&self) -> &[InboxMessage];

    /// Writes the change and releases the workflow. Fails with `Stale` if the head's revision has changed.
    ///
    /// The launches are reserved for the caller for the time `hold`: it carries them out and acknowledges them. If it
    /// crashes, [`WorkflowState::lease_outbox`] returns them afterwards.
    ///
    /// Returns `true` if more messages may be waiting: claim this workflow again. This is checked after the lock was
    /// released, so that no message is overlooked whose delivery found the workflow locked.
    async fn commit(self: Box<Self>, changes: WorkflowChanges, hold: Duration) -> Result<bool>;

    /// Releases the workflow unchanged, without notifying the engines of this node, which can't process it either.
    async fn release(self: Box<Self>);
}

/// Reader of all rows of all workflows.
#[async_trait]
pub trait Export: Send {
    /// Returns the next page; `None` after the last one.
    async fn next(&mut self) -> Result<Option<Rows>>;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Deletion {
    /// Nothing of the workflow is left.
    Done,
    More,
    /// The workflow is locked by an engine.
    Busy,
}

/// Totals of an adapter's work since the state was opened, for tests that limit its growth.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Stats {
    /// Times that the adapter waited for the database: for a statement on PostgreSQL, for a read or a write on SQLite.
    pub calls: u64,
    /// Bytes of bodies, names and compressed documents written.
    pub bytes_written: u64,
    pub rows_read: u64,
    /// Bytes of texts and compressed documents read.
    pub bytes_read: u64,
}
