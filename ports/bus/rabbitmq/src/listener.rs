//! Binds the queue of this process to the lane of activity while it has a [`Listener`].

use std::time::Instant;

use async_trait::async_trait;
use bus::{BusError, Listener, SubscriptionItem};
use lapin::types::{FieldTable, ShortString};
use model::Timestamp;
use tokio::time::timeout;

use crate::connection::{OpenConnection, in_time};
use crate::lane::Lane;
use crate::topology::bind;
use crate::{Adapter, RabbitBus};

#[derive(Debug, Default)]
pub(crate) struct Listeners {
    count: usize,
    is_bound: bool,
    /// A listener went on without the binding, so subscribers are told of a loss once it exists.
    is_late: bool,
    pub binding_began: Option<Instant>,
}

#[derive(Debug)]
pub(crate) struct RabbitListener(RabbitBus);

impl RabbitListener {
    pub fn new(bus: RabbitBus) -> Self {
        bus.0.listeners.send_modify(|listeners| listeners.count += 1);
        Self(bus)
    }
}

impl Drop for RabbitListener {
    fn drop(&mut self) {
        self.0.0.listeners.send_modify(|listeners| listeners.count -= 1);
    }
}

#[async_trait]
impl Listener for RabbitListener {
    async fn ready(&self) {
        let adapter = &self.0.0;
        if !adapter.has_outage() {
            let mut changes = adapter.listeners.subscribe();
            let _ = timeout(adapter.options.deadline, changes.wait_for(|listeners| listeners.is_bound)).await;
        }
        adapter.listeners.send_modify(|listeners| listeners.is_late |= !listeners.is_bound);
    }

    async fn replay(&self, each: &(dyn Fn(Timestamp, SubscriptionItem) + Sync)) -> Result<(), BusError> {
        Ok(self.0.0.replay(each).await?)
    }
}

impl Adapter {
    /// Binds and unbinds a new queue as listeners come and go, until the connection fails.
    pub async fn follow_listeners(&self, live: &OpenConnection, inbox: ShortString) -> lapin::Result<()> {
        self.listeners.send_modify(|listeners| (listeners.is_bound, listeners.is_late) = (false, listeners.count > 0));
        // The broker delivers nothing on a channel while it changes a binding there.
        let channel = in_time(live.connection.lasting_channel()).await?;
        let (exchange, key) = (self.name("lanes"), Lane::Activity.routing_key());
        let mut changes = self.listeners.subscribe();
        while changes.wait_for(|listeners| listeners.count > 0).await.is_ok() {
            self.listeners.send_modify(|listeners| listeners.binding_began = Some(Instant::now()));
            in_time(bind(&channel, inbox.as_str(), &exchange, key)).await?;
            self.listeners.send_modify(|listeners| {
                listeners.is_bound = true;
                if std::mem::take(&mut listeners.is_late) {
                    self.report_lost_events(Lane::Activity, 1);
                }
            });
            // Decided under the lock, so that no listener relies on a binding that is being removed.
            let release = |listeners: &mut Listeners| {
                listeners.is_bound = listeners.count > 0;
                !listeners.is_bound
            };
            while !self.listeners.send_if_modified(release) && changes.changed().await.is_ok() {}
            let unbinding =
                channel.queue_unbind(inbox.clone(), exchange.as_str().into(), key.into(), FieldTable::default());
            in_time(unbinding).await?;
        }
        Ok(())
    }
}
