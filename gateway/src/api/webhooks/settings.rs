//! Settings of webhooks. Permissions on them are those on their URL.

use api::Empty;
use api::definitions::WebhookSettingsDefinition;
use api::webhooks::{
    CreateWebhookSettings, DeleteWebhookSettings, GetWebhookSettings, ListWebhookSettings, UpdateWebhookSettings,
};
use auth::{Permission, Target};
use content::checks;
use domain::secrets::external_secrets::reference;
use domain::triggers::webhooks;
use model::{KeyValue, Scope, Versioned, WebhookSettings};
use store::Order;

use crate::api::refuse_system_pack;
use crate::api::teams::check_limits;
use crate::http::route::RouteAccess::CheckedByHandler;
use crate::http::{
    ApiError, Attributes, Filter, Handler, List, ListSpec, RequestContext, Response, Result, Spec, View,
};

const LIST: ListSpec = ListSpec {
    order: &[Order::Asc("pack"), Order::Asc("name")],
    attributes: Attributes::WITH_REF,
    ..ListSpec::DEFAULT
};

impl Handler for ListWebhookSettings {
    const SPEC: Spec = Spec::requires("List the settings of webhooks.", Permission::WebhookList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<WebhookSettings>>> {
        let query = Self::query(&ctx)?;
        let filters = [(Filter::Text("pack"), &query.pack), (Filter::Text("url"), &query.url)];
        let list = List::new(&ctx, &query.list, &filters)?.in_scope(&ctx);
        list.answer(ctx, View::<WebhookSettings, _>::plain()).await
    }
}

impl Handler for GetWebhookSettings {
    const SPEC: Spec = Spec::new("Get a webhook's settings.", CheckedByHandler(Permission::WebhookView)).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<WebhookSettings>> {
        let settings = find(&ctx, Permission::WebhookView).await?;
        Response::versioned(&settings.doc, &settings)
    }
}

impl Handler for CreateWebhookSettings {
    const SPEC: Spec =
        Spec::new("Create a webhook's settings.", CheckedByHandler(Permission::WebhookCreate)).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<WebhookSettings>> {
        let settings = parse(&ctx, &Self::body(&ctx)?, "default")?;
        check_limits(&ctx, &settings.pack, |limits| limits.check_webhook(&settings)).await?;
        webhooks::check_storable(ctx.services(), &settings, &settings.reference).await?;
        ctx.insert(&settings).await?;
        Response::created(&settings)
    }
}

impl Handler for UpdateWebhookSettings {
    const SPEC: Spec = Spec::new("Replace a webhook's settings.", CheckedByHandler(Permission::WebhookCreate))
        .only_for_people()
        .versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<WebhookSettings>> {
        // Replacing the settings can lock their sender out, like deleting them.
        let old = ctx.check_preconditions(find(&ctx, Permission::WebhookDelete).await?)?;
        let doc = WebhookSettings { id: old.id, ..parse(&ctx, &Self::body(&ctx)?, &old.pack)? };
        check_limits(&ctx, &doc.pack, |limits| limits.check_webhook(&doc)).await?;
        webhooks::check_storable(ctx.services(), &doc, &old.reference).await?;
        let settings = ctx.update(Versioned { rev: old.rev, doc }).await?;
        Response::versioned(&settings.doc, &settings)
    }
}

impl Handler for DeleteWebhookSettings {
    const SPEC: Spec =
        Spec::new("Delete a webhook's settings.", CheckedByHandler(Permission::WebhookDelete)).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        ctx.delete(find(&ctx, Permission::WebhookDelete).await?).await
    }
}

/// Returns the settings that the path names; 403 unless the caller has the permission on their URL.
async fn find(ctx: &RequestContext, permission: Permission) -> Result<Versioned<WebhookSettings>> {
    let settings = ctx.by_ref::<WebhookSettings>().await?;
    ctx.require(permission, Target::webhook(&settings.url))?;
    Ok(settings)
}

/// Returns the settings of a request body; 403 if they would give the caller more rights.
fn parse(ctx: &RequestContext, definition: &WebhookSettingsDefinition, default_pack: &str) -> Result<WebhookSettings> {
    let settings = checks::webhook_settings(&definition.0, default_pack, ctx.services().now())?;
    refuse_system_pack(&settings.pack)?;
    ctx.require(Permission::WebhookCreate, Target::webhook(&settings.url))?;
    // The caller chooses the secret, and so can send to the URL.
    ctx.require(Permission::WebhookSend, Target::webhook(&settings.url))?;
    // The webhook's responses tell whether a guess at a key's value is right.
    for key in &settings.secret_keys {
        if reference::occurs_in(key) && !ctx.identity.is_admin() {
            return Err(ApiError::forbidden("Only an administrator can put a secret reference in \"secret_keys\"."));
        }
        ctx.require(Permission::KeyValuePairView, Target::plain(KeyValue::uid_of(Scope::System, key)))?;
    }
    Ok(settings)
}
