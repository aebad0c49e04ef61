//! Action aliases: chat commands that run actions.

pub mod execute;

use std::sync::Arc;

use auth::{Permission, Target};
use bus::{Change, Event};
use content::checks;
use domain::aliases::{keep_secrets, masked};
use model::{ActionAlias, Object, Versioned};

use super::rules::require_action;
use crate::http::{ApiError, List, Reply, RequestContext, Result, View};

fn parse(ctx: &RequestContext) -> Result<ActionAlias> {
    Ok(checks::alias(&ctx.object()?, ctx.services().now())?)
}

fn target(alias: &ActionAlias) -> Target {
    Target::in_pack("action_alias", &alias.pack, &alias.name)
}

/// Publishes a change to chat bots on the event stream. The alias has its secrets masked.
fn announce(ctx: &RequestContext, change: Change, shown: &ActionAlias) {
    ctx.services().bus.publish(Arc::new(Event::Alias(change, Arc::new(shown.clone()))));
}

/// Converts an alias for the API. Secrets are masked, unless an administrator asks for them.
async fn show(ctx: &RequestContext, alias: &ActionAlias) -> Result<Object> {
    Ok(if ctx.show_secrets()? { alias.to_api() } else { masked(ctx.services(), alias).await?.to_api() })
}

pub async fn list(ctx: RequestContext) -> Result<Reply> {
    let list = List::parse(&ctx)?;
    list.answer(ctx, View::each(|ctx, row: Versioned<ActionAlias>| async move { show(&ctx, &row).await })).await
}

pub async fn get(ctx: RequestContext) -> Result<Reply> {
    let alias = ctx.by_ref::<ActionAlias>().await?;
    Reply::versioned(&show(&ctx, &alias).await?, &alias)
}

pub async fn create(ctx: RequestContext) -> Result<Reply> {
    let alias = parse(&ctx)?;
    ctx.require(Permission::ActionAliasCreate, target(&alias))?;
    require_action(&ctx, &alias.action_ref)?;
    let shown = masked(ctx.services(), &alias).await?;
    ctx.insert(&alias).await.map_err(nameless)?;
    announce(&ctx, Change::Create, &shown);
    Reply::created(&shown.to_api())
}

/// Sets `conflict-id` to null, as StackStorm does for action aliases.
fn nameless(error: store::StoreError) -> ApiError {
    let mut error = ApiError::from(error);
    error.conflict = error.conflict.map(|_| None);
    error
}

/// `PUT /actionalias/{id}`: replaces the whole alias with this id or ref.
pub async fn update(ctx: RequestContext) -> Result<Reply> {
    let old = ctx.check_preconditions(ctx.by_ref::<ActionAlias>().await?)?;
    let mut doc = ActionAlias { id: old.id, ..parse(&ctx)? };
    // The route's permission covers the stored alias; its new name needs the permission as well.
    ctx.require(Permission::ActionAliasModify, target(&doc))?;
    require_action(&ctx, &doc.action_ref)?;
    keep_secrets(ctx.services(), &old, &mut doc).await?;
    let shown = masked(ctx.services(), &doc).await?;
    let alias = ctx.update(Versioned { rev: old.rev, doc }).await.map_err(nameless)?;
    announce(&ctx, Change::Update, &shown);
    Reply::versioned(&shown.to_api(), &alias)
}

pub async fn delete(ctx: RequestContext) -> Result<Reply> {
    let alias = ctx.check_preconditions(ctx.by_ref::<ActionAlias>().await?)?;
    let shown = masked(ctx.services(), &alias).await?;
    ctx.remove(&alias).await?;
    announce(&ctx, Change::Delete, &shown);
    Ok(Reply::no_content())
}
