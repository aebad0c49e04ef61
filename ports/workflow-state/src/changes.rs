//! Changes of one commit: built by the engine, checked here, written by the adapter in one transaction.

use std::time::Duration;

use model::{Id, Timestamp};

use crate::document::{CompressedDocument, Document};
use crate::limits::{self, MAX_COMMIT_BYTES, MAX_COMMIT_ROWS, MAX_DOCUMENT_BYTES};
use crate::{InboxMessage, Item, Message, OutboxEntry, Result, StateEntry, StateError, Task, WorkflowRowUpdate};

/// Change of one workflow, applied completely or not at all.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WorkflowChanges {
    /// Time of the commit: that of its events and of the head's `updated`.
    pub at: Timestamp,
    pub head: WorkflowRowUpdate,
    /// Kind and body of each event, in order.
    pub events: Vec<(String, String)>,
    /// Task instances to insert, or to replace by `seq`.
    pub tasks: Vec<Task>,
    /// Items to insert, or to replace by (task, item).
    pub items: Vec<Item>,
    /// Cells to insert, or to replace by (space, key).
    pub cells: Vec<StateEntry>,
    /// Space and key of cells to remove.
    pub removed_cells: Vec<(String, String)>,
    /// `seq` of the inbox messages that this change applies. They are not delivered to the engine again.
    pub used: Vec<u64>,
    /// New outbox entries. An entry whose id exists already stays unchanged.
    pub launches: Vec<OutboxEntry>,
    /// Earlier outbox entries to remove, as by [`WorkflowState::ack_outbox`](crate::WorkflowState::ack_outbox).
    pub acknowledged: Vec<Id>,
    /// New outbox entries that nobody takes before the given time. The engine that commits doesn't carry them out.
    pub delayed: Vec<(Timestamp, OutboxEntry)>,
    /// Documents to insert, or to replace by key.
    pub documents: Vec<Document>,
    /// Set if the bodies may contain secrets. An [`EncryptedState`](crate::encrypted::EncryptedState) then encrypts these
    /// and all later ones of the workflow.
    pub has_secrets: bool,
}

impl WorkflowChanges {
    /// Creates a change that sets the head and nothing else.
    pub const fn new(head: WorkflowRowUpdate, at: Timestamp) -> Self {
        Self {
            at,
            head,
            events: Vec::new(),
            tasks: Vec::new(),
            items: Vec::new(),
            cells: Vec::new(),
            removed_cells: Vec::new(),
            used: Vec::new(),
            launches: Vec::new(),
            acknowledged: Vec::new(),
            delayed: Vec::new(),
            documents: Vec::new(),
            has_secrets: false,
        }
    }

    pub fn event(&mut self, kind: impl Into<String>, body: impl Into<String>) -> &mut Self {
        self.events.push((kind.into(), body.into()));
        self
    }

    pub fn document(&mut self, key: impl Into<String>, bytes: Vec<u8>) -> &mut Self {
        self.documents.push(Document { key: key.into(), bytes });
        self
    }

    /// Returns the number of affected rows.
    const fn rows(&self) -> usize {
        1 + self.events.len()
            + self.tasks.len()
            + self.items.len()
            + self.cells.len()
            + self.removed_cells.len()
            + self.used.len()
            + self.launches.len()
            + self.acknowledged.len()
            + self.delayed.len()
            + self.documents.len()
    }

    /// Checks the limits and returns the size of all rows except documents, in bytes.
    pub fn check(&self) -> Result<usize> {
        limits::check("a commit", self.rows(), MAX_COMMIT_ROWS, "rows")?;
        limits::body("the body of a head", &self.head.body)?;
        limits::name("the status of a workflow", &self.head.status)?;
        for task in &self.tasks {
            limits::name("the name of a task", &task.task)?;
        }
        let events = self.events.iter().map(|(kind, body)| ([&**kind, ""], &**body));
        let rows = events
            .chain(self.tasks.iter().map(|task| ([&*task.task, &*task.status], &*task.body)))
            .chain(self.items.iter().map(|item| ([&*item.status, ""], &*item.body)))
            .chain(self.cells.iter().map(|cell| ([&*cell.space, &*cell.key], &*cell.body)))
            .chain(self.removed_cells.iter().map(|(space, key)| ([&**space, &**key], "")))
            .chain(self.launches.iter().map(|launch| ([&*launch.kind, ""], &*launch.body)))
            .chain(self.delayed.iter().map(|(_, launch)| ([&*launch.kind, ""], &*launch.body)))
            .chain(self.documents.iter().map(|document| ([&*document.key, ""], "")));
        let mut bytes = self.head.body.len() + self.head.status.len();
        for (names, body) in rows {
            names.iter().try_for_each(|name| limits::key("a name", name))?;
            limits::body("a body", body)?;
            bytes += names[0].len() + names[1].len() + body.len();
        }
        let mut documents = 0;
        for document in &self.documents {
            limits::check("a document", document.bytes.len(), MAX_DOCUMENT_BYTES, "bytes")?;
            documents += document.bytes.len();
        }
        limits::check("a commit", bytes + documents, MAX_COMMIT_BYTES, "bytes")?;
        Ok(bytes)
    }

