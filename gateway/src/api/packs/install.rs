//! Registering, installing and removing packs.

use api::packs::{
    InstallPacks, PackExecution, PackRegistrationInput, PlanRegistration, RegisterPacks, RegisteredPacks,
    UninstallPacks,
};
use auth::{Permission, Target};
use content::install::source::{Source, SourceLocation};
use content::{Kind, RegisterOptions, RegisterRequest};
use domain::Feature;
use domain::executions::{self, Call, Requester};
use http::StatusCode;
use model::AuditEvent;
use model::resource::to_object;
use model::{ExecutionContext, Object};

use super::host_policies;
use crate::api::definition_warnings::with_findings;
use crate::api::executions::change::settle_user;
use crate::api::policies::on_hosts;
use crate::api::teams::installable_packs;
use crate::auth::authorization::require_on;
use crate::http::{Handler, RequestContext, Response, Result, RouteAccess, Spec};

async fn run(ctx: &RequestContext, action: &str, parameters: Object) -> Result<Response<PackExecution>> {
    let sources = model::texts(parameters.get("packs"));
    ctx.audit.set_resource(&Vec::from_iter(sources.iter().map(|text| Source::parse(text).to_display())).join(", "));
    // Nodes of earlier releases neither record the outcome nor read this kind of entry.
    if ctx.services().supports(Feature::PACK_REVISIONS) {
        ctx.audit.defer_outcome();
    }
    let user = ctx.identity.user.as_str();
    let mut context = ExecutionContext::of_user(user);
    settle_user(ctx, user, &mut context).await?;
    on_hosts::pass_on_right(ctx, action, &mut context);
    let request =
        Call { requester: Requester::Route, context, id: ctx.derived_id, ..Call::new(user, action, parameters) };
    let execution = executions::request(ctx.services(), request).await?;
    Ok(Response::json(&PackExecution { execution_id: execution.id })?.status(StatusCode::ACCEPTED))
}

impl Handler for InstallPacks {
    const SPEC: Spec = Spec::new("Install packs.", RouteAccess::CheckedByHandler(Permission::PackInstall)).strict();

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackExecution>> {
        let body = Self::body(&ctx)?;
        if body.keep_disabled == Some(true) {
            ctx.services().require(Feature::KEEP_DISABLED)?;
        }
        content::install::planning::staging::check_python_settings(ctx.services(), &body.python_settings)?;
        for source in body.packs.iter().map(|text| Source::parse(text)) {
            match source.place {
                SourceLocation::Installed { .. } => ctx.services().require(Feature::PACK_REVISIONS)?,
                SourceLocation::Git(_) if source.folder.is_some() => {
                    ctx.services().require(Feature::REPOSITORY_FOLDERS)?;
                }
                _ => {}
            }
        }
        let mut parameters = to_object(&body);
        // Only the flags that are set become parameters.
        parameters.retain(|_, value| *value != false);
        parameters.extend(installable_packs(&ctx)?.map(|packs| ("only_packs".to_owned(), packs.into())));
        run(&ctx, "packs.install", parameters).await
    }
}

impl Handler for UninstallPacks {
    const SPEC: Spec = Spec::new("Uninstall packs.", RouteAccess::CheckedByHandler(Permission::PackUninstall)).strict();

    async fn handle(self, ctx: RequestContext) -> Result<Response<PackExecution>> {
        let parameters = to_object(&Self::body(&ctx)?);
        for pack in model::texts(parameters.get("packs")) {
            require_on(&ctx.identity, Permission::PackUninstall, &Target::pack(&pack))?;
        }
        ctx.note_permitted(Permission::PackUninstall);
        run(&ctx, "packs.uninstall", parameters).await
    }
}

pub(super) fn options(keep_removed: Option<bool>, keep_disabled: Option<bool>) -> RegisterOptions {
    let (keep_removed, keep_disabled) = (keep_removed == Some(true), keep_disabled == Some(true));
    RegisterOptions { keep_removed, keep_disabled, ..RegisterOptions::default() }
}

/// Returns the requested kinds of resources; `None` means all.
fn kinds(types: &[String]) -> Option<Vec<Kind>> {
    let is_all = types.is_empty() || types.iter().any(|name| name == "all");
    (!is_all).then(|| types.iter().filter_map(|name| Kind::parse(name)).collect())
}

async fn registration(ctx: &RequestContext, body: PackRegistrationInput) -> (RegisterRequest, RegisterOptions) {
    let mut packs = body.packs.filter(|packs| !packs.is_empty());
    for pack in packs.iter_mut().flatten() {
        if let Some(name) = content::pack_dir::name_at(&ctx.services().settings.pack_dirs, pack).await {
            *pack = name;
        }
    }
    let request = RegisterRequest {
        packs,
        kinds: kinds(&body.types.unwrap_or_default()),
        fail_on_failure: body.fail_on_failure.unwrap_or(true),
    };
    (request, options(body.keep_removed, body.keep_disabled))
}

impl Handler for PlanRegistration {
    const SPEC: Spec = Spec::requires("Show what a registration would change.", Permission::PackRegister)
        .strict()
        .audited_as(AuditEvent::Read);

    async fn handle(self, ctx: RequestContext) -> Result<Response<RegisteredPacks>> {
        let (request, options) = registration(&ctx, Self::body(&ctx)?).await;
        host_policies::check_registration(&ctx, &request).await?;
        let counts = content::registration::register::dry_run(ctx.services(), &request, &options).await?;
        let findings = content::lint::registration_warnings(ctx.services(), request.packs.as_deref()).await?;
        let warnings = Some([counts.warnings, counts.skipped, findings].concat());
        Response::json(&RegisteredPacks {
            counts: counts.processed,
            changes: Some(counts.changes),
            warnings,
            skipped: None,
        })
    }
}

impl Handler for RegisterPacks {
    const SPEC: Spec = Spec::requires("Register pack content.", Permission::PackRegister).strict();

    async fn handle(self, ctx: RequestContext) -> Result<Response<RegisteredPacks>> {
        let has_changes = Self::query(&ctx)?.changes == Some(true);
        let (request, options) = registration(&ctx, Self::body(&ctx)?).await;
        if let Some(packs) = &request.packs {
            ctx.audit.set_resource(&packs.join(", "));
        }
        host_policies::check_registration(&ctx, &request).await?;
        let mut counts = content::registration::register::register_with(ctx.services(), &request, &options).await?;
        for warning in content::stackstorm_dir::registration_warnings(&ctx.services().settings).await {
            tracing::warn!("{warning}");
            counts.warnings.push(warning);
        }
        tracing::info!(user = ctx.identity.user, packs = ?request.packs, "packs registered");
        if let Some([pack]) = request.packs.as_deref()
            && let Some(pack) = ctx.services().catalog.pack(pack).await?
        {
            ctx.audit.set_version(&pack.version);
        }
        let skipped = Some(counts.skipped).filter(|skipped| has_changes && !skipped.is_empty());
        let (changes, warnings) = has_changes.then_some((counts.changes, counts.warnings)).unzip();
        let response = Response::json(&RegisteredPacks { counts: counts.processed, changes, warnings, skipped })?;
        if !has_changes {
            return Ok(response);
        }
        Ok(with_findings(
            response,
            content::lint::registration_warnings(ctx.services(), request.packs.as_deref()).await?,
        ))
    }
}
