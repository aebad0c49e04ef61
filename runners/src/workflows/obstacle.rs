//! The reason why a task hasn't done its work, for its workflow.

use domain::executions::record::kinds;
use domain::executions::wait::approval;
use domain::{DomainError, Services};
use model::{Execution, Resource as _, Status};
use store::{Condition, Query};
use workflow::engine::message::Obstacle;

/// Maximum number of failed executions on each level below which an approval is looked for.
const MAX_SEARCHED: u64 = 100;

pub(super) async fn find(services: &Services, task: &Execution) -> Result<Option<Obstacle>, DomainError> {
    if !matches!(task.status, Status::Failed | Status::Timeout | Status::Canceled) {
        return Ok(None);
    }
    // An imported execution has run without an attempt.
    if task.attempt == 0 && task.log.iter().all(|entry| entry.status != Status::Running) {
        return Ok(Some(if kinds::was_refused(task) { Obstacle::NotApproved } else { Obstacle::NotStarted }));
    }
    let is_item = task.context.task().is_some_and(|link| link.item_id.get().is_some());
    let is_refused = is_item && task.status.is_failed() && has_failed_approval(services, task).await?;
    Ok(is_refused.then_some(Obstacle::NotApprovedAfterStart))
}

/// Returns `true` if a failed task is an approval, or if a chain of failed executions leads from it down to one.
async fn has_failed_approval(services: &Services, task: &Execution) -> Result<bool, DomainError> {
    if !task.action_is_workflow {
        return Ok(task.runner_type == approval::RUNNER);
    }
    let mut level = vec![task.id.into()];
    for _ in 0..=services.settings.max_workflow_depth {
        let failed = Query::filter(Condition::In("parent", level))
            .and(Condition::In("status", vec![Status::Failed.into(), Status::Timeout.into()]))
            .limit(MAX_SEARCHED);
        let approvals = failed.clone().and(Condition::Eq("runner", approval::RUNNER.into()));
        if !services.store.ids(Execution::COLLECTION, &approvals).await?.is_empty() {
            return Ok(true);
        }
        level = services.store.ids(Execution::COLLECTION, &failed).await?.into_iter().map(Into::into).collect();
        if level.is_empty() {
            break;
        }
    }
    Ok(false)
}
