//! Stored rows of a workflow, and queries for them.

use model::{Id, Timestamp};

use crate::{Result, limits};

/// Main row of a workflow. Every step reads and writes it, so its body should stay in the order of a kilobyte.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WorkflowRow {
    /// Derived from the execution that first requested the workflow.
    pub id: Id,
    /// Engine that interprets the bodies: `orquesta`, `action-chain` or `mistral`.
    pub engine: String,
    /// Action execution that represents the workflow in the API; a re-run replaces it.
    pub execution: Id,
    pub status: String,
    /// Revision: 1 at first, incremented by each commit.
    pub rev: u64,
    /// Number of events so far, which is also the number of the next event.
    pub events: u64,
    pub created: Timestamp,
    pub updated: Timestamp,
    pub finished: Option<Timestamp>,
    /// The engine's counters and flags.
    pub body: String,
}

/// Part of the head that a commit sets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WorkflowRowUpdate {
    pub execution: Id,
    pub status: String,
    pub finished: Option<Timestamp>,
    pub body: String,
}

impl From<&WorkflowRow> for WorkflowRowUpdate {
    fn from(head: &WorkflowRow) -> Self {
        let WorkflowRow { execution, status, finished, body, .. } = head.clone();
        Self { execution, status, finished, body }
    }
}

/// Task instance: one run of a task in a route.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Task {
    /// Number of the instance within the workflow, from 0.
    pub seq: u32,
    /// Id of the task execution in the API.
    pub id: Id,
    pub task: String,
    pub route: u32,
    pub status: String,
    pub created: Timestamp,
    pub updated: Timestamp,
    pub body: String,
}

/// Item of a with-items task.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Item {
    /// Number that the items of one task share: the engine uses that of the staged task.
    pub task: u32,
    pub item: u32,
    pub status: String,
    pub body: String,
}

/// Small value that an engine stores by key, such as a staged task, a route or an error.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StateEntry {
    pub space: String,
    pub key: String,
    pub body: String,
}

/// Entry of the event log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// Number within the workflow, from 0 without gaps.
    pub seq: u64,
    pub at: Timestamp,
    pub kind: String,
    pub body: String,
}

/// Input of a workflow, such as a completion, a control request or a response. Unique by (workflow, source, attempt,
/// kind).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Message {
    /// Id of the completed execution or of the request.
    pub source: Id,
    pub attempt: u32,
    /// For example `status:succeeded` or `rerun`. One source and attempt can send one message of each kind.
    pub kind: String,
    pub at: Timestamp,
    /// Contains references to large results, not the results.
    pub body: String,
}

impl Message {
    /// Checks the limits and returns the size in bytes.
    pub(crate) fn check(&self) -> Result<usize> {
        limits::name("the kind of a message", &self.kind)?;
        limits::body("the body of a message", &self.body)?;
        Ok(self.kind.len() + self.body.len())
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InboxMessage {
    /// Increases with arrival. Messages that one caller delivers one after the other keep their order. 0 if the message
    /// isn't stored yet ([`WorkflowState::claim_with`](crate::WorkflowState::claim_with)).
    pub seq: u64,
    pub message: Message,
}

/// Outbox entry: something to launch. The derived id makes a repeated launch harmless.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutboxEntry {
    /// Derived from the workflow and from numbers within it.
    pub id: Id,
    pub kind: String,
    pub body: String,
}

/// Outbox entry as returned to a relay.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LeasedOutboxEntry {
    pub workflow: Id,
    /// Time of the commit that wrote it; of a delayed entry, the time when it was due.
    pub committed: Timestamp,
    pub launch: OutboxEntry,
    /// Number of times that the entry was taken, including this one.
    pub tries: u32,
}

impl LeasedOutboxEntry {
    /// Returns the place of the entry among others.
    pub(crate) const fn order(&self) -> (Timestamp, Id) {
        (self.committed, self.launch.id)
    }
}

/// Query for a page of task instances, ordered by `seq`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TaskQuery {
    /// Only instances of the task with this name.
    pub task: Option<String>,
    /// Only instances after this `seq`.
    pub after: Option<u32>,
    pub limit: u32,
}

/// Rows that [`Reader::prefetch`](crate::Reader::prefetch) has read. The caller takes out what it uses.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Prefetched {
    pub document: Option<Vec<u8>>,
    pub cells: Option<Vec<StateEntry>>,
    pub tasks: Option<Vec<Task>>,
}
