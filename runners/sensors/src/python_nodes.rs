//! Keeps Python sensors off nodes that have no Python.

use std::collections::BTreeSet;

use model::SensorType;
use store::{Query, Store, StoreError, StoreExt};

use super::partition::Pins;

/// Restricts the Python sensors among `sensors` to the nodes `with_python`. A sensor that its partition allows on none
/// of them stays as it is, so that it fails with the reason.
pub async fn restrict_to_python_nodes(
    store: &dyn Store,
    sensors: &BTreeSet<String>,
    with_python: &BTreeSet<String>,
    pins: &mut Pins,
) -> Result<(), StoreError> {
    let all = store.find_all::<SensorType>(&Query::all()).await?;
    for sensor in
        all.iter().filter(|sensor| sensors.contains(&sensor.reference) && sensor.artifact_uri.ends_with(".py"))
    {
        let nodes = pins.get(&sensor.reference).map_or_else(|| with_python.clone(), |pinned| pinned & with_python);
        if !nodes.is_empty() {
            pins.insert(sensor.reference.clone(), nodes);
        }
    }
    Ok(())
}
