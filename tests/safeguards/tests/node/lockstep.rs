//! The real databases, in lockstep with the runtime.
//!
//! A paused clock advances whenever all tasks wait, even for a database's thread. So each call here blocks the runtime
//! until it is answered: it takes no simulated time, and the order of calls doesn't depend on the machine's speed.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use model::{Collection, Id, Key, Timestamp};
use parking_lot::Mutex;
use store::{Batch, Document, Fence, Histogram, Query, SqliteStore, StepCount, Store, WriteOutcome};
use tokio::sync::watch;
use workflow_state::{
    Deletion, Event, Export, InboxMessage, Item, LeasedOutboxEntry, Message, NewWorkflow, Prefetched, Reader, Result,
    Rows, SqliteState, StateEntry, StateError, Stats, Task, TaskQuery, WorkflowChanges, WorkflowRow, WorkflowState,
    WorkflowTransaction,
};

/// All calls of a node's databases pass through its gate.
#[derive(Debug, Default)]
pub struct Gate {
    calls: AtomicU64,
    writes_left: Mutex<Option<u32>>,
    is_state_down: AtomicBool,
}

/// The error of a database, of which only that of workflows has outages.
trait DatabaseError: Sized {
    fn during_state_outage() -> Option<Self>;
}

impl DatabaseError for store::StoreError {
    fn during_state_outage() -> Option<Self> {
        None
    }
}

impl DatabaseError for StateError {
    fn during_state_outage() -> Option<Self> {
        Some(Self::Unavailable("simulated outage".to_owned()))
    }
}

impl Gate {
    pub fn calls(&self) -> u64 {
        self.calls.load(Ordering::Relaxed)
    }

    /// Makes later writes hang, which leaves the databases as a crash at that moment would.
    pub fn freeze_after(&self, writes: u32) {
        *self.writes_left.lock() = Some(writes);
    }

    pub fn set_state_down(&self, is_down: bool) {
        self.is_state_down.store(is_down, Ordering::Relaxed);
    }

    async fn read<T, E: DatabaseError>(&self, call: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        self.calls.fetch_add(1, Ordering::Relaxed);
        tokio::task::yield_now().await;
        if self.is_state_down.load(Ordering::Relaxed)
            && let Some(error) = E::during_state_outage()
        {
            return Err(error);
        }
        futures::executor::block_on(tokio::task::coop::unconstrained(call))
    }

    async fn write<T, E: DatabaseError>(&self, call: impl Future<Output = Result<T, E>>) -> Result<T, E> {
        let left = self.writes_left.lock().as_mut().map(|left| std::mem::replace(left, left.saturating_sub(1)));
        if left == Some(0) {
            return std::future::pending().await;
        }
        self.read(call).await
    }
}

#[derive(Debug)]
pub struct Lockstep<T: ?Sized> {
    pub gate: Arc<Gate>,
    pub inner: Box<T>,
}

/// Implements a port by passing the listed methods through the gate. The items in the second braces are added unchanged.
macro_rules! through_gate {
    ([$($header:tt)*] { $($kind:ident $name:ident($($arg:ident: $type:ty),*) -> $output:ty;)* } { $($rest:tt)* }) => {
        #[async_trait]
        $($header)* {
            $(async fn $name(&self, $($arg: $type),*) -> $output {
                self.gate.$kind(self.inner.$name($($arg),*)).await
            })*
            $($rest)*
        }
    };
}

