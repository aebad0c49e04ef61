//! Passes a workflow's pause, resume or cancellation on to its tasks.

use domain::DomainError;
use domain::executions;
use domain::executions::control::cancel::cancel_task;
use domain::executions::control::hold;
use domain::executions::wait::inquiry;
use model::execution::{CancelMode, PauseOrigin};
use model::{Execution, Id, Status, Versioned};
use workflow::engine::{ControlOperation, ControlRequest, HostError, message};
use workflow_state::limits::MAX_PAGE;

use super::{NodeHost, failed, take_steps};
use crate::workflows::control::control_request;
use crate::workflows::domain_error;

impl NodeHost {
    /// Passes a pause or resume on to a task. One that hasn't started is held or released, and a workflow gets the request.
    pub(super) async fn forward_pause(
        &self,
        workflow: Id,
        task: Versioned<Execution>,
        request: &ControlRequest,
    ) -> Result<(), DomainError> {
        let is_pause = request.operation == ControlOperation::Pause;
        if hold::can_be_held(&task) {
            let task = hold::review(&self.services, &task).await?;
            if task.is_held {
                return self.report_held(workflow, task.id, request).await;
            }
        }
        if !task.action_is_workflow {
            return Ok(());
        }
        let changed = executions::update(&self.services, task.id, |execution, now| {
            if execution.status.is_completed() || !execution.workflow_revisions.accept_parent(request.revision) {
                return Ok(false);
            }
            let steps: &[Status] = match execution.status {
                Status::Running | Status::Paused | Status::Resuming if is_pause => &[Status::Pausing],
                // A caller can't end the pause of another team.
                _ if execution.pause == Some(PauseOrigin::User) && execution.is_called_by_other_team() => &[],
                Status::Paused => &[Status::Resuming],
                Status::Pausing if !is_pause && execution.pause.is_some() => &[Status::Paused, Status::Resuming],
                _ => &[],
            };
            take_steps(execution, steps, now)?;
            match execution.status {
                Status::Pausing if is_pause => execution.pause = execution.pause.or(Some(PauseOrigin::Parent)),
                Status::Resuming => execution.pause = None,
                _ => {}
            }
            Ok(true)
        });
        self.store_control_request(&changed.await?.doc).await
    }

    /// Passes a pause on to a task whose launch is still under way. It will be held when a runner is about to claim it.
    pub(super) async fn forward_pause_early(
        &self,
        workflow: Id,
        task: Id,
        request: &ControlRequest,
    ) -> Result<(), DomainError> {
        let Some(head) = self.state.head(workflow).await.map_err(domain_error)? else { return Ok(()) };
        if hold::holds_tasks(&self.services, head.execution).await? {
            self.report_held(workflow, task, request).await?;
        }
        Ok(())
    }

    async fn report_held(&self, workflow: Id, task: Id, request: &ControlRequest) -> Result<(), DomainError> {
        let held = message::held(task, &format!("pause@{}", request.revision), self.services.now());
        self.state.deliver(workflow, &held).await.map(drop).map_err(domain_error)
    }

    /// Puts what an execution's status asks of its workflow into the inbox, for the loop of an engine. Applying it here,
    /// within a step of the parent, would take a further piece of the stack for each level of nesting.
    pub(super) async fn store_control_request(&self, execution: &Execution) -> Result<(), DomainError> {
        let request = control_request(&self.services, &*self.state, execution).await?;
        let Some((workflow, message)) = request else { return Ok(()) };
        self.state.deliver(workflow, &message).await.map(drop).map_err(domain_error)
    }

    /// Returns the execution of a workflow that cancels tasks.
    pub(super) async fn canceling_parent(
        &self,
        workflow: Id,
        request: &ControlRequest,
    ) -> Result<Option<Box<Execution>>, HostError> {
        if request.operation != ControlOperation::Cancel {
            return Ok(None);
        }
        let Some(head) = self.state.head(workflow).await.map_err(failed)? else { return Ok(None) };
        Ok(self.execution(head.execution).await?.map(|parent| Box::new(parent.doc)))
    }

    /// Returns `true` if the request for an execution is still in the workflow's outbox.
    pub(super) async fn is_launching(&self, workflow: Id, task: Id) -> Result<bool, HostError> {
        Ok(self.state.outbox(workflow, MAX_PAGE).await.map_err(failed)?.iter().any(|entry| entry.launch.id == task))
    }

    /// Stops a child execution in this mode, or in that of its workflow if that is stronger.
    pub(super) async fn stop(
        &self,
        parent: Option<&Execution>,
        execution: &Execution,
        mode: CancelMode,
    ) -> Result<(), DomainError> {
        let mode = parent.map_or(mode, |parent| parent.cancel_mode.max(mode));
        let stopped = match execution.status {
            // The response is no longer needed.
            Status::Pending => inquiry::complete(&self.services, execution, Status::Canceled, None).await.map(drop),
            // Plain actions that are running may finish.
            Status::Running if mode == CancelMode::Graceful && !execution.action_is_workflow => Ok(()),
            _ => match Box::pin(cancel_task(&self.services, parent, execution, mode)).await {
                // Even if nothing has changed: an earlier call may have failed after it had stored the status.
                Ok(canceled) => self.store_control_request(&canceled).await,
                Err(error) => Err(error),
            },
        };
        match stopped {
            Err(DomainError::Superseded(_) | DomainError::NotFound(_)) => Ok(()),
            stopped => stopped,
        }
    }
}
