//! Requests to stop an attempt.

use std::sync::Arc;

use model::Status;
use tokio::sync::watch;

use crate::handover::Handover;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum StopReason {
    Cancel,
    /// The node shuts down, and its time to wait for running attempts is over.
    Shutdown,
    /// The session under which the execution was claimed has ended, so that its result would be rejected.
    SessionLost,
}

impl StopReason {
    /// Returns the status of an execution that is stopped for this reason.
    pub const fn status(self) -> Status {
        match self {
            Self::Cancel => Status::Canceled,
            Self::Shutdown | Self::SessionLost => Status::Abandoned,
        }
    }
}

/// Sender of stop requests. A reason can only be replaced by a stronger one; a lost session is the strongest.
#[derive(Debug, Clone)]
pub struct StopSender(watch::Sender<Option<StopReason>>);

impl StopSender {
    pub fn stop(&self, reason: StopReason) {
        self.0.send_if_modified(|current| {
            let grows = *current < Some(reason);
            if grows {
                *current = Some(reason);
            }
            grows
        });
    }
}

#[derive(Debug, Clone)]
pub struct StopReceiver {
    reasons: watch::Receiver<Option<StopReason>>,
    handover: Arc<Handover>,
}

impl StopReceiver {
    pub fn new() -> (StopSender, Self) {
        let (sender, receiver) = watch::channel(None);
        (StopSender(sender), Self { reasons: receiver, handover: Arc::default() })
    }

    /// Returns the alternative to a stop, which some attempts have.
    pub(crate) const fn handover(&self) -> &Arc<Handover> {
        &self.handover
    }

    pub fn reason(&self) -> Option<StopReason> {
        *self.reasons.borrow()
    }

    /// Waits for a reason that this receiver has not yet returned. Never completes if there is none. Cancel safe.
    pub async fn next(&mut self) -> StopReason {
        let changed = self.reasons.changed().await;
        match changed.ok().and_then(|()| *self.reasons.borrow_and_update()) {
            Some(reason) => reason,
            None => std::future::pending().await,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn each_stronger_reason_is_seen_once() {
        let (stopper, mut stop) = StopReceiver::new();
        assert_eq!(stop.reason(), None);
        stopper.stop(StopReason::Cancel);
        assert_eq!(stop.next().await, StopReason::Cancel);
        stopper.stop(StopReason::Cancel);
        stopper.stop(StopReason::SessionLost);
        stopper.stop(StopReason::Shutdown);
        assert_eq!(stop.next().await, StopReason::SessionLost);
        drop(stopper);
        assert!(tokio::time::timeout(std::time::Duration::from_millis(10), stop.next()).await.is_err());
    }
}
