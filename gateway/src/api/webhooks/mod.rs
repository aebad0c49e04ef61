//! Webhooks: triggers of a type that has the URL as a parameter.

mod cloud_events;
pub(super) mod content;
mod delivery;
pub(super) mod envelope;
pub mod handshake;
mod lossy_json;
pub mod rejections;
mod settings;

use std::collections::HashSet;
use std::sync::Arc;

use api::triggers::Trigger as ShownTrigger;
use api::webhooks::{
    CreateWebhookSettings, DeleteWebhookSettings, GetWebhook, GetWebhookSettings, ListWebhookRejections,
    ListWebhookSettings, ListWebhooks, RejectedDelivery, SendWebhook, UpdateWebhookSettings,
};
use auth::Permission;
use domain::triggers::{self, NewTriggerInstance, webhook_rejections};
use domain::{DomainError, Services};
use http::StatusCode;
use model::trigger::webhook::GENERIC_URL;
use model::{Json, Object, Rule, Trigger, WebhookSettings};
use pycompat::to_repr;
use serde_json::Value;
use store::{Query, StoreError, StoreExt};

use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, Spec, content_coding};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        ListWebhooks,
        GetWebhook,
        SendWebhook,
        ListWebhookRejections,
        ListWebhookSettings,
        GetWebhookSettings,
        CreateWebhookSettings,
        UpdateWebhookSettings,
        DeleteWebhookSettings
    ]
}

const TRACE_TAG: &str = "st2-trace-tag";

/// Returns the triggers of a URL; none if there is no such webhook. The store is asked before a URL counts as unknown,
/// as another node may have created its trigger a moment ago.
async fn triggers_at(services: &Services, url: &str) -> Result<Vec<Arc<Trigger>>, StoreError> {
    let url = url.trim_matches('/');
    if let Some(known) = services.catalog.webhook(url).await? {
        return Ok(known.to_vec());
    }
    let stored = services.store.find_all::<Trigger>(&Query::eq("type", Trigger::WEBHOOK_TYPE)).await?;
    let found: Vec<_> =
        stored.into_iter().filter(|row| row.webhook_url() == Some(url)).map(|row| Arc::new(row.doc)).collect();
    if !found.is_empty() {
        services.catalog.forget::<Trigger>();
        services.catalog.forget::<Rule>();
    }
    Ok(found)
}

/// Returns the triggers of a URL; 404 if it has none.
async fn require_triggers(services: &Services, hook: &str) -> Result<Vec<Arc<Trigger>>> {
    let triggers = triggers_at(services, hook).await?;
    if triggers.is_empty() {
        return Err(ApiError::not_found(format!("Webhook {hook} not registered with st2")));
    }
    Ok(triggers)
}

impl Handler for ListWebhooks {
    const SPEC: Spec = Spec::requires("List webhooks.", Permission::WebhookList);

    /// Returns the first trigger of each URL.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<ShownTrigger>>> {
        let triggers = ctx.services().catalog.triggers_of_type(Trigger::WEBHOOK_TYPE).await?;
        let is_visible = |url: &str| ctx.scope().is_none_or(|scope| scope.webhooks.iter().any(|own| own.matches(url)));
        let mut urls = HashSet::new();
        let mut triggers: Vec<_> = triggers
            .iter()
            .filter(|row| row.webhook_url().is_some_and(|url| is_visible(url) && urls.insert(url)))
            .collect();
        triggers.sort_by_key(|trigger| trigger.id);
        Response::json(&triggers.into_iter().map(|trigger| ShownTrigger::from(&**trigger)).collect())
    }
}

impl Handler for GetWebhook {
    const SPEC: Spec = Spec::requires("Get a webhook.", Permission::WebhookView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ShownTrigger>> {
        let triggers = triggers_at(ctx.services(), &self.url).await?;
        let first = triggers.first().ok_or_else(|| ApiError::not_found("Unhandled exception"))?;
        Response::json(&ShownTrigger::from(&**first))
    }
}

impl Handler for ListWebhookRejections {
    const SPEC: Spec = Spec::requires("List the latest rejected deliveries of a webhook.", Permission::WebhookView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<RejectedDelivery>>> {
        let (services, url) = (ctx.services(), self.url.trim_matches('/'));
        if services.store.find_first::<WebhookSettings>(&Query::eq("url", url)).await?.is_none() {
            require_triggers(services, url).await?;
        }
        Response::json(&webhook_rejections::list(services, url).await?)
    }
}

impl Handler for SendWebhook {
    const SPEC: Spec = Spec::requires("Send an event to a webhook.", Permission::WebhookSend);

    async fn handle(self, mut ctx: RequestContext) -> Result<Response<Value>> {
        ctx.body = content_coding::decode(&ctx).await?;
        match self.hook.as_str() {
            GENERIC_URL => dispatch_named(&ctx, content::parse_named(&ctx)?).await,
            hook => delivery::deliver(&ctx, hook).await,
        }
    }
}

fn trace_context(ctx: &RequestContext, hook: &str) -> Object {
    let new_tag = || format!("webhook-{hook}-{}", uuid::Uuid::new_v4().simple());
    let tag = ctx.header(TRACE_TAG).filter(|tag| !tag.is_empty()).map_or_else(new_tag, str::to_owned);
    Object::from_iter([("trace_tag".to_owned(), tag.into())])
}

/// Dispatches the trigger that the body names, for the webhook `st2`.
async fn dispatch_named(ctx: &RequestContext, body: Json) -> Result<Response<Value>> {
    let Some(object) = body.is_object().then(|| body.clone().into_fields()).flatten() else {
        let kind = match body.as_parsed() {
            _ if body.is_array() => "array",
            Some(Value::String(_)) => "string",
            _ => "scalar",
        };
        return Err(ApiError::bad_request(format!("Webhook body needs to be an object, got: {kind}")));
    };
    let trigger = object.get("trigger").filter(|trigger| !trigger.is_large()).map(Json::to_value);
    let Some(trigger) = trigger.as_ref().and_then(Value::as_str).filter(|trigger| !trigger.is_empty()) else {
        return Err(ApiError::bad_request("Trigger not specified."));
    };
    let payload = object.get("payload").cloned().unwrap_or_default();
    let refused = |reason: &str| {
        ApiError::bad_request(format!(
            "Trigger payload validation failed and validation is enabled, not dispatching a trigger \"{trigger}\" \
             ({}): {reason}",
            to_repr(&payload.value())
        ))
    };
    if ctx.services().catalog.trigger(trigger).await?.is_none() {
        let why = if ctx.services().catalog.trigger_type(trigger).await?.is_some() {
            format!("no rule has created a trigger of the type \"{trigger}\", which has parameters")
        } else {
            format!("Trigger type with reference \"{trigger}\" doesn't exist in the database")
        };
        return Err(refused(&why));
    }
    let event = NewTriggerInstance {
        trigger: trigger.to_owned(),
        payload: payload.clone(),
        occurrence_time: ctx.services().now(),
        id: ctx.derived_id,
        trace_context: Some(trace_context(ctx, GENERIC_URL)),
        validate: true,
        fence: None,
        only_rule: None,
    };
    match triggers::dispatch(ctx.services(), event).await {
        Ok(_) => Ok(Response::shared(&body).status(StatusCode::ACCEPTED)),
        Err(DomainError::NotFound(missing)) => Err(refused(&missing.to_string())),
        Err(error) => Err(error.into()),
    }
}
