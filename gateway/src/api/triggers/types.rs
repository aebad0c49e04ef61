//! Trigger types.

use api::Empty;
use api::definitions::TriggerTypeDefinition;
use api::triggers::{
    CreateTriggerType, DeleteTriggerType, GetTriggerType, ListTriggerTypes, TriggerType, UpdateTriggerType,
};
use auth::Permission;
use content::checks;
use domain::triggers::register_type;
use model::trigger::parameters_hash;
use model::{Object, Resource, Trigger, Versioned};
use store::{Batch, Condition, Order, Query as Find, StoreExt};

use crate::api::{refuse_duplicate, refuse_system_pack, texts};
use crate::http::{
    ApiError, Attributes, Filter, Handler, List, ListSpec, RequestContext, Response, Result, Route, RouteAccess, Spec,
    View,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListTriggerTypes, CreateTriggerType, GetTriggerType, UpdateTriggerType, DeleteTriggerType]
}

const LIST: ListSpec = ListSpec {
    sortable: &[("pack", "pack"), ("name", "name")],
    order: &[Order::Asc("pack"), Order::Asc("name")],
    attributes: Attributes::WITH_REF,
    ..ListSpec::DEFAULT
};

impl Handler for ListTriggerTypes {
    const SPEC: Spec = Spec::new("List trigger types.", RouteAccess::Login).only_for_insiders().list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<TriggerType>>> {
        let query = Self::query(&ctx)?;
        let filters = [(Filter::Texts("name"), &query.name), (Filter::Text("pack"), &query.pack)];
        let mut list = List::new(&ctx, &query.list, &filters)?;
        let hidden = packs_of_others(&ctx).await?;
        if !hidden.is_empty() {
            let (collection, all) = (model::TriggerType::COLLECTION, Find::all());
            let packs =
                ctx.services().store.distinct(collection, "pack", &all, ctx.gateway.options.limits.max_rows).await?;
            list.find.conds.push(Condition::among("pack", texts(packs).filter(|pack| !hidden.contains(pack))));
        }
        list.answer(ctx, View::<model::TriggerType, _>::plain()).await
    }
}

impl Handler for GetTriggerType {
    const SPEC: Spec = Spec::new("Get a trigger type.", RouteAccess::Login).only_for_insiders().versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<TriggerType>> {
        let found = ctx.by_ref::<model::TriggerType>().await?;
        if packs_of_others(&ctx).await?.contains(&found.pack) {
            return Err(ApiError::unknown_ref(&self.reference));
        }
        Response::versioned(&found.doc.clone().into(), &found)
    }
}

/// For a member of teams, returns the packs of the other teams.
async fn packs_of_others(ctx: &RequestContext) -> Result<Vec<String>> {
    let Some(scope) = ctx.identity.grants.scope(Permission::TriggerList) else { return Ok(Vec::new()) };
    let teams = ctx.services().rbac.teams().await?;
    Ok(teams.iter().filter(|team| !scope.teams.contains(&team.name)).flat_map(|team| team.packs.clone()).collect())
}

impl Handler for CreateTriggerType {
    const SPEC: Spec = Spec::new("Create a trigger type.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<TriggerType>> {
        let new = checked(&ctx, &Self::body(&ctx)?, "")?;
        refuse_duplicate::<model::TriggerType>(&ctx, new.id, &new.reference, &new.uid).await?;
        Response::created(&register_type(ctx.services(), None, new).await?.doc.into())
    }
}

impl Handler for UpdateTriggerType {
    const SPEC: Spec = Spec::new("Replace a trigger type.", RouteAccess::Admin).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<TriggerType>> {
        let old = ctx.check_preconditions(ctx.by_ref::<model::TriggerType>().await?)?;
        refuse_system_pack(&old.pack)?;
        let new = model::TriggerType { id: old.id, ..checked(&ctx, &Self::body(&ctx)?, &old.pack)? };
        let replaced = if new.reference == old.reference {
            register_type(ctx.services(), ctx.expected(&old), new).await?
        } else {
            // Renamed: the same document under its new name.
            ctx.update(Versioned { rev: old.rev, doc: new }).await?
        };
        Response::versioned(&replaced.doc.clone().into(), &replaced)
    }
}

impl Handler for DeleteTriggerType {
    const SPEC: Spec = Spec::new("Delete a trigger type.", RouteAccess::Admin).versioned();

    /// Also deletes the type's trigger without parameters.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let old = ctx.check_preconditions(ctx.by_ref::<model::TriggerType>().await?)?;
        refuse_system_pack(&old.pack)?;
        let services = ctx.services();
        let shadow = Find::eq("type", old.reference.as_str())
            .and(Condition::Eq("parameters_hash", parameters_hash(&Object::new()).into()));
        let shadow = services.store.find_first::<Trigger>(&shadow).await?;
        let mut batch = Batch::new();
        batch.delete::<model::TriggerType>(old.id, ctx.expected(&old));
        if let Some(trigger) = &shadow {
            batch.delete::<Trigger>(trigger.id, None);
        }
        services.store.commit(batch).await?;
        ctx.publish_change::<model::TriggerType>(old.id);
        if let Some(trigger) = shadow {
            ctx.publish_change::<Trigger>(trigger.id);
        }
        Ok(Response::no_content())
    }
}

/// Returns the trigger type that a caller sent. It belongs to `default_pack` unless it names another pack.
fn checked(ctx: &RequestContext, body: &TriggerTypeDefinition, default_pack: &str) -> Result<model::TriggerType> {
    let found = checks::trigger_type(&body.0, default_pack, ctx.services().now())?;
    if found.pack.is_empty() {
        let fault = format!("Both pack and name needed for building ref. pack=None, name={}", found.name);
        return Err(ApiError::bad_request(fault));
    }
    refuse_system_pack(&found.pack)?;
    Ok(found)
}
