//! Claims: exactly one runner starts each attempt of an execution.

use std::sync::Arc;

use model::execution::context::{Field, TaskLink};
use model::{Claim, Execution, Id, RunnerInfo, Status, Teams, Timestamp, Versioned};
use serde_json::{Value, json};

use crate::access::acting::{follow_pack, join_team, joined_team};
use crate::executions::StoredExecution;
use crate::executions::record::update::{advance, require_attempt, set_result, update, update_known};
use crate::executions::report::completion_triggers::reports_failure;
use crate::executions::report::follow_up::needs_post_run;
use crate::executions::start::require_startable;
use crate::{DomainError, Result, Services};

/// Claims an execution for a runner. One compare-and-set changes its status from requested, delayed or scheduled to
/// running and increments the attempt. Fails with [`DomainError::Superseded`] if it can't be claimed any more.
/// An attempt that awaits its [adoption](super::adoption) only gets the new claim.
pub async fn claim(
    services: &Services,
    execution: &Versioned<Execution>,
    claim: Claim,
    runner_info: RunnerInfo,
) -> Result<StoredExecution> {
    if execution.awaits_adoption() {
        return Box::pin(super::adoption::adopt(services, execution, claim, runner_info)).await;
    }
    let start = Start::check(services, execution, claim, runner_info, None).await?;
    update_known(services, execution, |execution, now| start.apply(execution, now)).await
}

/// Claims an execution and stores the outcome of the attempt, a small result, in one compare-and-set. This is only for
/// runners that start nothing: after an error, the attempt can be repeated. Fails like [`claim`].
pub async fn claim_and_finish(
    services: &Services,
    execution: &Versioned<Execution>,
    claim: Claim,
    runner_info: RunnerInfo,
    outcome: (Status, Value),
) -> Result<StoredExecution> {
    let start = Start::check(services, execution, claim, runner_info, Some(outcome)).await?;
    update_known(services, execution, |execution, now| start.apply(execution, now)).await
}

/// The start of an attempt that has passed its [check](require_startable).
pub(crate) struct Start {
    claim: Claim,
    runner_info: RunnerInfo,
    /// Set if the runner starts nothing.
    outcome: Option<(Status, Value)>,
    needs_post_run: bool,
    /// Set with RBAC: the team of the execution's pack may have changed.
    teams: Option<Arc<Teams>>,
}

impl Start {
    /// Fails if the execution may not start now.
    pub async fn check(
        services: &Services,
        execution: &Versioned<Execution>,
        claim: Claim,
        runner_info: RunnerInfo,
        outcome: Option<(Status, Value)>,
    ) -> Result<Self> {
        require_startable(services, execution).await?;
        let needs_post_run = match &outcome {
            Some((status, _)) => {
                needs_post_run(services, execution).await? || reports_failure(services, execution, *status).await?
            }
            None => false,
        };
        let teams = if services.rbac.is_on() { Some(services.rbac.teams().await?) } else { None };
        Ok(Self { claim, runner_info, outcome, needs_post_run, teams })
    }

    pub fn apply(&self, execution: &mut Execution, now: Timestamp) -> Result<()> {
        begin_attempt(execution, &self.claim, &self.runner_info, now)?;
        if let Some(teams) = &self.teams {
            follow_pack(teams, execution);
            if let Some(team) = joined_team(teams, execution) {
                join_team(team, execution);
            }
        }
        if let Some((status, result)) = &self.outcome {
            advance(execution, *status, now)?;
            set_result(execution, result.clone());
            execution.postrun_pending = self.needs_post_run;
        }
        Ok(())
    }
}

