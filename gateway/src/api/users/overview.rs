//! The content of a user's start page. It needs no permission, because it has only what the user could get one by one.

use api::executions::ExecutionRow;
use api::users::{GetUserOverview, RunnableAction, UserOverview};
use auth::Permission;
use model::{Action, Execution};
use store::{Condition, Order, Query as Find};

use crate::api::executions::{row, visibility};
use crate::api::inquiries;
use crate::http::pages::summaries;
use crate::http::{DocumentPages, Handler, RequestContext, Response, Result, RouteAccess, Spec, scope};

const MAX_ACTIONS: usize = 500;
const MAX_EXECUTIONS: u64 = 10;
const MAX_INQUIRIES: usize = 20;

impl Handler for GetUserOverview {
    const SPEC: Spec = Spec::new("Get what the current user may run, has run, and may answer.", RouteAccess::Login);

    async fn handle(self, ctx: RequestContext) -> Result<Response<UserOverview>> {
        let mut actions = runnable(&ctx).await?;
        let has_more_actions = actions.len() > MAX_ACTIONS;
        actions.truncate(MAX_ACTIONS);
        let executions = latest_runs(&ctx).await?;
        let inquiries = Box::pin(inquiries::answerable(&ctx, MAX_INQUIRIES)).await?;
        Response::json(&UserOverview {
            supports_via: Some(ctx.services().supports(domain::Feature::INTERMEDIARIES)),
            actions,
            has_more_actions,
            executions,
            inquiries,
        })
    }
}

/// Returns up to one action more than is shown.
async fn runnable(ctx: &RequestContext) -> Result<Vec<RunnableAction>> {
    if !ctx.identity.can_use(Permission::ActionExecute) {
        return Ok(Vec::new());
    }
    let mut find = Find::eq("enabled", true).order(Order::Asc("ref")).limit(MAX_ACTIONS as u64 + 1);
    find.conds.extend(scope::actions_with(ctx, Permission::ActionExecute));
    let summarize = |Action { reference, pack, name, title, description, internal, .. }| {
        (!internal).then_some(RunnableAction { reference, pack, name, title, description })
    };
    Ok(summaries(ctx.services(), find, summarize).await?)
}

async fn latest_runs(ctx: &RequestContext) -> Result<Vec<ExecutionRow>> {
    let own = Find::eq("user", ctx.identity.user.as_str()).and(Condition::Absent("parent"));
    let mut find = own.order(Order::Desc("start_timestamp")).limit(MAX_EXECUTIONS);
    find.conds.extend(visibility::permitted(ctx, Permission::ExecutionView, &find.conds).await?);
    let (mut pages, mut rows) = (DocumentPages::read::<Execution>(ctx.services(), find).await?, Vec::new());
    while let Some(execution) = pages.next_row::<Execution>().await? {
        rows.push(row::read(ctx.services(), &execution).await?);
    }
    Ok(rows)
}
