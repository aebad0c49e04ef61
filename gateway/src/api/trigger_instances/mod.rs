//! Trigger instances: what has happened, and events that people send.

mod row;
mod visibility;

use std::sync::Arc;

use api::trigger_instances::{
    self as shown, CreateTriggerInstance, GetTriggerInstance, ListTriggerInstances, ReEmitTriggerInstance,
    ReEmittedTriggerInstance, TriggerInstanceEntry,
};
use auth::{Permission, Target};
use domain::Services;
use domain::triggers::ownership::{EventOwner, owner_of};
use domain::triggers::{NewTriggerInstance, dispatch, mask_credentials};
use model::{Id, Json, Key, Object, Trigger, TriggerInstance, Versioned};
use serde_json::Value;
use store::{Condition, Order, Query as Find, StoreExt};

pub(crate) use self::visibility::EventFilter;
use crate::http::{
    ApiError, Filter, Handler, List, ListSpec, RequestContext, Response, Result, Route, RouteAccess, Spec, View,
    continue_after,
};
use crate::lookup;
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListTriggerInstances, CreateTriggerInstance, GetTriggerInstance, ReEmitTriggerInstance]
}

const LIST: ListSpec = ListSpec {
    sortable: &[("trigger", "trigger"), ("timestamp_gt", "occurrence_time"), ("timestamp_lt", "occurrence_time")],
    order: &[Order::Desc("occurrence_time"), Order::Asc("trigger")],
    ..ListSpec::DEFAULT
};

/// Converts a trigger instance for the API, without credentials that a webhook received.
pub(crate) fn show(services: &Services, mut instance: TriggerInstance, shows_secrets: bool) -> shown::TriggerInstance {
    let payload = masked(services, std::mem::take(&mut instance.payload), shows_secrets);
    shown::TriggerInstance::new(&instance, payload)
}

fn masked(services: &Services, mut payload: Json, shows_secrets: bool) -> Value {
    if services.settings.mask_secrets && !shows_secrets {
        mask_credentials(&mut payload);
    }
    payload.into_value()
}

impl Handler for ListTriggerInstances {
    const SPEC: Spec = Spec::requires("List trigger instances.", Permission::TriggerList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<TriggerInstanceEntry>>> {
        let query = Self::query(&ctx)?;
        let filters = [
            (Filter::Texts("status"), &query.status),
            (Filter::After("occurrence_time"), &query.timestamp_gt),
            (Filter::Before("occurrence_time"), &query.timestamp_lt),
            (Filter::Text("trigger"), &query.trigger),
        ];
        let mut list = List::new(&ctx, &query.list, &filters)?;
        let filter = EventFilter::new(&ctx).await?;
        list.find.conds.extend(filter.conditions());
        if let Some(trigger_type) = query.trigger_type.as_deref() {
            let triggers = ctx.services().store.find_all::<Trigger>(&Find::eq("type", trigger_type)).await?;
            let refs = triggers.iter().map(|trigger| Key::from(trigger.reference.as_str())).collect();
            list.find.conds.push(Condition::In("trigger", refs));
        }
        let is_visible = |last: &TriggerInstance| filter.shows(last);
        continue_after(&ctx, &mut list, query.after.as_deref(), "trigger instance", is_visible).await?;
        let shows_secrets = ctx.shows_secrets(query.secrets);
        if query.view.as_deref() == Some("row") {
            return row::list(ctx, list, query.contains.as_deref(), shows_secrets).await;
        }
        let whole = move |ctx: Arc<RequestContext>, row: Versioned<TriggerInstance>| async move {
            Ok(TriggerInstanceEntry::Whole(show(ctx.services(), row.doc, shows_secrets)))
        };
        list.answer(ctx, View::each(whole)).await
    }
}

impl Handler for GetTriggerInstance {
    const SPEC: Spec = Spec::requires("Get a trigger instance.", Permission::TriggerList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<shown::TriggerInstance>> {
        let instance = ctx.by_id::<TriggerInstance>().await?;
        if !EventFilter::new(&ctx).await?.shows(&instance) {
            return Err(ApiError::unknown_id(&self.id));
        }
        Response::json(&show(ctx.services(), instance.doc, ctx.shows_secrets(Self::query(&ctx)?)))
    }
}

impl Handler for CreateTriggerInstance {
    const SPEC: Spec = Spec::new("Send a test event.", RouteAccess::Admin);

