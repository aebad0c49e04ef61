//! Communication with a sensor's process: reads its messages, stores its events, and sends triggers and the lease.

use std::sync::Arc;
use std::time::{Duration, Instant};

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use nix::time::{ClockId, clock_gettime};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::net::unix::OwnedReadHalf;
use tokio::sync::{mpsc, watch};

use super::dispatching::{Accepted, DispatchError, Dispatcher};
use super::launch::Launcher;
use super::outbox::Outbox;
use super::output;
use super::poll_errors::{FailedPolls, summary};
use super::protocol::SensorMessage;
use super::recent_output::RecentOutput;
use super::specs::{Heard, Spec, Triggers};

/// Maximum number and size of events that wait to be stored. Beyond that, nothing is read from the process.
const MAX_UNSTORED_EVENTS: usize = 64;
const MAX_WAITING_BYTES: usize = 8 << 20;
/// Maximum interval between pings.
const PING_INTERVAL: Duration = Duration::from_secs(10);

/// Event of the connection, for the supervisor.
pub enum ConnectionEvent {
    /// The sensor is set up, and may have logged an error meanwhile.
    Ready(Option<String>),
    /// Another poll of a failing sensor has ended, with this error or with success.
    Polled(Option<String>),
    Files(Vec<std::path::PathBuf>),
    Refused(DispatchError),
    /// The process violated the protocol or gave no sign of life.
    Failed(String),
}

pub struct SensorConnection {
    pub launcher: Arc<Launcher>,
    pub dispatcher: Dispatcher,
    pub spec: Arc<Spec>,
    pub triggers: watch::Receiver<Triggers>,
    pub output: RecentOutput,
    pub failed_polls: FailedPolls,
    pub events: mpsc::Sender<ConnectionEvent>,
    /// End of the lease that was last sent to the process.
    pub sent_lease: watch::Sender<Instant>,
}

struct State {
    heard: Heard,
    out: Outbox,
    waiting: Vec<Accepted>,
    waiting_bytes: usize,
    heartbeat: bool,
    /// The last error that was logged during the setup or the current poll.
    logged_error: Option<String>,
    last_sign: tokio::time::Instant,
}

/// Converts a time to seconds of `CLOCK_MONOTONIC`, which all processes of the machine share.
pub fn monotonic(at: Instant) -> f64 {
    // The clock exists on every Linux. If it can't be read, the lease counts as expired.
    let now = clock_gettime(ClockId::CLOCK_MONOTONIC).map(Duration::from).unwrap_or_default().as_secs_f64();
    let here = Instant::now();
    match at.checked_duration_since(here) {
        Some(left) => now + left.as_secs_f64(),
        None => now - here.duration_since(at).as_secs_f64(),
    }
}

impl SensorConnection {
    /// Serves the connection until the process has closed it and all events are stored, or one of them fails.
    pub async fn run(mut self, channel: UnixStream, start: Value) {
        if let Err(event) = self.run_protocol(channel, &start).await {
            // The supervisor only stops receiving after the process has ended.
            let _ = self.events.send(event).await;
        }
    }

    async fn run_protocol(&mut self, channel: UnixStream, start: &Value) -> Result<(), ConnectionEvent> {
        let (reader, mut writer) = channel.into_split();
        let mut reader = Lines::new(reader, self.launcher.options.max_line);
        let state = &mut State {
            heard: Heard::default(),
            out: Outbox::default(),
            waiting: Vec::new(),
            waiting_bytes: 0,
            heartbeat: false,
            logged_error: None,
            last_sign: tokio::time::Instant::now(),
        };
        state.out.push_notification(start);
        // At most one batch of events is stored at a time, so that they keep their order.
        let mut storing = FuturesUnordered::new();
        let mut is_open = true;
        let mut ping = tokio::time::interval(
            PING_INTERVAL.min(self.launcher.options.heartbeat_limit / 2).max(Duration::from_millis(1)),
        );
        let mut renew = tokio::time::interval((self.launcher.options.api.token_ttl / 2).max(Duration::from_secs(1)));
        renew.reset();
        self.send_triggers(state);
        // The lease may have been renewed since the process was started.
        self.send_lease(state);
        loop {
            if storing.is_empty() && !state.waiting.is_empty() {
                let events = std::mem::take(&mut state.waiting);
                state.waiting_bytes = 0;
                storing.push(self.dispatcher.clone().store(events));
            }
            if storing.is_empty() && !is_open {
                return Ok(());
            }
            tokio::select! {
                line = reader.next(), if is_open && state.listens() => match line? {
                    Some(line) => self.take(state, &line).await?,
                    None => is_open = false,
                },
                written = writer.write(state.out.next()), if !state.out.next().is_empty() => match written {
                    Ok(count) => {
                        if !state.out.has_room_for_answers() {
                            // The process is reading, and nothing is read from it until it has caught up.
                            state.last_sign = tokio::time::Instant::now();
                        }
                        state.out.written(count);
                    }
                    // The process reads nothing more. Events that it sent before are still stored.
                    Err(_) => state.out.close(),
                },
                Some(stored) = storing.next() => {
                    let answers = stored.map_err(ConnectionEvent::Refused)?;
                    answers.iter().for_each(|answer| state.out.push_reply(answer));
                }
                Ok(()) = self.triggers.changed(), if state.out.has_room_for_news() => self.send_triggers(state),
                Ok(()) = self.dispatcher.until.changed() => self.send_lease(state),
                _ = ping.tick() => self.ping(state, is_open && state.has_room())?,
                _ = renew.tick() => {
                    let token = self.launcher.token(&self.dispatcher.services, &self.spec);
                    state.out.push_notification(&json!({"type": "token", "token": token}));
                }
            }
        }
    }

