//! Sends the waiting messages of a lane, and records the outcomes.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bus::{Event, Subscription, SubscriptionItem, Topic};
use domain::Services;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use model::outbox::{DeliveryFailure, Lane};
use model::{Config, OutboxMessage, Resource, Route};
use store::{Fence, StoreError, StoreExt};
use tokio::sync::Notify;
use tokio::time::sleep;

use crate::channels::{Attempts, Channels, Line, Sent, new_backoff};
use crate::formats::one_line;
use crate::http::MAX_RETRY_AFTER;
use crate::sender::{Attempt, SendError, SendOutcome, Sender};

/// Age at which a message that can't be sent is given up.
const MAX_AGE: Duration = Duration::from_secs(24 * 3600);
/// Number of failures after which a later message to the channel is tried too.
const MAX_BLOCKING_FAILURES: u32 = 3;
/// Number of failures at which a message is given up, counted from the time that the receiver accepted a later one.
const MAX_OVERTAKEN_FAILURES: u32 = 5;
const MAX_REASON_BYTES: usize = 600;

#[derive(Debug)]
pub struct Outbox {
    services: Arc<Services>,
    sender: Box<dyn Sender>,
    added: Notify,
}

/// Outcome of an attempt to send a message.
enum DeliveryOutcome {
    Accepted,
    /// The message has left the lane without being sent.
    Removed,
    /// The whole channel has to wait, for at least this time.
    Paused(Duration),
    /// The message has to be tried again.
    Failed,
}

/// Reason to look at the waiting messages.
#[derive(PartialEq, Eq)]
enum Wakeup {
    NewMessage,
    ChangedSettings,
}

impl Wakeup {
    /// Skips the events that don't concern the outbox. Cancel safe.
    async fn next(events: &mut Subscription) -> Option<Self> {
        loop {
            if let Some(wakeup) = Self::from_event(&events.next().await?) {
                return Some(wakeup);
            }
        }
    }

    fn from_event(item: &SubscriptionItem) -> Option<Self> {
        let SubscriptionItem::Event(event) = item else { return Some(Self::NewMessage) };
        let Event::Content { collection, .. } = &**event else { return Some(Self::NewMessage) };
        if [Route::COLLECTION.name, Config::COLLECTION.name].contains(&collection.as_str()) {
            return Some(Self::ChangedSettings);
        }
        (collection == OutboxMessage::COLLECTION.name).then_some(Self::NewMessage)
    }
}

impl Outbox {
    pub fn new(services: Arc<Services>, sender: impl Sender + 'static) -> Self {
        Self { services, sender: Box::new(sender), added: Notify::new() }
    }

    /// Adds a message to this lane, unless it was added before. Its delivery doesn't depend on the bus.
    pub async fn add(&self, message: &OutboxMessage) -> Result<(), StoreError> {
        self.services.store.insert_or_ignore(message).await?;
        self.added.notify_one();
        Ok(())
    }

