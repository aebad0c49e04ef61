//! The loops that look for lost runners and lost jobs: for the holder of the duty, for nodes without a majority, and for
//! runners without a bus.

use std::sync::Arc;
use std::time::Duration;

use bus::Queue;
use domain::Services;
use model::Session;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::LiveSessions;
use super::job_decider::Notice;
use super::lost_jobs::{LostJobs, Sweeper};
use super::lost_runners::LostRunners;
use super::pools::check_pool;
use super::runner_decider::LastCheck;
use super::workflows::WorkflowChecks;
use crate::Result;
use crate::queue::pause;
use crate::settings::RecoverySettings;

/// Interval between checks of the live sessions, which cost nothing.
const SESSION_CHECK_INTERVAL: Duration = Duration::from_millis(200);
/// Number of intervals that a node without a session waits before it sweeps: most gaps between sessions are shorter.
const GRACE_INTERVALS: u32 = 3;

/// Sweeps until `stop`: at the interval, and sooner if nodes have joined or left, or there is a backlog.
pub(super) async fn on_duty(
    services: &Arc<Services>,
    settings: &RecoverySettings,
    live: &LiveSessions,
    stop: &CancellationToken,
) {
    let (mut runners, mut jobs) =
        (LostRunners::new(services, settings), LostJobs::new(services, settings, Sweeper::Scheduler));
    let (mut checks, mut last, mut loss) = (WorkflowChecks::default(), LastCheck::default(), None);
    Queue::ALL.into_iter().for_each(|queue| services.backlog.report(queue));
    loop {
        checks.begin().into_iter().for_each(|unanswered| runners.backoff.forget(unanswered));
        let sweep = async {
            let (sessions, now) = (live(), Instant::now());
            if runners.leases.is_waiting() || sessions.as_ref().is_none_or(|live| last.is_outdated(live, now)) {
                runners.sweep(live, settings.page, &mut checks).await?;
                if let Some(live) = &sessions {
                    loss = loss.or(last.has_lost_node(live).then_some(Notice::NodeLost));
                    last = LastCheck(live.clone(), Some(now));
                }
            }
            let mut served = Vec::new();
            for pool in services.catalog.pools().await?.iter() {
                // Executions of the default pool wait without a limit.
                if pool.name.is_default() || live().is_none() || check_pool(services, pool).await? {
                    served.push(pool.name.clone());
                }
            }
            let (loss, reported) = (loss.take(), Queue::ALL.map(|queue| services.backlog.take(queue).then_some(queue)));
            jobs.sweep(served, |queue| loss.or(reported.contains(&Some(queue)).then_some(Notice::Backlog)), &mut checks)
                .await
        };
        report(Box::pin(sweep).await);
        checks.run(services);
        let next = Instant::now() + settings.interval;
        loop {
            if !pause(settings.interval.min(SESSION_CHECK_INTERVAL), stop).await {
                return;
            }
            let has_other_sessions = live().is_some_and(|live| last.differs(&live));
            if Instant::now() >= next || has_other_sessions || services.backlog.is_reported() || jobs.is_behind() {
                break;
            }
        }
    }
}

/// Enqueues lost jobs while this node has no session. A backlog waits in the memory of nodes, and the survivors must run it
/// even without a majority. A repeated job changes nothing, so each may do this; all else is left to the duty.
pub(super) async fn without_majority(
    services: &Services,
    settings: &RecoverySettings,
    mut session: watch::Receiver<Option<Session>>,
) {
    while session.wait_for(Option::is_none).await.is_ok() {
        sleep(settings.interval * GRACE_INTERVALS).await;
        let mut jobs = LostJobs::new(services, settings, Sweeper::Scheduler);
        while timeout(settings.interval, session.wait_for(Option::is_some)).await.is_err() {
            let sweep = async {
                let pools = services.catalog.pools().await?.iter().map(|pool| pool.name.clone()).collect();
                jobs.sweep(pools, |_| Some(Notice::NoMajority), &mut WorkflowChecks::default()).await
            };
            report(sweep.await);
        }
    }
}

/// Enqueues the due executions of this node's pools for its own runners, whenever the bus is unavailable. Several nodes
/// may enqueue the same one, and only one claim succeeds.
pub(super) async fn without_bus(services: &Services, settings: &RecoverySettings, stop: &CancellationToken) {
    let mut jobs = LostJobs::new(services, settings, Sweeper::Runner);
    while pause(settings.interval, stop).await {
        let (pools, mut checks) = (services.settings.pools.iter().cloned().collect(), WorkflowChecks::default());
        if let Some(swept) = stop.run_until_cancelled(Box::pin(jobs.sweep(pools, |_| None, &mut checks))).await {
            report(swept);
        }
    }
}

fn report(swept: Result<()>) {
    if let Err(error) = swept {
        tracing::warn!(%error, "a recovery sweep was interrupted; trying again");
    }
}
