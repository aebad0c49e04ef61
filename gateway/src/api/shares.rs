//! Shares of actions.

use std::collections::BTreeSet;

use api::Empty;
use api::shares::{ActionShares, GetActionShares, NewShare, ShareAction, UnshareAction};
use auth::rbac::shares::role_name;
use auth::{Grants, Permission, Target};
use domain::Feature;
use domain::executions::start::trial;
use model::access::rbac::GrantOrigin;
use model::{Action, Pack, Principal, Resource, Role, RoleAssignment, Rule, User};
use store::{Batch, Condition, Order, Query as Find, StoreExt};

use super::rbac_assignments::{note_resource, require_user};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, RouteAccess, Spec};
use crate::lookup;

const MAX_USERS: u64 = 10_000;

impl Handler for GetActionShares {
    const SPEC: Spec = Spec::new("List who may run an action.", RouteAccess::Admin);

    async fn handle(self, ctx: RequestContext) -> Result<Response<ActionShares>> {
        let action = ctx.by_ref::<Action>().await?;
        Response::json(&shares(&ctx, &action).await?)
    }
}

impl Handler for ShareAction {
    const SPEC: Spec = Spec::new("Let a user run an action and see its results.", RouteAccess::Admin).only_for_people();

    async fn handle(self, ctx: RequestContext) -> Result<Response<ActionShares>> {
        ctx.services().require(Feature::DIRECT_ASSIGNMENTS)?;
        let NewShare { user } = Self::body(&ctx)?;
        let action = ctx.by_ref::<Action>().await?;
        let role = role_name(&action.reference);
        note_resource(&ctx, &user, &role);
        if action.internal {
            return Err(ApiError::bad_request("An internal action can't be shared: only its own pack may run it."));
        }
        require_user(&ctx, &user, "user").await?;
        let share = RoleAssignment::direct(&user, &role, format!("Shared by {}", ctx.identity.user));
        let mut batch = Batch::new();
        batch.insert_or_ignore(&share);
        ctx.services().store.commit(batch).await?;
        ctx.gateway.publish_change::<RoleAssignment>(share.id);
        Response::json(&shares(&ctx, &action).await?)
    }
}

impl Handler for UnshareAction {
    const SPEC: Spec = Spec::new("Stop sharing an action with a user.", RouteAccess::Admin).only_for_people();

    /// Neither the action nor the user needs to exist any more.
    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let Self { action, user } = self;
        let found = lookup::by_ref::<Action>(ctx.services(), &action).await?;
        let action = found.map_or(action, |found| found.doc.reference);
        let role = role_name(&action);
        note_resource(&ctx, &user, &role);
        let id = RoleAssignment::derive_id(&user, &role, RoleAssignment::DIRECT_SOURCE);
        keep_limits_of_rules(&ctx, &user).await?;
        if !ctx.services().store.remove::<RoleAssignment>(id).await? {
            return Err(ApiError::not_found(format!("Action \"{action}\" isn't shared with \"{user}\".")));
        }
        ctx.gateway.publish_change::<RoleAssignment>(id);
        Ok(Response::no_content())
    }
}

async fn shares(ctx: &RequestContext, action: &Action) -> Result<ActionShares> {
    let store = &*ctx.services().store;
    let shares = Find::eq("role", role_name(&action.reference).as_str()).order(Order::Asc("user"));
    let shares = store.find_all::<RoleAssignment>(&shares).await?;
    let mut roles = store.find_all::<Role>(&Find::eq("system", false).order(Order::Asc("name"))).await?;
    let target = Target::action(&action.reference);
    roles.retain(|role| Grants::from_roles([&role.doc]).can_on(Permission::ActionExecute, &target));
    let team = ctx.services().rbac.teams().await?.of_pack(&action.pack).map(|team| team.name.clone());
    let mut warnings = content::lint::reach_warnings(ctx.services(), action, "the users of this action").await?;
    warnings.extend(content::lint::download_warnings(ctx.services(), action).await?);
    let pack = store.find_first::<Pack>(&Find::eq("ref", action.pack.as_str())).await?;
    let pool = action.pool.clone().or_else(|| pack?.doc.pool);
    if let Some(pool) = pool.filter(|pool| pool != "default" && team.is_none()) {
        warnings.push(format!("The action runs in the pool {pool}, so its users also need a role with pool_use."));
    }
    let users = Vec::from_iter(shares.into_iter().filter(|row| row.is_direct()).map(|row| row.doc.user));
    let (services, mut may_run, mut other_teams) = (ctx.services(), Vec::new(), Vec::new());
    if let Some(rights) = services.rbac.rights() {
        let teams = rights.teams().await?;
        let mut names =
            BTreeSet::from_iter(auth::rbac::teams::named_members(&teams).into_iter().map(|(name, _)| name.to_owned()));
        for (collection, field) in [(User::COLLECTION, "name"), (RoleAssignment::COLLECTION, "user")] {
            names.extend(super::texts(store.distinct(collection, field, &Find::all(), MAX_USERS).await?));
        }
        for name in names {
            if Principal::parse(&name).is_team() || rights.is_admin(Principal::User(&name)).await? {
                continue;
            }
            match trial::refusal_of_request(services, &name, action).await? {
                None => may_run.push(name),
                Some(reason) if users.contains(&name) => {
                    warnings.push(format!("{name} can't run it despite the share. {reason}"))
                }
                Some(_) => {}
            }
        }
        for other in teams.iter() {
            if !other.has_pack(&action.pack)
                && trial::refusal_of_task(services, other.principal(), "", action).await?.is_none()
            {
                other_teams.push(other.name.clone());
            }
        }
    }
    Ok(ActionShares {
        users,
        may_run,
        other_teams,
        roles: roles.into_iter().map(|role| role.doc.name).collect(),
        team,
        warnings,
    })
}

/// Marks the rules that a user may have only by a share, so that they keep its limits once it is gone. Must precede the
/// removal of any share.
pub(super) async fn keep_limits_of_rules(ctx: &RequestContext, user: &str) -> Result<()> {
    let (store, grants) = (&ctx.services().store, ctx.gateway.options.auth.access.grants(user).await?);
    let mut after = None;
    while let Some(page) = store.next_page::<Rule>(Find::filter(Condition::Eq("user", user.into())), &mut after).await?
    {
        for mut rule in page {
            if grants.origin(&rule.action.reference) == Some(GrantOrigin::Share)
                && rule.doc.context.insert(domain::access::acting::BY_SHARE.to_owned(), true.into()).is_none()
            {
                let mut batch = Batch::new();
                batch.update(&rule);
                store.commit(batch).await?;
                ctx.gateway.publish_change::<Rule>(rule.id);
            }
        }
    }
    Ok(())
}
