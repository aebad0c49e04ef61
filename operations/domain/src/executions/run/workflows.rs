//! Notification of workflows about their executions. The node provides the receiver
//! ([`crate::Services::with_workflows`]), so that the scheduler and the workflow engine don't depend on each other.

use api::executions::RerunPreview;
use api::workflows::{WorkflowFault, WorkflowView};
use async_trait::async_trait;
use model::execution::outline::Outline;
use model::{Action, Execution, Id, Versioned};
use serde_json::Value;

use crate::Result;
use crate::executions::admit::hosts::protection::PlannedHosts;

/// The value of each expression, or the reason why it has none.
pub type PastValues = Vec<Result<Value, String>>;

/// Receives changes of executions that concern workflows.
#[async_trait]
pub trait WorkflowService: Send + Sync + std::fmt::Debug {
    /// An execution of a workflow's task has completed, or waits for a response. Repeated calls have no further effect.
    /// After `Ok`, the notification can't be lost.
    async fn on_child_completed(&self, execution: &Versioned<Execution>) -> Result<()>;

    /// The status of an execution asks its workflow to pause, resume or stop. Repeated calls have no further effect.
    async fn on_control_request(&self, execution: &Versioned<Execution>) -> Result<()>;

    /// Returns `true` if the workflow of this execution has started, and so continues without its runner. Fails if that
    /// is unknown, or if the workflow has not started and can't be started now.
    async fn has_begun(&self, execution: Id) -> Result<bool>;

    /// Brings a workflow that has begun in line with its executions, after one of the two databases has lost writes.
    /// Returns `true` if its state was behind or missing.
    async fn reconcile(&self, _execution: Id) -> Result<bool> {
        Ok(false)
    }

    /// Fails with `DomainError::Invalid` if a re-run from tasks can't continue its workflow. While the workflow state is
    /// unavailable, that is left to the re-run's runner.
    async fn check_rerun(&self, _rerun: &Execution) -> Result<()> {
        Ok(())
    }

    /// Returns the innermost tasks at which a workflow has failed, as a re-run spells them.
    async fn failed_tasks(&self, _workflow: &Execution) -> Result<Vec<String>> {
        Ok(Vec::new())
    }

    /// Returns the work with which an admitted re-run from tasks would begin.
    async fn preview_rerun(&self, _rerun: &Execution) -> Result<RerunPreview> {
        Ok(RerunPreview::default())
    }

    /// Returns the hosts of the tasks and items that a running workflow has decided on, as far as they can be foreseen.
    async fn planned_hosts(&self, _workflow: &Execution) -> Result<Vec<PlannedHosts>> {
        Ok(Vec::new())
    }

    /// Returns the constant hosts of the main tasks in a workflow's current file.
    async fn written_hosts(&self, _workflow: &Action) -> Result<Vec<PlannedHosts>> {
        Ok(Vec::new())
    }

    /// Deletes a part of the stored state of a completed execution's workflow, unless the workflow continues under
    /// another execution. Returns `true` if there is more to delete.
    async fn delete_state(&self, execution: &Execution) -> Result<bool>;

    /// Returns the actions of a workflow's tasks, as its current definition names them; `None` if they aren't known.
    async fn task_actions(&self, _workflow: &Action) -> Result<Option<Vec<String>>> {
        Ok(None)
    }

    /// Like [`Self::task_actions`], but ignores scripts on the node. Returns `None` if a step itself may select hosts.
    async fn task_actions_without_hosts(&self, _workflow: &Action) -> Result<Option<Vec<String>>> {
        Ok(None)
    }

    /// Returns the errors in an Orquesta definition. A text that isn't a definition at all is `DomainError::Invalid`.
    async fn inspect(&self, definition: &str) -> Result<Vec<WorkflowFault>>;

    /// Evaluates expressions with the data that a task had, or without a task with those of the whole workflow at its
    /// end. Secrets are masked before the expressions read them, unless `show_secrets` is set. Returns `None` if the
    /// execution has no Orquesta workflow, or if the task hasn't run.
    async fn past_values(
        &self,
        execution: &Execution,
        task: Option<&str>,
        expressions: Vec<String>,
        show_secrets: bool,
    ) -> Result<Option<PastValues>>;

    /// Returns the steps of an execution's workflow, with their items if `has_items` is set; `None` if it has no workflow.
    async fn outline(&self, _execution: Id, _has_items: bool) -> Result<Option<Outline>> {
        Ok(None)
    }

    /// Returns the workflow of an execution, with its graph and the times of its tasks; `None` if it has none.
    async fn view(&self, execution: Id) -> Result<Option<WorkflowView>>;
}
