//! Deletes old executions with their output, results and workflows.

use std::collections::HashSet;

use model::{Execution, Id, OutputChunk, Resource, ResultValue, Status, Timestamp};
use store::{Condition, Order, Query};

use super::{Collector, Result};

/// Size of the executions that are read at a time. They are parsed one by one.
const MAX_PAGE_BYTES: usize = 32 << 20;

/// After this many failures in a row to remove a workflow, a collection tries no others: the workflow state may be
/// unavailable, and then each attempt takes long.
const MAX_CONSECUTIVE_FAILURES: usize = 10;
/// Number of workflows that are remembered as not removable.
const MAX_CACHED_EXECUTIONS: usize = 10_000;

/// Workflows that can't be removed. They are skipped, so that the executions after them are still deleted.
#[derive(Debug, Default)]
pub(super) struct StuckWorkflows {
    /// Workflows that failed in collections that then gave up; the next collection tries others first.
    before: HashSet<Id>,
    in_a_row: usize,
}

impl StuckWorkflows {
    fn is_tried(&self, execution: Id) -> bool {
        self.in_a_row < MAX_CONSECUTIVE_FAILURES && !self.before.contains(&execution)
    }

    fn failed(&mut self, execution: Id) {
        if self.before.len() >= MAX_CACHED_EXECUTIONS {
            self.before.clear();
        }
        self.before.insert(execution);
        self.in_a_row += 1;
    }

    /// Ends a collection. Unless it gave up, the next one tries all workflows again.
    fn rest(&mut self) {
        if self.in_a_row < MAX_CONSECUTIVE_FAILURES {
            self.before.clear();
        }
        self.in_a_row = 0;
    }
}

impl Collector {
    /// Deletes executions that started and completed before `before`, with their output and large results.
    pub(super) async fn executions(&self, before: Timestamp, stuck: &mut StuckWorkflows) -> Result<u64> {
        let (mut deleted, mut left) = (0, 0);
        for status in Status::ALL.into_iter().filter(|status| status.is_completed()) {
            let (gone, stay) = self.executions_of(status, before, stuck).await?;
            deleted += gone;
            left += stay;
        }
        stuck.rest();
        if left > 0 {
            tracing::warn!(left, "can't remove old executions now");
        }
        Ok(deleted)
    }

    /// Returns how many executions were deleted, and how many had to stay.
    async fn executions_of(&self, status: Status, before: Timestamp, stuck: &mut StuckWorkflows) -> Result<(u64, u64)> {
        let (mut deleted, mut left) = (0, 0);
        loop {
            // Executions that had to stay still come first in the result, so they are skipped.
            let query = Query::eq("status", status)
                .and(Condition::Lt("start_timestamp", before.into()))
                .and(Condition::Lt("end_timestamp", before.into()))
                .and(Condition::Absent("postrun"))
                .order(Order::Asc("start_timestamp"))
                .limit(self.settings.batch)
                .max_bytes(MAX_PAGE_BYTES)
                .offset(left);
            let found = self.services.store.find(Execution::COLLECTION, &query).await?;
            let (count, has_more) = (found.len() as u64, query.may_have_more(&found));
            let mut removable = Vec::with_capacity(found.len());
            for document in found {
                match document.to_resource::<Execution>() {
                    Ok(execution) if !self.delete_workflow(&execution, stuck).await? => {}
                    Ok(execution) => {
                        removable.push((document.id, execution.result.as_ref().and_then(ResultValue::blob)))
                    }
                    // Its keys say that it has completed long enough ago.
                    Err(_) => removable.push((document.id, None)),
                }
            }
            left += count - removable.len() as u64;
            if !removable.is_empty() {
                deleted += self.remove(&removable).await?;
            }
            if !has_more {
                return Ok((deleted, left));
            }
        }
    }

    /// Deletes the workflow of an execution, if it has one. Returns `false` if that can't be done now.
    async fn delete_workflow(&self, execution: &Execution, stuck: &mut StuckWorkflows) -> Result<bool> {
        let Some(workflows) = self.services.workflows().filter(|_| execution.action_is_workflow) else {
            return Ok(true);
        };
        if !stuck.is_tried(execution.id) {
            return Ok(false);
        }
        loop {
            match workflows.delete_state(execution).await {
                Ok(true) => self.pace(self.settings.batch).await?,
                Ok(false) => {
                    stuck.in_a_row = 0;
                    return Ok(true);
                }
                Err(error) => {
                    tracing::warn!(execution = %execution.id, %error, "its workflow can't be removed now");
                    stuck.failed(execution.id);
                    return Ok(false);
                }
            }
        }
    }

    /// Deletes executions, given their ids and those of their blobs. Their output and results go first: in the other
    /// order, a crash would leave them behind forever.
    async fn remove(&self, executions: &[(Id, Option<Id>)]) -> Result<u64> {
        let ids: Vec<Id> = executions.iter().map(|(id, _)| *id).collect();
        let of_these = Condition::In("execution_id", ids.iter().map(|id| (*id).into()).collect());
        let outputs = Query::filter(of_these).order(Order::Asc("execution_id")).order(Order::Asc("seq"));
        self.delete_found(OutputChunk::COLLECTION, &outputs).await?;
        for blob in executions.iter().filter_map(|(_, blob)| *blob) {
            self.services.store.delete_blob(blob).await?;
        }
        self.delete(Execution::COLLECTION, &ids).await
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn workflows_that_never_go_hold_no_others_up() {
        let ids: Vec<Id> = (0..30).map(|n| Id::of_content(&[n])).collect();
        let is_broken = |place: usize| place < 25;
        let mut stuck = StuckWorkflows::default();
        let mut collect = || {
            let mut tried = Vec::new();
            for (place, id) in ids.iter().enumerate() {
                if stuck.is_tried(*id) {
                    tried.push(place);
                    if is_broken(place) { stuck.failed(*id) } else { stuck.in_a_row = 0 }
                }
            }
            stuck.rest();
            tried
        };
        assert_eq!(collect(), (0..10).collect::<Vec<_>>());
        assert_eq!(collect(), (10..20).collect::<Vec<_>>());
        assert_eq!(collect(), (20..30).collect::<Vec<_>>(), "the others go");
        assert_eq!(collect(), (0..10).collect::<Vec<_>>(), "and then from the beginning");
    }
}
