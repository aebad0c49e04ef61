//! Publishing with confirms.

use futures::FutureExt;
use lapin::options::BasicPublishOptions;
use lapin::{BasicProperties, Confirmation};
use tokio::time::timeout;

use crate::Adapter;
use crate::destination::Destination;
use crate::error::CallError;

const PERSISTENT: u8 = 2;

impl Adapter {
    /// Publishes a message to a queue of jobs, or to the one for the health check, and waits for the confirm. Returns
    /// `false` if the broker rejects it. After an error it is unknown whether the broker has the message.
    ///
    /// `kind` and `id` name the subject in the message's properties, which are readable even if the body isn't.
    pub async fn publish(
        &self,
        to: Option<&Destination>,
        kind: &str,
        id: String,
        body: &[u8],
    ) -> Result<bool, CallError> {
        let live = self.publishing.borrow().clone()?;
        if live.is_blocked() {
            return Err(CallError::PublishingBlocked);
        }
        let label = to.map_or("probe", |to| to.queue.as_str());
        let (exchange, key) = match to {
            Some(to) => (self.name("jobs"), to.routing_key()),
            None => (String::new(), self.name("health")),
        };
        let properties = BasicProperties::default()
            .with_delivery_mode(PERSISTENT)
            .with_content_type("application/json".into())
            .with_app_id(self.process.as_str().into())
            .with_type(kind.into())
            .with_message_id(id.into());
        let publishing = async {
            if let Some(to) = to {
                self.declare_pool(&live, to).await?;
            }
            // The broker numbers the messages of a channel as they arrive, so one is sent after the other.
            let channel = live.publishing.lock().await;
            // Forgets the confirms of callers that stopped waiting, which the library keeps.
            let _ = channel.wait_for_confirms().now_or_never();
            let options = BasicPublishOptions { mandatory: true, immediate: false };
            let confirm = channel.basic_publish(exchange.into(), key.into(), options, body, properties).await?;
            drop(channel);
            metrics::counter!("squall_bus_published_total", "to" => label).increment(1);
            confirm.await
        };
        let error = match timeout(self.options.deadline, publishing).await {
            Ok(Ok(Confirmation::Ack(None))) => {
                metrics::counter!("squall_bus_confirmed_total", "to" => label).increment(1);
                return Ok(true);
            }
            Ok(Ok(Confirmation::Nack(None))) => {
                metrics::counter!("squall_bus_nacked_total", "to" => label).increment(1);
                return Ok(false);
            }
            // The broker has returned the message, or another one that was sent at the same time.
            Ok(Ok(_)) => CallError::Unroutable,
            Ok(Err(error)) => CallError::Amqp(error),
            Err(_) => CallError::Unconfirmed,
        };
        if !live.is_blocked() {
            live.give_up(&error.to_string());
        }
        Err(error)
    }

    /// Ends the connection after the broker rejected a message though the queue isn't full: the queue's leader is being
    /// elected. In RabbitMQ 3.10, a channel from that time is rejected forever. Returns the reason.
    pub fn give_up_publishing(&self, reason: CallError) -> CallError {
        if let Ok(live) = &*self.publishing.borrow() {
            live.give_up(&reason.to_string());
        }
        reason
    }
}
