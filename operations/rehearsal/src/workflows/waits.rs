//! Outcomes of `core.wait` in simulated time.

use std::time::Duration;

use domain::executions::wait::waits::settings::WaitSettings;
use domain::executions::wait::waits::{self, with_defaults};
use domain::services::catalog::Plan;
use model::{Object, Status, Timestamp};
use serde_json::Value;

use crate::Result;

/// The course of a wait that gets no signal.
pub(super) struct SimulatedWait {
    pub is_for_signal: bool,
    pub duration: Duration,
    pub status: Status,
    pub result: Value,
}

/// Returns `None` for other actions, and fails if a node would refuse the input.
pub(super) fn simulate(plan: Option<&Plan>, input: &Value, now: Timestamp) -> Result<Option<SimulatedWait>> {
    let Some(plan) = plan.filter(|plan| plan.runner.name == waits::RUNNER) else { return Ok(None) };
    let parameters = with_defaults(plan, input.as_object().unwrap_or(&Object::new()));
    let settings = WaitSettings::read(&parameters).map_err(|error| error.to_string())?;
    let wait = settings.begin(now);
    let ((status, result), duration) = (waits::outcome(&wait), wait.ends_at.saturating_duration_since(now));
    Ok(Some(SimulatedWait { is_for_signal: settings.signal().is_some(), duration, status, result }))
}
