//! The table of an execution's hosts or other items.

use api::executions::{ExecutionTable, GetExecutionTable};
use auth::Permission;
use domain::executions::show::table::{self, Reader};
use model::Execution;

use crate::http::{Handler, RequestContext, Response, Result, Spec};

impl Handler for GetExecutionTable {
    const SPEC: Spec =
        Spec::requires("Get the state of each host or other item of an execution, by step.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ExecutionTable>> {
        let query = Self::query(&ctx)?;
        let execution = super::find(&ctx, &self.id, Permission::ExecutionView).await?;
        let identity = &ctx.identity;
        let reader = Reader {
            can_view: &|other: &Execution| ctx.can_view(other),
            can_view_hosts: identity.can_use(Permission::HostView) && identity.grants.can_on_all(Permission::HostView),
        };
        Response::json(&Box::pin(table::read_for(ctx.services(), &execution, &query, &reader)).await?)
    }
}
