//! Follows the changes of some collections.

use std::time::Duration;

use model::Id;

use crate::{Bus, Event, Subscription, SubscriptionItem, Topic};

/// Time after a change within which further ones are handled with it.
const BATCH_DELAY: Duration = Duration::from_millis(30);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ContentChange {
    Document(Id),
    /// Events were lost, so any document may have changed.
    Unknown,
}

#[derive(Debug)]
pub struct ContentChanges {
    events: Subscription,
    collections: Vec<&'static str>,
}

impl ContentChanges {
    pub fn new(bus: &dyn Bus, collections: &[&'static str]) -> Self {
        Self { events: bus.subscribe(&[Topic::Content]), collections: collections.to_vec() }
    }

    /// Waits for the next change; forever if the bus is closed. Cancel safe.
    pub async fn next(&mut self) -> ContentChange {
        while let Some(item) = self.events.next().await {
            let SubscriptionItem::Event(event) = item else { return ContentChange::Unknown };
            if let Event::Content { collection, id, .. } = &*event
                && self.collections.contains(&collection.as_str())
            {
                return ContentChange::Document(*id);
            }
        }
        std::future::pending().await
    }

    /// Waits for a change and for those that follow it at once. A caller that drops this must read everything again.
    pub async fn next_batch(&mut self) {
        self.next().await;
        let end = tokio::time::Instant::now() + BATCH_DELAY;
        while tokio::time::Instant::now() < end && tokio::time::timeout_at(end, self.next()).await.is_ok() {}
    }
}
