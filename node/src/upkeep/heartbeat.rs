//! Calls a URL while scheduled jobs can run, so that an outside monitor notices when they can't.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use domain::Services;
use domain::executions::record::unfinished;
use domain::executions::{NextStep, next_step};
use gateway::Readiness;
use model::{Execution, InstanceStatus, Lease, PoolName, Secret, Status, TriggerInstance};
use store::{Condition, Order, Query, StoreExt};
use tls::{Tls, Trust};
use tokio::sync::watch;

use crate::health::NodeReadiness;

const CALL_TIMEOUT: Duration = Duration::from_secs(10);
/// Longest time for which an event or an execution may wait for its turn.
const MAX_WAIT: Duration = Duration::from_secs(15 * 60);

pub struct Heartbeat {
    pub url: Secret,
    pub interval: Duration,
    pub data_dir: std::path::PathBuf,
    /// Only the holder of the timers calls.
    pub timers: watch::Receiver<Option<Lease>>,
    pub services: Arc<Services>,
    pub readiness: Arc<NodeReadiness>,
}

impl Heartbeat {
    /// Never returns.
    pub async fn run(self) {
        let mut logged = None;
        loop {
            tokio::time::sleep(self.interval).await;
            if self.timers.borrow().is_none() {
                continue;
            }
            let problem = self.beat().await.err().map(|error| format!("{error:#}"));
            if let Some(problem) = problem.as_ref().filter(|_| problem != logged) {
                tracing::warn!("no heartbeat is sent: {problem}");
            }
            logged = problem;
        }
    }

    async fn beat(&self) -> Result<()> {
        for dependency in self.readiness.check().await {
            ensure!(dependency.ready, "{}: {}", dependency.name, dependency.detail);
        }
        ensure!(!tokio::fs::try_exists(self.data_dir.join(super::reserve::IN_USE)).await?, "the disk is full");
        check_progress(&self.services).await?;
        let tls = tokio::task::spawn_blocking(|| Tls::new(Trust::Machine(None))).await??;
        let response = tls.http_client().timeout(CALL_TIMEOUT).build()?.get(self.url.reveal()).send().await;
        let response = response.and_then(reqwest::Response::error_for_status);
        response.map(drop).map_err(reqwest::Error::without_url).context("the call of node.heartbeat_url failed")
    }
}

/// Fails unless events become executions, and executions start.
async fn check_progress(services: &Services) -> Result<()> {
    let has_runner = services.nodes.as_ref().is_none_or(|nodes| nodes.has_runner(&PoolName::default()));
    ensure!(has_runner, "no node runs actions");
    let overdue = services.now().saturating_sub(MAX_WAIT);
    let events =
        Query::eq("status", InstanceStatus::Pending.as_str()).and(Condition::Lt("occurrence_time", overdue.into()));
    ensure!(services.store.find_first::<TriggerInstance>(&events).await?.is_none(), "events aren't being processed");
    let waiting = unfinished::with_status([Status::Requested]).order(Order::Asc("start_timestamp"));
    if let Some(oldest) = services.store.find_first::<Execution>(&waiting).await? {
        let is_stuck = oldest.start_timestamp < overdue && matches!(next_step(services, &oldest).await?, NextStep::Run);
        ensure!(!is_stuck, "the execution {} is still waiting for a runner", oldest.id);
    }
    Ok(())
}
