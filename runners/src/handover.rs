//! The passing of an attempt to another node, for work whose state doesn't depend on this one.

use std::sync::atomic::{AtomicBool, Ordering};

use async_trait::async_trait;
use domain::executions::run::adoption::Departure;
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
        self.depart(Departure { obstacle, is_unanswered: false })
    }

    /// Like [`Self::leave`], for an attempt that has started nothing because a host didn't answer.
    pub(crate) fn leave_unanswered(&self, obstacle: String) -> AttemptOutcome {
        self.depart(Departure { obstacle: Some(obstacle), is_unanswered: true })
    }

    fn depart(&self, departure: Departure) -> AttemptOutcome {
        *self.departure.lock() = Some(departure);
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
