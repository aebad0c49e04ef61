//! Stopped timers: those that have rules, but only disabled ones. They create no trigger instances.

use std::collections::HashSet;

use model::{Key, Resource, Rule, Trigger, Versioned};
use store::{Condition, Query, StoreError};

use crate::Services;

/// Maximum number of triggers in one query.
const PAGE_SIZE: usize = 500;

/// Returns the refs of those timers that are stopped.
pub async fn select(services: &Services, timers: &[&str]) -> Result<HashSet<String>, StoreError> {
    let mut stopped = HashSet::new();
    for page in timers.chunks(PAGE_SIZE) {
        let disabled = with_rules(services, page.iter().map(|timer| Key::from(*timer)).collect(), false).await?;
        if disabled.is_empty() {
            continue;
        }
        let enabled = with_rules(services, disabled.clone(), true).await?;
        stopped.extend(disabled.into_iter().filter(|timer| !enabled.contains(timer)).filter_map(|timer| match timer {
            Key::Text(reference) => Some(reference),
            Key::Int(_) | Key::List(_) => None,
        }));
    }
    Ok(stopped)
}

pub async fn is_stopped(services: &Services, trigger: &Trigger) -> Result<bool, StoreError> {
    Ok(trigger.is_timer() && !select(services, &[&trigger.reference]).await?.is_empty())
}

/// Returns those triggers that have an enabled rule, or those that have a disabled one.
async fn with_rules(services: &Services, triggers: Vec<Key>, is_enabled: bool) -> Result<Vec<Key>, StoreError> {
    let query = Query::filter(Condition::In("trigger", triggers)).and(Condition::Eq("enabled", is_enabled.into()));
    services.store.distinct(Rule::COLLECTION, "trigger", &query, PAGE_SIZE as u64).await
}

/// Notes in a stopped timer that storing `rule` restarts it, so that the time in between doesn't count as missed. Returns
/// `true` if the trigger has changed.
pub(crate) async fn restart(
    services: &Services,
    rule: &Rule,
    trigger: &mut Versioned<Trigger>,
) -> Result<bool, StoreError> {
    let is_restarted = rule.enabled && trigger.rev > 0 && is_stopped(services, trigger).await?;
    if is_restarted {
        trigger.doc.restarted_at = Some(services.now());
    }
    Ok(is_restarted)
}
