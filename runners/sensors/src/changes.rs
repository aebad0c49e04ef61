//! Notifications of changes to the content that sensors depend on.

use std::time::Duration;

use bus::{Bus, Event, Subscription, SubscriptionItem, Topic};
use tokio::time::timeout;

/// Delay after an event, so that changes in quick succession are handled together.
const DEBOUNCE_DELAY: Duration = Duration::from_millis(30);

/// Events about changes to some collections.
pub struct ContentChanges {
    events: Subscription,
    collections: &'static [&'static str],
}

impl ContentChanges {
    pub fn new(bus: &dyn Bus, collections: &'static [&'static str]) -> Self {
        Self { events: bus.subscribe(&[Topic::Content]), collections }
    }

    /// Waits until something may have changed; forever if the bus is closed. If this is dropped before it completes, a
    /// change may be missed, so that the caller must read everything again.
    pub async fn next(&mut self) {
        self.next_event().await;
        let _ = timeout(DEBOUNCE_DELAY, async {
            loop {
                self.next_event().await;
            }
        })
        .await;
    }

    async fn next_event(&mut self) {
        loop {
            match self.events.next().await {
                None => std::future::pending().await,
                Some(SubscriptionItem::Lost(_)) => return,
                Some(SubscriptionItem::Event(event)) => {
                    if let Event::Content { collection, .. } = &*event
                        && self.collections.contains(&collection.as_str())
                    {
                        return;
                    }
                }
            }
        }
    }
}
