//! Access to the state of keys from outside of the rules engine.

use model::rule::flow_control::Throttle;
use model::rule::key::{EventRef, Firing, Window};
use model::{Id, Rule, RuleKey};
use store::{Batch, Query, StoreExt};

use super::decider::{CHANGED, discard};
use crate::{Result, Services};

/// Returns `true` if the end of an execution of this rule can change its key.
pub async fn follows_executions(services: &Services, rule: &Rule) -> Result<bool> {
    let has_window = matches!(rule.flow.throttle, Some(Throttle::OnceWithin(_)));
    Ok(rule.flow.tracks_executions()
        || (has_window && services.catalog.may_have_policies(&rule.action.reference).await?))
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
