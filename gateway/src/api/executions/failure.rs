//! The summary of an execution's failure.

use api::executions::GetExecutionFailure;
use auth::Permission;
use domain::executions::show::summary;
use model::Status;
use model::execution::failure::FailureSummary;

use crate::http::{Handler, RequestContext, Response, Result, Spec};

impl Handler for GetExecutionFailure {
    const SPEC: Spec = Spec::requires(
        "Get the cause, the last lines and the hosts of a failure. They are empty if there is none.",
        Permission::ExecutionView,
    );

    async fn handle(self, ctx: RequestContext) -> Result<Response<FailureSummary>> {
        let execution = super::find(&ctx, &self.id, Permission::ExecutionView).await?;
        let has_failed = execution.status.is_completed() && execution.status != Status::Succeeded;
        Response::json(&if has_failed {
            summary::read(ctx.services(), &execution).await?
        } else {
            FailureSummary::default()
        })
    }
}
