//! Receives the events of other processes, and reports lost ones to the subscribers.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use futures::StreamExt;
use lapin::Consumer;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicConsumeOptions, BasicQosOptions};
use lapin::types::FieldTable;
use model::Backoff;
use tokio::time::sleep;

use crate::Adapter;
use crate::connection::{OpenConnection, in_time};
use crate::event_sequence::SequenceTracker;
use crate::lane::Lane;
use crate::topology::declare_inbox;
use crate::wire::{decode_batch, decode_event, decode_topic};

/// Number of unacknowledged messages that the broker may send.
const PREFETCH: u16 = 64;
/// First and longest interval at which events count as lost while none can arrive.
const FIRST_LOSS_INTERVAL: Duration = Duration::from_millis(500);
const MAX_LOSS_INTERVAL: Duration = Duration::from_secs(10);

impl Adapter {
    /// Receives the events of other processes over one connection.
    pub async fn receive_events(&self, live: &OpenConnection) -> lapin::Result<()> {
        let channel = in_time(live.connection.lasting_channel()).await?;
        let subscribing = async {
            channel.basic_qos(PREFETCH, BasicQosOptions::default()).await?;
            let queue = declare_inbox(&channel, &self.name("lanes")).await?;
            let options = BasicConsumeOptions { exclusive: true, ..Default::default() };
            channel.basic_consume(queue.into(), "".into(), options, FieldTable::default()).await
        };
        let mut inbox = in_time(subscribing).await?;
        // Events before this moment may have been missed.
        self.report_lost_events(Lane::Common, 1);
        live.receives_events.store(true, Ordering::Release);
        tokio::select! {
            ended = self.follow_listeners(live, inbox.queue()) => ended,
            ended = self.read_inbox(&mut inbox) => ended,
        }
    }

    async fn read_inbox(&self, inbox: &mut Consumer) -> lapin::Result<()> {
        let mut sequences = Lane::ALL.map(|_| SequenceTracker::new(Instant::now()));
        let mut last_binding = None;
        while let Some(message) = inbox.next().await {
            let message = message?;
            let (lane, binding) = (Lane::for_message(&message), self.listeners.borrow().binding_began);
            metrics::counter!("squall_bus_event_bytes_received_total").increment(message.data.len() as u64);
            // Activity that nobody listened to isn't lost.
            if std::mem::replace(&mut last_binding, binding) != binding {
                sequences[Lane::Activity as usize] = SequenceTracker::new(Instant::now());
            }
            self.deliver_events(&message, lane, &mut sequences[lane as usize]);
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
                self.report_lost_events(Lane::Common, 1);
                sleep(intervals.next_delay()).await;
            }
        }
    }

    /// Returns `true` if this process has no connection for events, or the broker takes none. An alarm blocks the
    /// publishers of all processes, and each notices that when it sends its current number.
    pub fn has_outage(&self) -> bool {
        self.consuming.borrow().is_err() || self.publishing.borrow().as_ref().is_ok_and(|live| live.is_blocked())
    }

    pub fn report_lost_events(&self, lane: Lane, lost: u64) {
        for &topic in lane.topics() {
            self.local.fanout().report_lost(topic, lost);
        }
    }

    fn deliver_events(&self, message: &Delivery, lane: Lane, sequences: &mut SequenceTracker) {
        let Some(from) =
            message.properties.app_id().as_ref().filter(|from| from.as_str() != lane.sender(&self.process))
        else {
            return;
        };
        let batch = match decode_batch(&message.data) {
            Ok(batch) => batch,
            Err(error) => {
                tracing::warn!(%error, %from, "events of another node can't be read");
                return self.report_lost_events(lane, 1);
            }
        };
        let lost = sequences.record_batch(from.as_str(), &batch, Instant::now());
        if lane == Lane::Common {
            self.outboxes.record_peer(from.as_str(), batch.held);
        }
        if lost > 0 {
            tracing::warn!(lost, %from, "events of another node were lost");
            metrics::counter!("squall_bus_events_lost_total").increment(lost);
            self.report_lost_events(lane, lost);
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
