//! The state of the channels on the node that sends: which messages are next, and which channels have to wait.

use std::collections::{HashMap, HashSet};
use std::time::{Duration, Instant};

use domain::Services;
use domain::outbox::waiting_since;
use model::outbox::Lane;
use model::{Backoff, Id, OutboxMessage, Resource, Timestamp, Versioned};
use store::{Condition, StoreError, StoreExt};
use tokio::time::sleep;

/// Interval between checks for messages whose notification was lost.
const CHECK_INTERVAL: Duration = Duration::from_secs(10);
const INITIAL_BACKOFF: Duration = Duration::from_millis(500);
const MAX_CHAT_BACKOFF: Duration = Duration::from_secs(30);
const MAX_DIRECT_BACKOFF: Duration = Duration::from_secs(60);
/// Delay before a new holder of the duty sends what the former one left. The former one's last request may still be on
/// its way, and then the receiver doesn't know that message yet.
const TAKEOVER_DELAY: Duration = Duration::from_secs(2);
const PAGE_SIZE: u64 = 500;
/// Number of channels to which messages are sent at a time.
const MAX_BUSY_CHANNELS: usize = 50;

pub const fn new_backoff(lane: Lane) -> Backoff {
    match lane {
        Lane::Chat => Backoff::new(INITIAL_BACKOFF, MAX_CHAT_BACKOFF),
        Lane::Direct => Backoff::new(INITIAL_BACKOFF, MAX_DIRECT_BACKOFF),
    }
}

/// Earlier attempts to send a message.
#[derive(Debug, Clone, Copy, Default)]
pub struct Attempts {
    /// The receiver may have received the message although it isn't marked.
    pub is_uncertain: bool,
    /// The former holder of the duty left the message, and this node hasn't tried it yet.
    pub is_inherited: bool,
    /// The receiver has accepted a later message to the channel.
    pub is_overtaken: bool,
    /// Number of failures on this node. It begins again when the message is overtaken.
    pub failures: u32,
    /// Set while the message waits by itself, and the channel goes on.
    pub not_before: Option<Instant>,
}

impl Attempts {
    pub fn is_due(&self) -> bool {
        self.not_before.is_none_or(|at| at <= Instant::now())
    }

    /// Returns the end of the message's own pause after another failure.
    pub fn next_pause(&self) -> Instant {
        Instant::now() + INITIAL_BACKOFF.saturating_mul(2_u32.saturating_pow(self.failures)).min(MAX_DIRECT_BACKOFF)
    }
}

/// Messages to one channel, in their order.
pub struct Line {
    pub channel: String,
    pub messages: Vec<(Versioned<OutboxMessage>, Attempts)>,
}

/// Outcome of sending a [`Line`].
pub struct Sent {
    channel: String,
    /// Messages that were accepted or dropped.
    pub done: Vec<Id>,
    pub failed: Vec<Id>,
    pub postponed: Vec<(Id, Instant)>,
    /// The message that met a rate limit, an outage or an error of the store, for which it isn't at fault.
    pub interrupted: Option<Id>,
    /// The message that failed just before a later one was accepted.
    pub overtaken: Option<Id>,
    /// The shortest pause before the next attempt, if the channel needs one.
    pub outcome: Result<Option<Duration>, StoreError>,
}

impl Sent {
    pub fn new(channel: String) -> Self {
        Self {
            channel,
            done: Vec::new(),
            failed: Vec::new(),
            postponed: Vec::new(),
            interrupted: None,
            overtaken: None,
            outcome: Ok(None),
        }
    }
}

/// The wait of a channel after a failure.
struct Pause {
    until: Instant,
    /// End of the part that the receiver asked for.
    wanted_until: Instant,
    backoff: Backoff,
}

/// The channels on the node that sends.
pub struct Channels {
    lane: Lane,
    /// Waiting messages that this node has tried, and at first all that the former holder of the duty left. `None`
    /// until these were read.
    attempts: Option<HashMap<Id, Attempts>>,
    /// Channels to which messages are being sent.
    busy: HashSet<String>,
    /// Channels to which a message couldn't be sent, and until when their messages wait.
    paused: HashMap<String, Pause>,
}

impl Channels {
    pub fn new(lane: Lane) -> Self {
        Self { lane, attempts: None, busy: HashSet::new(), paused: HashMap::new() }
    }