    /// Rules treat the event like every other.
    async fn handle(self, ctx: RequestContext) -> Result<Response<shown::TriggerInstance>> {
        let body = Self::body(&ctx)?;
        let shows_secrets = ctx.shows_secrets(Self::query(&ctx)?);
        let event = NewTriggerInstance {
            trigger: body.trigger,
            payload: Value::Object(body.payload.unwrap_or_default()).into(),
            occurrence_time: ctx.services().now(),
            id: ctx.derived_id,
            validate: true,
            ..NewTriggerInstance::default()
        };
        let sent = dispatch(ctx.services(), event).await?;
        let sent = match (sent, ctx.derived_id) {
            (Some(sent), _) => sent.doc.clone(),
            // The same request has sent it before.
            (None, Some(id)) => stored(&ctx, id).await?,
            (None, None) => return Err(ApiError::internal("the trigger instance was not stored")),
        };
        tracing::info!(trigger_instance = %sent.id, trigger = sent.trigger, user = ctx.identity.user, "test event sent");
        Response::created(&show(ctx.services(), sent, shows_secrets))
    }
}

async fn stored(ctx: &RequestContext, id: Id) -> Result<TriggerInstance> {
    let found = ctx.services().store.read::<TriggerInstance>(id).await?;
    found.map(|found| found.doc).ok_or_else(|| ApiError::unknown_id(&id.to_string()))
}

/// Returns `true` for administrators, and for the operators of the event's team. A shared event would also fire the rules
/// of other teams.
pub async fn can_re_emit(ctx: &RequestContext, id: &str) -> Result<bool> {
    let (services, identity) = (ctx.services(), &ctx.identity);
    if identity.permissions.is_some() || identity.is_admin() {
        return Ok(identity.is_admin());
    }
    let Some(instance) = lookup::by_id::<TriggerInstance>(services, id).await? else { return Ok(false) };
    let Some(trigger) = services.catalog.trigger(&instance.trigger).await? else { return Ok(false) };
    let teams = services.rbac.teams().await?;
    let EventOwner::Team(team) = owner_of(&teams, &trigger, &instance) else { return Ok(false) };
    let target = Target { team: Some(team.to_owned()), ..Target::default() };
    Ok(identity.grants.can_on(Permission::TriggerAll, &target) && EventFilter::new(ctx).await?.shows(&instance))
}

impl Handler for ReEmitTriggerInstance {
    const SPEC: Spec = Spec::new("Re-emit a trigger instance.", RouteAccess::CheckedByHandler(Permission::TriggerAll));

    async fn handle(self, ctx: RequestContext) -> Result<Response<ReEmittedTriggerInstance>> {
        if !can_re_emit(&ctx, &self.id).await? {
            return Err(ApiError::forbidden("Administrator access required"));
        }
        ctx.note_permitted(Permission::TriggerAll);
        let TriggerInstance { id, trigger, payload, only_rule, .. } = ctx.by_id::<TriggerInstance>().await?.doc;
        let shows_secrets = ctx.shows_secrets(Self::query(&ctx)?);
        let mut payload = if payload.is_object() { payload } else { Object::new().into() };
        payload.insert("__context", Value::from_iter([("original_id", id.to_string())]));
        let event = NewTriggerInstance {
            trigger,
            only_rule,
            payload: payload.clone(),
            occurrence_time: ctx.services().now(),
            id: ctx.derived_id,
            ..NewTriggerInstance::default()
        };
        dispatch(ctx.services(), event).await?;
        Response::json(&ReEmittedTriggerInstance {
            message: format!("Trigger instance {id} succesfully re-sent."),
            payload: masked(ctx.services(), payload, shows_secrets),
        })
    }
}
