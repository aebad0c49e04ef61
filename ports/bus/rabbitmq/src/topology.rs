//! Exchanges and queues on the broker.
//!
//! ```text
//! exchange jobs (direct) ── <queue> ──▶ queue jobs.<queue>  quorum, bounded (rejects when full)
//!                                            │ too many deliveries, rejected
//! exchange dead (fanout) ◀───────────────────┘ ──▶ queue dead  quorum
//! exchange events (fanout) ──▶ exchange lanes, and the queues of nodes of earlier releases
//! exchange lanes (direct) ── "" ──▶ one queue per node  exclusive, transient, bounded (drops the oldest when full)
//!                         ── activity ──▶ the same, while the node has a listener
//!                         ── activity ──▶ queue recent  classic, bounded (drops the oldest when full)
//! exchange jobs ── run.<pool> ──▶ queue jobs.run.<pool>  like the other queues of jobs; declared when it is first used
//! queue health  quorum, holds one message, for the health check (former releases declare `probe`)
//! ```

use std::collections::BTreeMap;

use bus::Queue;
use lapin::options::{ExchangeBindOptions, ExchangeDeclareOptions, QueueBindOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Channel, Connection, ErrorKind, ExchangeKind};

use crate::Adapter;
use crate::connection::OpenConnection;
use crate::destination::Destination;
use crate::lane::Lane;

const MAX_QUEUE_BYTES: i64 = 1 << 30;
/// Bounds of a node's event queue: messages (of up to some dozen events) and bytes.
const MAX_EVENT_MESSAGES: i32 = 10_000;
const MAX_EVENT_BYTES: i64 = 64 << 20;
/// Bounds of the queue of recent activity: messages, bytes, and milliseconds.
const MAX_RECENT_MESSAGES: u32 = 4_096;
pub(crate) const MAX_RECENT_BYTES: u32 = 8 << 20;
const RECENT_MESSAGE_TTL: u32 = 3_600_000;
/// Time in milliseconds after which the broker drops the message of the last health check.
const HEALTH_MESSAGE_TTL: i32 = 60_000;

impl Adapter {
    /// Full name of an exchange or a queue.
    pub fn name(&self, name: &str) -> String {
        format!("squall.{}.{name}", self.options.cluster)
    }

    pub fn jobs_queue(&self, to: &Destination) -> String {
        self.name("jobs.") + to.routing_key().as_str()
    }

    /// Declares the exchanges and queues that are missing.
    pub async fn declare(&self, connection: &Connection) -> lapin::Result<()> {
        let channel = connection.create_channel().await?;
        let durable = ExchangeDeclareOptions { durable: true, ..Default::default() };
        for (name, kind) in [
            ("jobs", ExchangeKind::Direct),
            ("dead", ExchangeKind::Fanout),
            ("events", ExchangeKind::Fanout),
            ("lanes", ExchangeKind::Direct),
        ] {
            channel.exchange_declare(self.name(name).into(), kind, durable, FieldTable::default()).await?;
        }
        let (lanes, events) = (self.name("lanes").into(), self.name("events").into());
        channel.exchange_bind(lanes, events, "".into(), ExchangeBindOptions::default(), FieldTable::default()).await?;
        let probe = arguments([
            ("x-queue-type", text("quorum")),
            ("x-max-length", 1_i32.into()),
            ("x-overflow", text("drop-head")),
            ("x-message-ttl", HEALTH_MESSAGE_TTL.into()),
        ]);
        declare_queue(connection, &self.name("health"), probe).await?;
        let (dead, max_length) = (self.name("dead"), limit(self.options.max_queue_length));
        let dead_arguments = arguments([
            ("x-queue-type", text("quorum")),
            ("x-max-length", max_length),
            // Dead letters stay until they are acknowledged. RabbitMQ 4 defaults to 20 deliveries.
            ("x-delivery-limit", i32::MAX.into()),
            ("x-overflow", text("reject-publish")),
        ]);
        declare_queue(connection, &dead, dead_arguments).await?;
        bind(&channel, &dead, &dead, "").await?;
        for queue in Queue::ALL {
            self.declare_jobs(connection, &channel, &queue.into()).await?;
        }
        close(&channel).await;
        Ok(())
    }

    /// Declares the queue of recent activity. It isn't replicated, so this fails or hangs while its broker is down, and
    /// nothing else may depend on it.
    pub async fn declare_recent(&self, live: &OpenConnection) -> lapin::Result<()> {
        let recent = arguments([
            ("x-queue-type", text("classic")),
            ("x-max-length", limit(MAX_RECENT_MESSAGES)),
            ("x-max-length-bytes", limit(MAX_RECENT_BYTES)),
            ("x-message-ttl", limit(RECENT_MESSAGE_TTL)),
            ("x-overflow", text("drop-head")),
            ("x-single-active-consumer", AMQPValue::Boolean(true)),
        ]);
        declare_queue(&live.connection, &self.name("recent"), recent).await?;
        let channel = live.connection.lasting_channel().await?;
        bind(&channel, &self.name("recent"), &self.name("lanes"), Lane::Activity.routing_key()).await
    }

