//! The node's metrics and traces.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use domain::Services;
use gateway::{Dependency, Load, Metrics, Readiness};
use raft::RaftGroup;
use telemetry::{Exporter, Registry, TelemetryObserver};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use crate::cluster::gauges;
use crate::config::{self, ConfigError};
use crate::health::{NODE_LINE, NodeReadiness};
use crate::startup::StartupStatus;

/// Time that a scrape waits for the store. After that, its gauges keep their values.
const STORE_TIMEOUT: Duration = Duration::from_secs(2);
/// Time for which these gauges are reused, however many clients ask.
const STORE_SAMPLE_TTL: Duration = Duration::from_secs(2);

/// The node's metrics, as `/metrics` shows them.
#[derive(Debug)]
pub struct Telemetry {
    pub registry: Registry,
    token: Option<String>,
    readiness: Arc<NodeReadiness>,
    services: Arc<Services>,
    group: RaftGroup,
    store_sampled_at: Mutex<Option<Instant>>,
    /// The latest sample of the gauges of scheduled jobs, as text.
    schedules: Mutex<String>,
}

/// Returns the observer that records the metrics and spans of executions. Also returns the exporter of the spans, if a
/// collector is configured.
pub fn observer(config: &config::Telemetry, node: &str) -> Result<(TelemetryObserver, Option<Exporter>), ConfigError> {
    let exporter = config.otlp_endpoint.as_ref().map(|endpoint| {
        let headers = config.otlp_headers.iter().map(|(name, value)| (name.clone(), value.reveal().to_owned()));
        Exporter::new(endpoint.reveal(), headers.collect(), &config.service_name, node)
            .map_err(|error| ConfigError::key("telemetry.otlp_endpoint", error))
    });
    let (exporter, queue) = exporter.transpose()?.unzip();
    Ok((TelemetryObserver::new(node, queue), exporter))
}

impl Telemetry {
    /// Starts to record metrics.
    pub fn start(
        config: &config::Telemetry,
        services: &Arc<Services>,
        group: RaftGroup,
        readiness: Arc<NodeReadiness>,
    ) -> Self {
        let registry = Registry::install();
        record_version();
        let token = config.metrics_token.as_ref().map(|token| token.reveal().to_owned());
        let (services, store_sampled_at) = (services.clone(), Mutex::default());
        Self { registry, token, readiness, services, group, store_sampled_at, schedules: Mutex::default() }
    }

    async fn sample_store(&self) {
        let mut sampled_at = self.store_sampled_at.lock().await;
        if sampled_at.is_none_or(|at| at.elapsed() >= STORE_SAMPLE_TTL) {
            *sampled_at = Some(Instant::now());
            if let Err(error) = telemetry::sample_waiting(&self.services).await {
                tracing::debug!(%error, "waiting executions can't be counted");
            }
            if let Err(error) = telemetry::sample_outbox(&self.services).await {
                tracing::debug!(%error, "unsent messages can't be counted");
            }
            if let Err(error) = telemetry::sample_abandoned(&self.services).await {
                tracing::debug!(%error, "abandoned executions can't be counted");
            }
            match telemetry::render_schedules(&self.services).await {
                Ok(text) => *self.schedules.lock().await = text,
                Err(error) => tracing::debug!(%error, "scheduled jobs can't be read"),
            }
        }
    }
}

#[async_trait]
impl Metrics for Telemetry {
    async fn render(&self) -> String {
        for dependency in self.readiness.check().await {
            // The line of a starting node disappears later, so its gauge would stay at 0.
            if dependency.name == NODE_LINE && !self.readiness.is_stopping() {
                continue;
            }
            record_dependency(dependency);
        }
        let Load { running, slots, cordoned_at } = self.readiness.load();
        let free = if cordoned_at.is_some() { 0 } else { slots.saturating_sub(running) };
        metrics::gauge!("squall_runner_free_slots").set(free as f64);
        metrics::gauge!("squall_node_cordoned").set(u8::from(cordoned_at.is_some()));
        gauges::sample(&self.group);
        let _ = timeout(STORE_TIMEOUT, self.sample_store()).await;
        // A panic in there must not fail the scrape.
        let _ = tokio::task::spawn_blocking(telemetry::sample_process).await;
        self.registry.render() + self.schedules.lock().await.as_str()
    }

    fn token(&self) -> Option<&str> {
        self.token.as_deref()
    }
}

/// The metrics of a node that is still starting. The others are absent, because alerts would take a 0 for a measurement.
#[derive(Debug)]
struct StartupMetrics {
    board: Arc<StartupStatus>,
    token: Option<String>,
}

/// Returns the metrics to serve until the node has started; `None` if metrics are turned off.
pub fn startup_metrics(config: &config::Telemetry, board: Arc<StartupStatus>) -> Option<Arc<dyn Metrics>> {
    let token = config.metrics_token.as_ref().map(|token| token.reveal().to_owned());
    let metrics: Arc<dyn Metrics> = Arc::new(StartupMetrics { board, token });
    config.metrics.then_some(metrics)
}

#[async_trait]
impl Metrics for StartupMetrics {
    async fn render(&self) -> String {
        telemetry::render_separately(|| {
            record_version();
            self.board.dependencies().into_iter().for_each(record_dependency);
        })
    }

    fn token(&self) -> Option<&str> {
        self.token.as_deref()
    }
}

fn record_version() {
    metrics::gauge!("squall_build_info", "version" => env!("CARGO_PKG_VERSION")).set(1.0);
}

fn record_dependency(Dependency { name, ready, .. }: Dependency) {
    metrics::gauge!("squall_dependency_up", "dependency" => name).set(u8::from(ready));
}
