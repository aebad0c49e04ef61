//! The outbox: messages are stored before they are sent, and marked afterwards.
//!
//! Only the node that holds the duty sends, and it writes under the duty's fence. So a message can be sent twice only if
//! its mark was lost between the service's acceptance and the write. The next attempt asks the service about that first
//! ([`ChatService::has_received`]).
//!
//! The messages to a channel keep their order, but no single message may block the others. One that the service rejects
//! is dropped at once; one that keeps failing while later ones arrive is dropped after a few attempts. The log and a
//! notice in the channel report both.

mod channels;
mod mentions;
mod parts;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bus::Topic;
use domain::services::catalog::Plan;
use domain::{DomainError, Services};
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use model::resource::to_object;
use model::{Backoff, ChatMessage, Execution, Object, Versioned};
use serde_json::{Value, json};
use store::{Batch, Fence, StoreError, StoreExt};
use tokio::sync::Notify;
use tokio::time::sleep;

use self::channels::{Attempts, Channels, Line, Sent};
use self::parts::parts;
use crate::service::{ChatError, ChatService, OutgoingMessage};

/// Interval between checks for messages whose notification was lost.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// Age at which a message that can't be sent is given up.
const MAX_AGE: Duration = Duration::from_secs(24 * 3600);
const INITIAL_BACKOFF: Duration = Duration::from_millis(500);
const MAX_BACKOFF: Duration = Duration::from_secs(30);
/// Number of failures after which a later message to the channel is tried too.
const MAX_BLOCKING_FAILURES: u32 = 3;
/// Number of failures at which a message is given up, counted from the time that the service accepted a later one.
const MAX_OVERTAKEN_FAILURES: u32 = 5;
/// Field that marks the payload of a notice about a dropped message.
const NOTICE_FIELD: &str = "is_notice";

#[derive(Debug)]
pub struct Outbox {
    services: Arc<Services>,
    service: Arc<dyn ChatService>,
    added: Notify,
}

/// Outcome of an attempt to send a message.
enum DeliveryOutcome {
    Accepted,
    Dropped,
    /// The message has to be tried again.
    Failed(ChatError),
}

impl Outbox {
    pub fn new(services: Arc<Services>, service: Arc<dyn ChatService>) -> Self {
        Self { services, service, added: Notify::new() }
    }

    /// Adds a message, unless it was added before.
    pub async fn add(&self, message: &ChatMessage) -> Result<(), StoreError> {
        self.services.store.insert_or_ignore(message).await?;
        self.added.notify_one();
        Ok(())
    }

