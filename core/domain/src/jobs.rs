//! The documents that jobs are about, and the memory that they take.

use std::sync::Arc;

use budget::json::{footprint, object_footprint};
use model::{Execution, Id, Resource, ResultValue, TriggerInstance, Versioned};
use store::{StoreError, StoreExt};

use crate::Services;

/// A document whose size depends on users' data.
pub trait JobDocument: Resource {
    /// Number of copies of the data that work on it holds at a time.
    const COPIES: usize;
    /// Maximum footprint of a document that waits in a queue with its job. Larger ones are read when their turn has come.
    const MAX_HINT_BYTES: usize;

    /// Returns the memory that the data takes.
    fn footprint(&self) -> usize;
}

impl JobDocument for TriggerInstance {
    // Matching and rendering work on copies of their own.
    const COPIES: usize = 3;
    const MAX_HINT_BYTES: usize = 16 << 10;

    fn footprint(&self) -> usize {
        footprint(&self.payload)
    }
}

impl JobDocument for Execution {
    // The document as it was read, as it was claimed and as it ends, and the parameters that the runner gets.
    const COPIES: usize = 4;
    const MAX_HINT_BYTES: usize = 48 << 10;

    fn footprint(&self) -> usize {
        let result = match &self.result {
            Some(ResultValue::Inline(result)) => footprint(result),
            _ => 0,
        };
        let cause = self.cause.as_ref().map_or(0, |cause| footprint(&cause.trigger_instance));
        object_footprint(&self.parameters) + self.context.footprint() + result + cause
    }
}

/// Returns the document if it is small enough to go with its job.
pub fn hint<T: JobDocument>(document: Arc<Versioned<T>>) -> Option<Arc<Versioned<T>>> {
    (document.doc.footprint() <= T::MAX_HINT_BYTES).then_some(document)
}

/// Returns the document of a job: its hint, or else the stored one, which is charged to the current budget. Waits while
/// the node has no memory for it.
pub async fn load<T: JobDocument>(
    services: &Services,
    id: Id,
    hint: Option<&Arc<Versioned<T>>>,
) -> Result<Option<Arc<Versioned<T>>>, StoreError> {
    if let Some(hint) = hint {
        return Ok(Some(hint.clone()));
    }
    let size = |found: &Option<Versioned<T>>| found.as_ref().map_or(0, |found| T::COPIES * found.doc.footprint());
    Ok(budget::load(|| services.store.read::<T>(id), size).await?.map(Arc::new))
}
