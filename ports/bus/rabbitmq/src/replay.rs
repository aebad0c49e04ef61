//! Reads the latest activity from the broker, for a stream that resumes on a node that wasn't listening.
//!
//! One bounded queue keeps it for the whole cluster, so it outlasts the node that sent it. A reader acknowledges nothing,
//! and the messages return to their places when it disconnects. The broker serves one reader at a time.

use std::io;
use std::sync::Arc;
use std::time::Instant;

use bus::SubscriptionItem;
use futures::StreamExt;
use lapin::message::Delivery;
use lapin::options::{BasicConsumeOptions, BasicPublishOptions};
use lapin::types::{FieldTable, ShortString};
use lapin::{BasicProperties, Consumer};
use model::{Clock, SystemClock, Timestamp};
use tokio::time::timeout;

use crate::Adapter;
use crate::error::{CallError, Disconnected};
use crate::event_sequence::SequenceTracker;
use crate::session::Session;
use crate::topology::MAX_RECENT_BYTES;
use crate::wire::{decode_batch, decode_event};

impl Adapter {
    /// Implements [`bus::Listener::replay`].
    pub async fn replay(
        self: &Arc<Self>,
        each: &(dyn Fn(Timestamp, SubscriptionItem) + Sync),
    ) -> Result<(), CallError> {
        // The task closes its connection even if the caller stops waiting.
        let adapter = self.clone();
        let fetching = self.tasks.spawn(async move { adapter.fetch_recent().await });
        let messages = fetching.await??;
        let now = Instant::now();
        let (mut sequences, mut after_gap) = (SequenceTracker::new(now), true);
        for message in messages {
            // The end marks of earlier readers have no sender.
            let Some(from) = message.properties.app_id() else { continue };
            let Some((at, batch)) = decode_batch(&message.data).ok().and_then(|batch| Some((batch.sent_at?, batch)))
            else {
                after_gap = true;
                continue;
            };
            let lost = sequences.record_batch(from.as_str(), &batch, now).max(std::mem::take(&mut after_gap).into());
            if lost > 0 {
                each(at, SubscriptionItem::Lost(lost));
            }
            for (_, raw) in batch.events {
                each(at, decode_event(raw).map(Arc::new).map_or(SubscriptionItem::Lost(1), SubscriptionItem::Event));
            }
            tokio::task::yield_now().await;
        }
        if after_gap {
            each(SystemClock.now(), SubscriptionItem::Lost(1));
        }
        Ok(())
    }

    async fn fetch_recent(&self) -> Result<Vec<Delivery>, CallError> {
        let broker = self.consuming.borrow().as_ref().map_err(Disconnected::clone)?.broker.clone();
        if self.has_outage() {
            return Err(CallError::ReplayBlocked);
        }
        let session = Session::new(self.connect(&broker, format!("squall {} (replay)", self.options.node)).await?);
        // Dropped after the connection: the next reader would otherwise begin before the messages have returned.
        let mut consumer = None;
        let read = timeout(self.options.deadline, self.read_to_end(&session, &mut consumer)).await;
        session.end().await;
        Ok(read.map_err(|_| CallError::TimedOut)??)
    }

    /// Appends a mark to the queue, and returns the messages before it.
    async fn read_to_end(&self, session: &Session, consumer: &mut Option<Consumer>) -> lapin::Result<Vec<Delivery>> {
        let (channel, queue) = (session.lasting_channel().await?, ShortString::from(self.name("recent")));
        let consuming =
            channel.basic_consume(queue.clone(), "".into(), BasicConsumeOptions::default(), FieldTable::default());
        let consumer = consumer.insert(consuming.await?);
        let mark = ShortString::from(format!("{:016x}", rand::random::<u64>()));
        let properties = BasicProperties::default().with_message_id(mark.clone());
        channel.basic_publish("".into(), queue, BasicPublishOptions::default(), b"{}", properties).await?;
        let (mut messages, mut bytes) = (Vec::new(), 0);
        // The mark itself is dropped if the queue overflows while another reader has its turn.
        while bytes <= 2 * MAX_RECENT_BYTES as usize
            && let Some(message) = consumer.next().await.transpose()?
        {
            if message.properties.message_id().as_ref() == Some(&mark) {
                return Ok(messages);
            }
            bytes += message.data.len();
            messages.push(message);
        }
        Err(io::Error::other("the end of the queue was not found").into())
    }
}
