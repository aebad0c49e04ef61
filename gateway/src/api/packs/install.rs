//! Registering, installing and removing packs.

use api::packs::{InstallPacks, PackExecution, RegisterPacks, RegisteredCounts, UninstallPacks};
use auth::Permission;
use content::{Kind, RegisterRequest};
use domain::executions::{self, ExecutionRequest};
use http::StatusCode;
use model::resource::to_object;
use model::{ExecutionContext, Object};

use crate::api::executions::change::settle_user;
use crate::http::{Handler, RequestContext, Response, Result, Spec};

async fn run(ctx: &RequestContext, action: &str, parameters: Object) -> Result<Response<PackExecution>> {
    let user = ctx.identity.user.as_str();
    let mut context = ExecutionContext::of_user(user);
    settle_user(ctx, user, &mut context).await?;
    let request = ExecutionRequest {
        action: action.to_owned(),
        parameters,
        context,
        id: ctx.derived_id,
        ..ExecutionRequest::default()
    };
    let execution = executions::request(ctx.services(), request).await?;
    Ok(Response::json(&PackExecution { execution_id: execution.id })?.status(StatusCode::ACCEPTED))
}

impl Handler for InstallPacks {
    const SPEC: Spec = Spec::requires("Install packs.", Permission::PackInstall);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackExecution>> {
        let mut parameters = to_object(&Self::body(&ctx)?);
        // Only the flags that are set become parameters.
        parameters.retain(|_, value| *value != false);
        run(&ctx, "packs.install", parameters).await
    }
}

impl Handler for UninstallPacks {
    const SPEC: Spec = Spec::requires("Uninstall packs.", Permission::PackUninstall);

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackExecution>> {
        let parameters = to_object(&Self::body(&ctx)?);
        run(&ctx, "packs.uninstall", parameters).await
    }
}

/// Returns the requested kinds of resources; `None` means all.
fn kinds(types: &[String]) -> Option<Vec<Kind>> {
    let is_all = types.is_empty() || types.iter().any(|name| name == "all");
    (!is_all).then(|| types.iter().filter_map(|name| Kind::parse(name)).collect())
}

impl Handler for RegisterPacks {
    const SPEC: Spec = Spec::requires("Register pack content.", Permission::PackRegister);

    async fn handle(self, ctx: RequestContext) -> Result<Response<RegisteredCounts>> {
        let body = Self::body(&ctx)?;
        let request = RegisterRequest {
            packs: body.packs.filter(|packs| !packs.is_empty()),
            kinds: kinds(&body.types.unwrap_or_default()),
            fail_on_failure: body.fail_on_failure.unwrap_or(true),
        };
        let counts = content::register(ctx.services(), &request).await?;
        tracing::info!(user = ctx.identity.user, packs = ?request.packs, "packs registered");
        Response::json(&counts.processed)
    }
}
