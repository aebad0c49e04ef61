//! The backup scheduler duty: finds executions, trigger instances and permits that are stuck, and moves or completes
//! them.
//!
//! All work that waits in the store has a `check_at`. Whatever was lost, be it a job or the memory of a node, a sweep
//! over `check_at` finds the work. No other role looks for lost work: it only reports a backlog that it knows of
//! ([`domain::services::Backlog`]), and then the sweep comes at once and doesn't wait for `check_at`.
//!
//! | stuck | when | action |
//! |---|---|---|
//! | requested, scheduled, delayed | `check_at` has passed | queued for the scheduler again |
//! | waiting for a runner | its pool has had none for `runners.pool_timeout` | `failed` |
//! | running, pausing, resuming | the claim's session is dead, and its [lease](domain::cluster::runner_leases) has ended | `abandoned`, by compare-and-set on that very claim |
//! | the same, with processes on other hosts | the same | queued for a runner, which ends them and then the execution |
//! | the same, of a workflow that has begun | the same | its claim is removed: the workflow engine ends it |
//! | the same, of a workflow that hasn't | the same | its claim is removed, and it is queued for a runner again |
//! | canceling | the claim's session is dead, or it has no claim | `canceled` |
//! | canceling | `check_at` has passed | its runner is told again |
//! | pausing, resuming, canceling, of a workflow | no claim for some seconds | the workflow gets the control request again |
//! | the same, of a workflow that hasn't begun | the same | the request is carried out here: there are no child executions yet |
//! | left to an outside system | `check_at` has passed | queued for a runner, which asks how the work stands |
//! | completed, with the `postrun` mark | it should be gone by now | queued for the post-run role again |
//! | trigger instance | `check_at` has passed | queued for the rules engine again |
//! | permit | its execution is completed or gone | deleted, and released at the coordinator |
//! | permit of a host, kept by a completed execution | none of its tasks runs, and no command is unconfirmed | the same; until then, runners ask the hosts |
//!
//! Workflows and permits are handled beside the sweep: their state may be unavailable, and that must not delay anything
//! else.
//!
//! While the bus is unavailable, [each runner](run_pool_sweeper) makes the sweep for the executions that it can start.
//!
//! [`job_decider`] and [`runner_decider`] decide; `lost_jobs` and `lost_runners` do the I/O. Queueing writes nothing.
//!
//! The [dead letter handler](run_dead_letter_handler) beside it ends jobs that were delivered too often.

mod backoff;
mod bus_outage;
pub(crate) mod dead_letters;
pub mod job_decider;
mod lost_jobs;
mod lost_runners;
mod permits;
mod pools;
mod reconciliation;
mod rescue;
pub mod runner_decider;
mod sweep;
mod workflows;

use std::sync::Arc;

use domain::cluster::duty::{fence, run_while_leased};
use domain::{DomainError, Services};
use model::{Duty, Lease, Session, Status};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::settings::RecoverySettings;
use crate::{Result, Role};
pub use dead_letters::run_dead_letter_handler;

/// Returns the sessions that have not ended, as the Raft group knows them; `None` while the group can't tell, and then no
/// node is declared dead.
pub type LiveSessions = Arc<dyn Fn() -> Option<Vec<Session>> + Send + Sync>;

/// Sweeps whenever this node holds [`Duty::BackupScheduler`], until `cancel`. Every node may run this role. `session`
/// is this node's own: without one, its view of the other nodes may be old, so none is declared dead.
pub fn run_backup_scheduler(
    services: Arc<Services>,
    settings: RecoverySettings,
    leases: watch::Receiver<Option<Lease>>,
    session: watch::Receiver<Option<Session>>,
    live: LiveSessions,
    cancel: CancellationToken,
) -> Role {
    Box::pin(async move {
        [Status::Abandoned, Status::Canceled, Status::Failed].into_iter().for_each(|outcome| count_ended(outcome, 0));
        let standing_in = Box::pin(sweep::without_majority(&services, &settings, session.clone()));
        let live: LiveSessions = Arc::new(move || {
            let own = session.borrow().clone()?;
            // The group's list may lag behind what this node knows about itself.
            Some(live()?.into_iter().filter(|other| *other != own).chain([own.clone()]).collect())
        });
        let on_duty = run_while_leased(Duty::BackupScheduler, leases, &cancel, |lease, stop| {
            let (services, settings, live) = (services.clone(), settings.clone(), live.clone());
            async move {
                tokio::join!(
                    Box::pin(permits::run(&services, &settings, fence(Duty::BackupScheduler, lease), &stop)),
                    Box::pin(sweep::on_duty(&services, &settings, &live, &stop)),
                    Box::pin(reconciliation::run(&services, &stop))
                );
            }
        });
        tokio::join!(on_duty, cancel.run_until_cancelled(standing_in));
    })
}

/// Takes executions for this node's runners from the store while the bus is unavailable, until `cancel`. Every node with
/// runners and a message broker runs this role.
pub fn run_pool_sweeper(services: Arc<Services>, settings: RecoverySettings, cancel: CancellationToken) -> Role {
    Box::pin(async move { sweep::without_bus(&services, &settings, &cancel).await })
}

/// Counts executions that recovery has ended with this status. An alert on a counter that rises misses the first ones if
/// the counter begins with them, so each counter begins with 0.
fn count_ended(outcome: Status, executions: u64) {
    metrics::counter!("squall_executions_recovered_total", "outcome" => outcome.as_str()).increment(executions);
}

/// Returns the outcome of an update, or `None` if the execution has changed meanwhile or is gone.
fn unless_changed<T>(updated: Result<T>) -> Result<Option<T>> {
    match updated {
        Err(DomainError::NotFound(_) | DomainError::Superseded(_)) => Ok(None),
        updated => updated.map(Some),
    }
}
