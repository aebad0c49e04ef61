//! Reads of the executions of workflows, which each launch of a task needs.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use domain::executions::StoredExecution;
use domain::jobs::JobDocument as _;
use model::{Execution, Id, Resource as _, Timestamp};
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use store::{Document, Store, StoreError};
use tokio::sync::OnceCell;

const MAX_PARSED: usize = 1_024;
/// Maximum size of a document together with its parsed data.
const MAX_PARSED_BYTES: usize = 12 << 10;

type SharedRead = OnceCell<Option<StoredExecution>>;

#[derive(Debug)]
pub(super) struct Parents {
    /// Reads that are under way, by the execution and the time of the step.
    reads: Mutex<HashMap<(Id, Timestamp), Weak<SharedRead>>>,
    /// Documents as they were last read. They rarely change between two tasks.
    parsed: Cache<Id, Arc<(Document, StoredExecution)>>,
}

impl Parents {
    pub fn new() -> Self {
        Self { reads: Mutex::default(), parsed: Cache::new(MAX_PARSED) }
    }

    /// Like [`Self::read`]. A step may launch thousands of items, so those that are launched at the same time share the
    /// answer.
    pub async fn read_for_step(
        &self,
        store: &dyn Store,
        id: Id,
        step: Timestamp,
    ) -> Result<Option<StoredExecution>, StoreError> {
        let read = {
            let mut reads = self.reads.lock();
            reads.get(&(id, step)).and_then(Weak::upgrade).unwrap_or_else(|| {
                reads.retain(|_, read| read.strong_count() > 0);
                let read = Arc::new(SharedRead::new());
                reads.insert((id, step), Arc::downgrade(&read));
                read
            })
        };
        read.get_or_try_init(|| self.read(store, id)).await.cloned()
    }

    /// Reads an execution, and parses it if it has changed.
    pub async fn read(&self, store: &dyn Store, id: Id) -> Result<Option<StoredExecution>, StoreError> {
        let Some(document) = store.get(Execution::COLLECTION, id).await? else { return Ok(None) };
        if let Some(known) = self.parsed.get(&id).filter(|known| known.0 == document) {
            return Ok(Some(Arc::clone(&known.1)));
        }
        let execution = Arc::new(document.to_resource::<Execution>()?);
        if document.body.len() + execution.doc.footprint() <= MAX_PARSED_BYTES {
            self.parsed.insert(id, Arc::new((document, Arc::clone(&execution))));
        }
        Ok(Some(execution))
    }

    pub fn forget(&self, id: Id) {
        self.parsed.remove(&id);
    }
}
