//! Values that a run has already been allowed to use. Its cleanup may use them again, although their source no longer lists
//! them: a host often leaves the inventory because of the very change that has to be undone.

use std::collections::HashSet;

use model::Execution;
use model::schema::ChoiceSource;
use serde_json::Value;
use store::{Condition, Query, StoreExt};

use super::chosen;
use crate::executions::basis::purpose::is_in_cleanup;
use crate::executions::control::cancel::root_of;
use crate::executions::record::secrets;
use crate::services::catalog::Plan;
use crate::{DomainError, Result, Services};

/// Maximum number of a run's executions among which a value is looked for.
const MAX_SEARCHED: usize = 10_000;

fn elements(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

/// Returns `true` if the execution is part of a cleanup, and others of its run have started with this value from this source.
pub(super) async fn permits_cleanup(
    services: &Services,
    execution: &Execution,
    source: ChoiceSource<'_>,
    value: &Value,
) -> Result<bool> {
    if !is_in_cleanup(services, execution).await? {
        return Ok(false);
    }
    let by_id = |id| Query::filter(Condition::IdIn(vec![id]));
    let mut queries = Vec::from_iter(root_of(services, execution).await?.map(by_id));
    let (mut missing, mut seen) = (Vec::from_iter(elements(value)), HashSet::new());
    while let Some(query) = queries.pop() {
        let mut after = None;
        while seen.len() < MAX_SEARCHED
            && let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await?
        {
            for earlier in &page {
                if !seen.insert(earlier.id) || earlier.attempt == 0 {
                    continue;
                }
                queries.extend(earlier.continued().map(by_id));
                queries.extend(earlier.action_is_workflow.then(|| Query::eq("parent", earlier.id)));
                match values_from(services, earlier, source).await {
                    Ok(accepted) => missing.retain(|value| !accepted.contains(value)),
                    Err(error @ DomainError::Store(_)) => return Err(error),
                    // Its definition or its secrets can't be read.
                    Err(_) => {}
                }
                if missing.is_empty() {
                    return Ok(true);
                }
            }
        }
    }
    Ok(false)
}

async fn values_from(services: &Services, execution: &Execution, source: ChoiceSource<'_>) -> Result<Vec<Value>> {
    let plan = Plan::of_execution(services, execution).await?;
    let parameters = secrets::parameters(services, execution)?;
    let of_source = chosen(&plan.action, &parameters).into_iter().filter(|(_, from, _)| *from == source);
    Ok(of_source.flat_map(|(_, _, value)| elements(value)).cloned().collect())
}
