//! The passing of an attempt to another node, for work whose state doesn't depend on this one.

use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use domain::secrets::masking::SecretTexts;
use model::Status;
use parking_lot::Mutex;
use serde_json::Value;
use tokio_util::sync::CancellationToken;

use crate::host::Host;
use crate::runner::AttemptOutcome;

/// Shared by an attempt's runner and the pool.
#[derive(Default)]
pub struct Handover {
    is_possible: AtomicBool,
    request: CancellationToken,
    departure: Mutex<Option<Departure>>,
    after_result: Mutex<Option<Box<dyn AfterResult>>>,
    /// Secrets that the next node couldn't derive, but has to mask: the token, and values that may change.
    pub(crate) secrets: Mutex<SecretTexts>,
}

/// The decision of a runner to leave its attempt to the next node that takes its job.
pub(crate) struct Departure {
    /// A sentence that says why this node can't continue. It is `None` if the node is stopping.
    pub obstacle: Option<String>,
}

/// Work that must wait until the attempt's result is stored, because another node would need what it removes.
#[async_trait]
pub(crate) trait AfterResult: Send {
    async fn run(self: Box<Self>, host: &Host);
}

impl std::fmt::Debug for Handover {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Handover").field("is_possible", &self.is_possible).finish_non_exhaustive()
    }
}

impl Handover {
    /// Returns `true` if the attempt loses nothing when this node stops.
    pub(crate) fn is_possible(&self) -> bool {
        self.is_possible.load(Ordering::SeqCst)
    }

    pub(crate) fn set_possible(&self, is_possible: bool) {
        self.is_possible.store(is_possible, Ordering::SeqCst);
    }

    /// Asks the runner to leave, if that is possible.
    pub(crate) fn request(&self) {
        if self.is_possible() {
            self.request.cancel();
        }
    }

    pub(crate) async fn requested(&self) {
        self.request.cancelled().await;
    }

    /// Returns the outcome with which a runner leaves the attempt.
    pub(crate) fn leave(&self, obstacle: Option<String>) -> AttemptOutcome {
        *self.departure.lock() = Some(Departure { obstacle });
        AttemptOutcome::new(Status::Running, Value::Null)
    }

    pub(crate) fn is_left(&self) -> bool {
        self.departure.lock().is_some()
    }

    pub(crate) fn take_departure(&self) -> Option<Departure> {
        self.departure.lock().take()
    }

    pub(crate) fn after_result(&self, work: Box<dyn AfterResult>) {
        *self.after_result.lock() = Some(work);
    }

    pub(crate) fn take_after_result(&self) -> Option<Box<dyn AfterResult>> {
        self.after_result.lock().take()
    }
}
