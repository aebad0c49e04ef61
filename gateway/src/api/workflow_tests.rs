//! Tests of workflows. They run no action and can't read the datastore, so the rights of their authors don't matter.

use api::workflow_tests::{
    ExportWorkflowTest, ExportedTest, RunWorkflowTests, WorkflowTestReport, WorkflowTestRequest,
};
use auth::{Permission, Target};
use domain::executions::record::draft;
use model::AuditEvent;
use rehearsal::InstalledWorkflow;
use rehearsal::export::export;

use super::executions;
use super::packs::files;
use crate::auth::authorization::require_insight;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![RunWorkflowTests, ExportWorkflowTest]
}

impl Handler for RunWorkflowTests {
    const SPEC: Spec = Spec::new("Run a workflow's tests.", RouteAccess::CheckedByHandler(Permission::ActionView))
        .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<WorkflowTestReport>> {
        let WorkflowTestRequest { action, definition } = Self::body(&ctx)?;
        ctx.require(Permission::ActionView, Target::action(&action))?;
        if definition.is_some() {
            ctx.require(Permission::ActionModify, Target::action(&action))?;
        }
        // Failures quote the pack's files.
        ctx.require(Permission::PackView, Target::pack(action.split('.').next().unwrap_or_default()))?;
        Response::json(&load(&ctx, &action, definition).await?.run_tests().await?)
    }
}

impl Handler for ExportWorkflowTest {
    const SPEC: Spec = Spec::requires("Export a workflow's execution as a test.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ExportedTest>> {
        let execution = executions::find(&ctx, &self.id, Permission::ExecutionView).await?;
        ctx.require(Permission::ActionView, Target::action(&execution.action))?;
        require_insight(ctx.services(), &ctx.identity, &execution).await?;
        let draft = draft::definition(ctx.services(), &execution).await?;
        let workflow = load(&ctx, &execution.action, draft).await?;
        let key_reader = ctx.identity.can_use(Permission::KeyValuePairView).then_some(ctx.identity.user.as_str());
        Response::json(&Box::pin(export(ctx.services(), workflow, &execution, key_reader)).await?)
    }
}

async fn load(ctx: &RequestContext, action: &str, draft: Option<String>) -> Result<InstalledWorkflow> {
    let plan = ctx.services().catalog.plan(action).await?;
    let plan = plan.ok_or_else(|| ApiError::not_found(format!("Action \"{action}\" was not found.")))?;
    let pack = &plan.action.pack;
    let missing = || ApiError::not_found(format!("The files of pack \"{pack}\" are not on this node."));
    let directory = files::directory(ctx, pack).await?.ok_or_else(missing)?;
    Ok(InstalledWorkflow::load(ctx.services(), plan, directory, draft).await?)
}
