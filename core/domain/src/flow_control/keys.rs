//! Changes to the state of keys from outside of the rules engine.

use model::flow_control::Throttle;
use model::rule_key::{EventRef, Firing, Window};
use model::{Execution, Id, Rule, RuleKey};
use store::{Batch, Query, StoreError, StoreExt};

use super::decider::{CHANGED, discard};
use crate::{Result, Services};

/// Has the key that waits for a completed execution checked now.
pub(crate) async fn on_completed(services: &Services, execution: &Execution) -> Result<()> {
    let Some(id) = execution.cause.as_ref().and_then(|cause| cause.rule_key) else { return Ok(()) };
    // Each conflict is a decision about the key, and the next one finds the execution completed.
    loop {
        let mut key = match services.store.read::<RuleKey>(id).await {
            Ok(Some(key)) if key.state.active.iter().any(|active| active.id == execution.id) => key,
            Ok(_) | Err(StoreError::Corrupt { .. }) => return Ok(()),
            Err(error) => return Err(error.into()),
        };
        key.doc.check_at = services.now();
        if services.store.try_update(key).await?.is_some() {
            services.due_rule_keys.notify_one();
            return Ok(());
        }
    }
}

/// Starts the window of a rule with `missing_for` and without `key`, which fires even if no event ever arrives.
pub(crate) async fn start_watching(
    services: &Services,
    batch: &mut Batch,
    old: Option<&Rule>,
    rule: &Rule,
) -> Result<()> {
    let watched = |rule: &Rule| match rule.flow.throttle {
        Some(Throttle::MissingFor(window)) if rule.enabled && rule.flow.key.is_none() => {
            Some((RuleKey::source_of(rule), window))
        }
        _ => None,
    };
    let Some((source, window)) = watched(rule).filter(|new| Some(*new) != old.and_then(watched)) else { return Ok(()) };
    let now = services.now();
    let stored = services.store.find_first::<RuleKey>(&Query::eq("digest", RuleKey::digest_of(rule, ""))).await?;
    let mut key = stored.as_ref().map_or_else(|| RuleKey::new(rule, "", now), |stored| stored.doc.clone());
    let last = EventRef { occurred_at: now.to_millis_precision(), instance: Id::fresh(now), item: None };
    if std::mem::replace(&mut key.source, source) != source {
        let dropped = discard(&mut key.state, CHANGED).len();
        tracing::info!(rule = rule.reference, dropped, "waiting events are dropped, because the rule was changed");
    }
    let firing = match key.state.window {
        Some(Window::Watching { firing, .. } | Window::Collecting { firing, .. }) => firing,
        _ => Firing { last, earlier: Vec::new(), count: 0 },
    };
    key.state.window = Some(Window::Watching { firing, since: now });
    key.check_at = key.check_at.min(now.saturating_add(window.0));
    batch.put(stored.as_ref(), &key);
    Ok(())
}
