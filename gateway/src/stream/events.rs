//! `GET /stream`: the event stream.
//!
//! StackStorm's events have no ids. A client that asks for them (`ids=true`) or sends the last one that it saw
//! (`Last-Event-ID`) gets them, and with that the events that it missed. If some of these are no longer known, an event
//! `st2.stream__lost` comes first. A client without ids would gain nothing by reconnecting, so it stays connected when
//! events are lost.

use std::collections::VecDeque;
use std::sync::{Arc, Weak};

use api::EventStream;
use api::stream::{CollectionChangeEvent, StreamEvents};
use auth::Permission;
use bus::{Change, Event};
use bytes::{Bytes, BytesMut};
use model::{Execution, Id};
use store::StoreExt;
use tokio::time::Instant;

use super::backlog::{Meter, Ticket};
use super::batch::Batch;
use super::client::StreamClient;
use super::filter::{Filter, Meta};
use super::history::EventId;
use super::hub::{EventForm, StreamItem};
use super::{HEARTBEAT, frame};
use crate::api::executions::visibility;
use crate::http::{Handler, RequestContext, Response, Result, Spec};

/// Size in bytes up to which frames are joined for one write. Larger ones aren't copied: all clients share them.
const MAX_JOINED_BYTES: usize = 64 << 10;

struct Client {
    events: StreamClient,
    filter: Filter,
    /// Sent before anything else.
    frames: VecDeque<Bytes>,
    ended: bool,
    with_ids: bool,
    /// Events that the client missed. Only histories keep them alive, so a slow client takes no further memory.
    missed: VecDeque<(EventId, Weak<Event>)>,
    /// Events with lower numbers are among the missed ones.
    from: u64,
    /// Execution whose completion ends the stream, while the client may have missed that.
    unseen: Option<Id>,
    /// `None` if the client gets each event at once.
    batch: Option<Batch>,
    /// The rest of the batch that is being sent.
    due: VecDeque<Arc<Ticket>>,
}

/// Says that a list has to be read again. Only batches have it, because a collection may change thousands of times a
/// second. It has no id, and isn't repeated for a client that reconnects.
pub(super) const COLLECTION_CHANGED: &str = "st2.collection__change";

/// Sent to clients that missed events which are no longer known.
const LOST: Bytes = Bytes::from_static(b"event: st2.stream__lost\ndata: {}\n\n");

impl Handler for StreamEvents {
    const SPEC: Spec = Spec::requires("Stream events.", Permission::StreamView);

    async fn handle(self, ctx: RequestContext) -> Result<Response<EventStream>> {
        let query = Self::query(&ctx)?;
        let filter = Filter::parse(&query, ctx.isolated_user())?;
        let events = StreamClient::subscribe(&ctx, filter.wants_activity()).await?;
        // Clients request an execution first and listen then: it may have ended in between.
        let unseen = filter.last();
        let mut client = Client {
            events,
            filter,
            frames: VecDeque::from([HEARTBEAT]),
            ended: false,
            with_ids: query.ids,
            missed: VecDeque::new(),
            due: VecDeque::new(),
            from: 0,
            unseen,
            batch: query.every.as_deref().map(Batch::parse).transpose()?,
        };
        if let Some(seen) = ctx.header("last-event-id").or(query.last_event_id.as_deref()) {
            client.go_on(seen).await;
        }
        Ok(super::reply(futures::stream::unfold(client, |mut client| async {
            let frame = client.next().await?;
            Some((frame, client))
        })))
    }
}

/// Returns `false` for an event that the caller's roles hide. Announcements and changes of aliases are meant for chat bots,
/// and no team owns them.
fn can_see(ctx: &RequestContext, event: &Meta) -> bool {
    match event.action {
        Some(_) => {
            visibility::passes_filter(ctx, event.governing_actions.iter().map(String::as_str), event.user.as_deref())
        }
        None => ctx.scope().is_none(),
    }
}

impl Client {
    /// Continues after the event that the client saw last.
    async fn go_on(&mut self, seen: &str) {
        self.with_ids = true;
        let Ok(seen) = seen.parse() else { return self.frames.push_back(LOST) };
        let history = &self.events.ctx.gateway.hub.history;
        // Later events are received, earlier ones come from the history.
        self.from = history.next_id(self.events.ctx.services().now()).number;
        let mut missed = history.after(seen);
        missed.events.retain(|(id, _)| id.number < self.from);
        if let Some(period) = &self.events.period
            && let Some(missing) = period.missing_after(seen).await
        {
            history.merge(&mut missed, missing);
        }
        if !missed.complete {
            self.frames.push_back(LOST);
        }
        self.missed = missed.events.iter().map(|(id, event)| (*id, Arc::downgrade(event))).collect();
    }

    /// Returns the next bytes to send; `None` ends the stream.
    async fn next(&mut self) -> Option<Bytes> {
        while self.frames.is_empty() && !self.ended {
            if let Some((id, event)) = self.missed.pop_front() {
                self.send_missed(id, &event).await;
            } else if !self.due.is_empty() {
                self.send_due().await;
            } else {
                self.check_execution().await;
                self.receive().await?;
            }
        }
        let first = self.frames.pop_front()?;
        if self.frames.is_empty() || first.len() >= MAX_JOINED_BYTES {
            return Some(first);
        }
        let mut joined = BytesMut::from(&first[..]);
        while self.frames.front().is_some_and(|next| joined.len() + next.len() <= MAX_JOINED_BYTES) {
            joined.extend_from_slice(&self.frames.pop_front()?);
        }
        Some(joined.freeze())
    }

