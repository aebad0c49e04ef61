//! Action aliases: chat commands that run actions.

mod execute;
mod matching;

use std::sync::Arc;

use api::Empty;
use api::aliases::{
    ActionAlias, CreateAlias, DeleteAlias, ExecuteAlias, GetAlias, GetAliasHelp, ListAliases, MatchAlias,
    MatchAndExecuteAlias, UpdateAlias,
};
use api::definitions::AliasDefinition;
use api::file_schemas::FileKind;
use api::list::SecretsQuery;
use auth::{Permission, Target};
use bus::{Change, Event};
use content::checks;
use domain::chat::aliases::{keep_secrets, masked};
use model::Versioned;
use store::Order;

use super::rules::require_action;
use crate::api::definition_warnings::with_warnings;
use crate::http::{
    ApiError, Attributes, Filter, Handler, List, ListSpec, RequestContext, Response, Result, Route, RouteAccess, Spec,
    View,
};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![
        ListAliases,
        CreateAlias,
        MatchAlias,
        GetAliasHelp,
        GetAlias,
        UpdateAlias,
        DeleteAlias,
        ExecuteAlias,
        MatchAndExecuteAlias,
    ]
}

const LIST: ListSpec = ListSpec {
    sortable: &[("name", "name"), ("pack", "pack")],
    order: &[Order::Asc("pack"), Order::Asc("name")],
    attributes: Attributes::WITH_REF,
    ..ListSpec::DEFAULT
};

fn parse(ctx: &RequestContext, definition: &AliasDefinition) -> Result<ActionAlias> {
    Ok(checks::alias(&definition.0, ctx.services().now())?)
}

fn target(alias: &ActionAlias) -> Target {
    Target::in_pack("action_alias", &alias.pack, &alias.name)
}

/// Publishes a change to chat bots on the event stream. The alias has its secrets masked.
fn announce(ctx: &RequestContext, change: Change, shown: &ActionAlias) {
    ctx.services().bus.publish(Arc::new(Event::Alias(change, Arc::new(shown.clone()))));
}

/// Masks the alias's secrets, unless an administrator asks for them.
async fn show(ctx: &RequestContext, alias: ActionAlias, secrets: SecretsQuery) -> Result<ActionAlias> {
    Ok(if ctx.shows_secrets(secrets) { alias } else { masked(ctx.services(), &alias).await? })
}

impl Handler for ListAliases {
    const SPEC: Spec = Spec::requires("List action aliases.", Permission::ActionAliasList).list(&LIST);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<ActionAlias>>> {
        let query = Self::query(&ctx)?;
        let filters = [(Filter::Text("name"), &query.name), (Filter::Text("pack"), &query.pack)];
        let list = List::new(&ctx, &query.list, &filters)?.in_scope(&ctx);
        let secrets = query.secrets;
        let view =
            View::each(move |ctx, row: Versioned<ActionAlias>| async move { show(&ctx, row.doc, secrets).await });
        list.answer(ctx, view).await
    }
}

impl Handler for GetAlias {
    const SPEC: Spec = Spec::requires("Get an action alias.", Permission::ActionAliasView).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<ActionAlias>> {
        let alias = ctx.by_ref::<ActionAlias>().await?;
        Response::versioned(&show(&ctx, alias.doc.clone(), Self::query(&ctx)?).await?, &alias)
    }
}

impl Handler for CreateAlias {
    const SPEC: Spec =
        Spec::new("Create an action alias.", RouteAccess::CheckedByHandler(Permission::ActionAliasCreate));

    async fn handle(self, ctx: RequestContext) -> Result<Response<ActionAlias>> {
        let alias = parse(&ctx, &Self::body(&ctx)?)?;
        ctx.require(Permission::ActionAliasCreate, target(&alias))?;
        require_action(&ctx, &alias.action_ref)?;
        super::teams::check_limits(&ctx, &alias.pack, |limits| limits.check_alias(&alias)).await?;
        let shown = masked(ctx.services(), &alias).await?;
        ctx.insert(&alias).await.map_err(nameless)?;
        announce(&ctx, Change::Create, &shown);
        let response = Response::created(&shown)?;
        Ok(with_warnings(response, &ctx, FileKind::Alias, &alias.pack).await)
    }
}

/// Sets `conflict-id` to null, as StackStorm does for action aliases.
fn nameless(error: store::StoreError) -> ApiError {
    let mut error = ApiError::from(error);
    error.conflict = error.conflict.map(|_| None);
    error
}

impl Handler for UpdateAlias {
    const SPEC: Spec =
        Spec::requires("Replace an action alias, by id or ref.", Permission::ActionAliasModify).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<ActionAlias>> {
        let old = ctx.check_preconditions(ctx.by_ref::<ActionAlias>().await?)?;
        let mut doc = ActionAlias { id: old.id, ..parse(&ctx, &Self::body(&ctx)?)? };
        // The route's permission covers the stored alias; its new name needs the permission as well.
        ctx.require(Permission::ActionAliasModify, target(&doc))?;
        require_action(&ctx, &doc.action_ref)?;
        super::teams::check_limits(&ctx, &doc.pack, |limits| limits.check_alias(&doc)).await?;
        keep_secrets(ctx.services(), &old, &mut doc).await?;
        let shown = masked(ctx.services(), &doc).await?;
        let alias = ctx.update(Versioned { rev: old.rev, doc }).await.map_err(nameless)?;
        announce(&ctx, Change::Update, &shown);
        let response = Response::versioned(&shown, &alias)?;
        Ok(with_warnings(response, &ctx, FileKind::Alias, &alias.pack).await)
    }
}

impl Handler for DeleteAlias {
    const SPEC: Spec = Spec::requires("Delete an action alias.", Permission::ActionAliasDelete).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let alias = ctx.check_preconditions(ctx.by_ref::<ActionAlias>().await?)?;
        let shown = masked(ctx.services(), &alias).await?;
        ctx.remove(&alias).await?;
        announce(&ctx, Change::Delete, &shown);
        Ok(Response::no_content())
    }
}
