//! The schedules whose runs a policy lets start without an approval.

use model::trigger::timer;
use model::{Execution, Policy, TriggeredBy};

use crate::{Result, Services};

/// The parameter that names the rules whose ticks need no approval.
pub const EXEMPT_SCHEDULES: &str = "exempt_schedules";

/// Returns `true` if the timer of a schedule that the policy exempts has started the execution.
pub(in crate::executions) async fn is_exempt_tick(
    services: &Services,
    policy: &Policy,
    execution: &Execution,
) -> Result<bool> {
    let exempt = model::texts(policy.parameters.get(EXEMPT_SCHEDULES));
    match execution.cause.as_deref().filter(|cause| execution.parent.is_none() && exempt.contains(&cause.rule_ref)) {
        Some(cause) => Box::pin(is_tick(services, cause)).await,
        None => Ok(false),
    }
}

/// Returns `true` if a timer has fired the event. Webhooks, sensors and users can send events of its trigger, too.
async fn is_tick(services: &Services, cause: &TriggeredBy) -> Result<bool> {
    let timer = match services.catalog.snapshot(cause.trigger).await? {
        Some(snapshot) => snapshot.body["id"].as_str().and_then(|id| id.parse().ok()),
        // The snapshot is stored with the trigger's first execution. Until then, the trigger is looked up by its ref.
        None => match cause.trigger_ref() {
            Some(reference) => services.catalog.trigger(&reference).await?.map(|trigger| trigger.id),
            None => None,
        },
    };
    let event = timer.zip(cause.occurrence_time());
    Ok(event.is_some_and(|(id, at)| timer::is_tick(id, cause.trigger_instance_id, at)))
}
