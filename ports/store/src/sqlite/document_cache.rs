//! Copies of the documents that are [read often](crate::Batch::is_read_often).
//!
//! Only the writer changes the cache. It removes a document before the transaction that changes it, and adds it after the
//! commit, so a copy is never older or newer than what a query finds.

use hashlink::LinkedHashMap;
use model::{Collection, Id};
use parking_lot::Mutex;

use crate::batch::{Write, WriteOutcome};
use crate::port::Document;

const MAX_DOCUMENT_BYTES: usize = 64 << 10;
const MAX_BYTES: usize = 8 << 20;

#[derive(Debug, Default)]
pub(super) struct DocumentCache(Mutex<Entries>);

#[derive(Debug, Default)]
struct Entries {
    /// By collection and id, the oldest first.
    documents: LinkedHashMap<(&'static str, Id), Document>,
    bytes: usize,
}

impl DocumentCache {
    pub(super) fn get(&self, collection: &Collection, id: Id) -> Option<Document> {
        self.0.lock().documents.get(&(collection.name, id)).cloned()
    }

    /// Removes the document that a write changes.
    pub(super) fn invalidate(&self, write: &Write) {
        let mut entries = self.0.lock();
        if let Some(removed) = entries.documents.remove(&(write.collection().name, write.id())) {
            entries.bytes -= removed.body.len();
        }
    }

    /// Adds the document of a write that is committed.
    pub(super) fn insert(&self, write: &Write, outcome: WriteOutcome) {
        let (rev, body) = match (write, outcome) {
            (Write::Insert { body, .. }, WriteOutcome::Inserted) => (1, body),
            (Write::Update { body, .. }, WriteOutcome::Updated { rev }) => (rev, body),
            _ => return,
        };
        if body.len() > MAX_DOCUMENT_BYTES {
            return;
        }
        let document = Document { id: write.id(), rev, body: body.clone() };
        let mut entries = self.0.lock();
        let replaced = entries.documents.insert((write.collection().name, document.id), document);
        entries.bytes = entries.bytes + body.len() - replaced.map_or(0, |replaced| replaced.body.len());
        while entries.bytes > MAX_BYTES
            && let Some((_, oldest)) = entries.documents.pop_front()
        {
            entries.bytes -= oldest.body.len();
        }
    }
}
