//! Detection of the times in which the bus carries no jobs between this node and the others.

use bus::{Bus, Subscription, SubscriptionItem, Topic};
use futures::FutureExt;

/// A bus keeps reporting lost events during an outage, so its health is checked only after such a report.
pub(super) struct BusOutage<'a> {
    bus: &'a dyn Bus,
    events: Subscription,
    /// `true` until a health check has passed.
    is_suspected: bool,
}

impl<'a> BusOutage<'a> {
    pub(super) fn new(bus: &'a dyn Bus) -> Self {
        // All topics get the reports, and this one has the fewest events.
        Self { bus, events: bus.subscribe(&[Topic::Alias]), is_suspected: true }
    }

    pub(super) async fn is_ongoing(&mut self) -> bool {
        while let Some(item) = self.events.next().now_or_never().flatten() {
            self.is_suspected |= matches!(item, SubscriptionItem::Lost(_));
        }
        self.is_suspected = self.is_suspected && self.bus.health_check().await.is_err();
        self.is_suspected
    }
}
