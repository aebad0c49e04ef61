//! A coordinator that never answers doesn't keep other work from running.

use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use crate::common::{Bench, Role, recovery, run_actions};
use async_trait::async_trait;
use coordinator::{
    AcquireOutcome, AcquireRequest, Coordinator, CoordinatorError, Grant, GrantStream, LocalCoordinator, PermitHolder,
};
use domain::{Parts, Rbac, Services, Settings};
use model::Status;
use scheduler::{ScheduleSettings, run_scheduler};
use serde_json::json;

/// A coordinator that never answers.
#[derive(Debug)]
struct SilentCoordinator;

#[async_trait]
impl Coordinator for SilentCoordinator {
    async fn acquire(&self, _: AcquireRequest) -> Result<AcquireOutcome, CoordinatorError> {
        pending().await
    }
    async fn release(&self, _: &str, _: &str) -> Result<(), CoordinatorError> {
        pending().await
    }
    async fn restore(&self, _: &str, _: u32, _: &[PermitHolder]) -> Result<(), CoordinatorError> {
        pending().await
    }
    async fn holders(&self, _: &str) -> Result<Vec<(String, Grant)>, CoordinatorError> {
        pending().await
    }
    fn grants(&self) -> GrantStream {
        LocalCoordinator::new().grants()
    }
    async fn health_check(&self) -> Result<(), CoordinatorError> {
        pending().await
    }
}

/// Recovery finds lost work without an answer of the coordinator.
#[tokio::test]
async fn lost_execution_runs_while_coordinator_is_silent() {
    let settings = Settings { redrive_after: Duration::from_millis(300), ..Settings::default() };
    let bench = Bench::with(settings.clone(), bus::LocalBusOptions::default()).await;
    let lost = bench.request("p.noop", json!({})).await;
    // The new bus doesn't have the job.
    let services = Services::new(Parts {
        coordinator: Arc::new(SilentCoordinator),
        ..Parts::single_node(bench.store.clone(), settings, Rbac::Off)
    });
    let after = Bench { services, store: bench.store.clone(), dir: bench.dir.clone() };
    let _scheduler = Role::start(|cancel| run_scheduler(after.services.clone(), ScheduleSettings::default(), cancel));
    let _recovery = recovery(&after.services);
    let (_runner, _) = run_actions(&after.services, 4, Duration::ZERO);
    after.becomes(lost.id, Status::Succeeded).await;
}
