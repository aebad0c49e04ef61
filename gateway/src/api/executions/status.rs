//! Canceling, pausing and resuming executions, and other changes of their status.

use std::sync::Arc;

use api::executions::{CancelExecution, ExecutionUpdate, UpdateExecution, UpdateOutcome};
use api::list::SecretsQuery;
use auth::{Permission, Target};
use bus::Event;
use domain::executions::control::steering;
use domain::executions::record::results::store_result;
use domain::executions::{self, CancelOutcome};
use http::StatusCode;
use model::execution::CancelMode;
use model::{Execution, Status, Versioned};
use store::Query as Find;

use super::{find, show};
use crate::http::pages::summaries;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

impl Handler for CancelExecution {
    const SPEC: Spec = Spec::requires("Cancel an execution.", Permission::ExecutionStop).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<UpdateOutcome>> {
        let execution = ctx.check_preconditions(find(&ctx, &self.id, Permission::ExecutionStop).await?)?;
        stop(&ctx, &execution, CancelMode::Graceful, Self::query(&ctx)?).await
    }
}

async fn accepted(
    ctx: &RequestContext,
    execution: &Execution,
    secrets: SecretsQuery,
) -> Result<Response<UpdateOutcome>> {
    Response::json(&UpdateOutcome::Accepted(Box::new(show(ctx, execution, secrets, false).await?)))
}

async fn stop(
    ctx: &RequestContext,
    execution: &Versioned<Execution>,
    mode: CancelMode,
    secrets: SecretsQuery,
) -> Result<Response<UpdateOutcome>> {
    // A forced cancellation skips the workflow's cleanup.
    require_team_rights(ctx, execution, mode == CancelMode::Graceful).await?;
    let (expected, user) = (ctx.expected(execution), &ctx.identity.user);
    match executions::control::cancel::cancel_with_mode(ctx.services(), execution.id, expected, user, mode).await? {
        CancelOutcome::Accepted(execution) | CancelOutcome::AlreadyCanceled(execution) => {
            tracing::info!(execution = %execution.id, status = %execution.status, "cancellation requested");
            accepted(ctx, &execution, secrets).await
        }
        CancelOutcome::Refused(execution) => {
            Response::json(&UpdateOutcome::Rejected { faultstring: cancel_fault(&execution) })
        }
    }
}

/// Returns the text for an execution whose status allows no cancellation.
pub(crate) fn cancel_fault(execution: &Execution) -> String {
    format!("Action cannot be canceled. State = {}.", execution.status)
}

