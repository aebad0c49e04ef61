//! Heads of running workflows whose inboxes are known to be empty, so that their next step needs no read.
//!
//! A workflow is cached from its creation for as long as each commit applies the message with which it was claimed. The
//! writer updates the cache before it releases the workflow. The commit still checks the revision and the message.

use hashlink::LinkedHashMap;
use model::Id;
use parking_lot::Mutex;

use crate::changes::PreparedChanges;
use crate::{Message, WorkflowRow, WorkflowRowUpdate};

const MAX_WORKFLOWS: usize = 8_192;
const MAX_SOURCES: usize = 64;
const MAX_BODY_BYTES: usize = 1 << 10;

#[derive(Debug)]
struct CachedHead {
    head: WorkflowRow,
    /// Sources of all messages that the workflow has got.
    sources: Vec<Id>,
}

/// The last workflow that was written is at the end.
#[derive(Debug, Default)]
pub(super) struct HeadCache(Mutex<LinkedHashMap<Id, CachedHead>>);

impl HeadCache {
    /// Returns the head of a workflow that is known to have no messages, and never to have got this one.
    pub fn head_for(&self, workflow: Id, message: &Message) -> Option<WorkflowRow> {
        let heads = self.0.lock();
        heads
            .get(&workflow)
            .filter(|cached| !cached.sources.contains(&message.source))
            .map(|cached| cached.head.clone())
    }

    pub fn on_create(&self, id: Id, engine: String, prepared: PreparedChanges) {
        let (events, at) = (prepared.changes.events.len() as u64, prepared.changes.at);
        let WorkflowRowUpdate { execution, status, finished, body } = prepared.changes.head;
        let head =
            WorkflowRow { id, engine, execution, status, rev: 1, events, created: at, updated: at, finished, body };
        self.insert(CachedHead { head, sources: Vec::new() });
    }

    pub fn on_commit(&self, before: WorkflowRow, prepared: PreparedChanges) {
        let Some(CachedHead { mut sources, .. }) = self.0.lock().remove(&before.id) else { return };
        let Some(message) = prepared.message.as_ref().filter(|_| prepared.uses_unstored()) else { return };
        sources.push(message.source);
        let (rev, events) = (before.rev + 1, before.events + prepared.changes.events.len() as u64);
        let WorkflowRowUpdate { execution, status, finished, body } = prepared.changes.head;
        let head =
            WorkflowRow { execution, status, rev, events, updated: prepared.changes.at, finished, body, ..before };
        self.insert(CachedHead { head, sources });
    }

    pub fn invalidate(&self, workflow: Id) {
        self.0.lock().remove(&workflow);
    }

    pub fn clear(&self) {
        self.0.lock().clear();
    }

    fn insert(&self, cached: CachedHead) {
        let CachedHead { head, sources } = &cached;
        if head.finished.is_none() && head.body.len() <= MAX_BODY_BYTES && sources.len() < MAX_SOURCES {
            let mut heads = self.0.lock();
            heads.insert(cached.head.id, cached);
            if heads.len() > MAX_WORKFLOWS {
                heads.pop_front();
            }
        }
    }
}
