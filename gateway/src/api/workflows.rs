//! Workflows: inspection and trial of definitions, the state of executions, and the values that expressions had in them.

use std::sync::Arc;
use std::time::Duration;

use api::executions::{Execution, NewExecution};
use api::workflows::{
    EvaluateExpressions, Evaluation, EvaluationInput, GetWorkflowView, InspectWorkflow, TryWorkflow, WorkflowDraft,
    WorkflowFault, WorkflowView,
};
use auth::{Permission, Target};
use domain::executions::run::workflows::WorkflowService;
use model::AuditEvent;

use super::executions;
use super::executions::change::start;
use super::executions::task_rows::TaskRows;
use crate::auth::authorization::require_insight;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec, timestamp};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![InspectWorkflow, TryWorkflow, GetWorkflowView, EvaluateExpressions]
}

fn engine(ctx: &RequestContext) -> Result<&Arc<dyn WorkflowService>> {
    ctx.services().workflows().ok_or_else(|| ApiError::unavailable("The workflow engine is not available."))
}

impl Handler for InspectWorkflow {
    const SPEC: Spec = Spec::new("Check a workflow definition for errors.", RouteAccess::Login)
        .only_for_insiders()
        .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<WorkflowFault>>> {
        let text = std::str::from_utf8(&ctx.body)
            .map_err(|error| ApiError::bad_request(format!("The definition is not UTF-8: {error}")))?;
        let as_json = ctx.header("content-type").is_some_and(|kind| kind.starts_with("application/json"));
        // Clients also send the text as a JSON string.
        let quoted = if as_json { serde_json::from_str::<String>(text).ok() } else { None };
        let definition = quoted.as_deref().unwrap_or(text);
        let query = Self::query(&ctx)?;
        let mut faults = engine(&ctx)?.inspect(definition).await?;
        if query.warnings == Some(true) {
            let behavior = ctx.services().catalog.behavior(&query.pack.unwrap_or_default()).await?;
            let definition = definition.to_owned();
            let warnings = tokio::task::spawn_blocking(move || content::lint::workflow_warnings(&definition, behavior));
            faults.extend(warnings.await.map_err(ApiError::internal)?);
        }
        Response::json(&faults)
    }
}

impl Handler for TryWorkflow {
    const SPEC: Spec = Spec::new("Run an unsaved workflow.", RouteAccess::CheckedByHandler(Permission::ActionExecute));

    async fn handle(self, ctx: RequestContext) -> Result<Response<Execution>> {
        let WorkflowDraft { action, definition, parameters } = Self::body(&ctx)?;
        // A caller who may try a definition could save and run it too.
        ctx.require(Permission::ActionModify, Target::action(&action))?;
        let request = NewExecution { action, parameters, ..NewExecution::default() };
        start(&ctx, request, Some(definition), Self::query(&ctx)?).await
    }
}

const MAX_DEPTH: i64 = 20;
/// Time by which a change may become visible after its timestamp, including clock skew between nodes.
const LATE: Duration = Duration::from_secs(10);

impl Handler for GetWorkflowView {
    const SPEC: Spec = Spec::requires("Get a workflow's graph and task timeline.", Permission::ExecutionView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<WorkflowView>> {
        let query = Self::query(&ctx)?;
        let depth = query.depth.unwrap_or(0).min(MAX_DEPTH);
        let changed_since = query.changed_since.as_deref().map(timestamp).transpose()?;
        let execution = executions::find(&ctx, &self.id, Permission::ExecutionView).await?;
        let engine = engine(&ctx)?;
        let as_of = ctx.services().now().saturating_sub(LATE);
        let Some(mut view) = engine.view(execution.id).await? else {
            return Err(ApiError::not_found(format!("Execution \"{}\" is not a workflow.", self.id)));
        };
        if query.view.as_deref() == Some("row") {
            TaskRows::new(&ctx, &**engine, changed_since).add(&mut view, depth).await?;
            view.as_of = Some(as_of);
        }
        Response::json(&view)
    }
}

const MAX_EXPRESSIONS: usize = 100;

impl Handler for EvaluateExpressions {
    const SPEC: Spec = Spec::new(
        "Evaluate expressions in the context of a past workflow execution.",
        RouteAccess::CheckedByHandler(Permission::ExecutionView),
    )
    .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Evaluation>>> {
        let EvaluationInput { execution: id, task, expressions } = Self::body(&ctx)?;
        if expressions.len() > MAX_EXPRESSIONS {
            let fault = format!("There are {} expressions, more than {MAX_EXPRESSIONS}.", expressions.len());
            return Err(ApiError::bad_request(fault).field("expressions"));
        }
        let execution = executions::find(&ctx, &id, Permission::ExecutionView).await?;
        require_insight(ctx.services(), &ctx.identity, &execution).await?;
        let shows_secrets = ctx.shows_secrets(Self::query(&ctx)?);
        let found = engine(&ctx)?.past_values(&execution, task.as_deref(), expressions, shows_secrets).await?;
        let Some(values) = found else {
            return Err(ApiError::not_found(match task {
                Some(task) => format!("Execution \"{id}\" has run no task \"{task}\" of an Orquesta workflow."),
                None => format!("Execution \"{id}\" is not an Orquesta workflow."),
            }));
        };
        let evaluations = values.into_iter().map(|value| match value {
            Ok(value) => Evaluation::Value { value },
            Err(error) => Evaluation::Error { error },
        });
        Response::json(&evaluations.collect())
    }
}
