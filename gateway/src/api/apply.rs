//! Runs that plan and apply manifests. A maintainer's run is limited to one team.

use api::apply::{ApplyInput, ApplyManifest, ApplyRun, GetApplyRun, Manifest, PlanManifest};
use content::apply::{NewRun, enqueue};
use http::StatusCode;
use model::{AuditEvent, Id};

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![PlanManifest, ApplyManifest, GetApplyRun]
}

/// Returns the team for which a maintainer applies a manifest. Its name becomes `TEAM` or `TEAM/NAME`, so that the
/// manifests of different teams don't prune each other's resources.
fn assign_to_team(ctx: &RequestContext, manifest: &mut Manifest) -> Result<String> {
    let teams = Vec::from_iter(ctx.identity.grants.maintained_teams());
    let named = manifest.name.as_deref().and_then(|name| name.split('/').next());
    if let Some(team) = named.filter(|named| teams.contains(named)) {
        return Ok(team.to_owned());
    }
    let [team] = teams[..] else {
        let teams = teams.join(", ");
        return Err(ApiError::bad_request(format!(
            "You maintain several teams ({teams}). Set the manifest's `name` to TEAM or TEAM/NAME."
        )));
    };
    manifest.name = Some(manifest.name.take().map_or_else(|| team.to_owned(), |name| format!("{team}/{name}")));
    Ok(team.to_owned())
}

async fn start(ctx: &RequestContext, dry_run: bool) -> Result<Response<ApplyRun>> {
    let mut input: ApplyInput = model::input::read(&ctx.parsed_body()?)
        .map_err(|error| ApiError::bad_request(model::shorten::message(&error.to_string())))?;
    let team = if ctx.identity.is_admin() { None } else { Some(assign_to_team(ctx, &mut input.manifest)?) };
    ctx.audit.set_resource(input.manifest.name());
    let id = ctx.derived_id.unwrap_or_else(|| Id::fresh(ctx.services().now()));
    let run = enqueue(ctx.services(), NewRun { id, user: ctx.identity.user.clone(), team, input, dry_run }).await?;
    Ok(Response::json(&ApplyRun::from(run))?.status(StatusCode::ACCEPTED))
}

impl Handler for PlanManifest {
    const SPEC: Spec =
        Spec::new("Plan the changes that a manifest would make.", RouteAccess::Maintainer).audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ApplyRun>> {
        start(&ctx, true).await
    }
}

impl Handler for ApplyManifest {
    const SPEC: Spec = Spec::new("Apply a manifest.", RouteAccess::Maintainer).only_for_people().strict();

    async fn handle(self, ctx: RequestContext) -> Result<Response<ApplyRun>> {
        ctx.audit.defer_outcome();
        start(&ctx, false).await
    }
}

impl Handler for GetApplyRun {
    const SPEC: Spec = Spec::new("Get the plan and status of a manifest's run.", RouteAccess::Maintainer);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ApplyRun>> {
        let run = ctx.by_id::<model::ApplyRun>().await?.doc;
        if !ctx.identity.is_admin()
            && !ctx.identity.grants.maintained_teams().any(|team| run.team.as_deref() == Some(team))
        {
            return Err(ApiError::unknown_id(&self.id));
        }
        Response::json(&run.into())
    }
}
