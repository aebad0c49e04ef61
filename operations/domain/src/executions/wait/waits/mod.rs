//! `core.wait`: an execution that is delayed until a time or a [signal](signals), and then completes without a runner.
//!
//! Timers, pauses, cancellation and recovery treat it like any other delayed execution.

pub mod callbacks;
pub mod settings;
pub mod signals;

use std::sync::Arc;
use std::time::Duration;

use model::execution::wait::{SignalAddresses, Wait, signal_address};
use model::{Execution, Object, PoolName, Status, Timestamp};
use serde_json::{Value, json};

use self::settings::WaitSettings;
use crate::executions::StoredExecution;
use crate::executions::control::hold::require_active_workflows;
use crate::executions::record::kinds;
use crate::executions::record::update::{advance, change_stored, set_result};
use crate::executions::report::follow_up::needs_post_run;
use crate::services::catalog::Plan;
use crate::{DomainError, Feature, Result, Services};

/// Runner type of waits.
pub const RUNNER: &str = kinds::WAIT;

/// Checks the request for a wait or a signal, and fixes the end of a wait. Leaves other executions as they are.
pub(crate) fn admit(services: &Services, plan: &Plan, execution: &mut Execution) -> Result<()> {
    if [RUNNER, signals::RUNNER].contains(&plan.runner.name.as_str()) {
        services.require(Feature::WAITS)?;
    }
    // The runner pool fails the executions of a disabled runner.
    if plan.runner.name != RUNNER || !plan.runner.enabled || execution.status.is_completed() {
        return Ok(());
    }
    let settings = WaitSettings::read(&with_defaults(plan, &execution.parameters.object()))?;
    let start = execution.start_timestamp.saturating_add(Duration::from_millis(execution.delay.unwrap_or(0)));
    let mut wait = settings.begin(start);
    let run = execution.parent.unwrap_or(execution.id);
    wait.awaited = settings
        .signal()
        .map(|name| SignalAddresses { any_run: signal_address(name, None), own_run: signal_address(name, Some(run)) });
    execution.untrusted.in_result |= wait.awaited.is_some();
    execution.wait = Some(Box::new(wait));
    // It must not fail because a pool has no runner.
    execution.pool = PoolName::default();
    Ok(())
}

/// Returns the parameters of the runner, with the action's defaults.
pub fn with_defaults(plan: &Plan, given: &Object) -> Object {
    let parameter = |name: &String| {
        let given = given.get(name).filter(|value| !value.is_null());
        Some((name.clone(), given.or_else(|| plan.parameters.get(name)?.get("default"))?.clone()))
    };
    plan.runner.runner_parameters.keys().filter_map(parameter).collect()
}

/// Returns the status and result of a wait that has reached its end.
pub fn outcome(wait: &Wait) -> (Status, Value) {
    match &wait.received {
        Some(signal) => (Status::Succeeded, json!(signal)),
        None if wait.is_timeout => (Status::Timeout, json!({"data": null, "error": "The wait timed out."})),
        None => (Status::Succeeded, json!({"data": null})),
    }
}

/// Takes a signal that came first, and then completes or delays the wait. May be repeated. Fails with
/// [`DomainError::Superseded`] if the wait has completed, or if its workflow was paused or canceled.
pub async fn review(services: &Services, execution: StoredExecution) -> Result<StoredExecution> {
    let execution = signals::take_kept(services, Arc::unwrap_or_clone(execution)).await?;
    require_active_workflows(services, &execution).await?;
    let needs_post_run = needs_post_run(services, &execution).await?;
    let change = |execution: &mut Execution, now| delay_or_complete(execution, needs_post_run, now).map(|()| true);
    change_stored(services, execution.id, Some(execution), None, change).await
}

fn delay_or_complete(execution: &mut Execution, needs_post_run: bool, now: Timestamp) -> Result<()> {
    let (end, can_proceed) = (execution.earliest_start(), !execution.is_held && !execution.status.is_completed());
    let Some(wait) = execution.wait.as_mut().filter(|_| can_proceed) else {
        return Err(DomainError::Superseded(format!("{} is held or completed", execution.id)));
    };
    if end > now {
        wait.has_begun = true;
        execution.check_at = Some(end);
        return if execution.status == Status::Delayed { Ok(()) } else { advance(execution, Status::Delayed, now) };
    }
    let (status, result) = outcome(wait);
    for step in [Status::Scheduled, Status::Running, status] {
        if execution.status != step {
            advance(execution, step, now)?;
        }
    }
    set_result(execution, result);
    execution.wait = None;
    execution.attempt += 1;
    execution.postrun_pending = needs_post_run;
    Ok(())
}