through_gate!([impl Store for Lockstep<SqliteStore>] {
    write commit(batch: Batch) -> store::Result<Vec<WriteOutcome>>;
    read get(of: &'static Collection, id: Id) -> store::Result<Option<Document>>;
    read find(of: &'static Collection, query: &Query) -> store::Result<Vec<Document>>;
    read ids(of: &'static Collection, query: &Query) -> store::Result<Vec<Id>>;
    read revisions(of: &'static Collection, query: &Query) -> store::Result<Vec<(Id, u64)>>;
    read count(of: &'static Collection, query: &Query) -> store::Result<u64>;
    read distinct(of: &'static Collection, field: &'static str, query: &Query, limit: u64) -> store::Result<Vec<Key>>;
    read histogram(of: &'static Collection, query: &Query, histogram: &Histogram) -> store::Result<Vec<StepCount>>;
    write put_blob(id: Id, bytes: Vec<u8>) -> store::Result<()>;
    read get_blob(id: Id) -> store::Result<Option<Vec<u8>>>;
    write delete_blob(id: Id) -> store::Result<()>;
    read blob_ids(after: Option<Id>, limit: u64) -> store::Result<Vec<Id>>;
    read fences() -> store::Result<Vec<Fence>>;
    write lower_fence(seen: &Fence, epoch: u64) -> store::Result<()>;
    read health_check() -> store::Result<()>;
} {
    fn change_count(&self, of: &'static Collection) -> Option<u64> {
        self.inner.change_count(of)
    }
});

through_gate!([impl<T: Reader + ?Sized> Reader for Lockstep<T>] {
    read head(workflow: Id) -> Result<Option<WorkflowRow>>;
    read head_of_execution(execution: Id) -> Result<Option<WorkflowRow>>;
    read tasks(workflow: Id, query: &TaskQuery) -> Result<Vec<Task>>;
    read items(workflow: Id, task: u32, after: Option<u32>, limit: u32) -> Result<Vec<Item>>;
    read cells(workflow: Id, after: (&str, &str), limit: u32) -> Result<Vec<StateEntry>>;
    read events(workflow: Id, from: u64, limit: u32) -> Result<Vec<Event>>;
    read inbox(workflow: Id, limit: u32) -> Result<Vec<InboxMessage>>;
    read outbox(workflow: Id, limit: u32) -> Result<Vec<LeasedOutboxEntry>>;
    read document(workflow: Id, key: &str) -> Result<Option<Vec<u8>>>;
    read prefetch(workflow: Id, document: &str) -> Result<Prefetched>;
} {});

type Transaction = Box<dyn WorkflowTransaction>;

impl Lockstep<SqliteState> {
    fn wrap(&self, inner: Transaction) -> Transaction {
        Box::new(Lockstep { gate: self.gate.clone(), inner })
    }
}

through_gate!([impl WorkflowState for Lockstep<SqliteState>] {
    write create(workflow: NewWorkflow, hold: Duration) -> Result<bool>;
    write deliver(workflow: Id, message: &Message) -> Result<bool>;
    write deliver_quietly(workflow: Id, message: &Message) -> Result<bool>;
    write lease_outbox(now: Timestamp, hold: Duration, limit: u32) -> Result<Vec<LeasedOutboxEntry>>;
    write ack_outboxes(launches: &[(Id, Id)]) -> Result<()>;
    write delete(workflow: Id, rows: u32) -> Result<Deletion>;
    read export() -> Result<Box<dyn Export>>;
    write import(rows: &Rows) -> Result<()>;
    write clear() -> Result<()>;
    read health_check() -> Result<()>;
} {
    async fn claim(&self, workflow: Option<Id>, max_messages: u32) -> Result<Option<Transaction>> {
        Ok(self.gate.read(self.inner.claim(workflow, max_messages)).await?.map(|claimed| self.wrap(claimed)))
    }

    async fn claim_with(&self, workflow: Id, message: &Message) -> Result<Option<Transaction>> {
        Ok(self.gate.read(self.inner.claim_with(workflow, message)).await?.map(|claimed| self.wrap(claimed)))
    }

    fn wake_receiver(&self) -> watch::Receiver<()> {
        self.inner.wake_receiver()
    }

    fn stats(&self) -> Stats {
        self.inner.stats()
    }

    async fn close(&self) {
        self.inner.close().await;
    }
});

#[async_trait]
impl WorkflowTransaction for Lockstep<dyn WorkflowTransaction> {
    fn state(&self) -> &WorkflowRow {
        self.inner.state()
    }

    fn messages(&self) -> &[InboxMessage] {
        self.inner.messages()
    }

    async fn commit(self: Box<Self>, changes: WorkflowChanges, hold: Duration) -> Result<bool> {
        self.gate.write(self.inner.commit(changes, hold)).await
    }

    async fn release(self: Box<Self>) {
        self.inner.release().await;
    }
}
