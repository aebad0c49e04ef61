//! The flow-control keys of rules, as far as executions read and change them.

use model::execution::KeyLink;
use model::rule::key::{ActiveExecution, Crowd, EventRef, KeyState, Window};
use model::{Execution, Id, RuleKey, Status, Versioned};
use store::{Condition, Query, StoreError, StoreExt};

use crate::executions::AdmittedExecution;
use crate::{Result, Services};

/// Returns the key of a completed execution with its retries in its place, and due for a check; `None` if no key changes.
/// The caller commits it together with the retries. If the rule has canceled the execution, these are dropped.
pub(crate) async fn hand_over(
    services: &Services,
    execution: &Execution,
    retries: &mut Vec<AdmittedExecution>,
) -> Result<Option<Versioned<RuleKey>>> {
    let Some(id) = execution.cause.as_ref().and_then(|cause| cause.rule_key) else { return Ok(None) };
    // Nothing waits for the executions of a crowd. The key's next decision removes those that have ended.
    let unless_crowd = (retries.is_empty() && !is_refused(execution)).then_some(Condition::Absent("crowd"));
    let Some(mut key) = read(services, id, unless_crowd).await? else { return Ok(None) };
    let RuleKey { state, rule, check_at, .. } = &mut key.doc;
    let ended = state.active.extract_if(.., |active| active.id == execution.id).next();
    match ended {
        Some(ended) if ended.is_canceled => retries.clear(),
        Some(ended) => {
            state.active.extend(retries.iter().map(|retry| ActiveExecution { id: retry.execution().id, ..ended }))
        }
        None => {}
    }
    let unused_window = state.window.take_if(|window| {
        is_refused(execution)
            && matches!(window, Window::Fired(seen) if seen.event.execution_id(rule.id) == execution.id)
    });
    *check_at = services.now();
    Ok((ended.is_some() || unused_window.is_some()).then_some(key))
}

/// Returns the uid of the key's rule, if it has decided to cancel the execution.
pub(crate) async fn canceling_rule(services: &Services, link: KeyLink) -> Result<Option<String>> {
    let may_cancel = Condition::Ne("crowd", Crowd::Running.as_str().into());
    let Some(key) = read(services, link.key, Some(may_cancel)).await? else { return Ok(None) };
    let is_canceled = key.state.active.iter().any(|active| active.id == link.execution && active.is_canceled);
    Ok(is_canceled.then_some(key.doc.rule.uid))
}

async fn read(services: &Services, id: Id, condition: Option<Condition>) -> Result<Option<Versioned<RuleKey>>> {
    let query = condition.into_iter().fold(Query::filter(Condition::IdIn(vec![id])), Query::and);
    match services.store.find_first::<RuleKey>(&query).await {
        Err(StoreError::Corrupt { .. }) => Ok(None),
        found => Ok(found?),
    }
}

/// Returns `true` if a policy canceled the execution before it started. Users and rules leave their names.
fn is_refused(execution: &Execution) -> bool {
    execution.status == Status::Canceled && execution.attempt == 0 && !execution.context.cancelled_by.is_present()
}

/// Returns the events that a key will read when it fires.
pub(crate) fn waiting_events(state: &KeyState) -> impl Iterator<Item = EventRef> {
    let (firing, counted) = match &state.window {
        Some(Window::Collecting { firing, .. } | Window::Watching { firing, .. }) => (Some(firing), &[][..]),
        Some(Window::Counting(seen)) => (None, &seen[..]),
        Some(Window::Fired(_)) | None => (None, &[][..]),
    };
    let firings = state.queue.iter().chain(firing).filter(|firing| firing.count > 0);
    firings
        .flat_map(|firing| firing.earlier.iter().copied().chain([firing.last]))
        .chain(counted.iter().map(|seen| seen.event))
}
