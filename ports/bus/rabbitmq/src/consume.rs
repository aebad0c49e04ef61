//! Moving messages from a queue of the broker to one of this process.

use std::collections::VecDeque;
use std::time::{Duration, Instant};

use bus::JobQueue;
use futures::StreamExt;
use futures::stream::SelectAll;
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicCancelOptions, BasicConsumeOptions, BasicQosOptions, BasicRejectOptions, QueueDeclareOptions,
};
use lapin::types::{DeliveryTag, FieldTable};
use tokio::time::{sleep, timeout};

use crate::connection::{OpenConnection, in_time};
use crate::error::CallError;

/// Interval between checks of slots and messages.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
/// Time without a message after which the broker is asked whether any wait. If they do twice in a row, it has lost the
/// consumer, which can happen in RabbitMQ 3.10 when the queue's leader changes.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const LENGTH_QUERY_TIMEOUT: Duration = Duration::from_secs(1);

impl OpenConnection {
    /// Receives messages until the broker ends that. A message that `decode` can't read becomes a dead letter.
    ///
    /// The broker sends as many unacknowledged messages as the consumers of `local` have slots. As many stay
    /// unacknowledged as jobs are here, also jobs of this process, so it sends others only for free slots. A message isn't
    /// tied to its job: if this process dies, recovery finds the jobs that no message brings back.
    pub async fn receive<T>(
        &self,
        queue: &str,
        local: &JobQueue<T>,
        decode: impl Fn(&Delivery) -> Option<T>,
        max_ack_delay: Duration,
    ) -> lapin::Result<()> {
        let channel = in_time(self.connection.lasting_channel()).await?;
        let (mut consumers, mut tag, mut prefetch) = (SelectAll::new(), None, 0);
        let mut unacknowledged: VecDeque<(Instant, DeliveryTag)> = VecDeque::new();
        let (mut idle_since, mut missed) = (Instant::now(), 0);
        loop {
            let slots = local.slots();
            if slots != prefetch {
                // The prefetch of a consumer can't be changed. The former one ends when its last message has come.
                if let Some(tag) = tag.take() {
                    in_time(channel.basic_cancel(tag, BasicCancelOptions::default())).await?;
                }
                if slots > 0 {
                    let limit = u16::try_from(slots).unwrap_or(u16::MAX);
                    in_time(channel.basic_qos(limit, BasicQosOptions::default())).await?;
                    let options = BasicConsumeOptions::default();
                    let consuming = channel.basic_consume(queue.into(), "".into(), options, FieldTable::default());
                    let consumer = in_time(consuming).await?;
                    tag = Some(consumer.tag());
                    consumers.push(consumer);
                }
                prefetch = slots;
            } else if slots > 0 && consumers.is_empty() {
                return Ok(());
            }
            let is_surplus = tokio::select! {
                Some(message) = consumers.next() => {
                    let message: Delivery = message?;
                    (idle_since, missed) = (Instant::now(), 0);
                    match decode(&message) {
                        Some(job) => {
                            unacknowledged.push_back((idle_since, message.delivery_tag));
                            if message.redelivered { local.accept_redelivered(job) } else { local.accept(job) }
                        }
                        None => {
                            let dead_letter = BasicRejectOptions { requeue: false };
                            channel.basic_reject(message.delivery_tag, dead_letter).await?;
                        }
                    }
                    false
                }
                () = local.has_fewer_than(unacknowledged.len()) => true,
                () = sleep(CHECK_INTERVAL) => false,
            };
            // Brokers close the channel of a consumer that leaves a message unacknowledged for long.
            let is_old = unacknowledged.front().is_some_and(|(since, _)| since.elapsed() >= max_ack_delay);
            if (is_surplus || is_old)
                && let Some((_, tag)) = unacknowledged.pop_front()
            {
                channel.basic_ack(tag, BasicAckOptions::default()).await?;
            }
            if local.free_slots() < slots {
                (idle_since, missed) = (Instant::now(), 0);
            } else if idle_since.elapsed() >= IDLE_CHECK_INTERVAL {
                let do_messages_wait = slots > 0 && self.queue_len(queue).await.is_ok_and(|waiting| waiting > 0);
                (idle_since, missed) = (Instant::now(), if do_messages_wait { missed + 1 } else { 0 });
                if missed == 2 {
                    self.give_up("no messages are delivered although some are queued");
                }
            }
        }
    }

    /// Number of messages that wait in a queue, without those that were sent to consumers.
    pub async fn queue_len(&self, queue: &str) -> Result<usize, CallError> {
        let query = async {
            let spare = self.spare_channel.lock().take();
            let channel = match spare {
                Some(channel) => channel,
                None => self.connection.create_channel().await?,
            };
            let passive = QueueDeclareOptions { passive: true, ..Default::default() };
            let queue = channel.queue_declare(queue.into(), passive, FieldTable::default()).await?;
            let surplus = self.spare_channel.lock().replace(channel);
            if let Some(channel) = surplus {
                channel.close(200, "done".into()).await?;
            }
            Ok::<_, lapin::Error>(queue.message_count() as usize)
        };
        let answer = timeout(LENGTH_QUERY_TIMEOUT, query).await.map_err(|_| CallError::TimedOut)?;
        Ok(answer?)
    }
}
