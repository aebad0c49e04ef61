//! Assigns sensors to the nodes of their pools.

use std::collections::{BTreeMap, BTreeSet};

use domain::executions::pools;
use domain::{DomainError, Services};
use model::{Config, Pack, PoolName, SensorType};
use store::{Query, StoreError, StoreExt};

use super::partition::Pins;

/// Pools by the name of the node that serves them.
pub type NodePools = BTreeMap<String, BTreeSet<PoolName>>;

/// Restricts `sensors` to the nodes of their pools. A sensor that has no such node stays as it is: the node that gets it
/// doesn't start it, and reports the reason.
pub async fn restrict_to_pools(
    services: &Services,
    sensors: &BTreeSet<String>,
    nodes: &NodePools,
    pins: &mut Pins,
) -> Result<(), StoreError> {
    // The catalog learns of other nodes' changes separately, and possibly later.
    services.catalog.forget::<Pack>();
    services.catalog.forget::<Config>();
    let mut all = services.store.find_all::<SensorType>(&Query::all()).await?;
    all.retain(|sensor| sensors.contains(&sensor.reference));
    for sensor in all {
        let pool = match pools::sensor_pool(services, &sensor).await {
            Ok(pool) => pool,
            Err(DomainError::Store(error)) => return Err(error),
            Err(_) => continue,
        };
        let serving = nodes.iter().filter(|(_, pools)| pools.contains(&pool)).map(|(node, _)| node.clone());
        let pinned = pins.get(&sensor.reference);
        let permitted: BTreeSet<String> =
            serving.filter(|node| pinned.is_none_or(|pinned| pinned.contains(node))).collect();
        // Sensors without a restriction are balanced better.
        if !permitted.is_empty() && permitted.len() < nodes.len() {
            pins.insert(sensor.doc.reference, permitted);
        }
    }
    Ok(())
}