impl Handler for UpdateExecution {
    const SPEC: Spec = Spec::requires("Pause, resume or cancel an execution.", Permission::ExecutionStop).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<UpdateOutcome>> {
        let ExecutionUpdate { status, result, force } = Self::body(&ctx)?;
        let execution = ctx.check_preconditions(find(&ctx, &self.id, Permission::ExecutionStop).await?)?;
        if execution.status.is_completed() {
            return Err(ApiError::bad_request("Execution is already in completed state."));
        }
        let status = status.ok_or_else(|| ApiError::bad_request("'status' is a required property"))?;
        let (user, secrets) = (ctx.identity.user.clone(), Self::query(&ctx)?);
        if force == Some(true) {
            if !matches!(status, Status::Canceling | Status::Canceled) {
                return Err(ApiError::bad_request("'force' requires the status 'canceled'.").field("force"));
            }
            ctx.services().require(domain::Feature::FORCED_CANCELLATION)?;
            return stop(&ctx, &execution, CancelMode::Forced, secrets).await;
        }
        let finishes_cancel = execution.status == Status::Canceling && status == Status::Canceled;
        if matches!(status, Status::Canceling | Status::Canceled) && !finishes_cancel {
            return stop(&ctx, &execution, CancelMode::Graceful, secrets).await;
        }
        if status == Status::Succeeded || result.is_some() {
            require_right_to_decide(&ctx, &execution)?;
        }
        let only_steers = finishes_cancel
            || execution.action_is_workflow && matches!(status, Status::Pausing | Status::Paused | Status::Resuming);
        if execution.parent.is_some() && (!only_steers || result.is_some()) {
            // Otherwise, permission to run a workflow would allow forging the outcome of its checks.
            ctx.require(Permission::ActionExecute, Target::action(&execution.action))?;
        }
        if (!only_steers || result.is_some()) && ctx.identity.grants.has_only_as_shared(&execution.action) {
            return Err(ApiError::forbidden(
                "You can cancel this execution, but not set its outcome: its action isn't your team's.",
            ));
        }
        require_team_rights(&ctx, &execution, finishes_cancel && result.is_none()).await?;
        let finishes_pause = executions::control::pause::awaits_pause(&execution) && status == Status::Paused;
        if (finishes_cancel || finishes_pause) && is_under_way(&ctx, &execution).await? {
            return accepted(&ctx, &execution, secrets).await;
        }
        if matches!(status, Status::Resuming | Status::Running) {
            executions::require_resumable(ctx.services(), &execution).await?;
        }
        let expected = ctx.expected(&execution);
        let result = match result {
            Some(result) => {
                let stored = store_result(ctx.services(), &execution, result.into()).await?;
                Some(stored.map_err(|error| ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, error).field("result"))?)
            }
            None => None,
        };
        let changed = executions::change_stored(ctx.services(), execution.id, None, expected, |execution, now| {
            executions::apply_requested_status(execution, status, result.as_ref(), &user, now)
        })
        .await;
        if let Some(result) = &result {
            result.delete_if_rejected(ctx.services(), execution.id, &changed).await;
        }
        let changed = changed?;
        if changed.status.is_completed() {
            // Tells the runner to stop, as the outcome is decided.
            ctx.services().bus.publish(Arc::new(Event::Cancel { execution: changed.id }));
        }
        executions::request_workflow_cancel(ctx.services(), &changed).await;
        tracing::info!(execution = %changed.id, status = %changed.status, "status changed by request");
        accepted(&ctx, &changed, secrets).await
    }
}

/// Returns 403 if the change would steer the action of a team from outside.
async fn require_team_rights(ctx: &RequestContext, execution: &Execution, only_cancels: bool) -> Result<()> {
    let (services, user) = (ctx.services(), &ctx.identity.user);
    if ctx.identity.is_admin() {
        Ok(())
    } else if only_cancels {
        Ok(steering::require_cancel(services, user, execution).await?)
    } else {
        Ok(steering::require_steer(services, user, execution).await?)
    }
}

/// Returns 403 if the success or result of this execution may stand for a person's decision, unless the caller is an
/// administrator. Any nested workflow counts, because it may not have reached its approval yet.
fn require_right_to_decide(ctx: &RequestContext, execution: &Execution) -> Result<()> {
    if ctx.identity.is_admin() && ctx.identity.permissions.is_none() {
        return Ok(());
    }
    if executions::wait::inquiry::is_inquiry(execution) {
        return Err(ApiError::forbidden(
            "You can't mark an inquiry as succeeded or set its result. Respond to it, or cancel it.",
        ));
    }
    if execution.action_is_workflow && execution.parent.is_some() {
        return Err(ApiError::forbidden(
            "Only an administrator can mark a nested workflow as succeeded or set its result, because that could skip \
             an approval. You can pause, resume or cancel it.",
        ));
    }
    Ok(())
}

/// Returns `true` if a runner, the workflow engine or a child execution has yet to report that the cancellation or
/// pause is complete.
async fn is_under_way(ctx: &RequestContext, execution: &Execution) -> Result<bool> {
    let services = ctx.services();
    if execution.claim.is_some() {
        return Ok(true);
    }
    if execution.action_is_workflow
        && let Some(workflows) = services.workflows()
        && workflows.has_begun(execution.id).await?
    {
        return Ok(true);
    }
    let if_active =
        |child: Execution| (!child.status.is_completed() && child.status != Status::Paused).then_some(child.id);
    Ok(!summaries(services, Find::eq("parent", execution.id), if_active).await?.is_empty())
}
