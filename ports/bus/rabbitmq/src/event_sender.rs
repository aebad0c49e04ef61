//! Sends the events of this process, in batches.
//!
//! The events of each [`Lane`] are numbered, so that receivers detect gaps. Without new events, a process sends its current
//! numbers regularly.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bus::{Event, Subscription, SubscriptionItem};
use futures::FutureExt;
use lapin::options::BasicPublishOptions;
use lapin::{BasicProperties, Channel};
use model::{Clock, SystemClock};
use serde_json::value::RawValue;
use tokio::time::{Instant, timeout_at};

use crate::Adapter;
use crate::connection::OpenConnection;
use crate::lane::Lane;
use crate::wire::{Batch, EncodedEvents, encode_event};

/// Limits of one message.
const MAX_BATCH_EVENTS: usize = 64;
const MAX_BATCH_BYTES: usize = 512 * 1024;
/// Time during which a message collects activity. Any other event is sent at once.
const COLLECTION_DELAY: Duration = Duration::from_millis(20);
/// Time after which a lane without new events sends its current number. It must be shorter than the grace period of
/// [`SequenceTracker`](crate::event_sequence::SequenceTracker).
const POSITION_INTERVAL: Duration = Duration::from_secs(2);
/// Interval between checks of a backlog in the outboxes.
const BACKLOG_CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// Events of this process that were not sent to the others yet.
pub(crate) struct UnsentEvents {
    events: Subscription,
    /// The item that ended the last batch.
    peeked: Option<SubscriptionItem>,
    lanes: [Position; Lane::ALL.len()],
}

struct Position {
    /// Number of the next event, counted from the start of this process.
    next: u64,
    /// Latest time for the next message.
    due: Instant,
    /// Events before the next message may be lost.
    after_gap: bool,
}

impl UnsentEvents {
    pub fn new(events: Subscription) -> Self {
        let lanes = Lane::ALL.map(|_| Position { next: 0, due: Instant::now(), after_gap: false });
        Self { events, peeked: None, lanes }
    }

    /// Makes each lane send its number at once. The lanes of dropped events are unknown, so they count in both.
    fn record_gap(&mut self, dropped: u64) {
        for position in &mut self.lanes {
            let next = position.next + dropped;
            *position = Position { next, due: Instant::now(), after_gap: next > 0 };
        }
    }

    /// Returns an event together with those that directly follow it in its lane.
    async fn collect(&mut self, lane: Lane, mut event: Arc<Event>) -> EncodedEvents {
        let (mut batch, mut bytes, send_at) = (Vec::new(), 0, Instant::now() + COLLECTION_DELAY);
        loop {
            // Counted before the next wait: if the connection ends then, the others notice that the event is lost.
            self.lanes[lane as usize].next += 1;
            let encoded = encode_event(&event).unwrap_or_else(|error| {
                tracing::error!(%error, "an event can't be encoded");
                // Receivers count it as lost.
                (event.topic(), RawValue::NULL.to_owned())
            });
            bytes += encoded.1.get().len();
            batch.push(encoded);
            let next = match lane {
                _ if batch.len() >= MAX_BATCH_EVENTS || bytes >= MAX_BATCH_BYTES => None,
                Lane::Activity => timeout_at(send_at, self.events.next()).await.ok(),
                Lane::Common => self.events.next().now_or_never(),
            };
            match next.flatten() {
                Some(SubscriptionItem::Event(next)) if Lane::for_event(&next) == lane => event = next,
                other => {
                    self.peeked = other;
                    return batch;
                }
            }
        }
    }
}

impl Adapter {
    /// Sends events over one connection until the bus is closed. Those in flight are lost when the connection ends.
    pub async fn send_events(&self, live: Arc<OpenConnection>) -> lapin::Result<()> {
        let channel = live.connection.lasting_channel().await?;
        let mut unsent = self.unsent_events.lock().await;
        unsent.record_gap(0);
        let mut backlog = 0;
        loop {
            // Recovery refills a queue only when it knows that the backlogs have shrunk.
            let has_changed = std::mem::replace(&mut backlog, self.outboxes.magnitude()) != backlog;
            let mut wake_at = Instant::now() + if backlog > 0 { BACKLOG_CHECK_INTERVAL } else { POSITION_INTERVAL };
            for lane in Lane::ALL {
                if unsent.lanes[lane as usize].due <= Instant::now() || (lane == Lane::Common && has_changed) {
                    self.send_batch(&channel, &mut unsent, lane, Vec::new()).await?;
                }
                wake_at = wake_at.min(unsent.lanes[lane as usize].due);
            }
            let next = match unsent.peeked.take() {
                None => timeout_at(wake_at, unsent.events.next()).await,
                peeked => Ok(peeked),
            };
            match next {
                Ok(Some(SubscriptionItem::Event(event))) => {
                    let lane = Lane::for_event(&event);
                    let events = unsent.collect(lane, event).await;
                    self.send_batch(&channel, &mut unsent, lane, events).await?;
                }
                Ok(Some(SubscriptionItem::Lost(dropped))) => {
                    unsent.record_gap(dropped);
                    metrics::counter!("squall_bus_events_dropped_total").increment(dropped);
                }
                Ok(None) => break,
                Err(_) => {}
            }
        }
        self.send_batch(&channel, &mut unsent, Lane::Common, Vec::new()).await?;
        // The broker answers when it has routed the channel's messages.
        channel.close(200, "done".into()).await
    }

    /// Sends the events that were counted last in their lane.
    async fn send_batch(
        &self,
        channel: &Channel,
        unsent: &mut UnsentEvents,
        lane: Lane,
        events: EncodedEvents,
    ) -> lapin::Result<()> {
        let position = &mut unsent.lanes[lane as usize];
        position.due = Instant::now() + POSITION_INTERVAL;
        let mut batch = Batch::new(position.next - events.len() as u64, events);
        batch.after_gap = std::mem::take(&mut position.after_gap);
        match lane {
            Lane::Common => batch.held = self.outboxes.counts(),
            Lane::Activity => batch.sent_at = Some(SystemClock.now()),
        }
        let body = serde_json::to_vec(&batch).map_err(io::Error::from)?;
        let properties = BasicProperties::default().with_app_id(lane.sender(&self.process).into());
        let (exchange, options) = (self.name("events").into(), BasicPublishOptions::default());
        channel.basic_publish(exchange, lane.routing_key().into(), options, &body, properties).await.map(drop)
    }
}
