//! The links between an execution and its re-runs.

use std::collections::HashSet;

use api::executions::RerunLink;
use model::{Execution, Id};
use store::{Condition, Query, StoreExt};

use super::Reader;
use crate::executions::record::large;
use crate::{Result, Services};

/// Maximum number of later executions of the same action and trace among which re-runs are sought.
const MAX_CANDIDATES: usize = 200;

fn link(execution: &Execution) -> RerunLink {
    RerunLink { id: execution.id, status: execution.status, start_timestamp: execution.start_timestamp }
}

fn original_of(execution: &Execution) -> Option<Id> {
    execution.context.server.rerun.get()?.original.get().copied()
}

pub(super) async fn original(services: &Services, rerun: &Execution, reader: &Reader<'_>) -> Result<Option<RerunLink>> {
    let Some(id) = original_of(rerun) else { return Ok(None) };
    Ok(large::read(services, id).await?.filter(|original| (reader.can_view)(original)).map(|original| link(&original)))
}

/// A re-run joins the trace of its original, and has no parent.
pub(super) async fn later(services: &Services, execution: &Execution, reader: &Reader<'_>) -> Result<Vec<RerunLink>> {
    let query = Query::eq("trace", execution.trace_id())
        .and(Condition::Absent("parent"))
        .and(Condition::Eq("action", execution.action.as_str().into()))
        .and(Condition::Gt("start_timestamp", execution.start_timestamp.into()))
        .limit(MAX_CANDIDATES as u64);
    let mut candidates = Vec::new();
    let mut after = None;
    let before = budget::Budget::mark();
    while candidates.len() < MAX_CANDIDATES
        && let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await?
    {
        candidates.extend(page.into_iter().map(|found| (link(&found), original_of(&found), (reader.can_view)(&found))));
        before.refund();
    }
    candidates.sort_by_key(|(link, ..)| link.start_timestamp);
    let mut lineage = HashSet::from([execution.id]);
    candidates
        .retain(|(link, original, _)| original.is_some_and(|id| lineage.contains(&id)) && lineage.insert(link.id));
    Ok(candidates.into_iter().filter(|(.., is_visible)| *is_visible).map(|(link, ..)| link).collect())
}
