//! Reconciliation of a workflow with its executions. They are in two databases, and a restore or a failover can set one of
//! them back.
//!
//! | found | then |
//! |---|---|
//! | the workflow waits for an execution that has completed or is pending | it is told again |
//! | the workflow waits for an execution that doesn't exist | the task fails, because it may have run |
//! | the workflow has ended, but not its execution | the execution fails, and names the outcome |
//! | one of the two is paused, and the other runs | the execution gets the workflow's status |
//! | the workflow doesn't exist | it begins again; if it had tasks, its execution fails |
//!
//! A workflow that is behind launches its tasks under the same ids again, which finds the executions that exist. If it
//! takes another course, the engine fails it before it launches anything.

use std::collections::BTreeSet;

use domain::executions::control::cancel::cancel_orphan;
use domain::executions::record::unfinished;
use domain::executions::wait::inquiry;
use domain::executions::{self, Outcome};
use domain::{DomainError, Result};
use model::execution::failure::{AFTER_LOSS_OF_EXECUTIONS, AFTER_LOSS_OF_STATE};
use model::{Execution, Id, Object, Resource, Status, Versioned};
use serde_json::{Value, json};
use store::{Condition, Query, StoreExt};
use workflow::engine::{ChildExecutionRequest, EngineError, awaited_executions, is_timer, message};
use workflow_state::limits::MAX_PAGE;
use workflow_state::{Message, StateError, WorkflowRow};

use super::host::status_path;
use super::{Workflows, domain_error};

/// Number of executions that are read at a time.
pub(super) const PAGE_SIZE: usize = 100;

pub(super) fn lost_state() -> String {
    format!(
        "The workflow's state is missing, {AFTER_LOSS_OF_STATE}. Starting again would run its tasks twice. Its waiting \
         tasks were canceled, and its own on_failure and finally were skipped."
    )
}

fn lost_task() -> String {
    format!(
        "The execution of this task is missing, {AFTER_LOSS_OF_EXECUTIONS}. It may have run, so it isn't started again."
    )
}

/// Returns `true` if an execution is the one that an order asks for.
pub(super) fn is_for(order: &ChildExecutionRequest, execution: &Execution) -> bool {
    let is_same_task = match execution.context.task() {
        Some(link) => {
            link.task_id.get() == Some(&order.task)
                && link.task_route.get().copied() == Some(u64::from(order.route))
                && link.item_id.get().copied() == order.item.map(u64::from)
        }
        None => execution.context.chain_task_name() == Some(order.task.as_str()),
    };
    // The action of a script or nested list is named after its workflow, and the order has only a placeholder.
    let is_same_action = match order.step.as_ref().is_some_and(|step| step.action.is_some()) {
        true => execution.registered_action() != execution.action,
        false => execution.action == order.action,
    };
    is_same_task && is_same_action
}

/// Returns `true` for the execution of a workflow that neither a runner nor recovery is about to begin.
fn is_detached(execution: &Execution) -> bool {
    let has_begun = matches!(
        execution.status,
        Status::Running | Status::Pausing | Status::Paused | Status::Resuming | Status::Canceling
    );
    has_begun
        && execution.action_is_workflow
        && execution.claim.is_none()
        && !executions::can_restart_workflow(execution)
}