    async fn take(&mut self, state: &mut State, line: &[u8]) -> Result<(), ConnectionEvent> {
        state.last_sign = tokio::time::Instant::now();
        let said = SensorMessage::parse(line).map_err(|error| {
            ConnectionEvent::Failed(format!("the sensor sent a message that can't be read: {error}"))
        })?;
        match said {
            SensorMessage::Dispatch(call) => {
                state.waiting.push(Accepted::new(&self.dispatcher.services, call, &self.dispatcher.fence));
                state.waiting_bytes += line.len();
            }
            SensorMessage::Log { level, logger, message } => {
                if let Some(error) = output::log(&self.spec.row.reference, &level, &logger, &message, &self.output) {
                    state.logged_error = Some(summary(&error));
                }
            }
            SensorMessage::Polled { error } => {
                let logged = state.logged_error.take();
                let error = error.map(|error| self.output.mask(&self.spec.row.reference, &error)).or(logged);
                let was_failing = self.failed_polls.is_failing();
                self.failed_polls.record(error.is_some());
                if was_failing || self.failed_polls.is_failing() {
                    let _ = self.events.send(ConnectionEvent::Polled(error)).await;
                }
            }
            SensorMessage::Ready { heartbeat, files } => {
                state.heartbeat = heartbeat;
                let _ = self.events.send(ConnectionEvent::Ready(state.logged_error.take())).await;
                let _ = self.events.send(ConnectionEvent::Files(files)).await;
            }
            SensorMessage::Files { files } => {
                let _ = self.events.send(ConnectionEvent::Files(files)).await;
            }
            SensorMessage::Pong | SensorMessage::Unknown => {}
        }
        Ok(())
    }

    fn send_triggers(&mut self, state: &mut State) {
        let now = self.triggers.borrow_and_update().clone();
        // The triggers of a sensor that is about to stop are no longer read, but they still exist.
        if !now.stamps.contains(&self.spec.stamp) {
            return;
        }
        let served: Vec<_> = now.triggers.iter().filter(|trigger| self.spec.can_serve(trigger)).cloned().collect();
        for (change, trigger) in state.heard.changes(&served, &self.spec.row.trigger_types) {
            state.out.push_notification(&json!({"type": "trigger", "change": change, "trigger": trigger.to_api()}));
        }
    }

    /// Sends the end of the lease, unless the process knows of nearly all of the time left, to spare messages. Each
    /// renewal adds a sixth.
    fn send_lease(&mut self, state: &mut State) {
        let until = *self.dispatcher.until.borrow_and_update() + self.launcher.options.kill_margin;
        let now = Instant::now();
        let left = until.saturating_duration_since(now);
        let is_known = self.sent_lease.borrow().saturating_duration_since(now) > left.mul_f64(0.9);
        if !is_known && state.out.has_room_for_news() {
            self.sent_lease.send_replace(until);
            state.out.push_notification(&json!({"type": "lease", "until": monotonic(until)}));
        }
    }

    /// Sends a ping. Fails if there was no sign of life for too long while the node `listens`.
    fn ping(&self, state: &mut State, listens: bool) -> Result<(), ConnectionEvent> {
        let limit = self.launcher.options.heartbeat_limit;
        if state.heartbeat && listens && state.last_sign.elapsed() > limit {
            return Err(ConnectionEvent::Failed(format!("the sensor was unresponsive for {} s", limit.as_secs())));
        }
        if !listens {
            // Nothing was read from the process, so silence doesn't count.
            state.last_sign = tokio::time::Instant::now();
        }
        if state.out.has_room_for_news() {
            state.out.push_notification(&json!({"type": "ping"}));
        }
        Ok(())
    }
}

impl State {
    /// Returns `true` if another event may wait to be stored.
    const fn has_room(&self) -> bool {
        self.waiting.len() < MAX_UNSTORED_EVENTS && self.waiting_bytes < MAX_WAITING_BYTES
    }

    /// Returns `true` if messages are read from the process: neither events nor replies have reached their limits.
    const fn listens(&self) -> bool {
        self.has_room() && self.out.has_room_for_answers()
    }
}

/// Reader of lines with a maximum length.
struct Lines {
    source: BufReader<OwnedReadHalf>,
    line: Vec<u8>,
    limit: usize,
}

impl Lines {
    fn new(source: OwnedReadHalf, limit: usize) -> Self {
        Self { source: BufReader::new(source), line: Vec::new(), limit }
    }

    /// Returns the next non-empty line, without the line break; `None` at the end of the stream. Cancel safe.
    async fn next(&mut self) -> Result<Option<Vec<u8>>, ConnectionEvent> {
        loop {
            let room = self.limit + 1 - self.line.len();
            // A reset counts as the end: the process closed the channel before it had read everything.
            let _ = (&mut self.source).take(room as u64).read_until(b'\n', &mut self.line).await;
            if self.line.len() > self.limit && !self.line.ends_with(b"\n") {
                return Err(ConnectionEvent::Failed(format!(
                    "the sensor sent a message of more than {} bytes: dispatch smaller payloads",
                    self.limit
                )));
            }
            let mut line = std::mem::take(&mut self.line);
            if line.pop() != Some(b'\n') {
                return Ok(None);
            }
            if !line.is_empty() {
                return Ok(Some(line));
            }
        }
    }
}
