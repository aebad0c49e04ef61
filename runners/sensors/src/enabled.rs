//! Enabled sensors, reported to the group that assigns them to nodes.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::time::Duration;

use bus::{Bus, ContentChanges};
use model::{Config, Pack, Resource, SensorType};
use store::{Query, Store, StoreError, StoreExt};
use tokio_util::sync::CancellationToken;

/// Interval between reads of the store, in addition to those after events.
const RECONCILE_INTERVAL: Duration = Duration::from_secs(30);
/// Delay before the next attempt after a failure.
const RETRY_DELAY: Duration = Duration::from_millis(500);

/// Packs and their configurations may name the pools of sensors.
const WATCHED: [&str; 3] = [SensorType::COLLECTION.name, Pack::COLLECTION.name, Config::COLLECTION.name];

pub async fn enabled_sensors(store: &dyn Store) -> Result<BTreeSet<String>, StoreError> {
    let found = store.find_all::<SensorType>(&Query::eq("enabled", true)).await?;
    Ok(found.into_iter().map(|sensor| sensor.doc.reference).collect())
}

/// Calls `want` with the refs of all enabled sensors: at the start, after changes, and every 30 s. If `want` fails, it
/// is called again soon. It is not called while the store can't be read.
pub async fn watch_enabled_sensors<F, A, E>(store: &dyn Store, bus: &dyn Bus, want: F, cancel: CancellationToken)
where
    F: Fn(BTreeSet<String>) -> A + Send,
    A: Future<Output = Result<(), E>> + Send,
    E: Display,
{
    let mut changes = ContentChanges::new(bus, &WATCHED);
    let watch = async {
        loop {
            let reported = async {
                let sensors = enabled_sensors(store).await.map_err(|error| error.to_string())?;
                want(sensors).await.map_err(|error| error.to_string())
            };
            let pause = match reported.await {
                Ok(()) => RECONCILE_INTERVAL,
                Err(error) => {
                    tracing::debug!(error, "can't report the enabled sensors");
                    RETRY_DELAY
                }
            };
            tokio::select! {
                () = changes.next_batch() => {}
                () = tokio::time::sleep(pause) => {}
            }
        }
    };
    tokio::select! {
        () = cancel.cancelled() => {}
        () = watch => {}
    }
}