/// Changes an execution as a claim does.
fn begin_attempt(execution: &mut Execution, claim: &Claim, runner_info: &RunnerInfo, now: Timestamp) -> Result<()> {
    // Its job may be older than the blocker. The scheduler has judged the times, and this node's clock may lag behind.
    if execution.blocker(now.max(execution.earliest_start())).is_some() {
        return Err(DomainError::Superseded(format!("{} has to be scheduled again", execution.id)));
    }
    let released = execution.released_at.take();
    if !can_restart_workflow(execution) {
        if execution.status != Status::Scheduled {
            advance(execution, Status::Scheduled, released.unwrap_or(now))?;
        }
        advance(execution, Status::Running, now)?;
    }
    if execution.secret_wait.take().is_some() {
        (execution.result, execution.result_size) = (None, 0);
    }
    execution.attempt += 1;
    execution.claim = Some(claim.clone());
    execution.runner_info = Some(runner_info.clone());
    execution.check_at = None;
    // What a workflow's execution shows from its start. A re-run that continues another workflow gets its id later.
    let continues_another = execution.context.server.rerun.get().is_some_and(|link| link.tasks.is_present());
    if execution.is_orquesta() && !continues_another {
        execution.context.server.workflow_execution = Field::new(execution.workflow_id());
    }
    if execution.is_orquesta() && execution.result.is_none() {
        set_result(execution, json!({"output": null}));
    }
    if execution.is_mistral() && !continues_another {
        let workflow = execution.workflow_id();
        add_mistral_workflow(execution, workflow);
    }
    if execution.is_mistral() && execution.result.is_none() {
        set_result(execution, json!({"tasks": []}));
    }
    Ok(())
}

/// Adds the Mistral workflow that an execution runs to its context, as StackStorm does. If the execution belongs to a task
/// of another one, that workflow becomes the `parent`. A retry has the context of the execution before, with its workflow.
pub fn add_mistral_workflow(execution: &mut Execution, workflow: Id) {
    let named = execution.parameters.member("workflow");
    let name = named.as_deref().and_then(Value::as_str).unwrap_or(&execution.action).to_owned();
    let link = &mut execution.context.server.mistral;
    if !link.is_present() {
        link.set(TaskLink::default());
    }
    let Some(link) = link.get_mut() else { return };
    if !link.execution_id.is_present() {
        let parent = TaskLink {
            workflow_name: link.workflow_name.take(),
            workflow_execution_id: link.workflow_execution_id.take(),
            ..TaskLink::default()
        };
        if parent != TaskLink::default() {
            link.parent.set(parent);
        }
        link.workflow_name.set(name);
    }
    link.execution_id.set(workflow.to_string());
}

/// Returns `true` if a workflow lost its runner before it started, so that it can be claimed again. Such an execution
/// has a [`Execution::check_at`]; a workflow that has started runs without a runner, and recovery doesn't check it.
pub fn can_restart_workflow(execution: &Execution) -> bool {
    let is_free = execution.status == Status::Running && execution.claim.is_none();
    execution.action_is_workflow && is_free && execution.check_at.is_some()
}

/// Releases the runner's claim of a workflow that it has started and that continues without it. The execution's status
/// stays the same, and recovery leaves it to the workflow engine.
pub async fn detach_from_runner(services: &Services, claimed: &Versioned<Execution>) -> Result<StoredExecution> {
    update_known(services, claimed, |execution, _| {
        require_attempt(execution, claimed)?;
        execution.claim = None;
        execution.check_at = None;
        Ok(())
    })
    .await
}

/// Gives up the claim of an execution that its node no longer runs. Recovery then treats the runner as lost.
pub async fn invalidate_claim(services: &Services, lost: &Versioned<Execution>) -> Result<()> {
    let invalidated = update(services, lost.id, |execution, _| {
        let is_same = require_attempt(execution, lost).is_ok();
        // Session numbers start at 1.
        if let Some(claim) = execution.claim.as_mut().filter(|claim| is_same && claim.session > 0) {
            claim.session = 0;
            execution.given_back += 1;
            tracing::warn!(execution = %lost.id, attempt = lost.attempt, "its runner has lost it; left to recovery");
        }
        Ok(is_same)
    });
    match invalidated.await {
        Ok(_) | Err(DomainError::NotFound(_)) => Ok(()),
        Err(error) => Err(error),
    }
}
