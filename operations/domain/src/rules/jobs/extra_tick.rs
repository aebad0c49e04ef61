//! Runs a job outside of its schedule, with a tick that reaches only its rule. So criteria, flow control, mutes and
//! policies apply as usual.

use std::sync::Arc;
use std::time::Duration;

use api::schedules::ScheduleStart;
use model::trigger::timer;
use model::{EnforcementStatus, Id, InstanceStatus, Rule, RuleEnforcement, TriggerInstance, Versioned};
use store::{Query, StoreExt};
use tokio::time::{Instant, sleep};

use crate::triggers::pending_instance;
use crate::{DomainError, Feature, Result, Services};

/// Time for which the caller waits for the rules engine.
const DECISION_TIMEOUT: Duration = Duration::from_secs(10);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Dispatches the tick with this id, unless it exists, and returns what the rule did with it. Without `shows_reason`, the
/// result doesn't say why nothing started.
pub async fn run_now(
    services: &Services,
    rule: &Rule,
    id: Id,
    user: &str,
    shows_reason: bool,
) -> Result<ScheduleStart> {
    services.require(Feature::EXTRA_TICKS)?;
    let name = &rule.reference;
    if !services.catalog.trigger(&rule.trigger).await?.is_some_and(|trigger| trigger.is_timer()) {
        return Err(DomainError::Invalid(format!("Rule {name} isn't a schedule: its trigger isn't a timer.")));
    }
    if !rule.enabled {
        return Err(DomainError::Invalid(format!(
            "Rule {name} is disabled. To enable it, run: st2 rule enable {name}"
        )));
    }
    let now = services.now();
    let tick = pending_instance(services, id, &rule.trigger, timer::payload(now), now, None);
    let tick = TriggerInstance { only_rule: Some(rule.id), started_by: Some(user.to_owned()), ..tick };
    if services.store.insert_or_ignore(&tick).await? {
        services.enqueue_instance(Arc::new(Versioned { rev: 1, doc: tick })).await;
    }
    let progress = wait_for_rules(services, id).await?;
    let enforcement = services.store.find_first::<RuleEnforcement>(&Query::eq("trigger_instance", id)).await?;
    let execution = enforcement.as_ref().and_then(|found| found.execution_id);
    let (status, reason) = match (enforcement.map(|found| found.doc), progress) {
        (Some(found), _) => (found.status, found.failure_reason.or(found.reason).filter(|_| shows_reason)),
        (None, Some(InstanceStatus::Processed)) => {
            (EnforcementStatus::Suppressed, Some("the rule's criteria don't match".to_owned()))
        }
        (None, Some(_)) => (EnforcementStatus::Failed, Some(format!("the event {id} couldn't be processed"))),
        (None, None) => (EnforcementStatus::Deferred, Some("the rules engine hasn't processed it yet".to_owned())),
    };
    let word = match status {
        EnforcementStatus::Succeeded => "Started",
        EnforcementStatus::Deferred => "Queued",
        EnforcementStatus::Suppressed => "Skipped",
        EnforcementStatus::Failed | EnforcementStatus::Other(_) => "Couldn't start",
    };
    // Flow control may begin its reason with the same word.
    let reason = reason.as_deref().map(|reason| reason.trim_start_matches(&format!("{}: ", word.to_lowercase())));
    let message = reason.map_or_else(|| word.to_owned(), |reason| format!("{word}: {reason}"));
    Ok(ScheduleStart { trigger_instance: id, status, execution, message })
}

/// Returns the final status of a tick; `None` if it has none in time.
async fn wait_for_rules(services: &Services, id: Id) -> Result<Option<InstanceStatus>> {
    let deadline = Instant::now() + DECISION_TIMEOUT;
    while Instant::now() < deadline {
        sleep(POLL_INTERVAL).await;
        let status = services.store.read::<TriggerInstance>(id).await?.map(|tick| tick.doc.status);
        if matches!(status, Some(InstanceStatus::Processed | InstanceStatus::ProcessingFailed)) {
            return Ok(status);
        }
    }
    Ok(None)
}
