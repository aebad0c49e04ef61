//! Copies of waiting executions, which save a read when their permits are granted.

use std::sync::Arc;

use budget::json::object_footprint;
use domain::cluster::jobs::JobDocument;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::Stored;

const CAPACITY_BYTES: usize = 32 << 20;
/// Memory that an execution takes without users' data.
const BASE_BYTES: usize = 4 << 10;

/// The memory for the copies.
#[derive(Debug)]
pub(super) struct WaiterCache(Arc<Semaphore>);

/// An execution as this node last read or wrote it. If it is out of date, the compare-and-set fails and it is read.
#[derive(Debug)]
pub(super) struct CachedExecution {
    pub execution: Stored,
    _memory: OwnedSemaphorePermit,
}

impl Default for WaiterCache {
    fn default() -> Self {
        Self(Arc::new(Semaphore::new(CAPACITY_BYTES)))
    }
}

impl WaiterCache {
    /// Returns `None` if there is no room.
    pub(super) fn keep(&self, execution: Stored) -> Option<CachedExecution> {
        let secrets = execution.secrets.as_ref().map_or(0, String::len);
        let bytes = BASE_BYTES + execution.doc.footprint() + object_footprint(&execution.task_input) + secrets;
        let memory = self.0.clone().try_acquire_many_owned(u32::try_from(bytes).ok()?).ok()?;
        Some(CachedExecution { execution, _memory: memory })
    }
}
