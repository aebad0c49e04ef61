//! Requesting executions.

use api::executions::{CreateExecution, Execution, NewExecution};
use api::list::SecretsQuery;
use auth::{Permission, Target};
use domain::executions::{self, Call, Requester};
use model::execution::context::{CheckedUser, Field};
use model::{ExecutionContext, Object};
use serde_json::Value;

use super::super::{policies, pools, traces};
use super::prefer;
use crate::http::duration::checked_millis;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec, body};

/// Returns an error if the caller may not run this action: 403, or 400 if the action doesn't exist.
pub(crate) async fn require_action(ctx: &RequestContext, reference: &str) -> Result<()> {
    let outcome = ctx.require(Permission::ActionExecute, Target::action(reference));
    if outcome.is_err() && ctx.services().catalog.action(reference).await?.is_none() {
        return Err(ApiError::bad_request(format!("Action \"{reference}\" cannot be found.")));
    }
    outcome
}

/// Returns the requester of a change for which the caller's token has the permission. Only the user's roles count.
pub(crate) fn requester(ctx: &RequestContext) -> Requester {
    if ctx.identity.grants.is_admin() { Requester::Administrator } else { Requester::User(ctx.identity.user.clone()) }
}

/// Sets the context's user to the one whose permissions were checked, and with RBAC adds that user's roles. A caller
/// who may not act for the user in `api_user` can't read that user's datastore keys either.
pub(crate) async fn settle_user(ctx: &RequestContext, user: &str, context: &mut ExecutionContext) -> Result<()> {
    // What an action starts can't do more than the action itself.
    if let Some(permissions) = &ctx.identity.permissions {
        context.permissions.set(permissions.to_vec());
    }
    if !ctx.identity.is_admin() {
        context.user.set(user);
        // The parent's user would become the child's.
        if let Some(parent) = context.parent.get_mut().map(std::sync::Arc::make_mut) {
            parent.user.take();
        }
        let speaks_for = context.api_user.as_deref().filter(|other| *other != user);
        if speaks_for.is_some() && !ctx.gateway.authenticator.can_act_for_others(&ctx.identity).await? {
            context.server.key_user.set(user);
        }
    }
    let access = &ctx.gateway.options.auth.access;
    if !access.enabled() {
        return Ok(());
    }
    let grants = access.grants(context.user.as_deref().unwrap_or(user)).await?;
    let roles: Vec<String> = grants.roles().map(str::to_owned).collect();
    context.rbac.set(CheckedUser { user: context.user.clone(), roles: Field::new(roles), ..CheckedUser::default() });
    Ok(())
}

impl Handler for CreateExecution {
    const SPEC: Spec = Spec::new("Run an action.", RouteAccess::CheckedByHandler(Permission::ActionExecute));

    async fn handle(self, ctx: RequestContext) -> Result<Response<Execution>> {
        let (rest, large) = body::parse_apart(&ctx.headers, &ctx.body, "parameters").await?;
        let mut body = Self::checked_body(&ctx, rest)?;
        body.parameters = large.or(body.parameters);
        start(&ctx, body, None, Self::query(&ctx)?).await
    }
}

/// Requests an execution. `draft` is the definition of a workflow that runs instead of the saved one.
pub(crate) async fn start(
    ctx: &RequestContext,
    body: NewExecution,
    draft: Option<String>,
    secrets: SecretsQuery,
) -> Result<Response<Execution>> {
    let request = describe(ctx, body, draft).await?;
    let wait = prefer::wait_limit(ctx);
    let execution = executions::request(ctx.services(), request).await?;
    tracing::debug!(execution = %execution.id, action = execution.action, "requested");
    prefer::respond(ctx, &execution, wait, secrets).await
}

/// Checks an API request, and converts it to the call that admission takes.
pub(super) async fn describe(ctx: &RequestContext, body: NewExecution, draft: Option<String>) -> Result<Call> {
    ctx.audit.set_via(body.via);
    let user = ctx.user_of(body.user)?;
    let mut context = body.context.unwrap_or_default();
    context.insert("user".to_owned(), user.as_str().into());
    if let Some(text) = ctx.header("st2-context").filter(|text| !text.is_empty()) {
        let more = serde_json::from_str::<Object>(text).map_err(|error| {
            ApiError::bad_request(format!("Unable to convert st2-context from the headers into JSON: {error}"))
        })?;
        context.extend(more);
    }
    let mut context = ExecutionContext::from_client(context);
    require_action(ctx, &body.action).await?;
    pools::require_use(ctx, body.pool.as_deref())?;
    traces::require(ctx, &context).await?;
    settle_user(ctx, &user, &mut context).await?;
    if let Some(reason) = &body.override_window {
        context.set_window_override(super::window_override::authorize(ctx, &body.action, "override_window", reason)?);
    }
    policies::on_hosts::pass_on_right(ctx, &body.action, &mut context);
    Ok(Call {
        requester: requester(ctx),
        context,
        delay: checked_millis("delay", body.delay)?,
        notify: body.notify.filter(|notify| !notify.is_empty()).map(Value::Object),
        pool: body.pool,
        callback: body.callback,
        id: ctx.derived_id,
        gives_only_values: body.via.is_some(),
        draft,
        ..Call::new(&user, &body.action, body.parameters.unwrap_or_default())
    })
}
