//! The gauges of scheduled jobs. Each sample has a registry of its own, so the series of a removed job end with it.

use std::time::Duration;

use domain::Services;
use domain::rules::jobs;
use model::Timestamp;
use store::Condition;

use crate::registry::render_separately;

/// Renders the gauges of the enabled jobs in Prometheus's text format.
pub async fn render(services: &Services) -> domain::Result<String> {
    let found = jobs::find(services, &[Condition::Eq("enabled", true.into())]).await?;
    Ok(render_separately(|| {
        for job in found {
            let health = job.record.as_ref().map(jobs::health_of).unwrap_or_default();
            let labels = [("rule", job.rule.reference), ("action", job.rule.action.reference)];
            let last_success = health.last_success.unwrap_or_default().saturating_duration_since(Timestamp::default());
            metrics::gauge!("squall_schedule_last_success_timestamp_seconds", &labels).set(last_success.as_secs_f64());
            if let Some(duration) = health.duration_ms.map(Duration::from_millis) {
                metrics::gauge!("squall_schedule_last_duration_seconds", &labels).set(duration.as_secs_f64());
            }
        }
    }))
}