    /// Checks the limits, removes duplicate keys (the last entry wins), sorts rows by key and compresses documents. The
    /// launches will be reserved for the time `hold`.
    pub(crate) async fn prepare(mut self, hold: Duration) -> Result<PreparedChanges> {
        let mut bytes = self.check()?;
        last_of_each(&mut self.tasks, |task| task.seq);
        last_of_each(&mut self.items, |item| (item.task, item.item));
        last_of_each(&mut self.cells, |cell| (cell.space.clone(), cell.key.clone()));
        last_of_each(&mut self.launches, |launch| launch.id);
        last_of_each(&mut self.documents, |document| document.key.clone());
        last_of_each(&mut self.used, |seq| *seq);
        // A cell that is both written and removed is written.
        let place = |cell: &StateEntry| (cell.space.clone(), cell.key.clone());
        self.removed_cells.retain(|removed| self.cells.binary_search_by_key(removed, place).is_err());
        // So is a launch.
        self.acknowledged.retain(|id| self.launches.binary_search_by_key(id, |launch| launch.id).is_err());
        let mut documents = Vec::with_capacity(self.documents.len());
        for document in std::mem::take(&mut self.documents) {
            let document = document.compress().await?;
            bytes += document.chunks.iter().map(Vec::len).sum::<usize>();
            documents.push(document);
        }
        let held_until = self.at.saturating_add(hold);
        Ok(PreparedChanges { changes: self, message: None, documents, bytes, held_until })
    }
}

/// Checked change with compressed documents, ready to be written.
#[derive(Debug, Clone)]
pub(crate) struct PreparedChanges {
    /// All changes except `documents`, which is empty here.
    pub changes: WorkflowChanges,
    /// Message to store, which the change applies if it uses the number 0.
    pub message: Option<Message>,
    pub documents: Vec<CompressedDocument>,
    /// Size of the bodies, names and compressed documents.
    pub bytes: usize,
    /// End of the reservation of the launches.
    pub held_until: Timestamp,
}

impl PreparedChanges {
    /// Adds the message with which the workflow was claimed, if it isn't stored yet.
    pub fn with_unstored(mut self, messages: Vec<InboxMessage>) -> Self {
        self.message = messages.into_iter().find(|message| message.seq == 0).map(|unstored| unstored.message);
        self
    }

    /// Returns `true` if the change applies [`Self::message`].
    pub fn uses_unstored(&self) -> bool {
        self.changes.used.contains(&0)
    }

    /// Returns the `seq` of the stored messages that the change applies.
    pub fn used_stored(&self) -> impl Iterator<Item = i64> {
        self.changes.used.iter().filter(|seq| **seq > 0).map(|seq| seq.cast_signed())
    }

    /// Returns the new outbox entries, each after the times when it is due and when it may be taken.
    pub fn outbox(&self) -> impl Iterator<Item = (Timestamp, Timestamp, &OutboxEntry)> {
        let launches = self.changes.launches.iter().map(|launch| (self.changes.at, self.held_until, launch));
        launches.chain(self.changes.delayed.iter().map(|(due, launch)| (*due, *due, launch)))
    }
}

/// Returns the error for a change that applies a message which isn't waiting.
pub(crate) fn unusable_message(workflow: Id) -> StateError {
    StateError::Misuse(format!("a message that workflow {workflow} has used or never had can't be used"))
}

fn last_of_each<T, K: Ord>(rows: &mut Vec<T>, key: impl Fn(&T) -> K) {
    rows.reverse();
    // The sort is stable: of equal keys, the last one given comes first and is kept.
    rows.sort_by_cached_key(&key);
    rows.dedup_by(|later, earlier| key(later) == key(earlier));
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewWorkflow {
    /// Derived from the request that creates it, so that a repeated request creates nothing.
    pub id: Id,
    pub engine: String,
    pub changes: WorkflowChanges,
}

impl NewWorkflow {
    pub(crate) fn check(&self) -> Result<()> {
        limits::name("the name of an engine", &self.engine)?;
        if self.changes.used.is_empty() {
            Ok(())
        } else {
            Err(StateError::Misuse("a new workflow has no messages to use".to_owned()))
        }
    }
}
