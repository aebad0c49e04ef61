//! The post-run role: takes completed executions, and does what follows their completion.

use std::sync::Arc;

use bus::Queue;
use domain::Services;
use domain::cluster::crash_guard::{Work, guard};
use domain::executions::run::post_run::follow_up;
use model::GuardOutcome;
use tokio_util::sync::CancellationToken;

use crate::Role;
use crate::queue::{execution_of, serve};
use crate::recovery::dead_letters::skip_post_run;

/// Number of executions processed at a time. Many of them wait for the store, which writes several together.
const CONCURRENCY: usize = 64;

/// Handles completed executions until `cancel`, or until the bus is closed. Any number of nodes may run this role.
pub fn run_notifier(services: Arc<Services>, cancel: CancellationToken) -> Role {
    Box::pin(async move {
        serve(&services, Queue::PostRun, CONCURRENCY, &cancel, |job| {
            let services = services.clone();
            async move {
                let Some(execution) = execution_of(&services, &job).await? else { return Ok(()) };
                let (id, since) = (execution.id, execution.end_timestamp.unwrap_or(execution.start_timestamp));
                match guard(&services, Work::PostRun(id), since, Box::pin(follow_up(&services, execution))).await? {
                    GuardOutcome::Done(done) => done,
                    // Recovery enqueues it again.
                    GuardOutcome::Postponed => Ok(()),
                    GuardOutcome::GivenUp(_) => skip_post_run(&services, id).await,
                }
            }
        })
        .await;
    })
}
