//! Re-running executions.

use api::executions::{Execution, PreviewRerun, RerunExecution, RerunPreview, RerunStart};
use auth::{Permission, Target};
use domain::executions::admit::hosts::protection;
use domain::executions::{self, Rerun, RerunOptions};
use model::{ExecutionContext, Object, WorkflowLanguage};

use super::super::pools;
use super::change::{requester, require_action, settle_user};
use super::{find, prefer};
use crate::http::duration::checked_millis;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

impl Handler for RerunExecution {
    const SPEC: Spec = Spec::requires("Re-run an execution.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Execution>> {
        let (body, secrets) = (Self::body(&ctx)?, Self::query(&ctx)?);
        let original = find(&ctx, &self.id, Permission::ExecutionView).await?;
        let (rerun, wait) = (describe(&ctx, &original, body).await?, prefer::wait_limit(&ctx));
        let again = executions::request(ctx.services(), rerun).await?;
        tracing::debug!(execution = %again.id, original = %original.id, "re-run");
        prefer::respond(&ctx, &again, wait, secrets).await
    }
}

impl Handler for PreviewRerun {
    const SPEC: Spec = Spec::requires("List what a re-run would start, and on which hosts.", Permission::ExecutionView)
        .audited_as(model::AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<RerunPreview>> {
        let original = find(&ctx, &self.id, Permission::ExecutionView).await?;
        let admitted =
            executions::admit(ctx.services(), describe(&ctx, &original, Self::body(&ctx)?).await?.into()).await?;
        let rerun = admitted.execution();
        let preview = match ctx.services().workflows().filter(|_| rerun.continued().is_some()) {
            Some(workflows) => workflows.preview_rerun(rerun).await?,
            None => {
                let hosts = rerun.hosts.iter().flat_map(|hosts| hosts.names().clone()).collect();
                RerunPreview {
                    starts: vec![RerunStart { task: None, action: rerun.action.clone(), hosts, item: None }],
                    ..RerunPreview::default()
                }
            }
        };
        let protections = protection::preview(ctx.services(), rerun).await?;
        Response::json(&RerunPreview {
            waits: super::preview::waits(ctx.services(), rerun, &protections).await?,
            needs_approval: !rerun.awaited_approvals.is_empty(),
            rolled_back_by: Some(preview.rolled_back_by.unwrap_or_default()),
            ..preview
        })
    }
}

/// Checks a request, and describes it to admission.
async fn describe<'a>(
    ctx: &RequestContext,
    original: &'a model::Execution,
    body: api::executions::RerunOptions,
) -> Result<Rerun<'a>> {
    require_action(ctx, &original.action).await?;
    pools::require_use(ctx, body.pool.as_deref())?;
    let parameters = body.parameters.unwrap_or_default();
    let tasks = body.tasks.unwrap_or_default();
    let reset = body.reset.unwrap_or_default();
    let input = body.input.unwrap_or_default();
    check_task_input(&input, &tasks)?;
    // Admission checks the user's roles, and a token may permit less than these.
    if !input.is_empty() && ctx.identity.permissions.is_some() {
        ctx.require(Permission::ActionModify, Target::action(&original.action))?;
    }
    let is_failed_only = body.failed_only == Some(true);
    if is_failed_only && !reset.is_empty() {
        return Err(ApiError::bad_request(
            "\"failed_only\" can't be combined with \"reset\", which repeats all items.",
        ));
    }
    if !tasks.is_empty() || !reset.is_empty() || (is_failed_only && original.is_orquesta()) {
        if !parameters.is_empty() {
            return Err(ApiError::bad_request(
                "Parameters override is not supported when re-running task(s) for a workflow.",
            ));
        }
        if reset.iter().any(|task| !tasks.contains(task)) {
            return Err(ApiError::bad_request("List of tasks to reset does not match the tasks to rerun."));
        }
        let language = WorkflowLanguage::from_current_runner_type(&original.runner_type);
        if !matches!(language, Some(WorkflowLanguage::Orquesta | WorkflowLanguage::Mistral)) {
            return Err(ApiError::bad_request("Task option is only supported for Orquesta workflows."));
        }
    }
    let user = ctx.user_of(body.user)?;
    let mut context = ExecutionContext::of_user(&user);
    settle_user(ctx, &user, &mut context).await?;
    if let Some(reason) = &body.override_window {
        context.set_window_override(super::window_override::authorize(
            ctx,
            &original.action,
            "override_window",
            reason,
        )?);
    }
    let delay = checked_millis("delay", body.delay)?;
    let options = RerunOptions {
        parameters,
        tasks,
        reset,
        is_failed_only,
        after_rollback: body.after_rollback,
        input,
        delay,
        pool: body.pool,
        id: ctx.derived_id,
    };
    Ok(Rerun { original, requester: requester(ctx), context, options })
}

/// Returns 400 unless the input names tasks that run again, each with an object.
fn check_task_input(input: &Object, tasks: &[String]) -> Result<()> {
    for (task, values) in input {
        if !tasks.contains(task) {
            return Err(ApiError::bad_request(format!("There is input for \"{task}\", which is not a task to rerun.")));
        }
        if !values.is_object() {
            return Err(ApiError::bad_request(format!("The input for \"{task}\" is not an object.")));
        }
    }
    Ok(())
}
