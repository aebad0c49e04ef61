//! Canceling, pausing and resuming executions, and other changes of their status.

use api::executions::{CancelExecution, ExecutionUpdate, UpdateExecution, UpdateOutcome};
use api::list::SecretsQuery;
use auth::{Permission, Target};
use domain::executions::record::results::store_result;
use domain::executions::{self, Change, Control, ControlOutcome};
use http::StatusCode;
use model::access::rbac::GrantOrigin;
use model::{Execution, Status, Versioned};
use store::Query as Find;

use super::change::requester;
use super::{find, show};
use crate::http::pages::summaries;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

impl Handler for CancelExecution {
    const SPEC: Spec = Spec::requires("Cancel an execution.", Permission::ExecutionStop).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<UpdateOutcome>> {
        let execution = ctx.check_preconditions(find(&ctx, &self.id, Permission::ExecutionStop).await?)?;
        stop(&ctx, &execution, Change::Cancel, Self::query(&ctx)?).await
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
    change: Change<'_>,
    secrets: SecretsQuery,
) -> Result<Response<UpdateOutcome>> {
    match executions::control(ctx.services(), control_request(ctx, execution, change)).await? {
        ControlOutcome::Accepted(execution) | ControlOutcome::AlreadyCanceled(execution) => {
            tracing::info!(execution = %execution.id, status = %execution.status, "cancellation requested");
            accepted(ctx, &execution, secrets).await
        }
        ControlOutcome::Refused(execution) => {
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
        let secrets = Self::query(&ctx)?;
        if force == Some(true) {
            if !matches!(status, Status::Canceling | Status::Canceled) {
                return Err(ApiError::bad_request("'force' requires the status 'canceled'.").field("force"));
            }
            return stop(&ctx, &execution, Change::ForceCancel, secrets).await;
        }
        let finishes_cancel = execution.status == Status::Canceling && status == Status::Canceled;
        if matches!(status, Status::Canceling | Status::Canceled) && !finishes_cancel {
            return stop(&ctx, &execution, Change::Cancel, secrets).await;
        }
        if status == Status::Succeeded || result.is_some() {
            require_right_to_decide(&ctx, &execution)?;
        }
        let only_steers = finishes_cancel
            || execution.action_is_workflow && matches!(status, Status::Pausing | Status::Paused | Status::Resuming);
        if execution.parent.is_some() && (!only_steers || result.is_some()) {
            // Otherwise, permission to run a workflow would allow forging the outcome of its checks.
            ctx.require(Permission::ActionExecute, Target::action(execution.registered_action()))?;
        }
        if (!only_steers || result.is_some())
            && ctx.identity.grants.origin(&execution.action).is_some_and(GrantOrigin::is_restricted)
        {
            return Err(ApiError::forbidden(
                "You can cancel this execution, but not set its outcome: its action isn't your own or your team's.",
            ));
        }
        let finishes_pause = executions::control::pause::awaits_pause(&execution) && status == Status::Paused;
        if (finishes_cancel || finishes_pause) && is_under_way(&ctx, &execution).await? {
            let request = control_request(&ctx, &execution, Change::Status { to: status, result: None });
            request.require_rights(ctx.services(), &execution).await?;
            return accepted(&ctx, &execution, secrets).await;
        }
        let result = match result {
            Some(result) => {
                let stored = store_result(ctx.services(), &execution, result.into()).await?;
                Some(stored.map_err(|error| ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, error).field("result"))?)
            }
            None => None,
        };
        let request = control_request(&ctx, &execution, Change::Status { to: status, result: result.as_ref() });
        let changed = executions::control(ctx.services(), request).await.map(ControlOutcome::into_execution);
        if let Some(result) = &result {
            result.delete_if_rejected(ctx.services(), execution.id, &changed).await;
        }
        let changed = changed?;
        tracing::info!(execution = %changed.id, status = %changed.status, "status changed by request");
        accepted(&ctx, &changed, secrets).await
    }
}

/// Returns the caller's request for a change.
pub(crate) fn control_request<'a>(
    ctx: &'a RequestContext,
    execution: &Versioned<Execution>,
    change: Change<'a>,
) -> Control<'a> {
    let (user, expected) = (&ctx.identity.user, ctx.expected(execution));
    Control { requester: requester(ctx), user, execution: execution.id, expected, change }
}

/// Returns 403 if the success or result of this execution may stand for a person's decision, unless the caller is an
/// administrator. Any nested workflow counts, because it may not have reached its approval yet.
fn require_right_to_decide(ctx: &RequestContext, execution: &Execution) -> Result<()> {
    if ctx.identity.is_admin() {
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
