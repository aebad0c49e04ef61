//! Handles the locks of hosts in each commit that completes an execution.

use model::{Execution, UnconfirmedWork};

use super::Services;
use crate::Result;
use crate::executions::StoredExecution;
use crate::executions::wait::permits::{kept_locks, unconfirmed};

impl Services {
    /// Removes the permits of a completing execution, except those that outlast it. If a command may still run on a
    /// locked host, returns the record to store with the execution.
    pub(crate) async fn keep_locks(&self, execution: &mut Execution) -> Result<Option<UnconfirmedWork>> {
        let mut work = None;
        if execution.remote_work.is_some() {
            work = Box::pin(unconfirmed::find_in(self, execution)).await?;
        }
        let mut permits = std::mem::take(&mut execution.permits);
        permits.retain(|permit| kept_locks::is_kept(self, execution, work.as_ref(), &permit.key));
        execution.permits = permits;
        Ok(work)
    }

    /// Releases the hosts that a workflow which has just completed no longer needs, and returns it.
    pub(crate) async fn review_kept_locks(&self, completed: StoredExecution) -> StoredExecution {
        if !completed.action_is_workflow || completed.permits.is_empty() {
            return completed;
        }
        Box::pin(kept_locks::review(self, completed.clone())).await.unwrap_or_else(|error| {
            tracing::warn!(execution = %completed.id, %error, "its locks are left to recovery");
            completed
        })
    }
}
