//! Sends the waiting messages of a lane, and records the outcomes.

use std::collections::VecDeque;
use std::pin::pin;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bus::{Event, Subscription, SubscriptionItem, Topic};
use domain::Services;
use futures::StreamExt;
use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use model::outbox::{DeliveryFailure, Lane};
use model::{Config, Id, OutboxMessage, Resource, Route, Versioned};
use parking_lot::Mutex;
use store::{Batch, Fence, StoreError, StoreExt};
use tokio::sync::Notify;
use tokio::time::sleep;

use crate::channels::{Attempts, Channels, Line, Sent, new_backoff};
use crate::formats::one_line;
use crate::http::MAX_RETRY_AFTER;
use crate::order::{self, Unsent};
use crate::sender::{Attempt, SendError, SendOutcome, Sender};
use crate::summary::{self, Conversations};

/// Age at which a message that can't be sent is given up.
const MAX_AGE: Duration = Duration::from_secs(24 * 3600);
/// Number of failures after which a later message to the channel is tried too.
const MAX_BLOCKING_FAILURES: u32 = 3;
/// Number of failures at which a message is given up, counted from the time that the receiver accepted a later one.
const MAX_OVERTAKEN_FAILURES: u32 = 5;
/// Interval at which a message checks whether the earlier one about its incident has arrived.
const ORDER_CHECK_INTERVAL: Duration = Duration::from_secs(2);
const MAX_REASON_BYTES: usize = 600;

#[derive(Debug)]
pub struct Outbox {
    services: Arc<Services>,
    sender: Box<dyn Sender>,
    added: Notify,
    conversations: Mutex<Conversations>,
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
    /// Likewise, but only for some of its recipients.
    Deferred,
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

/// Awaits `work` while the lines continue, because they may hold database connections that it needs.
async fn while_sending<T>(
    work: impl Future<Output = T>,
    sending: &mut FuturesUnordered<BoxFuture<'_, Sent>>,
    finished: &mut Vec<Sent>,
) -> T {
    let mut work = pin!(work);
    loop {
        tokio::select! {
            outcome = &mut work => return outcome,
            Some(sent) = sending.next() => finished.push(sent),
        }
    }
}

impl Outbox {
    pub fn new(services: Arc<Services>, sender: impl Sender + 'static) -> Self {
        Self { services, sender: Box::new(sender), added: Notify::new(), conversations: Mutex::default() }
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
            let mut finished = Vec::new();
            let pause = match while_sending(channels.take_waiting(&self.services), &mut sending, &mut finished).await {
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
            if !finished.is_empty() {
                if finished.into_iter().all(|sent| channels.settle(sent)) {
                    continue;
                }
                return;
            }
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
        let (mut blocking, mut unsent) = (None, Unsent::default());
        loop {
            if blocking.is_none()
                && let Err(error) = self.summarize(fence, &mut queue, &mut sent).await
            {
                sent.outcome = Err(error);
                break;
            }
            let Some((message, attempts)) = queue.pop_front() else { break };
            let (id, only_to) = (message.id, unsent.recipients(&message));
            if !attempts.is_due() || only_to.as_ref().is_some_and(|only| only.is_subset(&message.sent_to)) {
                sent.postponed.extend(attempts.is_due().then(|| (id, Instant::now() + ORDER_CHECK_INTERVAL)));
                unsent.add(&message);
                continue;
            }
            let is_new = message.sent_to.is_empty() && message.is_about_job();
            let mut attempt = Attempt { message, is_uncertain: attempts.is_uncertain, only_to, fence: fence.clone() };
            let outcome = self.deliver(&mut attempt, attempts).await;
            if is_new
                && matches!(
                    outcome,
                    Ok(DeliveryOutcome::Accepted | DeliveryOutcome::Removed | DeliveryOutcome::Deferred)
                )
            {
                self.conversations.lock().on_sent(&attempt.message, self.services.now());
            }
            match outcome {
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
                Ok(outcome @ (DeliveryOutcome::Failed | DeliveryOutcome::Deferred)) => {
                    sent.failed.push(id);
                    unsent.add(&attempt.message);
                    if attempts.is_overtaken || matches!(outcome, DeliveryOutcome::Deferred) {
                        sent.postponed.push((id, attempts.next_pause()));
                        continue;
                    }
                    sent.outcome = Ok(Some(Duration::ZERO));
                    if blocking.is_some() || attempts.failures + 1 < MAX_BLOCKING_FAILURES {
                        break;
                    }
                    blocking = Some(id);
                    let mut earlier = Unsent::default();
                    queue.retain(|(message, _)| {
                        let is_first = earlier.recipients(message).is_none();
                        earlier.add(message);
                        is_first
                    });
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

    /// Replaces the messages about jobs at the front of a queue with a summary, or lets them wait for one.
    async fn summarize(
        &self,
        fence: &Fence,
        queue: &mut VecDeque<(Versioned<OutboxMessage>, Attempts)>,
        sent: &mut Sent,
    ) -> Result<(), StoreError> {
        let fits = |message: &OutboxMessage| {
            message.is_about_job() && message.failure.is_none() && order::incident(message) != Some(summary::SUMMARY)
        };
        let count = queue.iter().take_while(|(message, _)| fits(message)).take(summary::MAX_COMBINED).count();
        // Each message of a route begins in this lane, also one to a chat.
        if count == 0 || self.sender.lane() != Lane::Direct {
            return Ok(());
        }
        let (first, routes) = (&queue[0].0, self.services.catalog.routes().await?);
        let route = routes
            .iter()
            .find(|route| route.summarizes() && OutboxMessage::channel_of_route(route.id) == first.channel);
        let Some((route, due)) = route.zip(self.conversations.lock().due(first, &queue[count - 1].0)) else {
            return Ok(());
        };
        let (wait, since) = (due.saturating_duration_since(self.services.now()), first.created_at);
        // A message of another kind neither waits nor overtakes these.
        if count == queue.len() && !wait.is_zero() {
            sent.postponed.extend(queue.drain(..).map(|(message, _)| (message.id, Instant::now() + wait)));
        } else if count == 1 {
            queue[0].1.not_before = None;
        } else {
            let mut parts = Vec::from_iter(queue.drain(..count).map(|(message, _)| message));
            let notifications =
                Vec::from_iter(parts.iter().filter_map(|part| Some(&part.route.as_ref()?.notification)));
            let combined = summary::combine(&notifications, self.services.settings.webui_base_url.clone());
            let (doc, mut batch) =
                (OutboxMessage::for_route(Id::fresh(since), route, combined, since), Batch::with_fence(fence.clone()));
            batch.insert(&doc);
            for part in &mut parts {
                part.doc.is_done = true;
                batch.update(part);
            }
            self.services.store.commit(batch).await?;
            sent.done.extend(parts.iter().map(|part| part.id));
            queue.push_front((Versioned { rev: 1, doc }, Attempts::default()));
        }
        Ok(())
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
        // Without a message about an incident, the receiver would have the wrong state.
        let is_last_attempt = attempts.is_overtaken
            && order::incident(&attempt.message).is_none()
            && attempts.failures + 1 >= MAX_OVERTAKEN_FAILURES;
        let (outcome, retry_at) = match error {
            _ if attempt.message.is_sample() => return self.give_up(attempt, &reason).await,
            SendError::RateLimited(pause) => (DeliveryOutcome::Paused(pause), Some(at.saturating_add(pause))),
            SendError::Unavailable(_) => (DeliveryOutcome::Paused(Duration::ZERO), None),
            SendError::Deferred(_) => (DeliveryOutcome::Deferred, None),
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
