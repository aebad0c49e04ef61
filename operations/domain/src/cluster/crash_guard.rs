//! Keeps work that kills its node from doing so again and again.
//!
//! New work runs without a record, which costs nothing. Work that existed when a node was lost may be the cause, so each
//! attempt at it is recorded in the store first and the record is deleted afterwards. A record that is still there at
//! the next attempt counts as a crash. After one crash the work runs apart from all other such work, so that it takes
//! the blame alone; after [`MAX_CRASHES`] it is given up.

use std::sync::OnceLock;
use std::time::Duration;

use model::{GuardOutcome, Id, RecoveryAttempt, Session, Timestamp, Versioned};
use parking_lot::Mutex;
use store::{Batch, StoreError, StoreExt};
use tokio::sync::RwLock;

use crate::{Result, Services};

const MAX_CRASHES: u32 = 3;
/// Time for which other nodes leave work to the node that has begun it. If that node has crashed, it can restart before
/// the work reaches another one.
const TAKEOVER_DELAY: Duration = Duration::from_secs(10);
/// Time for which an attempt waits for those that exclude it.
const TURN_TIMEOUT: Duration = Duration::from_secs(10);

tokio::task_local! {
    /// Set while work is recorded. The record covers everything that the work leads to.
    static IS_RECORDED: ();
}

/// A piece of work that is repeated until it ends.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Work {
    /// Matching of a trigger instance with the rules.
    Rules(Id),
    /// Everything that follows the completion of an execution.
    PostRun(Id),
    /// The start of an execution's workflow.
    WorkflowStart(Id),
    /// A step of a workflow, or an entry of its outbox.
    Workflow(Id),
}

impl Work {
    fn record_id(self) -> Id {
        let (kind, id) = match self {
            Self::Rules(id) => ("rules", id),
            Self::PostRun(id) => ("postrun", id),
            Self::WorkflowStart(id) => ("workflow-start", id),
            Self::Workflow(id) => ("workflow", id),
        };
        Id::derive("recovery-attempt", id.time(), &[kind, &id.to_string()])
    }
}

/// Returns the sessions of the nodes that are up, or `None` while they aren't known.
type LiveSessions = Box<dyn Fn() -> Option<Vec<Session>> + Send + Sync>;

/// State of the guard on one node. Until it is armed, all work runs without a record.
#[derive(Debug, Default)]
pub struct CrashGuard {
    watch: OnceLock<LossWatch>,
    /// Work that runs alone has the write lock, other recorded work a read lock.
    turns: RwLock<()>,
}

struct LossWatch {
    node: String,
    process: Id,
    live: LiveSessions,
    /// The sessions that were live at the last check, and the time at which a loss was noticed last.
    seen: Mutex<(Option<Vec<Session>>, Timestamp)>,
}

impl std::fmt::Debug for LossWatch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.node)
    }
}

impl LossWatch {
    /// Returns `true` if a node may have been lost since that time.
    fn has_loss_since(&self, since: Timestamp, now: Timestamp) -> bool {
        let live = (self.live)();
        let (sessions, lost_at) = &mut *self.seen.lock();
        if live != *sessions {
            (*sessions, *lost_at) = (live, now);
        }
        since < *lost_at
    }
}

impl CrashGuard {
    /// Begins to guard work. The node's own start counts as a loss.
    pub fn arm(&self, node: String, now: Timestamp, live: LiveSessions) {
        self.watch.get_or_init(|| LossWatch { node, process: Id::fresh(now), seen: Mutex::new((live(), now)), live });
    }

    /// Notes a loss that the sessions don't show yet: the message broker delivers a job for the second time.
    pub fn note_loss(&self, now: Timestamp) {
        if let Some(watch) = self.watch.get() {
            watch.seen.lock().1 = now;
        }
    }

    /// Returns `true` if work that has existed since that time may have killed a node.
    pub fn is_suspect(&self, since: Timestamp, now: Timestamp) -> bool {
        self.watch.get().is_some_and(|watch| watch.has_loss_since(since, now))
    }
}

/// Runs `future`, which does work that has existed `since` that time. Fails if the attempt can't be recorded.
pub async fn guard<T>(
    services: &Services,
    work: Work,
    since: Timestamp,
    future: impl Future<Output = T>,
) -> Result<GuardOutcome<T>> {
    let guard = &services.crash_guard;
    let is_suspect = guard.is_suspect(since, services.now()) && IS_RECORDED.try_get().is_err();
    let Some(watch) = guard.watch.get().filter(|_| is_suspect) else { return Ok(GuardOutcome::Done(future.await)) };
    // Boxed, because it is large and rare.
    Box::pin(run_recorded(services, watch, work, future)).await
}

async fn run_recorded<T>(
    services: &Services,
    watch: &LossWatch,
    work: Work,
    future: impl Future<Output = T>,
) -> Result<GuardOutcome<T>> {
    let id = work.record_id();
    let earlier = services.store.read::<RecoveryAttempt>(id).await?;
    let Some(crashes) = count_crashes(earlier.as_ref(), watch, services.now()) else {
        return Ok(GuardOutcome::Postponed);
    };
    if crashes >= MAX_CRASHES {
        metrics::counter!("squall_crash_loops_total").increment(1);
        tracing::error!(?work, crashes, "abandoning work that seems to crash nodes");
        return Ok(GuardOutcome::GivenUp(format!(
            "a node stopped during each of the last {crashes} attempts at this work, so it seems to be the cause"
        )));
    }
    let turns = &services.crash_guard.turns;
    let turn = async { if crashes > 0 { (None, Some(turns.write().await)) } else { (Some(turns.read().await), None) } };
    let Ok(_turn) = tokio::time::timeout(TURN_TIMEOUT, turn).await else { return Ok(GuardOutcome::Postponed) };
    if crashes > 0 {
        tracing::warn!(?work, crashes, "a node stopped during this work; retrying it in isolation");
    }
    let attempt =
        RecoveryAttempt { id, node: watch.node.clone(), process: watch.process, crashes, started_at: services.now() };
    let mut batch = Batch::new();
    batch.put(earlier.as_ref(), &attempt);
    match services.store.commit(batch).await {
        Err(StoreError::Stale { .. } | StoreError::Duplicate { .. }) => return Ok(GuardOutcome::Postponed),
        recorded => recorded?,
    };
    tracing::debug!(?work, crashes, "recorded an attempt");
    let done = IS_RECORDED.scope((), future).await;
    if let Err(error) = services.store.remove::<RecoveryAttempt>(id).await {
        tracing::debug!(?work, %error, "the record of an attempt is left to the garbage collector");
    }
    Ok(GuardOutcome::Done(done))
}

/// Returns the number of attempts during which their node stopped, or `None` if the last one may still be running on
/// another node.
fn count_crashes(earlier: Option<&Versioned<RecoveryAttempt>>, watch: &LossWatch, now: Timestamp) -> Option<u32> {
    match earlier {
        None => Some(0),
        Some(earlier) if earlier.process == watch.process => Some(earlier.crashes),
        Some(earlier) if earlier.node != watch.node && now < earlier.started_at.saturating_add(TAKEOVER_DELAY) => None,
        Some(earlier) => Some(earlier.crashes + 1),
    }
}
