//! Teams. Administrators define them, and members read their own.

use api::Empty;
use api::teams::{DeleteTeam, GetTeam, ListTeams, SetTeam, Team};
use auth::Permission;
use auth::rbac::apply::set_team;
use auth::rbac::stored_teams;
use content::checks::TeamLimits;
use domain::Feature;
use domain::executions::start::affected::team_warnings;
use model::Versioned;
use store::StoreExt;

use crate::api::definition_warnings::with_lines;
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, RouteAccess, Spec, count_headers, etag};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListTeams, GetTeam, SetTeam, DeleteTeam]
}

fn is_visible(ctx: &RequestContext, name: &str) -> bool {
    let grants = &ctx.identity.grants;
    ctx.identity.can_use(Permission::PackList)
        && (grants.can_on_all(Permission::PackList) || grants.team_scope().teams.contains(name))
}

/// Returns 404 for a team that doesn't exist, or that the caller may not see.
async fn find(ctx: &RequestContext, name: &str) -> Result<Versioned<model::Team>> {
    let found = ctx.services().store.read::<model::Team>(model::Team::derive_id(name)).await?;
    found
        .filter(|_| is_visible(ctx, name))
        .ok_or_else(|| ApiError::not_found(format!("Team \"{name}\" was not found.")))
}

async fn save(ctx: &RequestContext, name: &str, team: Option<&model::Team>, expected: Option<u64>) -> Result<()> {
    set_team(&*ctx.services().store, name, team, expected).await?;
    ctx.gateway.publish_change::<model::Team>(model::Team::derive_id(name));
    tracing::info!(user = ctx.identity.user, team = name, deleted = team.is_none(), "team changed");
    Ok(())
}

impl Handler for ListTeams {
    const SPEC: Spec = Spec::new("List teams: all, or those of a member.", RouteAccess::Login);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Team>>> {
        let teams = stored_teams(&*ctx.services().store).await?;
        let shown: Vec<Team> =
            teams.iter().filter(|team| is_visible(&ctx, &team.name)).cloned().map(Team::from).collect();
        Ok(count_headers(Response::json(&shown)?, shown.len() as u64, None))
    }
}

impl Handler for GetTeam {
    const SPEC: Spec = Spec::new("Get a team.", RouteAccess::Login).versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Team>> {
        let team = find(&ctx, &self.name).await?;
        Response::versioned(&Team::from(team.doc.clone()), &team)
    }
}

impl Handler for SetTeam {
    const SPEC: Spec = Spec::new("Create or replace a team.", RouteAccess::Admin).only_for_people().versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Team>> {
        ctx.services().require(Feature::TEAMS)?;
        let team = model::Team::from(Self::body(&ctx)?);
        if !team.hosts.is_empty() {
            ctx.services().require(Feature::HOSTS)?;
        }
        if team.name != self.name {
            return Err(ApiError::bad_request("The team's name differs from the one in the path.").field("name"));
        }
        let expected = match ctx.services().store.read::<model::Team>(team.id).await? {
            Some(old) => ctx.expected(&ctx.check_preconditions(old)?),
            None if ctx.header("if-match").is_some() => return Err(etag::precondition_failed()),
            None => None,
        };
        let before = stored_teams(&*ctx.services().store).await?;
        save(&ctx, &self.name, Some(&team), expected).await?;
        let team = find(&ctx, &self.name).await?;
        with_affected_work(Response::versioned(&Team::from(team.doc.clone()), &team)?, &ctx, &before).await
    }
}

impl Handler for DeleteTeam {
    const SPEC: Spec = Spec::new("Delete a team.", RouteAccess::Admin).only_for_people().versioned();

    async fn handle(self, ctx: RequestContext) -> Result<Response<Empty>> {
        let team = ctx.check_preconditions(find(&ctx, &self.name).await?)?;
        let before = stored_teams(&*ctx.services().store).await?;
        save(&ctx, &self.name, None, ctx.expected(&team)).await?;
        with_affected_work(Response::no_content(), &ctx, &before).await
    }
}

/// Adds warnings that name the unfinished work of the packs that have left their teams, and what new offers permit.
async fn with_affected_work<T>(
    response: Response<T>,
    ctx: &RequestContext,
    before: &model::Teams,
) -> Result<Response<T>> {
    let store = &*ctx.services().store;
    let after = stored_teams(store).await?;
    let mut warnings = team_warnings(store, before, &after).await?;
    warnings.extend(content::lint::offer_warnings(ctx.services(), before, &after).await?);
    Ok(with_lines(response, warnings, |more| format!("Further warnings: {more}.")))
}

/// Returns 400 if the pack has a team, and a resource that is saved in it fails the check.
pub(super) async fn check_limits(
    ctx: &RequestContext,
    pack: &str,
    check: impl FnOnce(&TeamLimits<'_>) -> domain::Result<()> + Send,
) -> Result<()> {
    let teams = ctx.services().rbac.teams().await?;
    let Some(limits) = TeamLimits::of_pack(&teams, pack) else { return Ok(()) };
    ctx.services().require(Feature::TEAMS)?;
    Ok(check(&limits)?)
}

/// Returns the only packs that the caller may install; `None` if it may install all.
pub(super) fn installable_packs(ctx: &RequestContext) -> Result<Option<Vec<String>>> {
    const PERMISSION: Permission = Permission::PackInstall;
    let grants = &ctx.identity.grants;
    ctx.note_permitted(PERMISSION);
    if grants.can(PERMISSION) {
        return Ok(None);
    }
    ctx.services().require(Feature::TEAMS)?;
    let packs = grants.team_scope().packs.iter().filter(|pack| grants.can_on(PERMISSION, &auth::Target::pack(pack)));
    Ok(Some(packs.cloned().collect()))
}
