//! Re-runs a completed workflow from some of its tasks.

mod changed_file;
mod edits;
mod rollback;

use async_trait::async_trait;
use domain::executions::admit::reapproval;
use domain::executions::admit::rerun_planner::RerunPlanner;
use domain::executions::admit::rerun_planner::RerunScope;
use domain::executions::record::ancestors::{generations, workflow_behind};
use domain::{DomainError, executions};
use model::execution::AfterRollback;
use model::{Execution, Id, Object};
use workflow::engine::MISTRAL;
use workflow::engine::message::{self, NestedRerun, TaskRerun};
use workflow_state::WorkflowRow;

pub(super) use self::rollback::steps_of;
use super::Workflows;
use super::handoff::{HandoffError, context_of};
use crate::runner::Attempt;

pub(super) const GONE: &str = "The workflow to re-run never began, or no longer exists.";

/// The value of `re-run` in the context of an execution, and the input for the tasks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rerun {
    pub original: Id,
    pub tasks: Vec<String>,
    /// Tasks of which all items run again.
    pub reset: Vec<String>,
    /// Values that replace those of the tasks' inputs, by task.
    pub input: Object,
    pub is_failed_only: bool,
    pub after_rollback: Option<AfterRollback>,
    /// The steps at which child workflows start again, instead of continuing.
    pub restarts: Vec<String>,
}

impl Rerun {
    pub fn new(original: Id, RerunScope { tasks, reset, is_failed_only }: RerunScope) -> Self {
        Self {
            original,
            tasks,
            reset,
            input: Object::new(),
            is_failed_only,
            after_rollback: None,
            restarts: Vec::new(),
        }
    }

    /// Returns `None` unless tasks are named; without them the workflow starts from the beginning.
    pub fn from_execution(execution: &Execution) -> Option<Self> {
        let link = execution.context.server.rerun.get()?;
        Some(Self {
            original: execution.continued()?,
            tasks: link.tasks.texts(),
            reset: link.reset.texts(),
            input: execution.task_input.clone(),
            is_failed_only: execution.completes().is_some(),
            after_rollback: link.after_rollback.get().and_then(|choice| AfterRollback::parse(choice)),
            restarts: link.restarts.texts(),
        })
    }
}

impl Workflows {
    /// Hands the workflow of the original execution over to the execution of `run`.
    pub(super) async fn rerun(&self, run: &Attempt<'_>, rerun: Rerun) -> Result<(), HandoffError> {
        let execution = run.execution;
        let head = self.head_behind(rerun.original).await?;
        let workflow = head.id;
        if head.execution != execution.id {
            Box::pin(self.require_possible(&head, &rerun)).await?;
            Box::pin(self.require_same_files(execution, &rerun)).await?;
            Box::pin(self.require_rollback_choice(&rerun)).await?;
        }
        // Admission has checked only the outermost workflow of the re-run.
        if head.execution != execution.id && execution.parent.is_some() {
            let user = execution.user().unwrap_or_default();
            match executions::control::steering::require_steer(&self.services, user, execution).await {
                Err(DomainError::Forbidden(denial)) => return Err(HandoffError::refused(&denial.to_string())),
                checked => checked?,
            }
        }
        if head.execution != execution.id
            && let Some(reason) = Box::pin(reapproval::refusal(&self.services, execution)).await?
        {
            return Err(HandoffError::refused(&reason));
        }
        // The workflow continues with the definition that it began with. A re-run that was refused has no authors.
        let first = generations(&self.services, rerun.original).await?.pop();
        let first = first.ok_or_else(|| HandoffError::refused(GONE))?.doc;
        let authors = domain::access::acting::current(&self.services, &first).await?.authors.clone();
        executions::update(&self.services, execution.id, |execution, _| {
            if !authors.is_empty() {
                execution.authors.clone_from(&authors);
            }
            execution.context.server.workflow_execution.set(workflow);
            if execution.is_mistral() {
                executions::add_mistral_workflow(execution, workflow);
            }
            Ok(true)
        })
        .await?;
        if head.engine == MISTRAL {
            // The workflow knows the tasks of the workflows that it runs.
            let again = |task: &String| TaskRerun {
                task: task.clone(),
                route: 0,
                reset_items: rerun.reset.contains(task),
                ..Default::default()
            };
            let tasks = rerun.tasks.iter().map(again).collect();
            return self.continue_workflow(run, workflow, tasks, Vec::new()).await;
        }
        let below =
            Box::pin(self.parts(&rerun)).await?.into_iter().map(|(place, part)| part.into_message(place)).collect();
        self.continue_workflow(run, workflow, self.instances(workflow, &rerun).await?, below).await
    }

    /// Returns the workflow that an execution represents, or represented before it was re-run.
    pub(super) async fn head_behind(&self, execution: Id) -> Result<WorkflowRow, HandoffError> {
        let workflow = workflow_behind(&self.services, execution).await?;
        let workflow = workflow.ok_or_else(|| HandoffError::refused("The execution to re-run no longer exists."))?;
        self.state.head(workflow).await?.ok_or_else(|| HandoffError::refused(GONE))
    }

    /// Sends a workflow the request to continue from some of its tasks.
    async fn continue_workflow(
        &self,
        run: &Attempt<'_>,
        workflow: Id,
        tasks: Vec<TaskRerun>,
        below: Vec<NestedRerun>,
    ) -> Result<(), HandoffError> {
        let order = message::Rerun { tasks: Some(tasks), below, context: context_of(run, workflow) };
        let message = message::rerun(run.execution.id, order, self.services.now());
        self.engine.deliver(workflow, &message).await?;
        // The garbage collector may have deleted the workflow first, and then the message is never read.
        self.state.head(workflow).await?.ok_or_else(|| HandoffError::refused(GONE)).map(drop)
    }
}

#[async_trait]
impl RerunPlanner for Workflows {
    async fn restart_points(&self, workflow: &Execution, scope: &RerunScope) -> Result<Vec<String>, DomainError> {
        let rollbacks = self.rollbacks(&Rerun::new(workflow.id, scope.clone())).await?;
        Ok(rollbacks.into_iter().map(|rollback| rollback.restart_point).collect())
    }

    async fn assign_edits(&self, workflow: &Execution, input: Object, given: &Object) -> Result<Object, DomainError> {
        Ok(self.assign(workflow.id, input, given).await?)
    }
}
