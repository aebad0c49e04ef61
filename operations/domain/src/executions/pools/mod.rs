//! Pools: which ones exist, which nodes serve them, and how much work they have.
//!
//! An execution gets its pool when it is requested, and keeps it. The bus delivers it to a node of that pool, and the
//! runner checks the pool again before it claims the execution.

pub(crate) mod template;

use std::time::Duration;

use model::{Execution, Pool, PoolName, Resource, Status, Timestamp};
use store::{Condition, Query, StoreError, StoreExt};

use crate::executions::record::unfinished;
use crate::{DomainError, Feature, Result, Services};
pub use template::sensor_pool;

/// Maximum number of executions that are counted for each pool and status.
const MAX_COUNT: u64 = 100_000;

/// Time that a runner has to end the processes of a lost attempt.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(120);

/// Names of the nodes of a pool, by role.
#[derive(Debug, Clone, Default)]
pub struct PoolNodes {
    pub runners: Vec<String>,
    pub sensors: Vec<String>,
}

#[derive(Debug, Clone)]
pub struct PoolState {
    pub nodes: PoolNodes,
    /// Number of executions that are due and wait for a runner.
    pub waiting: u64,
    pub running: u64,
}

/// Stores the pools of this node, so that requests may name them from now on.
pub async fn register(services: &Services) -> Result<(), StoreError> {
    for name in services.settings.pools.iter().filter(|name| !name.is_default()) {
        let pool = Pool::new(name.clone());
        services.store.insert_or_ignore(&pool).await?;
        services.publish_change::<Pool>(pool.id);
    }
    Ok(())
}

/// Returns a pool, unless no node has ever served it.
pub async fn find(services: &Services, name: &PoolName) -> Result<Option<Pool>, StoreError> {
    if let Some(pool) = services.catalog.pools().await?.iter().find(|pool| pool.name == *name) {
        return Ok(Some(pool.clone()));
    }
    // Its first node may have started a moment ago.
    Ok(services.store.read::<Pool>(Pool::new(name.clone()).id).await?.map(|pool| pool.doc))
}

/// Fails unless a node has served the pool.
pub async fn require_known(services: &Services, name: &PoolName) -> Result<()> {
    find(services, name)
        .await?
        .map(drop)
        .ok_or_else(|| invalid(format!("Pool \"{name}\" doesn't exist: no node has ever listed it in runners.pools.")))
}

/// Checks the `pool` of a pack, action, sensor or rule, unless it is a template.
pub fn check_setting(setting: Option<&str>) -> Result<()> {
    setting.filter(|text| !expr::is_template(text)).map_or(Ok(()), |name| parse(name).map(drop))
}

/// Fails if a pool is set while some node would ignore it.
pub fn require_support(services: &Services, has_pool: bool) -> Result<()> {
    if has_pool { services.require(Feature::POOLS) } else { Ok(()) }
}

/// Returns `false` if it is known that no node takes executions of the pool.
pub fn has_runner(services: &Services, pool: &PoolName) -> bool {
    services.nodes.as_ref().is_none_or(|nodes| nodes.has_runner(pool))
}

/// Returns the time at which an execution fails unless its pool gets a runner; `None` if the pool has one.
pub fn deadline(services: &Services, pool: &Pool, execution: &Execution) -> Option<Timestamp> {
    let since = pool.unserved_since?.max(execution.check_at?).max(execution.earliest_start());
    let timeout = services.settings.pool_timeout;
    Some(since.saturating_add(if execution.lost_node().is_some() { timeout.min(STOP_TIMEOUT) } else { timeout }))
}

/// Returns the condition for the executions of a pool. There is none while it is the only pool, which spares queries from
/// reading documents.
pub async fn condition(services: &Services, pool: &PoolName) -> Result<Option<Condition>, StoreError> {
    Ok(match pool.unless_default() {
        Some(name) => Some(Condition::Eq("pool", name.into())),
        None => (services.catalog.pools().await?.len() > 1).then_some(Condition::Absent("pool")),
    })
}

pub async fn state(services: &Services, pool: &PoolName) -> Result<PoolState, StoreError> {
    let in_pool = condition(services, pool).await?;
    let count = |mut query: Query| {
        query.conds.extend(in_pool.clone());
        async move { services.store.count_up_to(Execution::COLLECTION, &query, MAX_COUNT).await }
    };
    let (queued, due, running) = futures::try_join!(
        count(unfinished::with_status(unfinished::QUEUED)),
        count(unfinished::postponed(services).and(Condition::Le("check_at", services.now().into()))),
        count(Query::eq("status", Status::Running)),
    )?;
    let nodes = services.nodes.as_ref().map(|nodes| nodes.pool_nodes(pool)).unwrap_or_default();
    Ok(PoolState { nodes, waiting: queued + due, running })
}

pub(crate) fn parse(name: &str) -> Result<PoolName> {
    name.parse().map_err(|error| invalid(format!("Invalid pool \"{name:.100}\": {error}.")))
}

fn invalid(text: String) -> DomainError {
    DomainError::InvalidField { field: "pool".to_owned(), text }
}