impl Workflows {
    /// Repairs what is wrong at the workflow's present revision. Returns `true` if that has moved it on.
    pub(super) async fn reconcile_step(&self, id: Id) -> Result<bool> {
        let Some(before) = self.services.store.read::<Execution>(id).await?.filter(|found| is_detached(found)) else {
            return Ok(false);
        };
        let Some(head) = self.head(id).await? else {
            return Box::pin(self.reconcile_missing(before)).await;
        };
        let awaited = match awaited_executions(&*self.state, &head).await {
            // A step may have come between the reads. The engine fails a workflow that stays unreadable.
            Err(EngineError::State(StateError::Corrupt { .. })) => return Ok(false),
            awaited => awaited.map_err(domain_error)?,
        };
        // Each is read after what leads to it, so nothing is missed on its way from one to the next.
        let outbox = self.state.outbox(head.id, MAX_PAGE).await.map_err(domain_error)?;
        let (unreported, mut missing) = self.find_children(&awaited).await?;
        let inbox = self.state.inbox(head.id, 1).await.map_err(domain_error)?;
        let stored = self.services.store.get(Execution::COLLECTION, id).await?;
        let execution = stored.is_some_and(|now| now.rev == before.rev).then_some(before);
        let is_settled = inbox.is_empty() && outbox.len() < MAX_PAGE as usize && self.is_at(&head).await?;
        let Some(execution) = execution.filter(|_| is_settled) else { return Ok(false) };

        let mut has_missed = false;
        for child in unreported {
            let Some(child) = self.services.store.read::<Execution>(child).await? else { continue };
            for mut notice in super::notices::of_task(&self.services, &child).await? {
                // A workflow gets each kind once, and may have ignored this one before it had launched the task again.
                if child.status.is_completed() {
                    notice.kind = format!("{}@{}", notice.kind, head.rev);
                }
                has_missed |= self.redeliver(head.id, notice).await?;
            }
        }
        for entry in &outbox {
            missing.remove(&entry.launch.id);
        }
        for child in missing {
            has_missed |=
                self.redeliver(head.id, message::refused(child, &lost_task(), true, self.services.now())).await?;
        }
        if !self.is_at(&head).await? {
            // An ordinary step changes the revision too.
            if has_missed {
                note_repair(id, "it had missed updates from its executions");
            }
            return Ok(has_missed);
        }
        if outbox.iter().all(|entry| is_timer(&entry.launch)) {
            Box::pin(self.reconcile_status(execution, &head)).await?;
        }
        Ok(false)
    }

    /// Delivers a message and has it processed. Returns `false` if the workflow got it before.
    async fn redeliver(&self, workflow: Id, message: Message) -> Result<bool> {
        let is_new = self.state.deliver_quietly(workflow, &message).await.map_err(domain_error)?;
        self.deliver(workflow, message).await?;
        Ok(is_new)
    }

    async fn is_at(&self, head: &WorkflowRow) -> Result<bool> {
        Ok(self.state.head(head.id).await.map_err(domain_error)?.is_some_and(|now| now.rev == head.rev))
    }

    /// Returns the executions of which no further notice will come, in the order of their ends, and those that don't exist.
    async fn find_children(&self, awaited: &[Id]) -> Result<(Vec<Id>, BTreeSet<Id>)> {
        let (mut unreported, mut missing) = (Vec::new(), BTreeSet::from_iter(awaited.iter().copied()));
        let statuses = Status::ALL.into_iter().filter(|status| status.is_completed() || *status == Status::Pending);
        let is_over = Condition::In("status", statuses.map(Into::into).collect());
        for ids in awaited.chunks(PAGE_SIZE) {
            let query = Query::filter(Condition::IdIn(ids.to_vec()));
            for id in self.services.store.ids(Execution::COLLECTION, &query).await? {
                missing.remove(&id);
            }
            let (query, mut after) = (query.and(is_over.clone()), None);
            while let Some(mut over) = self.services.store.next_page::<Execution>(query.clone(), &mut after).await? {
                over.retain(|child| !child.postrun_pending);
                unreported.extend(over.iter().map(|child| (child.end_timestamp, child.id)));
            }
        }
        // An inquiry that is still pending has no end, and comes last.
        unreported.sort_unstable_by_key(|(end, id)| (end.is_none(), *end, *id));
        Ok((unreported.into_iter().map(|(_, id)| id).collect(), missing))
    }

    /// Gives an execution the status of its workflow, which has nothing more to report.
    async fn reconcile_status(&self, execution: Versioned<Execution>, head: &WorkflowRow) -> Result<()> {
        if head.finished.is_some() {
            let reason = format!(
                "The workflow has ended as {}, but its result and later tasks are missing, {AFTER_LOSS_OF_EXECUTIONS}.",
                head.status
            );
            return Box::pin(self.fail(execution, &reason)).await;
        }
        let status = match (execution.status, Status::parse(&head.status)) {
            (Status::Running | Status::Pausing, Some(Status::Paused)) => Status::Paused,
            (Status::Paused, Some(Status::Running)) => Status::Running,
            _ => return Ok(()),
        };
        note_repair(execution.id, "its execution had a different status");
        self.set_status(execution, status).await.map(drop)
    }

