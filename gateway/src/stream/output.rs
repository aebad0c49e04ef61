//! `GET /executions/{id}/output` of the stream service: stored output, then live output, without gap or repetition.
//!
//! With `tail=500` it begins with the last lines, and with `below=true` it has the output of all executions below this
//! one too, in the order of time.

use std::collections::{HashMap, VecDeque};
use std::time::Duration;

use api::EventStream;
use api::stream::{OutputBeginEvent, StreamExecutionOutput};
use auth::Permission;
use bus::Event;
use bytes::Bytes;
use model::{Execution, Id, OutputChunk, Status, Timestamp};
use store::{StoreError, StoreExt};
use tokio::time::Instant;

use super::client::StreamClient;
use super::hub::StreamItem;
use super::{HEARTBEAT, OUTPUT_CREATED, chunk_frame, frame};
use crate::api::executions;
use crate::api::executions::output_sources::OutputSources;
use crate::api::executions::stored_output::{Cursor, Direction, StoredOutput};
use crate::http::{ApiError, Handler, RequestContext, Response, Result, Spec};

const DEFAULT_TAIL: i64 = 500;
const MAX_TAIL: i64 = 10_000;

/// The last event. Its data isn't JSON.
const EOF: Bytes = Bytes::from_static(b"event: EOF\ndata: ''\n\n");

enum Phase {
    /// Reads stored chunks; `last` if nothing follows them.
    Read {
        from: Option<Cursor>,
        last: bool,
    },
    Live,
    End,
}

struct Follower {
    events: StreamClient,
    output: StoredOutput,
    /// `None` for clients that get StackStorm's form of a chunk.
    sources: Option<OutputSources>,
    sent: SentChunks,
    /// Time and number of the first chunk of a tail. The client reads earlier ones as pages.
    first: Option<(Timestamp, u64)>,
    pending: VecDeque<Bytes>,
    phase: Phase,
    /// Time of the next heartbeat, unless something else is sent before.
    silence: Instant,
}

impl Handler for StreamExecutionOutput {
    const SPEC: Spec = Spec::requires("Stream an execution's output.", Permission::StreamView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<EventStream>> {
        // Subscribed before anything is read: what happens meanwhile comes twice, but is not missed.
        let events = StreamClient::subscribe(&ctx, true).await?;
        let execution = executions::find(&ctx, &self.id, Permission::ExecutionView).await?;
        let query = Self::query(&ctx)?;
        let tail = query.tail.or(query.output.below.then_some(DEFAULT_TAIL)).map(tail_lines).transpose()?;
        let output = StoredOutput::select(ctx.services(), execution.id, &query.output).await?;
        let mut follower = Follower {
            events,
            output,
            sources: tail.map(|_| OutputSources::default()),
            sent: SentChunks::default(),
            first: None,
            pending: VecDeque::new(),
            phase: Phase::Live,
            silence: Instant::now() + ctx.gateway.options.limits.heartbeat,
        };
        let last = follower.is_last(execution.status);
        match tail {
            Some(lines) => follower.send_tail(lines, last).await?,
            None => follower.phase = Phase::Read { from: None, last },
        }
        Ok(super::reply(futures::stream::unfold(follower, |mut follower| async {
            let frame = follower.next().await?;
            Some((frame, follower))
        })))
    }
}

fn tail_lines(lines: i64) -> Result<usize> {
    let valid = usize::try_from(lines).ok().filter(|_| (1..=MAX_TAIL).contains(&lines));
    valid.ok_or_else(|| ApiError::bad_request(format!("\"tail\" must be between 1 and {MAX_TAIL}.")))
}

impl Follower {
    /// Returns the next bytes to send; `None` ends the stream.
    async fn next(&mut self) -> Option<Bytes> {
        loop {
            if let Some(frame) = self.pending.pop_front() {
                self.silence = Instant::now() + self.events.ctx.gateway.options.limits.heartbeat;
                return Some(frame);
            }
            let step = match self.phase {
                Phase::Read { from, last } => self.read(from, last).await,
                Phase::Live => self.live().await?,
                Phase::End => return None,
            };
            if let Err(error) = step {
                // The client has to reconnect.
                tracing::warn!(execution = %self.output.root, %error, "output can't be read");
                return None;
            }
        }
    }

    /// Returns `true` if no output follows this status of the execution.
    const fn is_last(&self, status: Status) -> bool {
        // A workflow that pauses has no output of its own, but its tasks go on.
        let is_pausing = matches!(status, Status::Paused | Status::Pausing | Status::Resuming);
        status.is_completed() || (is_pausing && !self.output.below)
    }

    fn end(&mut self) {
        self.pending.push_back(EOF);
        self.phase = Phase::End;
    }

