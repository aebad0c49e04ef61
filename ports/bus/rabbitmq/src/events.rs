//! Events between processes, in batches.
//!
//! Each process numbers its events, so that the others detect gaps and report lost events to their subscribers. Without
//! new events, a process sends its current number regularly.

use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use bus::{Event, Subscription, SubscriptionItem, Topic};
use futures::{FutureExt, StreamExt};
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions};
use lapin::types::FieldTable;
use model::Backoff;
use serde_json::value::RawValue;
use tokio::time::{sleep, timeout, timeout_at};

use crate::Adapter;
use crate::connection::{OpenConnection, in_time};
use crate::event_sequence::SequenceTracker;
use crate::topology::declare_inbox;
use crate::wire::{decode_batch, decode_event, decode_topic, encode_batch, encode_event};

/// Limits of one message.
const MAX_BATCH_EVENTS: usize = 64;
const MAX_BATCH_BYTES: usize = 512 * 1024;
/// Time during which a message collects events that only stream clients get. Any other event is sent at once.
const COLLECTION_DELAY: Duration = Duration::from_millis(20);
/// Time after which a process without new events sends its current number. It must be shorter than the grace period of
/// [`SequenceTracker`].
const POSITION_INTERVAL: Duration = Duration::from_secs(2);
/// Number of unacknowledged messages that the broker may send.
const PREFETCH: u16 = 64;
/// First and longest interval at which events count as lost while none can arrive.
const FIRST_LOSS_INTERVAL: Duration = Duration::from_millis(500);
const MAX_LOSS_INTERVAL: Duration = Duration::from_secs(10);

/// Events of this process that were not sent to the others yet.
pub(crate) struct UnsentEvents {
    pub events: Subscription,
    /// Number of the next event, counted from the start of this process.
    pub next: u64,
}

impl Adapter {
    /// Sends the events of this process over one connection until the bus is closed. Those in flight are lost when the
    /// connection ends.
    pub async fn send_events(&self, live: Arc<OpenConnection>) -> lapin::Result<()> {
        let channel = live.connection.create_channel().await?;
        let mut unsent = self.unsent_events.lock().await;
        let UnsentEvents { events, next } = &mut *unsent;
        // The first message tells the others at once how many events they missed.
        let mut max_wait = Duration::ZERO;
        loop {
            let (first, mut batch, mut bytes, mut can_wait) = (*next, Vec::new(), 0, true);
            let mut received = timeout(max_wait, events.next()).await.ok();
            let send_at = tokio::time::Instant::now() + COLLECTION_DELAY;
            while let Some(Some(SubscriptionItem::Event(event))) = received {
                // Counted before the next wait: if the connection ends then, the others notice that the event is lost.
                *next += 1;
                can_wait &= matches!(event.topic(), Topic::Execution | Topic::Output);
                let event = encode(&event);
                bytes += event.1.get().len();
                batch.push(event);
                let is_full = batch.len() >= MAX_BATCH_EVENTS || bytes >= MAX_BATCH_BYTES;
                received = match (is_full, can_wait) {
                    (true, _) => None,
                    (false, true) => timeout_at(send_at, events.next()).await.ok(),
                    (false, false) => events.next().now_or_never(),
                };
            }
            if let Some(Some(SubscriptionItem::Lost(dropped))) = received {
                *next += dropped;
                metrics::counter!("squall_bus_events_dropped_total").increment(dropped);
            }
            let body = encode_batch(first, &batch, self.outboxes.counts()).map_err(io::Error::from)?;
            let properties = BasicProperties::default().with_app_id(self.process.as_str().into());
            let (exchange, options) = (self.name("events").into(), BasicPublishOptions::default());
            channel.basic_publish(exchange, "".into(), options, &body, properties).await?;
            if matches!(received, Some(None)) {
                return Ok(());
            }
            max_wait = POSITION_INTERVAL;
        }
    }

    /// Receives the events of other processes over one connection.
    pub async fn receive_events(&self, live: &OpenConnection) -> lapin::Result<()> {
        let channel = in_time(live.connection.consuming_channel()).await?;
        let subscribing = async {
            channel.basic_qos(PREFETCH, BasicQosOptions::default()).await?;
            let queue = declare_inbox(&channel, &self.name("events")).await?;
            let options = BasicConsumeOptions { exclusive: true, ..Default::default() };
            channel.basic_consume(queue.into(), "".into(), options, FieldTable::default()).await
        };
        let mut consumer = in_time(subscribing).await?;
        let mut sequences = SequenceTracker::new(Instant::now());
        // Events before this moment may have been missed.
        self.report_lost_events(1);
        live.receives_events.store(true, Ordering::Release);
        while let Some(message) = consumer.next().await {
            let message = message?;
            self.deliver_events(&message, &mut sequences);
            message.acker.ack(BasicAckOptions::default()).await?;
        }
        Ok(())
    }

    /// Reports lost events again and again while none can arrive, so that subscribers look in the store for what other
    /// nodes have changed or canceled. Never returns.
    pub async fn report_outages(&self) {
        loop {
            let mut intervals = Backoff::new(FIRST_LOSS_INTERVAL, MAX_LOSS_INTERVAL);
            sleep(intervals.next_delay()).await;
            while self.has_outage() {
                self.report_lost_events(1);
                sleep(intervals.next_delay()).await;
            }
        }
    }

    /// Returns `true` if this process has no connection for events, or the broker takes none. An alarm blocks the
    /// publishers of all processes, and each notices that when it sends its current number.
    fn has_outage(&self) -> bool {
        self.consuming.borrow().is_err() || self.publishing.borrow().as_ref().is_ok_and(|live| live.is_blocked())
    }

    fn report_lost_events(&self, lost: u64) {
        for topic in Topic::ALL {
            self.local.fanout().report_lost(topic, lost);
        }
    }

    fn deliver_events(&self, message: &Delivery, sequences: &mut SequenceTracker) {
        let Some(from) = message.properties.app_id().as_ref().filter(|from| from.as_str() != self.process) else {
            return;
        };
        let batch = match decode_batch(&message.data) {
            Ok(batch) => batch,
            Err(error) => {
                tracing::warn!(%error, %from, "events of another node can't be read");
                return self.report_lost_events(1);
            }
        };
        self.outboxes.record_peer(from.as_str(), batch.held);
        let lost = sequences.record(from.as_str(), batch.first, batch.events.len() as u64, Instant::now());
        if lost > 0 {
            tracing::warn!(lost, %from, "events of another node were lost");
            metrics::counter!("squall_bus_events_lost_total").increment(lost);
            self.report_lost_events(lost);
        }
        let fanout = self.local.fanout();
        for (topic, raw) in batch.events {
            let Some(topic) = decode_topic(topic).filter(|topic| fanout.has_subscribers(*topic)) else { continue };
            match decode_event(raw) {
                Ok(event) => fanout.publish(&Arc::new(event)),
                Err(error) => {
                    tracing::warn!(%error, %from, "an event of another node can't be read");
                    fanout.report_lost(topic, 1);
                }
            }
        }
    }
}

/// Encodes an event. If that fails, `null` takes its place, and receivers count the event as lost.
fn encode(event: &Event) -> (Topic, Box<RawValue>) {
    encode_event(event).unwrap_or_else(|error| {
        tracing::error!(%error, "an event can't be encoded");
        (event.topic(), RawValue::NULL.to_owned())
    })
}
