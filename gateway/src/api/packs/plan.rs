//! Previews: what an installation would change, and what was edited since the last one.

use std::time::Duration;

use api::packs::{ChangedFile, GetPackDrift, PackPlan, PlanPacks};
use auth::{Permission, Target};
use content::install::planning::{drift, plan};
use content::install::{Progress, installer, proxies};
use content::{InstallContext, InstallRequest};
use model::{AuditEvent, Pack};
use tokio::sync::Semaphore;

use super::{install, revisions};
use crate::api::policies::on_hosts;
use crate::api::teams::installable_packs;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec};

const PLAN_TIMEOUT: Duration = Duration::from_secs(120);

/// Maximum number of plans that a node works on at once. Each has its packs in memory.
const MAX_CONCURRENT_PLANS: usize = 2;

static PLANS: Semaphore = Semaphore::const_new(MAX_CONCURRENT_PLANS);

/// Returns a context for steps that build no virtualenv.
pub(super) async fn install_context(ctx: &RequestContext) -> Result<InstallContext> {
    let environment = proxies::variables(ctx.services(), &ctx.identity.user).await?;
    let services = ctx.gateway.options.services.clone();
    Ok(InstallContext { services, python: None, environment, user: None, progress: Progress::default() })
}

impl Handler for PlanPacks {
    const SPEC: Spec =
        Spec::new("Show what installing packs would change.", RouteAccess::CheckedByHandler(Permission::PackInstall))
            .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<PackPlan>>> {
        let (has_diff, body) = (Self::query(&ctx)?.diff == Some(true), Self::body(&ctx)?);
        let request = InstallRequest {
            python_settings: body.packs.iter().map(|source| (source.clone(), body.python_settings.clone())).collect(),
            reset_python: body.reset_python == Some(true),
            packs: body.packs,
            force: body.force == Some(true),
            skip_dependencies: body.skip_dependencies == Some(true),
            options: install::options(body.keep_removed, body.keep_disabled),
            only_packs: installable_packs(&ctx)?,
            is_restricted: !on_hosts::can_change(&ctx),
            ..InstallRequest::default()
        };
        let context = install_context(&ctx).await?;
        let staging = async { (PLANS.acquire().await, installer::stage_all(&context, &request).await) };
        let late = |_| ApiError::bad_request(format!("The packs weren't fetched within {} s.", PLAN_TIMEOUT.as_secs()));
        let (_permit, staged) = tokio::time::timeout(PLAN_TIMEOUT, staging).await.map_err(late)?;
        let mut plans = Vec::new();
        for mut one in staged? {
            if has_diff {
                ctx.require(Permission::PackView, Target::pack(&one.plan.pack))?;
                let before = plan::current_bundle(ctx.services(), &one.plan.pack).await?;
                one.plan.diff = Some(revisions::compare(before, one.bundle).await?);
            }
            plans.push(one.plan);
        }
        Response::json(&plans)
    }
}

impl Handler for GetPackDrift {
    const SPEC: Spec =
        Spec::requires("List the files that were edited since a pack was installed.", Permission::PackView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<ChangedFile>>> {
        let pack = ctx.by_field::<Pack>("ref").await?.doc.reference;
        Response::json(&drift::of_pack(ctx.services(), &pack).await?)
    }
}
