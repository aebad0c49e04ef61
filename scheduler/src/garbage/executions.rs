//! Deletes old executions with their output, results, files and workflows.

use std::collections::HashSet;

use domain::executions::record::unfinished;
use futures::future::try_join_all;
use model::{Execution, Id, OutputChunk, Resource, ResultValue, Timestamp};
use store::{Condition, Document, Order, PARSED_PAGE_BYTES, Query};
use tokio::time::Instant;

use super::{Collector, Result};

/// Size of the executions that are read at a time. They are parsed a few at a time.
const MAX_PAGE_BYTES: usize = 32 << 20;
/// Number of workflows or large results that are deleted at a time, so that they share the database's syncs. With
/// fewer, deletions get too few of a busy node's connections to keep up with new workflows.
const MAX_CONCURRENT_DELETIONS: usize = 128;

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

/// An old execution, reduced to what its deletion needs.
struct Expired {
    id: Id,
    /// `None` if the execution can't be read. Its keys say that it has completed long enough ago.
    started: Option<Timestamp>,
    blob: Option<Id>,
    /// It keeps hosts locked, a re-run continues it, or it is a child of an execution that stays.
    is_needed: bool,
    /// Its workflow can't be removed now.
    is_stuck: bool,
}

impl Collector {
    /// Deletes executions that started and completed before `before`, with their output and large results.
    pub(super) async fn executions(&self, before: Timestamp, stuck: &mut StuckWorkflows) -> Result<u64> {
        let (mut deleted, mut left) = (0, 0);
        let parents = unfinished::needing_tasks(&self.services, before).await?;
        for finished in unfinished::finished() {
            let (gone, stay) = self.executions_of(&finished, before, &parents, stuck).await?;
            deleted += gone;
            left += stay;
        }
        stuck.rest();
        if left > 0 {
            tracing::warn!(left, "can't remove old executions now");
        }
        Ok(deleted)
    }

    /// Returns the number of executions that were deleted, and the number that are stuck. The executions in `parents`
    /// are kept, and so are their tasks.
    async fn executions_of(
        &self,
        finished: &Query,
        before: Timestamp,
        parents: &HashSet<Id>,
        stuck: &mut StuckWorkflows,
    ) -> Result<(u64, u64)> {
        let (mut deleted, mut left) = (0, 0);
        // The start time that the walk has reached, and the number of executions of that time that had to stay.
        let (mut reached, mut skipped) = (None::<Timestamp>, 0);
        loop {
            let mut query = finished
                .clone()
                .and(Condition::Lt("start_timestamp", before.into()))
                .and(Condition::Lt("end_timestamp", before.into()))
                .order(Order::Asc("start_timestamp"))
                .limit(self.settings.batch)
                .max_bytes(MAX_PAGE_BYTES)
                .offset(skipped);
            query.conds.extend(reached.map(|time| Condition::Ge("start_timestamp", time.into())));
            let found = self.services.store.find(Execution::COLLECTION, &query).await?;
            let has_more = query.may_have_more(&found);
            let mut removable = Vec::with_capacity(found.len());
            for expired in self.delete_workflows(found, parents, stuck).await? {
                if expired.started > reached {
                    (reached, skipped) = (expired.started, 0);
                }
                if expired.is_needed || expired.is_stuck {
                    left += u64::from(expired.is_stuck);
                    skipped += 1;
                } else {
                    removable.push(expired);
                }
            }
            if !removable.is_empty() {
                deleted += self.remove(&removable).await?;
            }
            if !has_more {
                return Ok((deleted, left));
            }
        }
    }

    /// Deletes the workflows of these executions, and returns the executions in the same order.
    async fn delete_workflows(
        &self,
        found: Vec<Document>,
        parents: &HashSet<Id>,
        stuck: &mut StuckWorkflows,
    ) -> Result<Vec<Expired>> {
        let (mut expired, mut found) = (Vec::with_capacity(found.len()), found.into_iter());
        while !found.as_slice().is_empty() {
            let (mut places, mut deletions, mut bytes) = (Vec::new(), Vec::new(), 0);
            while deletions.len() < MAX_CONCURRENT_DELETIONS
                && bytes < PARSED_PAGE_BYTES
                && let Some(document) = found.next()
            {
                let execution = document.to_resource::<Execution>().ok().map(|read| read.doc);
                let started = execution.as_ref().map(|execution| execution.start_timestamp);
                let blob =
                    execution.as_ref().and_then(|execution| execution.result.as_ref()).and_then(ResultValue::blob);
                let is_needed = execution.as_ref().is_some_and(|execution| {
                    !execution.permits.is_empty()
                        || parents.contains(&execution.id)
                        || execution.parent.is_some_and(|id| parents.contains(&id))
                });
                let workflow = execution.filter(|execution| execution.action_is_workflow && !is_needed);
                expired.push(Expired { id: document.id, started, blob, is_needed, is_stuck: workflow.is_some() });
                if let Some(workflow) = workflow.filter(|workflow| stuck.is_tried(workflow.id)) {
                    bytes += document.body.len();
                    places.push(expired.len() - 1);
                    deletions.push(self.delete_workflow(workflow));
                }
            }
            for (place, is_deleted) in places.into_iter().zip(try_join_all(deletions).await?) {
                expired[place].is_stuck = !is_deleted;
                if is_deleted { stuck.in_a_row = 0 } else { stuck.failed(expired[place].id) }
            }
        }
        Ok(expired)
    }

    /// Deletes the workflow of an execution. Returns `false` if that can't be done now.
    async fn delete_workflow(&self, execution: Execution) -> Result<bool> {
        let Some(workflows) = self.services.workflows() else { return Ok(true) };
        loop {
            let began = Instant::now();
            match workflows.delete_state(&execution).await {
                Ok(true) => self.rest_after(began).await?,
                Ok(false) => return Ok(true),
                Err(error) => {
                    tracing::warn!(execution = %execution.id, %error, "its workflow can't be removed now");
                    return Ok(false);
                }
            }
        }
    }

    /// Deletes executions. Their output and results go first: in the other order, a crash would leave them behind
    /// forever.
    async fn remove(&self, executions: &[Expired]) -> Result<u64> {
        let ids: Vec<Id> = executions.iter().map(|execution| execution.id).collect();
        let of_these = Condition::In("execution_id", ids.iter().map(|id| (*id).into()).collect());
        let outputs = Query::filter(of_these).order(Order::Asc("execution_id")).order(Order::Asc("seq"));
        self.delete_found(OutputChunk::COLLECTION, &outputs).await?;
        self.unlink_files(&ids).await?;
        let blobs: Vec<Id> = executions.iter().filter_map(|execution| execution.blob).collect();
        for some in blobs.chunks(MAX_CONCURRENT_DELETIONS) {
            let deletions: Vec<_> = some.iter().map(|blob| self.services.store.delete_blob(*blob)).collect();
            try_join_all(deletions).await?;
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
