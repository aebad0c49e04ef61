//! Decides when running executions are checked, and what becomes of those whose runner is lost. No I/O, and no clock.

use std::time::Duration;

use domain::executions::run::remote_work::STOP_TIMEOUT;
use model::{Claim, Execution, Session, Status, Timestamp};
use tokio::time::Instant;

/// Interval between checks while the live sessions stay the same.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// A node without a live session is only considered dead after this time, because it may have just joined.
const UNKNOWN_NODE_GRACE_PERIOD: Duration = Duration::from_secs(2);

/// A workflow that hasn't carried out a control request after this time gets it again.
const WORKFLOW_NOTIFY_INTERVAL: Duration = Duration::from_secs(2);

/// Time for which an outside system may leave a cancellation unanswered.
const OUTSIDE_CANCEL_TIMEOUT: Duration = Duration::from_secs(3600);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    /// Its runner is alive, or nothing can be said.
    Keep,
    /// The attempt ends with this status.
    Complete(Status),
    /// Its runner should have ended it by now and is told again.
    NotifyRunner,
    /// Its workflow gets the control request again.
    NotifyWorkflow,
}

/// The live sessions against which executions were last checked, and when.
#[derive(Debug, Default)]
pub struct LastCheck(pub Vec<Session>, pub Option<Instant>);

impl LastCheck {
    pub fn has_lost_node(&self, live: &[Session]) -> bool {
        self.0.iter().any(|session| !live.contains(session))
    }

    pub fn differs(&self, live: &[Session]) -> bool {
        self.0.len() != live.len() || self.has_lost_node(live)
    }

    pub fn is_outdated(&self, live: &[Session], now: Instant) -> bool {
        self.differs(live) || self.1.is_none_or(|at| now - at >= CHECK_INTERVAL)
    }
}

/// Decides about one execution. `live` is `None` while the group can't tell which sessions are alive.
pub fn decide(execution: &Execution, live: Option<&[Session]>, now: Timestamp) -> Decision {
    let end = match execution.status {
        Status::Running | Status::Pausing | Status::Resuming => Status::Abandoned,
        Status::Canceling => Status::Canceled,
        _ => return Decision::Keep,
    };
    let since = execution.log.last().map_or(execution.start_timestamp, |entry| entry.timestamp);
    match &execution.claim {
        // Without a runner, a cancellation ends like that of any other lost attempt.
        _ if execution.awaits_adoption() => {
            let is_overdue =
                execution.status == Status::Canceling && now.saturating_duration_since(since) >= STOP_TIMEOUT;
            if is_overdue { Decision::Complete(end) } else { Decision::Keep }
        }
        // The system may be gone for good.
        None if execution.external.is_some()
            && execution.status == Status::Canceling
            && now.saturating_duration_since(since) >= OUTSIDE_CANCEL_TIMEOUT =>
        {
            Decision::Complete(end)
        }
        // A runner asks the outside system, also to cancel its work.
        None if execution.external.is_some() => Decision::Keep,
        // The workflow engine ends it once its child executions have completed. A repeated request is applied once.
        None if execution.action_is_workflow
            && execution.status != Status::Running
            && now.saturating_duration_since(since) >= WORKFLOW_NOTIFY_INTERVAL =>
        {
            Decision::NotifyWorkflow
        }
        None if execution.action_is_workflow => Decision::Keep,
        None if execution.status == Status::Canceling && is_over(execution, now) => Decision::Complete(end),
        None => Decision::Keep,
        Some(claim) if live.is_some_and(|live| is_dead(claim, live, now.saturating_duration_since(since))) => {
            Decision::Complete(end)
        }
        Some(_) if execution.status == Status::Canceling && is_over(execution, now) => Decision::NotifyRunner,
        Some(_) => Decision::Keep,
    }
}

fn is_over(execution: &Execution, now: Timestamp) -> bool {
    execution.check_at.is_none_or(|at| at <= now)
}

/// Returns the latest session of the node that has the claim, if there is one.
fn latest_session(claim: &Claim, live: &[Session]) -> Option<u64> {
    live.iter().filter(|session| session.node == claim.node).map(|session| session.epoch).max()
}

/// Returns `true` if the claim's session is live.
pub fn is_held(claim: &Claim, live: &[Session]) -> bool {
    latest_session(claim, live) == Some(claim.session)
}

/// Returns `true` if a later session of the node has begun, or the node has none. If only an earlier session is listed,
/// the list is old.
fn is_dead(claim: &Claim, live: &[Session], unchanged: Duration) -> bool {
    match latest_session(claim, live) {
        Some(epoch) => epoch > claim.session,
        None => unchanged >= UNKNOWN_NODE_GRACE_PERIOD,
    }
}