    /// Declares the queue of a pool, once for each connection.
    pub async fn declare_pool(&self, live: &OpenConnection, to: &Destination) -> lapin::Result<()> {
        if to.pool.is_default() || live.declared_pools.lock().contains(&to.pool) {
            return Ok(());
        }
        let channel = live.connection.create_channel().await?;
        Box::pin(self.declare_jobs(&live.connection, &channel, to)).await?;
        close(&channel).await;
        live.declared_pools.lock().insert(to.pool.clone());
        Ok(())
    }

    async fn declare_jobs(&self, connection: &Connection, channel: &Channel, to: &Destination) -> lapin::Result<()> {
        let jobs = arguments([
            ("x-queue-type", text("quorum")),
            ("x-max-length", limit(self.options.max_queue_length)),
            ("x-max-length-bytes", MAX_QUEUE_BYTES.into()),
            ("x-overflow", text("reject-publish")),
            ("x-delivery-limit", limit(self.options.local.max_failures)),
            ("x-dead-letter-exchange", text(&self.name("dead"))),
            // A dead letter leaves its queue only once the other queue has confirmed it.
            ("x-dead-letter-strategy", text("at-least-once")),
        ]);
        declare_queue(connection, &self.jobs_queue(to), jobs).await?;
        bind(channel, &self.jobs_queue(to), &self.name("jobs"), &to.routing_key()).await
    }
}

/// Returns `false` for brokers before RabbitMQ 3.10, which have no strategy for dead letters. They accept arguments that
/// they don't know, while newer ones refuse this one for a classic queue.
pub(crate) async fn is_recent(connection: &Connection) -> lapin::Result<bool> {
    let channel = connection.create_channel().await?;
    let own = QueueDeclareOptions { exclusive: true, auto_delete: true, ..Default::default() };
    let strategy = arguments([("x-dead-letter-strategy", text("at-least-once"))]);
    match channel.queue_declare("".into(), own, strategy).await {
        Ok(_) => Ok(false),
        Err(error) if precondition(&error).is_some() => Ok(true),
        Err(error) => Err(error),
    }
}

/// Declares a durable queue. An existing one with other limits is left as it is, because it may hold jobs.
async fn declare_queue(connection: &Connection, name: &str, arguments: FieldTable) -> lapin::Result<()> {
    // An error closes the channel.
    let channel = connection.create_channel().await?;
    let durable = QueueDeclareOptions { durable: true, ..Default::default() };
    match channel.queue_declare(name.into(), durable, arguments).await {
        Ok(_) => close(&channel).await,
        Err(error) if precondition(&error).is_some_and(|text| text.contains("inequivalent arg")) => {
            tracing::warn!(queue = name, "the broker's queue has different limits than configured; using it unchanged");
        }
        Err(error) => return Err(error),
    }
    Ok(())
}

/// Declares the queue through which this connection receives the other nodes' events; returns its name.
pub(crate) async fn declare_inbox(channel: &Channel, exchange: &str) -> lapin::Result<String> {
    let own = QueueDeclareOptions { exclusive: true, auto_delete: true, ..Default::default() };
    let bounds = arguments([
        ("x-max-length", MAX_EVENT_MESSAGES.into()),
        ("x-max-length-bytes", MAX_EVENT_BYTES.into()),
        ("x-overflow", text("drop-head")),
    ]);
    let queue = channel.queue_declare("".into(), own, bounds).await?;
    let name = queue.name().to_string();
    bind(channel, &name, exchange, Lane::Common.routing_key()).await?;
    Ok(name)
}

fn arguments<const N: usize>(entries: [(&str, AMQPValue); N]) -> FieldTable {
    BTreeMap::from(entries.map(|(key, value)| (key.into(), value))).into()
}

fn text(value: &str) -> AMQPValue {
    AMQPValue::LongString(value.into())
}

fn limit(value: u32) -> AMQPValue {
    i32::try_from(value).unwrap_or(i32::MAX).into()
}

pub(crate) async fn bind(channel: &Channel, queue: &str, exchange: &str, key: &str) -> lapin::Result<()> {
    let options = QueueBindOptions::default();
    channel.queue_bind(queue.into(), exchange.into(), key.into(), options, FieldTable::default()).await
}

async fn close(channel: &Channel) {
    // The channel may already be closed.
    let _ = channel.close(200, "done".into()).await;
}

/// Returns the text of the broker's error PRECONDITION_FAILED.
fn precondition(error: &lapin::Error) -> Option<&str> {
    match error.kind() {
        ErrorKind::ProtocolError(error) if error.get_id() == 406 => Some(error.get_message().as_str()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::RabbitOptions;
    use crate::jobs::MAX_HINT_BYTES;

    #[test]
    fn queue_reaches_its_length_before_its_size() {
        let options = RabbitOptions::new(Vec::new(), "c", "n");
        // The job's id and the message's properties take less than 512 bytes.
        let size = options.max_queue_length as usize * (MAX_HINT_BYTES + 512);
        assert!(size <= usize::try_from(MAX_QUEUE_BYTES).unwrap(), "{size}");
    }
}
