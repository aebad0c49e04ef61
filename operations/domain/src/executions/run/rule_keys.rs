//! The flow-control keys of rules, as far as executions read and change them.

use std::collections::HashSet;

use model::rule::key::{ActiveExecution, EventRef, KeyState, Window};
use model::{Execution, Id, RuleKey, Status, Timestamp, Versioned};
use store::{Condition, Query, StoreError, StoreExt};

use super::retry_policy;
use crate::executions::AdmittedExecution;
use crate::executions::record::rule_key::read;
use crate::executions::record::unfinished::{PAGE_SIZE, needing_permits};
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

/// Returns those of the executions that count for `while_running` and `cancel_when`.
pub async fn needing_key(services: &Services, executions: &[Id]) -> Result<HashSet<Id>, StoreError> {
    let mut found = needing_permits(services, executions).await?;
    let completed: Vec<Id> = executions.iter().copied().filter(|id| !found.contains(id)).collect();
    for ids in completed.chunks(PAGE_SIZE) {
        let (query, mut after) = (Query::filter(Condition::IdIn(ids.to_vec())), None);
        while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            for execution in page {
                found.extend(continues(services, &execution).await?.then_some(execution.id));
            }
        }
    }
    Ok(found)
}

/// Returns `true` if the execution hasn't completed, or if a policy is about to retry it.
pub async fn continues(services: &Services, execution: &Execution) -> Result<bool, StoreError> {
    if !execution.status.is_completed() {
        return Ok(true);
    }
    let policies = services.catalog.policies_of(&execution.action).await?;
    Ok(execution.postrun_pending && policies.iter().any(|policy| retry_policy::next_retry(policy, execution).is_some()))
}

/// Returns the trigger instances from before a time that rules will read when they fire.
pub async fn awaited_events(services: &Services, before: Timestamp) -> Result<HashSet<Id>, StoreError> {
    let (query, mut after, mut found) = (Query::all().limit(PAGE_SIZE as u64), None, HashSet::new());
    while let Some(page) = services.store.next_page::<RuleKey>(query.clone(), &mut after).await? {
        let events = page.iter().flat_map(|key| waiting_events(&key.state));
        found.extend(events.filter(|event| event.occurred_at < before).map(|event| event.instance));
    }
    Ok(found)
}
