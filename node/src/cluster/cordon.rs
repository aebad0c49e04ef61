//! Follows this node's cordon in the store.

use std::sync::Arc;
use std::time::Duration;

use bus::ContentChanges;
use domain::Services;
use model::{Cordon, Resource, Timestamp};
use store::{Store, StoreError, StoreExt};
use tokio::sync::watch;

use crate::health::NodeReadiness;
use crate::membership::Membership;

/// Interval between reads without an event. A new session of a cordoned node also drains within this time.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Returns the time of a node's cordon, if it has one.
pub async fn read(store: &dyn Store, node: &str) -> Result<Option<Timestamp>, StoreError> {
    Ok(store.read::<Cordon>(Cordon::derive_id(node)).await?.map(|cordon| cordon.at))
}

/// Publishes the cordon to the runners, and lets the session drain while there is one. Never returns.
pub async fn follow(services: Arc<Services>, membership: Arc<Membership>, readiness: Arc<NodeReadiness>) {
    let (mut changes, mut sessions) =
        (ContentChanges::new(&*services.bus, &[Cordon::COLLECTION.name]), membership.group.session());
    loop {
        match read(&*services.store, &membership.name).await {
            Ok(cordoned_at) => publish(&readiness.cordon, cordoned_at),
            Err(error) => tracing::debug!(%error, "the node's cordon can't be read"),
        }
        // A node that is stopping drains for that reason.
        let is_draining = readiness.cordon.borrow().is_some() || gateway::Readiness::is_stopping(&*readiness);
        if let Err(error) = membership.group.set_draining(is_draining).await {
            tracing::debug!(%error, "the group doesn't know of the node's cordon yet");
        }
        tokio::select! {
            _ = changes.next() => {}
            Ok(()) = sessions.changed() => {}
            () = tokio::time::sleep(CHECK_INTERVAL) => {}
        }
    }
}

pub fn publish(cordon: &watch::Sender<Option<Timestamp>>, cordoned_at: Option<Timestamp>) {
    if cordon.send_if_modified(|known| std::mem::replace(known, cordoned_at) != cordoned_at) {
        match cordoned_at {
            Some(_) => tracing::warn!("the node is cordoned: it takes no new work until `squall cluster uncordon`"),
            None => tracing::info!("the node takes work again"),
        }
    }
}