    /// Sends messages until another node has the duty. The caller drops the future when the lease ends.
    pub async fn run(&self, fence: Fence) {
        let mut announcements = self.services.bus.subscribe(&[Topic::Announcement]);
        let mut backoff = Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF);
        let mut channels = Channels::default();
        let mut sending = FuturesUnordered::<BoxFuture<'_, Sent>>::new();
        loop {
            let pause = match channels.take_waiting(&self.services).await {
                Ok(lines) => {
                    backoff.reset();
                    for line in lines {
                        sending.push(Box::pin(self.send_line(&fence, line)));
                    }
                    channels.next_attempt()
                }
                Err(error) => {
                    tracing::warn!(%error, "the chat outbox can't be read");
                    backoff.next_delay()
                }
            };
            tokio::select! {
                Some(sent) = sending.next() => {
                    if !channels.settle(sent) {
                        return;
                    }
                }
                () = self.added.notified() => {}
                Some(_) = announcements.next() => {}
                () = sleep(pause) => {}
            }
        }
    }

    /// Sends messages to a channel until one has to be tried again.
    ///
    /// If that one has failed several times, one later message is tried too. While the service is unavailable, it fails
    /// as well and the order stays; if it arrives, the first one is at fault and no longer holds up the others.
    async fn send_line(&self, fence: &Fence, line: Line) -> Sent {
        let mut sent = Sent::new(line.channel);
        let mut queue = VecDeque::from(line.messages);
        let mut blocking = None;
        while let Some((mut message, attempts)) = queue.pop_front() {
            let id = message.id;
            match self.deliver(fence, &mut message, attempts).await {
                Ok(DeliveryOutcome::Accepted) if blocking.is_some() => {
                    sent.done.push(id);
                    sent.overtaken = blocking;
                    break;
                }
                Ok(DeliveryOutcome::Accepted | DeliveryOutcome::Dropped) => sent.done.push(id),
                Ok(DeliveryOutcome::Failed(ChatError::RateLimited(wanted))) => {
                    sent.interrupted = Some(id);
                    sent.outcome = Ok(Some(wanted));
                    break;
                }
                Ok(DeliveryOutcome::Failed(_)) => {
                    sent.failed.push(id);
                    sent.outcome = Ok(Some(Duration::ZERO));
                    if attempts.is_overtaken {
                        continue;
                    }
                    if blocking.is_some() || attempts.failures + 1 < MAX_BLOCKING_FAILURES {
                        break;
                    }
                    blocking = Some(id);
                    // The later messages take turns, because the next one may have the same fault.
                    queue.make_contiguous().sort_by_key(|(_, attempts)| (attempts.is_overtaken, attempts.failures));
                }
                Err(error) => {
                    sent.interrupted = Some(id);
                    sent.outcome = Err(error);
                    break;
                }
            }
        }
        sent
    }

    /// Sends a message, or gives it up.
    async fn deliver(
        &self,
        fence: &Fence,
        message: &mut Versioned<ChatMessage>,
        attempts: Attempts,
    ) -> Result<DeliveryOutcome, StoreError> {
        if self.services.now().saturating_duration_since(message.created_at) > MAX_AGE {
            return self.give_up(fence, message, "it is older than a day").await;
        }
        let payload = self.payload(message).await?;
        let parts = parts(&*self.service, message, &payload);
        if parts.is_empty() {
            return self
                .give_up(fence, message, "it has no text or no channel, or its execution no longer exists")
                .await;
        }
        let is_last_attempt = attempts.is_overtaken && attempts.failures + 1 >= MAX_OVERTAKEN_FAILURES;
        let reason = match self.send(fence, message, &parts, attempts.is_uncertain).await? {
            Ok(()) => return Ok(DeliveryOutcome::Accepted),
            Err(ChatError::Permanent(reason)) => reason,
            Err(ChatError::Transient(reason)) if is_last_attempt => reason,
            Err(error) => {
                tracing::warn!(id = %message.id, %error, "can't send a chat message yet");
                return Ok(DeliveryOutcome::Failed(error));
            }
        };
        // Before the mark, so that the loss of this node can't lose the notice. Its id derives from the message's.
        if let Some(notice) = notice(message, &payload, &reason) {
            self.add(&ChatMessage::reply_to(&format!("dropped {}", message.id), notice, self.services.now())).await?;
        }
        self.give_up(fence, message, &reason).await
    }

    async fn give_up(
        &self,
        fence: &Fence,
        message: &mut Versioned<ChatMessage>,
        reason: &str,
    ) -> Result<DeliveryOutcome, StoreError> {
        let execution = message.execution.map(|id| id.to_string());
        tracing::error!(id = %message.id, channel = %message.channel, execution, reason, "dropping a chat message");
        self.mark(fence, message, |message| message.is_done = true).await?;
        Ok(DeliveryOutcome::Dropped)
    }

    /// Sends the parts of a message that the service hasn't accepted yet.
    async fn send(
        &self,
        fence: &Fence,
        message: &mut Versioned<ChatMessage>,
        parts: &[OutgoingMessage],
        mut is_uncertain: bool,
    ) -> Result<Result<(), ChatError>, StoreError> {
        let service = &*self.service;
        for part in parts.iter().skip(message.sent_parts) {
            // Only the first of these parts can have been sent before.
            let is_there = if std::mem::take(&mut is_uncertain) { service.has_received(part).await } else { Ok(false) };
            let sent = match is_there {
                Ok(true) => Ok(()),
                Ok(false) => service.send(part).await,
                Err(ChatError::Permanent(reason)) => {
                    tracing::warn!(reason, "a chat message may appear twice: the channel can't be read");
                    service.send(part).await
                }
                Err(error) => Err(error),
            };
            if sent.is_err() {
                return Ok(sent);
            }
            let is_done = message.sent_parts + 1 == parts.len();
            let mark = |message: &mut ChatMessage| {
                message.sent_parts += 1;
                message.is_done = is_done;
            };
            self.mark(fence, message, mark).await?;
        }
        Ok(Ok(()))
    }

    /// Stores a change of the message, if this node still has the duty.
    async fn mark(
        &self,
        fence: &Fence,
        message: &mut Versioned<ChatMessage>,
        change: impl FnOnce(&mut ChatMessage),
    ) -> Result<(), StoreError> {
        change(&mut message.doc);
        let mut batch = Batch::with_fence(fence.clone());
        batch.update(message);
        self.services.store.commit(batch).await?;
        message.rev += 1;
        Ok(())
    }

    /// Returns the parameters of the announcement that the message is; none if they are gone.
    async fn payload(&self, message: &ChatMessage) -> Result<Object, StoreError> {
        let Some(id) = message.execution else { return Ok(message.payload.clone()) };
        let parameters = async {
            let Some(execution) = self.services.store.read::<Execution>(id).await? else { return Ok(None) };
            let plan = Plan::of_execution(&self.services, &execution).await?;
            Ok(plan.final_parameters(&self.services, &execution).await?.ok())
        };
        match parameters.await {
            Err(DomainError::Store(error)) if error.is_retryable() => Err(error),
            found => Ok(found.ok().flatten().map(|parameters| parameters.action).unwrap_or_default()),
        }
    }
}

/// Returns the payload of the notice that tells a channel about a dropped message. It has neither the thread nor the
/// text nor the fields of that message, because the service may have rejected any of them. A notice gets no notice.
fn notice(message: &ChatMessage, payload: &Object, reason: &str) -> Option<Object> {
    if message.channel.is_empty() || message.payload.contains_key(NOTICE_FIELD) {
        return None;
    }
    // The service's response may quote the message.
    let mut text = match payload.get("whisper") {
        Some(Value::Bool(true)) => "A private message could not be delivered.".to_owned(),
        _ => format!("A message could not be delivered ({reason})."),
    };
    if let Some(execution) = message.execution {
        text.push_str(&format!(" Its text is in execution {execution}."));
    }
    let name = payload.get("context").map(|context| &context["name"]);
    Some(to_object(
        &json!({"channel": message.channel, "message": text, "context": {"name": name}, NOTICE_FIELD: true}),
    ))
}
