//! Reads the flow-control key of the rule that has started an execution.

use model::execution::KeyLink;
use model::rule::key::Crowd;
use model::{Id, RuleKey, Versioned};
use store::{Condition, Query, StoreError, StoreExt};

use crate::{Result, Services};

/// Returns the uid of the key's rule, if it has decided to cancel the execution.
pub(crate) async fn canceling_rule(services: &Services, link: KeyLink) -> Result<Option<String>> {
    let may_cancel = Condition::Ne("crowd", Crowd::Running.as_str().into());
    let Some(key) = read(services, link.key, Some(may_cancel)).await? else { return Ok(None) };
    let is_canceled = key.state.active.iter().any(|active| active.id == link.execution && active.is_canceled);
    Ok(is_canceled.then_some(key.doc.rule.uid))
}

pub(crate) async fn read(
    services: &Services,
    id: Id,
    condition: Option<Condition>,
) -> Result<Option<Versioned<RuleKey>>> {
    let query = condition.into_iter().fold(Query::filter(Condition::IdIn(vec![id])), Query::and);
    match services.store.find_first::<RuleKey>(&query).await {
        Err(StoreError::Corrupt { .. }) => Ok(None),
        found => Ok(found?),
    }
}