    /// Sends messages until another node has the duty. The caller drops the future when the lease ends.
    pub async fn run(&self, fence: Fence) {
        let lane = self.sender.lane();
        let mut events = match lane {
            Lane::Chat => self.services.bus.subscribe(&[Topic::Announcement, Topic::Content]),
            Lane::Direct => self.services.bus.subscribe(&[Topic::Content]),
        };
        let (mut backoff, mut channels) = (new_backoff(lane), Channels::new(lane));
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
                    tracing::warn!(%error, "the outbox can't be read");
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
                Some(wakeup) = Wakeup::next(&mut events) => {
                    if wakeup == Wakeup::ChangedSettings {
                        channels.shorten_pauses();
                    }
                }
                () = sleep(pause) => {}
            }
        }
    }

    /// Sends messages to a channel until one has to be tried again.
    ///
    /// If that one has failed several times, one later message is tried too. While the receiver is unavailable, it fails
    /// as well and the order stays; if it arrives, the first one is at fault and no longer holds up the others.
    async fn send_line(&self, fence: &Fence, line: Line) -> Sent {
        let mut sent = Sent::new(line.channel);
        let mut queue = VecDeque::from(line.messages);
        let mut blocking = None;
        while let Some((message, attempts)) = queue.pop_front() {
            let id = message.id;
            let mut attempt = Attempt { message, is_uncertain: attempts.is_uncertain, fence: fence.clone() };
            match self.deliver(&mut attempt, attempts).await {
                Ok(DeliveryOutcome::Accepted) if blocking.is_some() => {
                    sent.done.push(id);
                    sent.overtaken = blocking;
                    break;
                }
                Ok(DeliveryOutcome::Accepted | DeliveryOutcome::Removed) => sent.done.push(id),
                Ok(DeliveryOutcome::Paused(wanted)) => {
                    sent.interrupted = Some(id);
                    sent.outcome = Ok(Some(wanted));
                    break;
                }
                Ok(DeliveryOutcome::Failed) => {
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
    async fn deliver(&self, attempt: &mut Attempt, attempts: Attempts) -> Result<DeliveryOutcome, StoreError> {
        let (services, now, failure) = (&*self.services, self.services.now(), attempt.message.failure.as_ref());
        if now.saturating_duration_since(attempt.message.queued_at()) > MAX_AGE {
            let reason =
                failure.map_or("The message has waited for more than a day.", |failure| &failure.reason).to_owned();
            return self.give_up(attempt, &reason).await;
        }
        if let Some(at) = failure.and_then(|failure| failure.retry_at).filter(|at| attempts.is_inherited && *at > now) {
            return Ok(DeliveryOutcome::Paused(at.saturating_duration_since(now).min(MAX_RETRY_AFTER)));
        }
        let is_obsolete = domain::outbox::is_obsolete(services, &attempt.message.doc).await?;
        let sent = if is_obsolete { SendOutcome::Empty } else { self.sender.send(services, attempt).await? };
        let outcome = match sent {
            SendOutcome::Accepted => DeliveryOutcome::Accepted,
            SendOutcome::Empty => DeliveryOutcome::Removed,
            SendOutcome::Moved(lane) => return self.move_to(attempt, lane).await,
            SendOutcome::Failed(error) => return self.on_failure(attempt, attempts, error).await,
        };
        (attempt.message.doc.is_done, attempt.message.doc.failure) = (true, None);
        attempt.save(services).await?;
        Ok(outcome)
    }

    async fn move_to(&self, attempt: &mut Attempt, lane: Lane) -> Result<DeliveryOutcome, StoreError> {
        if let Some(route) = &mut attempt.message.doc.route {
            route.lane = lane;
        }
        attempt.save(&self.services).await?;
        self.services.publish_change::<OutboxMessage>(attempt.message.id);
        Ok(DeliveryOutcome::Removed)
    }

    async fn on_failure(
        &self,
        attempt: &mut Attempt,
        attempts: Attempts,
        error: SendError,
    ) -> Result<DeliveryOutcome, StoreError> {
        let (reason, at) = (error.to_string(), self.services.now());
        let is_last_attempt = attempts.is_overtaken && attempts.failures + 1 >= MAX_OVERTAKEN_FAILURES;
        let (outcome, retry_at) = match error {
            _ if attempt.message.is_sample() => return self.give_up(attempt, &reason).await,
            SendError::RateLimited(pause) => (DeliveryOutcome::Paused(pause), Some(at.saturating_add(pause))),
            SendError::Unavailable(_) => (DeliveryOutcome::Paused(Duration::ZERO), None),
            SendError::Transient(_) if !is_last_attempt => (DeliveryOutcome::Failed, None),
            SendError::Transient(_) | SendError::Permanent(_) => {
                // Before the mark, so that the loss of this node can't lose the notice.
                if let Some(notice) = self.sender.notice(&self.services, &attempt.message.doc, &reason).await? {
                    self.add(&notice).await?;
                }
                return self.give_up(attempt, &reason).await;
            }
        };
        let (message, reason) = (&mut attempt.message.doc, one_line(&reason, MAX_REASON_BYTES));
        if message.failure.as_ref().is_none_or(|known| known.reason != reason || known.retry_at != retry_at) {
            tracing::warn!(id = %message.id, channel = %message.receiver(), reason, "can't send a message yet");
            message.failure = Some(DeliveryFailure { reason, at, retry_at });
            attempt.save(&self.services).await?;
        }
        Ok(outcome)
    }

    async fn give_up(&self, attempt: &mut Attempt, reason: &str) -> Result<DeliveryOutcome, StoreError> {
        let (message, reason) = (&mut attempt.message.doc, one_line(reason, MAX_REASON_BYTES));
        if !message.is_sample() {
            let execution = message.execution.map(|id| id.to_string());
            let kind = if message.route.is_some() { "notification" } else { "chat message" };
            tracing::error!(id = %message.id, channel = %message.receiver(), execution, reason, "dropping a {kind}");
        }
        message.is_done = true;
        message.failure = Some(DeliveryFailure { reason, at: self.services.now(), retry_at: None });
        attempt.save(&self.services).await?;
        Ok(DeliveryOutcome::Removed)
    }
}
