//! A store that tells whether a former holder of a duty has tried to write.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use store::{Batch, Store, StoreError, WriteOutcome};
use test_services::intercept::{Intercept, Intercepted};

use crate::common::eventually;

#[derive(Debug, Clone)]
pub struct FenceObserver {
    inner: Arc<dyn Store>,
    has_rejected: Arc<AtomicBool>,
}

impl FenceObserver {
    pub fn new(inner: Arc<dyn Store>) -> Self {
        Self { inner, has_rejected: Arc::default() }
    }

    pub fn store(&self) -> Arc<dyn Store> {
        Arc::new(Intercepted(self.clone()))
    }

    /// Waits until the store has rejected a commit because of its fence.
    pub async fn wait_for_rejection(&self) {
        eventually("a commit is fenced", || async { self.has_rejected.load(Ordering::SeqCst).then_some(()) }).await;
    }
}

#[async_trait]
impl Intercept for FenceObserver {
    fn inner(&self) -> &dyn Store {
        &*self.inner
    }

    async fn commit(&self, batch: Batch) -> store::Result<Vec<WriteOutcome>> {
        let outcome = self.inner.commit(batch).await;
        self.has_rejected.fetch_or(matches!(outcome, Err(StoreError::StaleFence { .. })), Ordering::SeqCst);
        outcome
    }
}