    /// Returns `true` if the workflow has failed.
    async fn reconcile_missing(&self, execution: Versioned<Execution>) -> Result<bool> {
        if self.has_lost_state(execution.id).await? {
            return Box::pin(self.fail(execution, &lost_state())).await.map(|()| true);
        }
        // In the other statuses, recovery handles it as a workflow that hasn't begun.
        if execution.status == Status::Running {
            note_repair(execution.id, "its state is missing, so it starts again");
            let (id, rev) = (execution.id, execution.rev);
            let due = |execution: &mut Execution, now| Ok(execution.check_at.replace(now).is_none());
            executions::change_stored(&self.services, id, Some(execution), Some(rev), due).await?;
        }
        Ok(false)
    }

    /// Returns `true` if an execution has children, but no workflow.
    pub(super) async fn has_lost_state(&self, execution: Id) -> Result<bool> {
        // A workflow is stored before its first task, so this is read first.
        let tasks = Query::eq("parent", execution).and(Condition::Present("workflow_execution")).limit(1);
        let children = self.services.store.ids(Execution::COLLECTION, &tasks).await?;
        Ok(!children.is_empty() && self.head(execution).await?.is_none())
    }

    /// Changes the status of an execution, unless it has another revision by now.
    async fn set_status(&self, execution: Versioned<Execution>, status: Status) -> Result<executions::StoredExecution> {
        let (id, rev) = (execution.id, execution.rev);
        let change = |execution: &mut Execution, now| {
            let steps = status_path(execution.status, status);
            for step in &steps {
                execution.transition_to(*step, now).map_err(|illegal| DomainError::Superseded(illegal.to_string()))?;
            }
            // The workflow's revisions may have begun again at an earlier one.
            execution.workflow_revisions = model::WorkflowRevisions::default();
            Ok(!steps.is_empty())
        };
        executions::change_stored(&self.services, id, Some(execution), Some(rev), change).await
    }

    /// Cancels the tasks of a workflow that can't continue. Actions that are running may finish, and nested workflows clean up.
    pub(super) async fn cancel_tasks(&self, workflow: Id) -> Result<()> {
        let query = unfinished::with_status(unfinished::statuses()).and(Condition::Eq("parent", workflow.into()));
        let (services, mut after) = (&self.services, None);
        while let Some(page) = services.store.next_page::<Execution>(query.clone(), &mut after).await? {
            for task in page {
                if task.action_is_workflow && self.has_lost_state(task.id).await? {
                    Box::pin(self.cancel_tasks(task.id)).await?;
                }
                if task.status == Status::Pending {
                    Box::pin(inquiry::complete(services, &task, Status::Canceled, None)).await?;
                } else if task.status.is_unclaimed() || task.action_is_workflow {
                    Box::pin(cancel_orphan(services, &task)).await?;
                }
            }
        }
        Ok(())
    }

    async fn fail(&self, execution: Versioned<Execution>, reason: &str) -> Result<()> {
        note_repair(execution.id, reason);
        Box::pin(self.cancel_tasks(execution.id)).await?;
        let can_end = execution.status.can_transition_to(Status::Failed) || execution.status == Status::Canceling;
        let execution = if can_end { execution.into() } else { self.set_status(execution, Status::Running).await? };
        let result = json!({"errors": [{"type": "error", "message": reason}], "output": Value::Null});
        let outcome = Outcome { status: Status::Failed, result: result.into(), context: Object::new() };
        executions::finish(&self.services, &execution, outcome).await.map(drop)
    }
}

fn note_repair(execution: Id, reason: &str) {
    metrics::counter!("squall_workflows_reconciled_total").increment(1);
    tracing::warn!(%execution, reason, "a workflow and its executions were out of sync");
}
