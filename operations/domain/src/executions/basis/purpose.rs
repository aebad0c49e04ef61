//! The purpose of an execution.

use model::execution::Purpose;
use model::{Execution, ExecutionContext};

use crate::executions::record::ancestors::{Ancestor, ancestors};
use crate::triggers::{FAILURE_TRIGGER, RULE_FAILURE_TRIGGER};
use crate::{Result, Services};

pub(crate) fn of_root(execution: &Execution) -> Purpose {
    let name = execution.cause.as_ref().map(|cause| cause.trigger_type_name.as_str());
    if [FAILURE_TRIGGER, RULE_FAILURE_TRIGGER].iter().any(|trigger| trigger.strip_prefix("core.") == name) {
        Purpose::Alert
    } else {
        Purpose::Main
    }
}

pub(crate) async fn of_task(services: &Services, workflow: &Execution, task: &ExecutionContext) -> Result<Purpose> {
    if task.is_cleanup_task() { Ok(Purpose::Cleanup) } else { of(services, workflow).await }
}

/// Reads the workflows above an execution only if it has no stored purpose.
pub(crate) async fn of(services: &Services, execution: &Execution) -> Result<Purpose> {
    if let Some(stored) = execution.purpose {
        return Ok(stored);
    }
    let is_cleanup = execution.is_cleanup_task()
        || Box::pin(ancestors(services, execution.parent)).await?.iter().any(Ancestor::is_cleanup_task);
    Ok(if is_cleanup { Purpose::Cleanup } else { of_root(execution) })
}

pub async fn is_in_cleanup(services: &Services, execution: &Execution) -> Result<bool> {
    Ok(of(services, execution).await? == Purpose::Cleanup)
}
