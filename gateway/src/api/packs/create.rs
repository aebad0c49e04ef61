//! Creation of an empty pack, which reaches every node like an installed one.

use api::packs::CreatePack;
use auth::{Permission, Target};
use content::InstallRequest;
use content::install::installer;
use content::install::source::uploads;
use content::pack_dir::{LEAST_PERMISSIONS, is_pack_ref, new_manifest};
use content::revisions::bundle::{Entry, Tree};
use http::StatusCode;
use model::Pack;
use tokio_util::sync::CancellationToken;

use super::{files, plan};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec};

impl Handler for CreatePack {
    const SPEC: Spec = Spec::new("Create an empty pack.", RouteAccess::CheckedByHandler(Permission::PackInstall));

    async fn handle(self, ctx: RequestContext) -> Result<Response<Pack>> {
        let body = Self::body(&ctx)?;
        let (name, user) = (&body.reference, &ctx.identity.user);
        ctx.audit.set_resource(name);
        ctx.require(Permission::PackInstall, Target::pack(name))?;
        if !is_pack_ref(name) {
            let fault = "The ref of a pack consists of lower-case letters, digits and underscores.";
            return Err(ApiError::bad_request(fault).field("ref"));
        }
        if super::find(&ctx, name).await?.is_some() || files::directory(&ctx, name).await?.is_some() {
            return Err(ApiError::new(StatusCode::CONFLICT, format!("Pack \"{name}\" already exists.")).field("ref"));
        }
        let description = body.description.as_ref().filter(|text| !text.is_empty()).unwrap_or(name);
        let permissions = if body.least_permissions == Some(true) { LEAST_PERMISSIONS } else { "" };
        let manifest = new_manifest(name, description, user, body.edition) + permissions;
        let mut tree = Tree::default();
        tree.insert("pack.yaml", Entry::File(manifest.as_bytes()))?;
        let source = uploads::store(ctx.services(), tree.to_bundle()?, None).await?;
        let request = InstallRequest { packs: vec![source], user: Some(user.clone()), ..InstallRequest::default() };
        installer::install(&plan::install_context(&ctx).await?, &request, &CancellationToken::new()).await?;
        Response::created(&super::find(&ctx, name).await?.ok_or_else(|| ApiError::unknown_ref(name))?.doc)
    }
}
