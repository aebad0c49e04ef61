//! Pools, with their nodes and their load.

use api::pools::{GetPool, ListPools, Pool};
use auth::{Permission, Target};
use domain::Services;
use domain::executions::pools;
use model::PoolName;

use crate::auth::authorization::{require_on, require_usable};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Route, Spec};
use crate::routes::routes_of;

pub fn routes() -> Vec<Route> {
    routes_of![ListPools, GetPool]
}

impl Handler for ListPools {
    const SPEC: Spec = Spec::requires("List pools.", Permission::PoolList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Vec<Pool>>> {
        let mut shown = Vec::new();
        for pool in ctx.services().catalog.pools().await?.iter() {
            if is_visible(&ctx, pool) {
                shown.push(show(ctx.services(), pool).await?);
            }
        }
        Response::json(&shown)
    }
}

impl Handler for GetPool {
    const SPEC: Spec = Spec::requires("Get a pool.", Permission::PoolList);

    async fn handle(self, ctx: RequestContext) -> Result<Response<Pool>> {
        let unknown = || ApiError::not_found(format!("Pool \"{}\" doesn't exist.", self.name));
        let name: PoolName = self.name.parse().map_err(|_| unknown())?;
        let pool =
            pools::find(ctx.services(), &name).await?.filter(|pool| is_visible(&ctx, pool)).ok_or_else(unknown)?;
        Response::json(&show(ctx.services(), &pool).await?)
    }
}

fn is_visible(ctx: &RequestContext, pool: &model::Pool) -> bool {
    ctx.scope().zip(pool.name.unless_default()).is_none_or(|(scope, name)| scope.pools.contains(name))
}

async fn show(services: &Services, pool: &model::Pool) -> Result<Pool> {
    let pools::PoolState { nodes, waiting, running } = pools::state(services, &pool.name).await?;
    Ok(Pool {
        name: pool.name.to_string(),
        uid: pool.name.uid(),
        unserved_since: pool.unserved_since.filter(|_| nodes.runners.is_empty()),
        runners: nodes.runners,
        sensor_nodes: nodes.sensors,
        waiting,
        running,
    })
}

/// Returns 403 if the caller names a pool and may not use it. The outcome of a template is checked for each execution.
pub(super) fn require_use(ctx: &RequestContext, setting: Option<&str>) -> Result<()> {
    match setting.map(str::parse::<PoolName>) {
        Some(Ok(pool)) if !pool.is_default() => {
            require_on(&ctx.identity, Permission::PoolUse, &Target::plain(pool.uid()))
        }
        Some(Err(_)) => require_usable(&ctx.identity, Permission::PoolUse),
        _ => Ok(()),
    }
}
