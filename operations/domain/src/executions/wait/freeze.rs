//! The work that a freeze, which is a window with a pattern, lets through. A change that it interrupts must still be
//! rolled back and reported.

use model::time::window::Window;
use model::{Execution, Policy};
use store::StoreExt;

use super::inquiry;
use super::waits::signals;
use crate::executions::record::ancestors::{ancestors, cleaning_workflow};
use crate::triggers::ownership::INQUIRY_TRIGGER;
use crate::triggers::{FAILURE_TRIGGER, LATE_TRIGGER, REDUNDANCY_TRIGGER, REMINDER_TRIGGER, RULE_FAILURE_TRIGGER};
use crate::{Result, Services};

pub(super) async fn exempts(
    services: &Services,
    policy: &Policy,
    window: &Window,
    execution: &Execution,
) -> Result<bool> {
    if changes_nothing(execution) {
        return Ok(true);
    }
    let above = ancestors(services, execution.parent).await?;
    // A workflow that could start during the freeze must not get around it with its cleanup.
    if let Some(workflow) = cleaning_workflow(execution, &above)
        && (policy.covers(&workflow.action)
            || workflow.id.time() <= policy.id.time()
            || window.closed_until(workflow.id.time()).is_none())
    {
        return Ok(true);
    }
    let Some(root) = above.last() else { return Ok(notifies_people(execution)) };
    Ok(services.store.read::<Execution>(root.id).await?.is_some_and(|root| notifies_people(&root)))
}

/// Returns `true` for questions, signals, notifications and the listing of choices.
fn changes_nothing(execution: &Execution) -> bool {
    let runner = execution.runner_type.as_str();
    inquiry::RUNNERS.contains(&runner)
        || runner == signals::RUNNER
        || execution.action == model::route::NOTIFY_ACTION
        || execution.context.server.choices_for.is_present()
}

/// Returns `true` for a run that a failure or a question has caused.
fn notifies_people(run: &Execution) -> bool {
    let name = run.cause.as_ref().map(|cause| cause.trigger_type_name.as_str());
    [FAILURE_TRIGGER, RULE_FAILURE_TRIGGER, LATE_TRIGGER, INQUIRY_TRIGGER, REMINDER_TRIGGER, REDUNDANCY_TRIGGER]
        .iter()
        .any(|trigger| trigger.strip_prefix("core.") == name)
}
