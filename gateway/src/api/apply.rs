//! Runs that plan and apply manifests. Only administrators may use them, because a manifest defines roles and code.

use api::apply::{ApplyInput, ApplyManifest, ApplyRun, GetApplyRun, PlanManifest};
use content::apply::{NewRun, enqueue};
use http::StatusCode;
use model::{AuditEvent, Id};

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![PlanManifest, ApplyManifest, GetApplyRun]
}

async fn start(ctx: &RequestContext, dry_run: bool) -> Result<Response<ApplyRun>> {
    let input: ApplyInput = model::input::read(&ctx.parsed_body()?).map_err(ApiError::bad_request)?;
    ctx.audit.set_resource(input.manifest.name());
    let id = ctx.derived_id.unwrap_or_else(|| Id::fresh(ctx.services().now()));
    let run = enqueue(ctx.services(), NewRun { id, user: ctx.identity.user.clone(), input, dry_run }).await?;
    Ok(Response::json(&ApplyRun::from(run))?.status(StatusCode::ACCEPTED))
}

impl Handler for PlanManifest {
    const SPEC: Spec =
        Spec::new("Plan the changes that a manifest would make.", RouteAccess::Admin).audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ApplyRun>> {
        start(&ctx, true).await
    }
}

impl Handler for ApplyManifest {
    const SPEC: Spec = Spec::new("Apply a manifest.", RouteAccess::Admin).only_for_people().strict();

    async fn handle(self, ctx: RequestContext) -> Result<Response<ApplyRun>> {
        ctx.audit.defer_outcome();
        start(&ctx, false).await
    }
}

impl Handler for GetApplyRun {
    const SPEC: Spec = Spec::new("Get the plan and status of a manifest's run.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ApplyRun>> {
        Response::json(&ctx.by_id::<model::ApplyRun>().await?.doc.into())
    }
}
