//! Waiting for an execution to complete, for requests with `Prefer: wait`.

use std::time::Duration;

use bus::{Event, SubscriptionItem, Topic};
use domain::Services;
use model::{Execution, Id};
use store::StoreExt;
use tokio::time::timeout;

use super::hub::StreamHub;

/// Interval between reads of the execution, because its event may be lost.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

impl StreamHub {
    /// Returns when the execution has completed, `limit` has passed, or the node stops.
    pub(crate) async fn wait_for_completion(&self, services: &Services, id: Id, limit: Duration) {
        let is_completion = |event: &Event| matches!(event, Event::Execution(_, changed) if changed.id == id && changed.status.is_completed());
        let completed = async {
            let mut events = services.bus.subscribe(&[Topic::Execution]);
            let _listening = self.listening.join(services, &self.history).await;
            while !matches!(services.store.read::<Execution>(id).await, Ok(Some(now)) if now.status.is_completed()) {
                let announced = async {
                    while let Some(item) = events.next().await {
                        if matches!(item, SubscriptionItem::Event(event) if is_completion(&event)) {
                            break;
                        }
                    }
                };
                if timeout(CHECK_INTERVAL, announced).await.is_ok() {
                    break;
                }
            }
        };
        self.stopping.run_until_cancelled(timeout(limit, completed)).await;
    }
}
