//! Starting executions outside the windows of their actions.

use api::executions::{Execution, OverrideExecutionWindow};
use api::list::SecretsQuery;
use auth::{Permission, Target};
use domain::executions::wait::window;
use model::execution::context::{Field, WindowOverride};

use super::{find, show};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

/// The audit log keeps this much of a text.
const MAX_REASON_CHARS: usize = 256;

/// Checks the caller's permission and reason, which is in the body's `field`, and notes the reason for the audit log.
pub(super) fn authorize(ctx: &RequestContext, action: &str, field: &str, reason: &str) -> Result<WindowOverride> {
    let reason = reason.trim();
    ctx.audit.set_override_reason(reason);
    ctx.require(Permission::ActionOverrideWindow, Target::action(action))?;
    if reason.is_empty() || reason.chars().count() > MAX_REASON_CHARS {
        let text = format!("Overriding a window needs a reason of 1 to {MAX_REASON_CHARS} characters.");
        return Err(ApiError::bad_request(text).field(field));
    }
    Ok(WindowOverride {
        user: Field::new(ctx.identity.user.as_str()),
        reason: Field::new(reason),
        ..WindowOverride::default()
    })
}

impl Handler for OverrideExecutionWindow {
    const SPEC: Spec = Spec::requires("Start a waiting execution outside its window.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Execution>> {
        let execution = find(&ctx, &self.id, Permission::ExecutionView).await?;
        let decision = authorize(&ctx, &execution.action, "reason", &Self::body(&ctx)?.reason)?;
        let exempt = window::add_override(ctx.services(), execution.id, &decision).await?;
        Response::json(&show(&ctx, &exempt, SecretsQuery::default(), false).await?)
    }
}
