//! Reads of the executions of workflows, which each launch of a task needs.

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use budget::LimitExceeded;
use domain::Services;
use domain::cluster::jobs::{self, JobDocument as _};
use domain::executions::StoredExecution;
use domain::executions::record::large;
use model::{Execution, Id, Resource as _, Timestamp};
use parking_lot::Mutex;
use quick_cache::sync::Cache;
use store::{Document, StoreError};
use tokio::sync::{OnceCell, OwnedSemaphorePermit, Semaphore};

const MAX_PARSED: usize = 1_024;
/// Maximum size of a document together with its parsed data.
const MAX_PARSED_BYTES: usize = 12 << 10;
/// Memory in MiB up to which an execution doesn't wait for others.
const MAX_SMALL_MIB: usize = 2;
/// Shorter than the reservation of a launch, after which it is tried again.
pub(super) const MEMORY_TIMEOUT: Duration = Duration::from_secs(5);

type SharedRead = OnceCell<Option<Parent>>;

/// The execution of a workflow.
#[derive(Debug, Clone)]
pub(super) struct Parent {
    pub execution: StoredExecution,
    /// To be kept while a large execution or its copies are in use.
    pub memory: Option<Arc<OwnedSemaphorePermit>>,
}

/// Returns the memory that large executions share, in MiB.
fn shared_mib() -> usize {
    (budget::limits().node_memory / 4) >> 20
}

#[derive(Debug)]
pub(super) struct Parents {
    /// Reads that are under way, by the execution and the time of the step.
    reads: Mutex<HashMap<(Id, Timestamp), Weak<SharedRead>>>,
    /// Small documents as they were last read. They rarely change between two tasks.
    parsed: Cache<Id, Arc<(Document, StoredExecution)>>,
    /// Apart from the budgets: a launch runs inside other work, and would wait for the memory that this work holds.
    memory: Arc<Semaphore>,
}

impl Parents {
    pub fn new() -> Self {
        Self { reads: Mutex::default(), parsed: Cache::new(MAX_PARSED), memory: Arc::new(Semaphore::new(shared_mib())) }
    }

    /// Like [`Self::read`]. A step may launch thousands of items, so those that are launched at the same time share the
    /// answer.
    pub async fn read_for_step(
        &self,
        services: &Services,
        id: Id,
        step: Timestamp,
    ) -> Result<Option<Parent>, StoreError> {
        let read = {
            let mut reads = self.reads.lock();
            reads.get(&(id, step)).and_then(Weak::upgrade).unwrap_or_else(|| {
                reads.retain(|_, read| read.strong_count() > 0);
                let read = Arc::new(SharedRead::new());
                reads.insert((id, step), Arc::downgrade(&read));
                read
            })
        };
        read.get_or_try_init(|| self.read(services, id)).await.cloned()
    }

    /// Reads an execution, and parses it if it has changed.
    pub async fn read(&self, services: &Services, id: Id) -> Result<Option<Parent>, StoreError> {
        if let Some(execution) = large::cached(services, id).await? {
            return Ok(Some(Parent { execution, memory: None }));
        }
        let Some(document) = services.store.get(Execution::COLLECTION, id).await? else { return Ok(None) };
        if let Some(known) = self.parsed.get(&id).filter(|known| known.0 == document) {
            return Ok(Some(Parent { execution: Arc::clone(&known.1), memory: None }));
        }
        let memory = self.acquire_memory(&document).await?.map(Arc::new);
        let execution = Arc::new(jobs::parse::<Execution>(&document)?);
        large::remember(services, &execution, document.body.len());
        if document.body.len() + execution.doc.footprint() <= MAX_PARSED_BYTES {
            self.parsed.insert(id, Arc::new((document, Arc::clone(&execution))));
        }
        Ok(Some(Parent { execution, memory }))
    }

    async fn acquire_memory(&self, document: &Document) -> Result<Option<OwnedSemaphorePermit>, StoreError> {
        let mib = jobs::memory_for(document) >> 20;
        if mib <= MAX_SMALL_MIB {
            return Ok(None);
        }
        let permits = u32::try_from(mib.min(shared_mib())).unwrap_or(u32::MAX);
        match tokio::time::timeout(MEMORY_TIMEOUT, Arc::clone(&self.memory).acquire_many_owned(permits)).await {
            Ok(Ok(permit)) => Ok(Some(permit)),
            _ => Err(StoreError::Unavailable(LimitExceeded::Node.to_string())),
        }
    }

    pub fn forget(&self, id: Id) {
        self.parsed.remove(&id);
    }
}
