//! Triggers.

mod timers;
mod types;

use api::Empty;
use api::triggers::{CreateTrigger, DeleteTrigger, GetTrigger, ListTriggers, Trigger, TriggerInput, UpdateTrigger};
use auth::Permission;
use model::{Id, Versioned};
use store::Query as Find;

pub(super) use self::timers::next_times;
use crate::auth::team_events::TeamEvents;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec, find_all};
use crate::lookup;
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    let own = routes_of![ListTriggers, CreateTrigger, GetTrigger, UpdateTrigger, DeleteTrigger];
    [types::routes(), own, timers::routes()].into_iter().flatten().collect()
}

impl Handler for ListTriggers {
    const SPEC: Spec = Spec::new("List all triggers.", RouteAccess::Login).only_for_insiders();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Trigger>>> {
        let triggers = only_visible(&ctx, find_all(&ctx, Find::all()).await?).await?;
        Response::json(&triggers.iter().map(|trigger| Trigger::from(&trigger.doc)).collect())
    }
}

impl Handler for GetTrigger {
    const SPEC: Spec = Spec::new("Get a trigger.", RouteAccess::Login).only_for_insiders().versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Trigger>> {
        let trigger = find(&ctx, &self.id).await?;
        Response::versioned(&Trigger::from(&trigger.doc), &trigger)
    }
}

impl Handler for CreateTrigger {
    const SPEC: Spec = Spec::new("Create a trigger.", RouteAccess::Admin);

    /// Returns the existing trigger if there is one with this type and these parameters.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Trigger>> {
        let TriggerInput { type_ref, name, pack, parameters, description, .. } = Self::body(&ctx)?;
        let parameters = parameters.unwrap_or_default();
        let services = ctx.services();
        if let Some(existing) = domain::triggers::find_trigger(services, &type_ref, &parameters).await? {
            return Response::created(&Trigger::from(&existing.doc));
        }
        if let Some(trigger_type) = services.catalog.trigger_type(&type_ref).await? {
            domain::triggers::check_parameters(services, &trigger_type, &parameters)?;
        }
        let now = services.now();
        let name = name.unwrap_or_else(|| uuid::Uuid::new_v4().to_string());
        let pack = pack.unwrap_or_else(|| type_ref.split_once('.').map_or("default", |(pack, _)| pack).to_owned());
        let trigger = model::Trigger {
            id: Id::fresh(now),
            uid: model::Trigger::uid_of(&pack, &name, &parameters),
            reference: format!("{pack}.{name}"),
            pack,
            name,
            description,
            type_ref,
            parameters,
            ref_count: 0,
            restarted_at: None,
            created_at: now,
        };
        ctx.insert(&trigger).await?;
        Response::created(&Trigger::from(&trigger))
    }
}

impl Handler for UpdateTrigger {
    const SPEC: Spec = Spec::new("Replace a trigger.", RouteAccess::Admin).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Trigger>> {
        let body = Self::body(&ctx)?;
        let mut trigger = ctx.check_preconditions(find(&ctx, &self.id).await?)?;
        let doc = &mut trigger.doc;
        doc.type_ref = body.type_ref;
        doc.name = body.name.unwrap_or_else(|| doc.name.clone());
        doc.pack = body.pack.unwrap_or_else(|| doc.pack.clone());
        doc.parameters = body.parameters.unwrap_or_default();
        doc.description = body.description;
        doc.uid = model::Trigger::uid_of(&doc.pack, &doc.name, &doc.parameters);
        doc.reference = format!("{}.{}", doc.pack, doc.name);
        let trigger = ctx.update(trigger).await?;
        Response::versioned(&Trigger::from(&trigger.doc), &trigger)
    }
}

impl Handler for DeleteTrigger {
    const SPEC: Spec = Spec::new("Delete a trigger.", RouteAccess::Admin).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        ctx.delete(find(&ctx, &self.id).await?).await
    }
}

async fn find(ctx: &RequestContext, text: &str) -> Result<Versioned<model::Trigger>> {
    let unknown = || ApiError::not_found(format!("Unable to find the TriggerDB instance. {{'id': '{text}'}}"));
    let found = lookup::by_ref(ctx.services(), text).await?;
    only_visible(ctx, Vec::from_iter(found)).await?.pop().ok_or_else(unknown)
}

/// Leaves out what a member of teams doesn't see: the triggers of other teams' packs, and those that others' rules have
/// given parameters.
async fn only_visible(
    ctx: &RequestContext,
    mut triggers: Vec<Versioned<model::Trigger>>,
) -> Result<Vec<Versioned<model::Trigger>>> {
    if let Some(events) = TeamEvents::of_caller(ctx, Permission::TriggerList).await? {
        let teams = ctx.services().rbac.teams().await?;
        triggers.retain(|row| {
            events.has_trigger(row) || (row.parameters.is_empty() && teams.of_ref(&row.type_ref).is_none())
        });
    }
    Ok(triggers)
}
