//! The work that a freeze, which is a window with a pattern, lets through. A change that it interrupts must still be
//! rolled back, and people must still be told.

use std::collections::BTreeSet;

use model::runner::{Capabilities, Effect};
use model::time::window::Window;
use model::{Execution, Policy};

use crate::executions::record::ancestors::{ancestors, cleaning_workflow};
use crate::executions::record::draft;
use crate::triggers::ownership::INQUIRY_TRIGGER;
use crate::triggers::{FAILURE_TRIGGER, LATE_TRIGGER, REDUNDANCY_TRIGGER, REMINDER_TRIGGER, RULE_FAILURE_TRIGGER};
use crate::{Result, Services};

/// Maximum number of actions in a workflow that only tells people, with those of its child workflows.
const MAX_ACTIONS: usize = 100;

pub(super) async fn exempts(
    services: &Services,
    policy: &Policy,
    window: &Window,
    execution: &Execution,
) -> Result<bool> {
    let effect = effect(policy, &execution.action, &execution.runner_type);
    if effect == Effect::Communicates || execution.context.server.choices_for.is_present() {
        return Ok(true);
    }
    let above = ancestors(services, execution.parent).await?;
    if above.iter().any(|workflow| policy.exempts(&workflow.action)) {
        return Ok(true);
    }
    // A workflow that could start during the freeze must not get around it with its cleanup.
    if let Some(workflow) = cleaning_workflow(execution, &above)
        && (policy.covers(&workflow.action)
            || workflow.id.time() <= policy.id.time()
            || window.closed_until(workflow.id.time()).is_none())
    {
        return Ok(true);
    }
    match (effect, above.first()) {
        // Such a task mustn't hold up a workflow that tells people. A frozen pack's action still waits for other callers.
        (Effect::Computes, Some(workflow))
            if policy.covers(&workflow.action) || execution.action.starts_with("core.") =>
        {
            changes_nothing(services, policy, &workflow.action).await
        }
        (Effect::Delegates, _) => Ok(runs_current_definition(services, execution).await?
            && changes_nothing(services, policy, &execution.action).await?),
        _ => Ok(false),
    }
}

/// Returns the refs of the rules whose actions a freeze would hold, although their triggers suggest that they alert people.
pub async fn held_alerts(services: &Services, policy: &Policy) -> Result<Vec<String>> {
    let mut held = Vec::new();
    if !(policy.enabled && policy.is_window() && policy.has_pattern()) {
        return Ok(held);
    }
    for kind in
        [FAILURE_TRIGGER, RULE_FAILURE_TRIGGER, LATE_TRIGGER, INQUIRY_TRIGGER, REMINDER_TRIGGER, REDUNDANCY_TRIGGER]
    {
        for trigger in services.catalog.triggers_of_type(kind).await?.iter() {
            for rule in services.catalog.rules_of(&trigger.reference).await?.iter() {
                let action = &rule.action.reference;
                if policy.covers(action) && !changes_nothing(services, policy, action).await? {
                    held.push(rule.reference.clone());
                }
            }
        }
    }
    Ok(held)
}

fn effect(policy: &Policy, action: &str, runner_type: &str) -> Effect {
    if policy.exempts(action) { Effect::Communicates } else { Capabilities::of_action(action, runner_type).effect }
}

/// Returns `false` for a draft, a re-run from a task, and a run of an earlier revision, whose tasks may be others.
async fn runs_current_definition(services: &Services, execution: &Execution) -> Result<bool> {
    let pack = execution.action.split('.').next().unwrap_or_default();
    let pinned = execution.pinned.as_ref().and_then(|pinned| pinned.packs.get(pack).copied());
    let keeps_revision =
        execution.parent.is_some() || execution.policy_approval.is_some() || !execution.consents().is_empty();
    Ok(execution.continued().is_none()
        && (!keeps_revision || pinned == services.catalog.revision(pack).await?)
        && draft::definition(services, execution).await?.is_none())
}

/// Returns `true` if neither an action nor any of its tasks can change a system.
/// An action whose name is an expression counts as one that can.
async fn changes_nothing(services: &Services, policy: &Policy, action: &str) -> Result<bool> {
    let (mut open, mut seen) = (vec![action.to_owned()], BTreeSet::new());
    while let Some(reference) = open.pop() {
        let Some(action) = services.catalog.action(&reference).await?.filter(|_| seen.len() < MAX_ACTIONS) else {
            return Ok(false);
        };
        match (effect(policy, &reference, &action.runner_type), services.workflows()) {
            (Effect::Communicates | Effect::Computes, _) => {}
            (Effect::Delegates, Some(workflows)) => {
                let Some(tasks) = workflows.task_actions(&action).await? else { return Ok(false) };
                open.extend(tasks.into_iter().filter(|task| seen.insert(task.clone())));
            }
            (Effect::Delegates | Effect::Changes, _) => return Ok(false),
        }
    }
    Ok(true)
}