    /// Lets paused channels try again soon, because their settings may have been corrected.
    pub fn shorten_pauses(&mut self) {
        self.attempts.iter_mut().flatten().for_each(|(_, attempts)| attempts.not_before = None);
        for pause in self.paused.values_mut() {
            pause.backoff.reset();
            pause.until = pause.until.min(Instant::now() + INITIAL_BACKOFF).max(pause.wanted_until);
        }
    }

    /// Returns the first waiting messages to channels that are neither busy nor paused. These channels are busy then.
    pub async fn take_waiting(&mut self, services: &Services) -> Result<Vec<Line>, StoreError> {
        let (store, mut since) = (&services.store, Timestamp::default());
        if self.attempts.is_none() {
            let left = store.ids(OutboxMessage::COLLECTION, &waiting_since(self.lane, since)).await?;
            if !left.is_empty() {
                sleep(TAKEOVER_DELAY).await;
            }
            let uncertain = Attempts { is_uncertain: true, is_inherited: true, ..Attempts::default() };
            self.attempts = Some(left.into_iter().map(|id| (id, uncertain)).collect());
        }
        let now = Instant::now();
        let mut lines: Vec<Line> = Vec::new();
        while lines.is_empty() && self.busy.len() < MAX_BUSY_CHANNELS {
            // By time and not by offset, because messages are marked meanwhile.
            let mut query = waiting_since(self.lane, since).limit(PAGE_SIZE);
            // The backlog of a route that is down isn't read for each message to another.
            for channel in self.busy.iter().chain(self.paused.keys()).take(MAX_BUSY_CHANNELS) {
                if !self.is_free(channel, now) {
                    query.conds.push(Condition::Ne("route_channel", channel.as_str().into()));
                }
            }
            let found = store.find_all::<OutboxMessage>(&query).await?;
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
            for idle in lines.extract_if(.., |line| !line.messages.iter().any(|(_, attempts)| attempts.is_due())) {
                self.busy.remove(&idle.channel);
            }
            match last {
                Some(last) if last > since => since = last,
                _ => {
                    // The others have no messages any more.
                    let busy = &self.busy;
                    self.paused.retain(|channel, pause| pause.until > now || busy.contains(channel));
                    break;
                }
            }
        }
        Ok(lines)
    }

    fn is_free(&self, channel: &str, now: Instant) -> bool {
        !self.busy.contains(channel) && self.paused.get(channel).is_none_or(|pause| pause.until <= now)
    }

    /// Returns the time until waiting messages are tried again.
    pub fn next_attempt(&self) -> Duration {
        if self.busy.len() >= MAX_BUSY_CHANNELS {
            return CHECK_INTERVAL;
        }
        let paused = self.paused.iter().filter(|(channel, _)| !self.busy.contains(*channel));
        let pauses = paused.map(|(_, pause)| pause.until.saturating_duration_since(Instant::now()));
        let own = self
            .attempts
            .iter()
            .flatten()
            .filter_map(|(_, attempts)| attempts.not_before?.checked_duration_since(Instant::now()));
        pauses.chain(own).fold(CHECK_INTERVAL, Duration::min)
    }

    /// Records what came of the messages to a channel, and lets the others wait after an error. Returns `false` if another
    /// node has the duty.
    pub fn settle(&mut self, sent: Sent) -> bool {
        let Sent { channel, done, failed, postponed, interrupted, overtaken, outcome } = sent;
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
            (attempts.is_uncertain, attempts.is_inherited) = (true, false);
            attempts.failures += u32::from(interrupted != Some(*id));
        }
        all.extend(
            overtaken.map(|id| (id, Attempts { is_uncertain: true, is_overtaken: true, ..Attempts::default() })),
        );
        for (id, until) in postponed {
            all.entry(id).or_default().not_before = Some(until);
        }
        let wanted = match outcome {
            Ok(None) => return true,
            Ok(Some(wanted)) => wanted,
            Err(StoreError::StaleFence { .. }) => return false,
            Err(error) => {
                tracing::warn!(%error, "the outbox can't be written");
                Duration::ZERO
            }
        };
        let (now, backoff) = (Instant::now(), new_backoff(self.lane));
        let pause = self.paused.entry(channel).or_insert(Pause { until: now, wanted_until: now, backoff });
        pause.wanted_until = now + wanted;
        pause.until = now + pause.backoff.next_delay().max(wanted);
        true
    }
}
