//! The gauges of the outbox. They are read from the store, so they also show that no node is sending.

use std::time::Duration;

use domain::{Services, outbox};
use model::OutboxMessage;
use model::outbox::Lane;
use store::{StoreError, StoreExt};

pub async fn sample(services: &Services) -> Result<(), StoreError> {
    let (store, mut waiting, mut wait) = (&services.store, 0, Duration::ZERO);
    for query in Lane::ALL.map(outbox::waiting) {
        if let Some(oldest) = store.find_first::<OutboxMessage>(&query).await? {
            wait = wait.max(services.now().saturating_duration_since(oldest.queued_at()));
            waiting += store.count_all::<OutboxMessage>(&query).await?;
        }
    }
    let undelivered = store.count_all::<OutboxMessage>(&outbox::undelivered()).await?;
    metrics::gauge!("squall_messages_oldest_wait_seconds").set(wait.as_secs_f64());
    metrics::gauge!("squall_messages_undelivered").set(undelivered as f64);
    metrics::gauge!("squall_messages_waiting").set(waiting as f64);
    Ok(())
}
