//! The parts of a re-run that admission can't derive from executions, because they depend on the workflow's definition.

use async_trait::async_trait;
use model::{Execution, Object};

use crate::Result;

/// The tasks from which a re-run continues a workflow.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RerunScope {
    pub tasks: Vec<String>,
    /// Those of `tasks` for which all items run again.
    pub reset: Vec<String>,
    pub is_failed_only: bool,
}

#[async_trait]
pub trait RerunPlanner: Send + Sync + std::fmt::Debug {
    /// Returns the steps from which a re-run must start to redo what rollbacks may have undone, as a re-run spells them.
    async fn restart_points(&self, _workflow: &Execution, _scope: &RerunScope) -> Result<Vec<String>> {
        Ok(Vec::new())
    }

    /// Returns the edits of a re-run. Each value that belongs to one item is moved under the name of that item. Fails
    /// with `DomainError::Invalid` if the item is ambiguous. `given` has the edits that weren't inherited from an
    /// earlier re-run.
    async fn assign_edits(&self, _workflow: &Execution, input: Object, _given: &Object) -> Result<Object> {
        Ok(input)
    }
}