    /// Sends where the page before the last lines ends, and these lines.
    async fn send_tail(&mut self, lines: usize, last: bool) -> Result<(), StoreError> {
        let services = self.events.ctx.services();
        let page = self.output.read(services, Direction::Backward, None, lines).await?;
        self.first = page.chunks.first().map(|chunk| (chunk.timestamp, chunk.seq));
        let begin = OutputBeginEvent { before: page.next.map(|cursor| cursor.to_string()) };
        self.pending.push_back(frame("st2.execution.output__begin", &begin));
        self.send(page.chunks).await?;
        if last {
            self.end();
        }
        Ok(())
    }

    /// Sends the chunks that weren't sent.
    async fn send(&mut self, chunks: Vec<OutputChunk>) -> Result<(), StoreError> {
        if let Some(sources) = &mut self.sources {
            sources.load(self.events.ctx.services(), &chunks).await?;
        }
        for chunk in chunks.into_iter().chain(self.output.notice()) {
            if self.sent.insert(&chunk) {
                self.pending.push_back(match &self.sources {
                    Some(sources) => frame(OUTPUT_CREATED, &sources.show(chunk)),
                    None => chunk_frame(chunk),
                });
            }
        }
        Ok(())
    }

    async fn read(&mut self, from: Option<Cursor>, last: bool) -> Result<(), StoreError> {
        let services = self.events.ctx.services();
        let mut page = self.output.read(services, Direction::Forward, from, usize::MAX).await?;
        page.chunks.retain(|chunk| self.first.is_none_or(|first| (chunk.timestamp, chunk.seq) >= first));
        self.send(page.chunks).await?;
        match page.next {
            Some(next) => self.phase = Phase::Read { from: Some(next), last },
            None if last => self.end(),
            None => self.phase = Phase::Live,
        }
        Ok(())
    }

    /// Reads the stored chunks again, except those that are too old to be new.
    fn read_again(&mut self, last: bool) {
        // The numbers of later attempts begin anew.
        self.output.by_time = true;
        let since = self.sent.complete_until().max(self.first.map(|(at, _)| at));
        self.phase = Phase::Read { from: since.map(|since| Cursor { at: since.as_micros(), skip: 0 }), last };
    }

    /// Waits for the next event. `None` ends the stream.
    async fn live(&mut self) -> Option<Result<(), StoreError>> {
        self.sent.forget_old();
        let outcome = match self.events.next(self.silence).await? {
            StreamItem::Event(ticket) => match ticket.redeem().as_ref().map(|waiting| &*waiting.event) {
                None => {
                    self.events.skip_backlog();
                    self.look_again().await
                }
                Some(Event::Output(chunk)) if self.output.contains(chunk) => {
                    self.send(vec![OutputChunk::clone(chunk)]).await
                }
                Some(Event::Execution(_, execution)) if execution.id == self.output.root => {
                    if self.is_last(execution.status) {
                        self.read_again(true);
                    }
                    Ok(())
                }
                Some(Event::Execution(_, execution)) => {
                    self.output.add_child(execution);
                    Ok(())
                }
                _ => Ok(()),
            },
            StreamItem::Changed(_) => Ok(()),
            // Whatever was missed is in the store.
            StreamItem::Lost | StreamItem::Lagged(_) => self.look_again().await,
            StreamItem::Silence => {
                self.pending.push_back(HEARTBEAT);
                self.look_again().await
            }
        };
        Some(outcome)
    }

    /// Reads the execution, those below it and their output anew.
    async fn look_again(&mut self) -> Result<(), StoreError> {
        let services = self.events.ctx.services();
        let found = services.store.read::<Execution>(self.output.root).await?;
        self.output.find_executions(services).await?;
        let last = found.is_none_or(|execution| self.is_last(execution.status));
        self.read_again(last);
        Ok(())
    }
}

/// Maximum delay with which a chunk may reach the store after one with a later time, including clock skew between
/// nodes.
const LATE: Duration = Duration::from_secs(60);
/// Number of chunks that are remembered before old ones are dropped.
const MAX_TRACKED_CHUNKS: usize = 1000;

/// Chunks that a client has got: what is read again is not sent twice.
#[derive(Debug, Default)]
struct SentChunks {
    /// Chunks that may be read again, with their times.
    times: HashMap<Id, Timestamp>,
    newest: Option<Timestamp>,
    /// Number of chunks that were left when old ones were last dropped.
    left: usize,
}

impl SentChunks {
    /// Adds a chunk; returns `false` if it was sent before.
    fn insert(&mut self, chunk: &OutputChunk) -> bool {
        let is_new = self.times.insert(chunk.id, chunk.timestamp).is_none();
        self.newest = self.newest.max(Some(chunk.timestamp));
        is_new
    }

    /// Returns the time before which no chunk is missing; `None` if none was sent.
    fn complete_until(&self) -> Option<Timestamp> {
        self.newest.map(|newest| newest.saturating_sub(LATE))
    }

    /// Drops chunks that aren't read again.
    fn forget_old(&mut self) {
        let is_due = self.times.len() >= MAX_TRACKED_CHUNKS.max(2 * self.left);
        if let Some(since) = self.complete_until().filter(|_| is_due) {
            self.times.retain(|_, at| *at >= since);
            self.left = self.times.len();
        }
    }
}