    /// Sends the event that ends the stream, if its execution has completed. While the store is unavailable, this is
    /// repeated before each event and heartbeat.
    async fn check_execution(&mut self) {
        let Some(execution) = self.unseen else { return };
        let services = self.events.ctx.services();
        match services.store.read::<Execution>(execution).await {
            Ok(found) => {
                self.unseen = None;
                if let Some(execution) = found.filter(|execution| execution.status.is_completed()) {
                    let id = EventId::unnumbered(services.now().as_micros());
                    let event = Arc::new(Event::Execution(Change::Update, Arc::new(execution)));
                    self.send_missed(id, &Arc::downgrade(&event)).await;
                }
            }
            Err(error) => {
                tracing::warn!(%execution, %error, "can't determine whether a stream's execution has completed")
            }
        }
    }

    /// Waits until there is something to send. `None` ends the stream.
    async fn receive(&mut self) -> Option<()> {
        let silence = Instant::now() + self.events.ctx.gateway.options.limits.heartbeat;
        while self.frames.is_empty() && !self.ended {
            let due = self.batch.as_ref().and_then(Batch::due);
            if due.is_some_and(|due| due <= Instant::now()) {
                self.send_batch().await;
                break;
            }
            match self.events.next(due.unwrap_or(silence)).await? {
                StreamItem::Silence if due.is_some() => {}
                StreamItem::Silence => self.frames.push_back(HEARTBEAT),
                StreamItem::Event(ticket) if ticket.id.number < self.from => {}
                StreamItem::Event(ticket) => match (ticket.redeem(), &mut self.batch) {
                    (None, _) => self.fall_behind(1),
                    (Some(waiting), None) => _ = self.send(ticket.id, &waiting.forms).await,
                    (Some(waiting), Some(batch)) => {
                        if waiting.forms.iter().any(|form| self.filter.wants(&form.meta)) {
                            batch.add_event(ticket.clone(), &waiting.event);
                        }
                        batch.count(ticket.bytes);
                    }
                },
                StreamItem::Changed(collection) => {
                    if let Some(batch) = self.batch.as_mut().filter(|_| self.filter.names(COLLECTION_CHANGED)) {
                        batch.add_collection(collection);
                    }
                }
                // The stream goes on: reconnecting wouldn't bring the events back.
                StreamItem::Lost => {
                    self.unseen = self.filter.last();
                    self.frames.push_back(if self.with_ids { LOST } else { HEARTBEAT });
                }
                StreamItem::Lagged(count) => self.fall_behind(count),
            }
        }
        Some(())
    }

    /// Handles the loss of events that the client didn't read in time.
    fn fall_behind(&mut self, count: u64) {
        if self.with_ids {
            tracing::info!(count, "disconnecting a slow stream client; it can resume from its last event id");
            self.ended = true;
        } else {
            tracing::info!(count, "a slow stream client has missed events");
            self.unseen = self.filter.last();
            self.frames.push_back(HEARTBEAT);
        }
    }

    async fn send_missed(&mut self, id: EventId, event: &Weak<Event>) {
        let Some(event) = event.upgrade() else {
            self.missed.retain(|(_, event)| event.strong_count() > 0);
            return self.frames.push_back(LOST);
        };
        let forms = self.events.ctx.gateway.hub.forms(&event, Meter::default()).await;
        self.send(id, &forms).await;
    }

    async fn send_batch(&mut self) {
        let (collections, events) = self.batch.as_mut().map(Batch::take).unwrap_or_default();
        for collection in collections {
            self.frames.push_back(frame(COLLECTION_CHANGED, &CollectionChangeEvent { collection }));
        }
        self.due = events;
        self.send_due().await;
        // The client's roles may hide all events.
        if self.frames.is_empty() {
            self.frames.push_back(HEARTBEAT);
        }
    }

    /// Sends as much of a batch as one write takes.
    async fn send_due(&mut self) {
        let mut bytes = 0;
        while bytes < MAX_JOINED_BYTES && !self.ended {
            let Some(ticket) = self.due.pop_front() else { return };
            match ticket.redeem() {
                Some(waiting) => bytes += self.send(ticket.id, &waiting.forms).await,
                None => self.fall_behind(1),
            }
        }
    }

    /// Sends the frames of an event that this client wants, and returns their size. The id is in the last one: a client
    /// that is cut off before gets the whole event again.
    async fn send(&mut self, id: EventId, forms: &[EventForm]) -> usize {
        let mut bytes = 0;
        for form in forms.iter().filter(|form| self.filter.wants(&form.meta) && can_see(&self.events.ctx, &form.meta)) {
            let Some(frame) = form.frame.clone().await else { continue };
            bytes += frame.len();
            self.frames.push_back(frame);
            if self.filter.ends(&form.meta) {
                self.ended = true;
                break;
            }
        }
        if self.with_ids && bytes > 0 {
            self.frames.insert(self.frames.len() - 1, format!("id: {id}\n").into());
        }
        bytes
    }
}
