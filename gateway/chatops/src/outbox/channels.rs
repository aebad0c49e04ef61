//! The state of the channels on the node that sends: which messages are next, and which channels have to wait.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use domain::Services;
use model::{Backoff, ChatMessage, Id, Resource, Timestamp, Versioned};
use store::{Condition, Order, Query, StoreError, StoreExt};
use tokio::time::sleep;

use super::{CHECK_INTERVAL, INITIAL_BACKOFF, MAX_BACKOFF};

/// Delay before a new holder of the duty sends what the former one left. The former one's last request may still be on
/// its way, and then the service doesn't know that message yet.
const TAKEOVER_DELAY: Duration = Duration::from_secs(2);
const PAGE_SIZE: u64 = 500;
/// Number of channels to which messages are sent at a time.
const MAX_BUSY_CHANNELS: usize = 50;

/// Earlier attempts to send a message.
#[derive(Debug, Clone, Copy, Default)]
pub struct Attempts {
    /// The service may have received the message although it isn't marked.
    pub is_uncertain: bool,
    /// The service has accepted a later message to the channel.
    pub is_overtaken: bool,
    /// Number of failures on this node. It begins again when the message is overtaken.
    pub failures: u32,
}

/// Messages to one channel, in their order.
pub struct Line {
    pub channel: String,
    pub messages: Vec<(Versioned<ChatMessage>, Attempts)>,
}

/// Outcome of sending a [`Line`].
pub struct Sent {
    channel: String,
    /// Messages that were accepted or dropped.
    pub done: Vec<Id>,
    pub failed: Vec<Id>,
    /// The message that met a rate limit or an error of the store, for which it isn't at fault.
    pub interrupted: Option<Id>,
    /// The message that failed just before a later one was accepted.
    pub overtaken: Option<Id>,
    /// The shortest pause before the next attempt, if the channel needs one.
    pub outcome: Result<Option<Duration>, StoreError>,
}

impl Sent {
    pub fn new(channel: String) -> Self {
        Self { channel, done: Vec::new(), failed: Vec::new(), interrupted: None, overtaken: None, outcome: Ok(None) }
    }
}

/// The channels on the node that sends.
#[derive(Default)]
pub struct Channels {
    /// Waiting messages that this node has tried, and at first all that the former holder of the duty left. `None`
    /// until these were read.
    attempts: Option<HashMap<Id, Attempts>>,
    /// Channels to which messages are being sent.
    busy: HashSet<String>,
    /// Channels to which a message couldn't be sent, and until when their messages wait.
    paused: HashMap<String, (Instant, Backoff)>,
}

/// Selects the waiting messages since this time.
fn waiting(since: Timestamp) -> Query {
    Query::filter(Condition::Ge("waiting_since", since.into())).order(Order::Asc("waiting_since"))
}

impl Channels {
    /// Returns the first waiting messages to channels that are neither busy nor paused. These channels are busy then.
    pub async fn take_waiting(&mut self, services: &Services) -> Result<Vec<Line>, StoreError> {
        let (store, mut since) = (&services.store, Timestamp::default());
        if self.attempts.is_none() {
            let left = store.ids(ChatMessage::COLLECTION, &waiting(since)).await?;
            if !left.is_empty() {
                sleep(TAKEOVER_DELAY).await;
            }
            let uncertain = Attempts { is_uncertain: true, ..Attempts::default() };
            self.attempts = Some(left.into_iter().map(|id| (id, uncertain)).collect());
        }
        let now = Instant::now();
        let mut lines: Vec<Line> = Vec::new();
        while lines.is_empty() && self.busy.len() < MAX_BUSY_CHANNELS {
            // By time and not by offset, because messages are marked meanwhile.
            let found = store.find_all::<ChatMessage>(&waiting(since).limit(PAGE_SIZE)).await?;
            let last = found.last().map(|message| message.created_at).filter(|_| found.len() as u64 == PAGE_SIZE);
            for message in found {
                let attempts = self.attempts.as_ref().and_then(|all| all.get(&message.id)).copied().unwrap_or_default();
                if let Some(line) = lines.iter_mut().find(|line| line.channel == message.channel) {
                    line.messages.push((message, attempts));
                } else if self.busy.len() < MAX_BUSY_CHANNELS && self.is_free(&message.channel, now) {
                    let channel = message.channel.clone();
                    self.busy.insert(channel.clone());
                    lines.push(Line { channel, messages: vec![(message, attempts)] });
                }
            }
            match last {
                Some(last) if last > since => since = last,
                _ => {
                    // The others have no messages any more.
                    let busy = &self.busy;
                    self.paused.retain(|channel, (until, _)| *until > now || busy.contains(channel));
                    break;
                }
            }
        }
        Ok(lines)
    }

    fn is_free(&self, channel: &str, now: Instant) -> bool {
        !self.busy.contains(channel) && self.paused.get(channel).is_none_or(|(until, _)| *until <= now)
    }

    /// Returns the time until waiting messages are tried again.
    pub fn next_attempt(&self) -> Duration {
        if self.busy.len() >= MAX_BUSY_CHANNELS {
            return CHECK_INTERVAL;
        }
        let paused = self.paused.iter().filter(|(channel, _)| !self.busy.contains(*channel));
        let pauses = paused.map(|(_, (until, _))| until.saturating_duration_since(Instant::now()));
        pauses.fold(CHECK_INTERVAL, Duration::min)
    }

    /// Records what came of the messages to a channel, and lets the others wait after an error. Returns `false` if another
    /// node has the duty.
    pub fn settle(&mut self, sent: Sent) -> bool {
        let Sent { channel, done, failed, interrupted, overtaken, outcome } = sent;
        self.busy.remove(&channel);
        if !done.is_empty() {
            self.paused.remove(&channel);
        }
        let all = self.attempts.get_or_insert_default();
        for id in &done {
            all.remove(id);
        }
        for id in failed.iter().chain(&interrupted) {
            let attempts = all.entry(*id).or_default();
            attempts.is_uncertain = true;
            attempts.failures += u32::from(interrupted != Some(*id));
        }
        all.extend(overtaken.map(|id| (id, Attempts { is_uncertain: true, is_overtaken: true, failures: 0 })));
        let wanted = match outcome {
            Ok(None) => return true,
            Ok(Some(wanted)) => wanted,
            Err(StoreError::StaleFence { .. }) => return false,
            Err(error) => {
                tracing::warn!(%error, "the chat outbox can't be written");
                Duration::ZERO
            }
        };
        let first = || (Instant::now(), Backoff::new(INITIAL_BACKOFF, MAX_BACKOFF));
        let (until, backoff) = self.paused.entry(channel).or_insert_with(first);
        *until = Instant::now() + backoff.next_delay().max(wanted);
        true
    }
}
